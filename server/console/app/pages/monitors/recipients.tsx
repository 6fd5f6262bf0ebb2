import { Link } from "wouter"
import { paths } from "../../shell/paths.ts"
import { Status } from "../../ui/badge.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Section } from "../../ui/page.tsx"
import { Table } from "../../ui/table.tsx"
import { Time } from "../../ui/values.tsx"
import { useSinkState } from "../sinks/state.tsx"
import type { Monitor, OfMonitor } from "./monitor.ts"

type Sink = Monitor["effectiveSinks"][number]

interface Props extends OfMonitor {
  readonly sink: Sink
}

const Origins = ({ monitor, sink }: Props) => {
  const hasSink = ({ sinks }: Pick<Monitor, "sinks">) => sinks.some(({ id }) => id === sink.id)
  return (
    <>
      {hasSink(monitor) && <div>This monitor</div>}
      {monitor.routes.filter(hasSink).map(({ id }) => (
        <div key={id}>
          Route <Link href={paths.routes()}>{id}</Link>
        </div>
      ))}
    </>
  )
}

const State = ({ monitor, sink }: Props) => {
  const sinkState = useSinkState()
  const silence = monitor.silences.find(({ sinks }) => sinks.includes(sink.id))
  if (silence !== undefined) {
    return (
      <>
        <Status tone="neutral">Silenced</Status>
        <p className="hint">
          <Link href={paths.silences()}>{silence.id}</Link> ends <Time value={silence.until} />
        </p>
      </>
    )
  }
  return <Status {...sinkState(sink)} />
}

export const Recipients = ({ monitor }: OfMonitor) => (
  <Section
    title="Who gets its matches"
    actions={<Link href={paths.deadLetters({ monitor: monitor.id })}>Its dead letters</Link>}
  >
    {monitor.effectiveSinks.length === 0 ? (
      <Empty title="No sink gets them">They are only shown here. Add a sink to the monitor, or a route for it.</Empty>
    ) : (
      <Table
        label="Sinks"
        rows={monitor.effectiveSinks}
        keyOf={({ id }) => id}
        columns={[
          {
            title: "Sink",
            cell: ({ id, module }) => (
              <>
                <Link href={paths.sink(id)}>{id}</Link> {module !== id && <span className="muted">({module})</span>}
              </>
            ),
          },
          { title: "Named by", cell: (sink) => <Origins monitor={monitor} sink={sink} /> },
          { title: "State", cell: (sink) => <State monitor={monitor} sink={sink} /> },
        ]}
      />
    )}
  </Section>
)
