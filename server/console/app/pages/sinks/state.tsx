import { Link } from "wouter"
import { paths } from "../../shell/paths.ts"
import type { Tone } from "../../ui/badge.tsx"
import { Empty } from "../../ui/empty.tsx"
import { useFaults } from "../../ui/faults.tsx"

export const SINKS = { href: paths.sinks(), title: "Sinks" }

/** Whether a sink is the built-in one. It only hands matches over, so pages show the work of the actions in its place. */
export const isActionsSink = ({ module }: { readonly module: string }): boolean => module === "actions"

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

/** Like `sinkState`, but a sink that works again is not green while it lacks what it refused, nor the built-in one while an action has a fault. */
export const useSinkState = (): ((
  sink: Health & { readonly id: string; readonly module: string },
) => ReturnType<typeof sinkState>) => {
  const faults = useFaults().data?.faults ?? []
  return (sink) => {
    const state = sinkState(sink)
    if (state.tone === "good" && isActionsSink(sink) && faults.some(({ kind }) => kind === "ACTION"))
      return { tone: "warning", children: "Needs attention" }
    const hasLetters = faults.some(({ cause, resource }) => cause === "dead_letters" && resource === sink.id)
    return state.tone === "good" && hasLetters ? { tone: "warning", children: "Dead letters" } : state
  }
}

export const NoSuchSink = () => (
  <Empty title="There is no such sink">
    It may have been deleted. <Link href={paths.sinks()}>See all sinks</Link>.
  </Empty>
)
