import { Link } from "wouter"
import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Status } from "../../ui/badge.tsx"
import { LinkButton } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Faults } from "../../ui/faults.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Page } from "../../ui/page.tsx"
import { Table } from "../../ui/table.tsx"
import { formatInteger, Time } from "../../ui/values.tsx"
import { ActionsBacklog } from "../actions/counts.tsx"
import { isActionsSink, useSinkState } from "./state.tsx"
import { Unconfirmed } from "./unconfirmed.tsx"

const SINKS = graphql(`
  query SinkList {
    sinks {
      id
      module
      state
      error
      failing
      backlog
      lastDeliveredAt
      lastFailureAt
    }
  }
`)

export default function SinksPage() {
  const query = useApi(SINKS, {}, { everyMs: 5_000 })
  const sinkState = useSinkState()
  return (
    <Page
      title="Sinks"
      description="Where matches are delivered."
      actions={
        <WithScope scope="ADMIN">
          <LinkButton variant="primary" href={paths.newSink()}>
            New sink
          </LinkButton>
        </WithScope>
      }
    >
      <Loaded query={query}>
        {({ sinks }) =>
          sinks.length === 0 ? (
            <Empty title="No sinks yet">
              A sink sends matches to people, as on Slack, or to a program, as a webhook does. An admin can add one.
            </Empty>
          ) : (
            <Table
              label="Sinks"
              rows={sinks.toSorted((a, b) => a.id.localeCompare(b.id))}
              keyOf={({ id }) => id}
              columns={[
                { title: "Sink", cell: ({ id }) => <Link href={paths.sink(id)}>{id}</Link> },
                { title: "State", cell: (sink) => <Status {...sinkState(sink)} /> },
                { title: "Plugin", cell: ({ module }) => module, isMinor: true },
                {
                  title: "Backlog",
                  cell: (sink) => (isActionsSink(sink) ? <ActionsBacklog /> : formatInteger(sink.backlog)),
                  kind: "number",
                },
                {
                  title: "Last delivery",
                  cell: (sink) => !isActionsSink(sink) && <Time value={sink.lastDeliveredAt} />,
                  kind: "number",
                },
                {
                  title: "Last failure",
                  cell: (sink) => !isActionsSink(sink) && <Time value={sink.lastFailureAt} />,
                  kind: "number",
                  isMinor: true,
                },
              ]}
            />
          )
        }
      </Loaded>
      <Unconfirmed />
      <Faults kind="SINK" />
    </Page>
  )
}
