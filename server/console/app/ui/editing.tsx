import type { UseQueryResult } from "@tanstack/react-query"
import { useEffect, useRef, useState } from "react"
import { graphql } from "../api/graphql.ts"
import { useApi } from "../api/queries.ts"
import type { ApiError, Problem } from "../api/request.ts"
import { Button, CopyButton } from "./button.tsx"
import { Dialog } from "./dialog.tsx"
import { Loaded } from "./loaded.tsx"
import { Notice } from "./notice.tsx"
import { isAt, problemsText } from "./problems.ts"
import { Code } from "./values.tsx"

/** The `ifRevision` of a new resource. Saving is then a conflict if its id is taken. */
export const NEW = ""

/** Warns in the form of a resource that the next change of its seed file overwrites what is saved. */
export const SeedNotice = ({ seed }: { readonly seed: string | null | undefined }) =>
  seed != null && (
    <Notice tone="warning" title="This comes from a seed">
      The next change of <code>{seed}</code> overwrites what you save here. To keep an edit, use “Copy YAML” and put it
      into that file.
    </Notice>
  )

/** Says in the form of a watch that what is saved is not written to its seed file, but is merged with it. */
export const WatchSeedNotice = ({ seed }: { readonly seed: string | null | undefined }) =>
  seed != null && (
    <Notice tone="warning" title="This comes from a seed">
      What you save here is not written to <code>{seed}</code>. It stays until the same value changes in that file, by
      hand or by a command, or until you run <code>apply</code>.
    </Notice>
  )

const SEED_YAML = graphql(`
  query SeedYaml($kind: ResourceKind!, $id: ID!) {
    seedYaml(kind: $kind, id: $id)
  }
`)

interface Resource {
  readonly kind: ReturnType<typeof graphql.scalar<"ResourceKind">>
  readonly id: string
}

interface SeedDialogProps extends Resource {
  readonly query: UseQueryResult<{ readonly seedYaml: string }>
  readonly onClose: () => void
}

export const SeedDialog = ({ kind, id, query, onClose }: SeedDialogProps) => {
  return (
    <Dialog title={`${id} as YAML`} onClose={onClose}>
      <p className="muted">
        Save it in the folder <code>{kind.toLowerCase()}s</code> of your seeds. Secrets are replaced by references.
      </p>
      <Loaded query={query}>{({ seedYaml }) => <Code>{seedYaml}</Code>}</Loaded>
      <div className="row end">
        {query.data && <CopyButton text={query.data.seedYaml} />}
        <Button onPress={onClose}>Close</Button>
      </div>
    </Dialog>
  )
}

const StoredSeed = (props: Omit<SeedDialogProps, "query">) => (
  <SeedDialog {...props} query={useApi(SEED_YAML, { kind: props.kind, id: props.id }, { once: true })} />
)

export const CopyAsSeed = ({ kind, id }: Resource) => {
  const [isOpen, setOpen] = useState(false)
  return (
    <>
      <Button onPress={() => setOpen(true)}>Copy YAML</Button>
      {isOpen && <StoredSeed kind={kind} id={id} onClose={() => setOpen(false)} />}
    </>
  )
}

/** The problems of a refusal. An id that is taken is a problem of `id`. */
export const problemsOf = (error: ApiError | null): ReadonlyArray<Problem> =>
  error?.conflict === "ID_TAKEN"
    ? [{ path: "id", message: `The ${error.message}. Choose another name.` }]
    : (error?.problems ?? [])

interface RefusalProps {
  readonly error: ApiError | null
  /** The paths whose problems the form shows under their fields, with all that is below them. */
  readonly fields?: ReadonlyArray<string>
  /** Starts the form again from the stored definition. */
  readonly onReload?: () => void
}

/** Says why a form was not saved, and moves the focus to its first wrong field. Put it above the form's buttons. */
export const Refusal = ({ error, fields = [], onReload }: RefusalProps) => {
  const place = useRef<HTMLDivElement>(null)
  useEffect(() => {
    place.current?.closest("form")?.querySelector<HTMLElement>('[aria-invalid="true"]')?.focus()
  }, [error])
  if (error === null) return null
  const problems = problemsOf(error)
  const others = problems.filter((problem) => !fields.some((field) => isAt(problem, field)))
  return (
    <div ref={place}>
      {error.conflict === "STALE_REVISION" ? (
        <Notice
          tone="bad"
          title="Not saved: someone else has changed or deleted this"
          action={onReload && <Button onPress={onReload}>Load the newer definition</Button>}
        >
          Loading it drops your edits, so note them first.
        </Notice>
      ) : (
        <Notice tone="bad" title={error.code === "UNREACHABLE" ? "It may not be saved" : "Not saved"}>
          {problems.length === 0 ? error.message : (problemsText(others) ?? "Correct the marked fields.")}
        </Notice>
      )}
    </div>
  )
}
