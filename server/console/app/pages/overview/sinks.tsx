import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { paths } from "../../shell/paths.ts"
import { Status } from "../../ui/badge.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Table } from "../../ui/table.tsx"
import { Age, formatInteger, Time } from "../../ui/values.tsx"
import { ActionsBacklog } from "../actions/counts.tsx"
import { isActionsSink, useSinkState } from "../sinks/state.tsx"
import { troubledFirst } from "./order.ts"

export const SINKS = graphql(`
  query SinkBacklogs {
    sinks {
      id
      module
      state
      error
      failing
      backlog
      oldestWaitingAt
      lastDeliveredAt
    }
  }
`)

type Sink = ResultOf<typeof SINKS>["sinks"][number]

export const Sinks = ({ sinks }: { readonly sinks: ReadonlyArray<Sink> }) => {
  const sinkState = useSinkState()
  return sinks.length === 0 ? (
    <Empty title="No sinks yet">
      Matches appear only here and in the feed until there is a <Link href={paths.sinks()}>sink</Link>.
    </Empty>
  ) : (
    <Table
      label="Sinks"
      rows={troubledFirst(sinks, sinkState)}
      keyOf={({ id }) => id}
      columns={[
        { title: "Sink", cell: ({ id }) => <Link href={paths.sink(id)}>{id}</Link> },
        { title: "State", cell: (sink) => <Status {...sinkState(sink)} /> },
        {
          title: "Backlog",
          kind: "number",
          cell: ({ module, backlog, oldestWaitingAt }) =>
            isActionsSink({ module }) ? (
              <ActionsBacklog />
            ) : (
              <>
                {formatInteger(backlog)}
                {oldestWaitingAt !== null && (
                  <p className="hint">
                    for <Age since={oldestWaitingAt} />
                  </p>
                )}
              </>
            ),
        },
        {
          title: "Last delivery",
          kind: "number",
          cell: (sink) => !isActionsSink(sink) && <Time value={sink.lastDeliveredAt} />,
        },
      ]}
    />
  )
}
