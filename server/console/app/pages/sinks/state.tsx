import { Link } from "wouter"
import { paths } from "../../shell/paths.ts"
import type { Tone } from "../../ui/badge.tsx"
import { Empty } from "../../ui/empty.tsx"
import { useFaults } from "../../ui/faults.tsx"

export const SINKS = { href: paths.sinks(), title: "Sinks" }

interface Health {
  readonly state: "RUNNING" | "PAUSED" | "FAILED"
  readonly error: string | null
  readonly failing: boolean
}

/** A sink's state as the properties of a `Badge` or `Status`. */
export const sinkState = ({ state, error, failing }: Health): { readonly tone: Tone; readonly children: string } => {
  if (state === "FAILED") return { tone: "bad", children: "Failed" }
  if (state === "PAUSED") return { tone: "warning", children: "Paused" }
  return failing || error !== null ? { tone: "bad", children: "Failing" } : { tone: "good", children: "Running" }
}

/** Like `sinkState`, but a sink that works again is not green while it lacks what it refused. */
export const useSinkState = (): ((sink: Health & { readonly id: string }) => ReturnType<typeof sinkState>) => {
  const faults = useFaults().data?.faults ?? []
  return (sink) => {
    const state = sinkState(sink)
    const hasLetters = faults.some(({ cause, resource }) => cause === "dead_letters" && resource === sink.id)
    return state.tone === "good" && hasLetters ? { tone: "warning", children: "Dead letters" } : state
  }
}

export const NoSuchSink = () => (
  <Empty title="There is no such sink">
    It may have been deleted. <Link href={paths.sinks()}>See all sinks</Link>.
  </Empty>
)
