import { Link } from "wouter"
import { paths } from "../../shell/paths.ts"
import type { Tone } from "../../ui/badge.tsx"
import { Empty } from "../../ui/empty.tsx"

export const SINKS = { href: paths.sinks(), title: "Sinks" }

interface Health {
  readonly state: "RUNNING" | "PAUSED" | "FAILED"
  readonly error: string | null
  readonly failing: boolean
}

/** The properties of a `Badge` or `Status`. */
export const sinkState = ({ state, error, failing }: Health): { readonly tone: Tone; readonly children: string } => {
  if (state === "FAILED") return { tone: "bad", children: "Failed" }
  if (state === "PAUSED") return { tone: "warning", children: "Paused" }
  return failing || error !== null ? { tone: "bad", children: "Failing" } : { tone: "good", children: "Running" }
}

export const NoSuchSink = () => (
  <Empty title="There is no such sink">
    It may have been deleted. <Link href={paths.sinks()}>See all sinks</Link>.
  </Empty>
)
