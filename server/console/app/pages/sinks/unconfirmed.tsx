import { Link } from "wouter"
import { covers } from "../../../../../core/model/wait-order.ts"
import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { pageOfRecipient, paths } from "../../shell/paths.ts"
import { Loaded } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Section } from "../../ui/page.tsx"
import { Table } from "../../ui/table.tsx"
import { Age, formatInteger } from "../../ui/values.tsx"

const UNCONFIRMED = graphql(`
  query UnconfirmedMatches {
    unconfirmed {
      sink
      network
      count
      since
      waitingFor
    }
  }
`)

/** The id of a recipient's sink. An action is written `actions/NAME`, and belongs to the sink `actions`. */
const sinkOf = (recipient: string): string => recipient.split("/")[0]!

/** What waits for the confirmations of one sink, or of all. It shows nothing while nothing waits. */
export const Unconfirmed = ({ id }: { readonly id?: string }) => {
  const query = useApi(UNCONFIRMED, {}, { everyMs: 5_000 })
  const rows = query.data?.unconfirmed.filter(({ sink }) => id === undefined || sinkOf(sink) === id) ?? []
  if (rows.length === 0 && query.error === null) return null
  return (
    <Section title="Waiting for confirmations">
      <Loaded query={query}>
        {() => (
          <Table
            label="Waiting for confirmations"
            rows={rows}
            keyOf={({ sink, network }) => `${sink} ${network}`}
            columns={[
              { title: "Sink", cell: ({ sink }) => <Link href={pageOfRecipient(sink)}>{sink}</Link> },
              { title: "Network", cell: ({ network }) => <Link href={paths.network(network)}>{network}</Link> },
              { title: "The first needs", cell: ({ waitingFor }) => waitingFor },
              { title: "Matches", kind: "number", cell: ({ count }) => formatInteger(count) },
              { title: "Waiting for", kind: "number", cell: ({ since }) => <Age since={since} /> },
            ]}
          />
        )}
      </Loaded>
    </Section>
  )
}

type Wait = Parameters<typeof covers>[0]

/** A sink's `confirmations` on one network. Undefined if they are a map that lacks the network. */
const waitOn = (declared: unknown, network: string): Wait | undefined =>
  typeof declared === "object" && declared !== null ? Reflect.get(declared, network) : ((declared ?? 0) as Wait)

interface Edit {
  readonly id: string
  readonly before: unknown
  readonly after: unknown
}

/** Says how many waiting matches an edit of a sink's `confirmations` may release sooner. */
export const ReleaseWarning = ({ id, before, after }: Edit) => {
  const query = useApi(UNCONFIRMED, {}, { everyMs: 5_000 })
  return query.data?.unconfirmed.map(({ sink, network, count }) => {
    const was = waitOn(before, network)
    const wait = waitOn(after, network)
    const isKept = wait === undefined || (was !== undefined && covers(wait, was))
    if (sink !== id || isKept) return null
    return (
      <Notice key={network} tone="warning" title="Saving releases matches that wait for confirmations">
        This sink will get {formatInteger(count)} {count === 1 ? "match" : "matches"} of {network}{" "}
        {wait === 0 ? "at once" : "after the new wait"}, unless the network itself waits longer.
      </Notice>
    )
  })
}
