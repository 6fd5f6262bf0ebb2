import { Link } from "wouter"
import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { Loaded } from "../../ui/loaded.tsx"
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
export const sinkOf = (recipient: string): string => recipient.split("/")[0]!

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
              { title: "Sink", cell: ({ sink }) => <Link href={paths.sink(sinkOf(sink))}>{sink}</Link> },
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
