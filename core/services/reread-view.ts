import type { Reread, RereadFindings } from "../storage/storage.ts"

/** The newest backfill of a monitor, or the newest recheck of a network. */
export interface RereadView extends RereadFindings {
  /** The id of the monitor or the network. */
  readonly id: string
  readonly state: "RUNNING" | "DONE" | "CANCELLED" | "FAILED"
  /** The sinks of a backfill. A recheck names none: its matches go where live ones do. */
  readonly sinks: ReadonlyArray<string>
  readonly from: number
  /** The last primary; null until a backfill has begun. */
  readonly to: number | null
  /** All matches before this primary are stored. */
  readonly next: number
  /** How many matches it has added to the feed, or given to a sink that lacked them. */
  readonly matches: number
  /** Why it failed, or that it could not read some primaries. */
  readonly error: string | null
}

const STATES = { running: "RUNNING", done: "DONE", cancelled: "CANCELLED", failed: "FAILED" } as const

const errorOf = ({ state, reason, findings: { skipped } }: Reread): string | null => {
  if (state === "failed") return reason
  const [first] = skipped
  if (first === undefined) return null
  const more = skipped.length > 1 ? ` and ${skipped.length - 1} more ranges` : ""
  return `matches may be missing: blocks ${first.from} to ${first.to}${more} could not be read: ${first.reason}`
}

export const viewOfReread = (job: Reread): RereadView => ({
  id: job.recheck === null ? job.monitor : job.network,
  state: STATES[job.state],
  sinks: job.sinks,
  from: job.from,
  to: job.to?.primary ?? null,
  next: job.next,
  matches: job.matches,
  error: errorOf(job),
  ...job.findings,
  waitingFor: job.state === "running" ? job.findings.waitingFor : null,
})
