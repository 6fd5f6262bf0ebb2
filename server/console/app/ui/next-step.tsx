import { graphql } from "../api/graphql.ts"
import { useApi } from "../api/queries.ts"
import { useHasScope } from "../shell/caller.tsx"
import { paths } from "../shell/paths.ts"
import { LinkButton } from "./button.tsx"
import { Notice } from "./notice.tsx"

const SETUP = graphql(`
  query NextStep {
    networks {
      id
    }
    sinks {
      id
    }
    searchMonitors(first: 1) {
      totalCount
    }
  }
`)

const Step = ({ href, label, children }: Readonly<Record<"href" | "label" | "children", string>>) => (
  <Notice
    tone="neutral"
    title="Next step"
    action={
      <LinkButton variant="primary" href={href}>
        {label}
      </LinkButton>
    }
  >
    {children}
  </Notice>
)

/** Leads from a network or a sink to what a server without monitors still lacks. */
export const NextStep = ({ network, sink }: { readonly network?: string; readonly sink?: string }) => {
  const isAdmin = useHasScope("ADMIN")
  const { data } = useApi(SETUP, {}, { enabled: isAdmin })
  if (data === undefined || data.searchMonitors.totalCount > 0) return null
  if (data.networks.length === 0) {
    return (
      <Step href={paths.newNetwork()} label="Add a network">
        Say which chain to read.
      </Step>
    )
  }
  if (data.sinks.length === 0) {
    return (
      <Step href={paths.newSink()} label="Add a destination">
        Say where messages should go.
      </Step>
    )
  }
  const href = paths.newMonitor({ network: network ?? data.networks[0]!.id, sink: sink ?? data.sinks[0]!.id })
  return (
    <Step href={href} label="Add a monitor">
      Say what to watch. An address is enough.
    </Step>
  )
}
