import type { ComponentProps, ReactNode } from "react"
import { Link } from "wouter"
import { WithScope } from "../shell/caller.tsx"
import { paths } from "../shell/paths.ts"
import { CopyAsSeed } from "./editing.tsx"
import { Section } from "./page.tsx"

type Props = Pick<ComponentProps<typeof CopyAsSeed>, "kind" | "id"> & { readonly children: ReactNode }

/** What is stored for a monitor, network or sink, on its page. */
export const DefinitionSection = ({ kind, id, children }: Props) => (
  <Section
    title="Definition"
    actions={
      <>
        <WithScope scope="ADMIN">
          <Link href={paths.auditLog({ resource: id })}>Changes</Link>
        </WithScope>
        <CopyAsSeed kind={kind} id={id} />
      </>
    }
  >
    <div className="panel padded">{children}</div>
  </Section>
)
