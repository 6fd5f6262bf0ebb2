import { counted, formatCount } from "../../base/format.ts"
import type { PrimaryRange } from "../../model/ranges.ts"
import type { LackedHistory } from "../../storage/operations/rereads.ts"
import { mayHaveOtherId, type UnknownMatch, type Withheld } from "../../storage/operations/withheld-matches.ts"
import type { Reread, RereadFindings } from "../../storage/storage.ts"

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
  /** The times of the first and the last primary when a backfill of a period was asked for, in ms since 1970. */
  readonly fromTime?: number | null
  readonly toTime?: number | null
  /** The next primary to read. All matches before it are stored. */
  readonly next: number
  /** How many matches it has added to the feed, given to a sink that lacked them, or sent again. */
  readonly matches: number
  /** Whether it is a backfill that also repeats what its sinks have already got. */
  readonly again: boolean
  /** How many retractions it has sent again. One counts once for each sink. */
  readonly retractions: number
  /** Why it failed, or that it could not read some primaries. */
  readonly error: string | null
  /** The first 1,000 matches that a backfill did not send to a sink, because the sink may have them already. */
  readonly unknown: ReadonlyArray<UnknownMatch>
  /** The number of all such matches. A match counts once for each sink. */
  readonly unknownCount: number
  /** What it left out on purpose, and what a backfill with `again` sent for the first time. */
  readonly notes: ReadonlyArray<string>
}

const STATES = { running: "RUNNING", done: "DONE", cancelled: "CANCELLED", failed: "FAILED" } as const

const errorOf = ({ state, reason, recheck, findings: { skipped } }: Reread): string | null => {
  if (state === "failed") return reason
  const [first] = skipped
  // What a spare recheck leaves stays a skipped range, which has a fault of its own.
  if (first === undefined || recheck?.spare !== undefined) return null
  const more = skipped.length > 1 ? ` and ${counted(skipped.length - 1, "more range")}` : ""
  return `matches may be missing: blocks ${first.from} to ${first.to}${more} could not be read: ${first.reason}`
}

const inBlock = (block: number | undefined, what: string, advice: string): ReadonlyArray<string> =>
  block === undefined ? [] : [`${what}, first in block ${block}; ${advice}`]

const adviceFor = ({ reason }: UnknownMatch): string =>
  mayHaveOtherId(reason)
    ? "the receiver may have those marked EDITED or RENAMED under a different id, so check its rows with the command `reconcile`, and name each one that it lacks with --send-match (sendMatches)"
    : "if the receiver ignores a match whose id it already has, backfill again with --send-unknown (sendUnknown)"

const problemsOf = ({ unknown, unknownCount, obstacles }: Withheld): ReadonlyArray<string> => [
  ...inBlock(
    unknown[0]?.block,
    `${counted(unknownCount, "match was", "matches were")} not sent because it is unknown whether the sink has ${unknownCount === 1 ? "it" : "them"}`,
    [...new Set(unknown.map(adviceFor))].join("; "),
  ),
  ...inBlock(
    obstacles.deadLetter,
    "matches were not sent where the sink has a dead letter of them",
    "replay those by their sink or group",
  ),
  ...inBlock(
    obstacles.openAlert,
    "live alerts that still fire in the last block were not sent",
    "the sink would never get their resolution, so backfill again once they are resolved",
  ),
]

/** What a backfill with `again` could not repeat, although the receiver may need it. */
const repeatProblemsOf = ({ withheld: { obstacles }, request }: Reread): ReadonlyArray<string> => [
  ...inBlock(
    request?.sendUnknown ? undefined : obstacles.prunedMatch,
    "matches that the sink has got are pruned, so they cannot be sent again under their own delivery ids",
    "if the receiver ignores a match whose id it already has, add --send-unknown (sendUnknown), which sends those that the monitor still finds",
  ),
  ...inBlock(
    obstacles.prunedRetraction,
    "retractions were not sent again because their records are pruned",
    "the receiver may hold matches that the chain has dropped, so check its rows from that block on with the command `reconcile`",
  ),
  ...inBlock(
    obstacles.deadRetraction,
    "retractions were not sent again where the sink has a dead letter of them",
    "send those with `blockwatcher dead-letters offer-retractions` (offerRetractions)",
  ),
  ...inBlock(
    obstacles.returningMatch,
    "retractions were not sent again where the match has returned, but has not reached the sink yet",
    "run this backfill again once it is delivered or retracted",
  ),
]

const firstSentNotes = ({ repeats }: Reread): ReadonlyArray<string> => {
  const { listed = [], count = 0, to } = repeats?.firstSent ?? {}
  const more = count - listed.length
  return [
    ...listed.map(({ id, block, sink }) => `sent to ${sink} for the first time: match ${id} of block ${block}`),
    ...(more === 0 ? [] : [`sent for the first time: ${formatCount(more)} more, up to block ${to}`]),
  ]
}

const notesOf = ({ obstacles }: Withheld): ReadonlyArray<string> => [
  ...inBlock(
    obstacles.beforeStart,
    "matches from before the network's start were not sent where the sink is not known to have had them",
    "if no former system has handled them, backfill with that block's number as --from",
  ),
  ...inBlock(
    obstacles.earlierRevision,
    "matches of an earlier definition that the monitor no longer finds were not sent",
    "to send them, put that definition back and backfill again",
  ),
  ...inBlock(
    obstacles.returnedMatch,
    "retractions were not sent again where the match has returned",
    "a receiver that knows duplicates only by the delivery id may now hold such a match twice",
  ),
]

export const blocksText = ({ from, to }: PrimaryRange): string =>
  from === to ? `block ${from}` : `blocks ${from} to ${to}`

/** Says what added actions lack, and how to give it to them. */
export const lackedText = ({ actions, ...blocks }: LackedHistory): string => {
  const names = actions.map((name) => `"${name}"`).join(", ")
  const subject = actions.length === 1 ? `action ${names} was` : `actions ${names} were`
  return (
    `${subject} added after other actions had got matches of ${blocksText(blocks)}, and a backfill never sends a match ` +
    "to the actions again. To fill a table with those matches, read them with `Feed.batches`. To credit them with an " +
    "`Action.whileStanding`, run `blockwatcher actions repair ACTION MATCH...`"
  )
}

/** Reports what added actions still lack. That is a problem if the backfill has delivered nothing, and otherwise a note. */
const lackedAs = (kind: "problem" | "note", { request, state, matches }: Reread): ReadonlyArray<string> => {
  const isProblem = state === "done" && matches === 0
  return request?.lacked !== undefined && isProblem === (kind === "problem") ? [lackedText(request.lacked)] : []
}

export const viewOfReread = (job: Reread): RereadView => ({
  id: job.recheck === null ? job.monitor : job.network,
  state: STATES[job.state],
  sinks: job.sinks,
  from: job.from,
  to: job.to?.primary ?? null,
  ...job.request?.times,
  next: job.next,
  matches: job.matches,
  again: job.request?.again === true,
  retractions: job.repeats?.retractions ?? 0,
  error: errorOf(job),
  skipped: job.findings.skipped,
  problems: [
    ...problemsOf(job.withheld),
    ...repeatProblemsOf(job),
    ...lackedAs("problem", job),
    ...job.findings.problems,
  ],
  unknown: job.withheld.unknown,
  unknownCount: job.withheld.unknownCount,
  notes: [...notesOf(job.withheld), ...lackedAs("note", job), ...firstSentNotes(job)],
  waitingFor: job.state === "running" ? job.findings.waitingFor : null,
})
