import { Clock, Effect } from "effect"
import type { Source } from "../../../plugin/contract/source.ts"
import { finalOf } from "./finality.ts"
import type { LagJudge } from "./judge.ts"
import type { SourceReports } from "./reports.ts"

/** How often the head is asked for while a run has blocks to read. More would take requests from a slow network. */
const HEAD_EVERY_MS = 10_000

/** How often missing times are asked for, and a source without `polled` is asked which primaries are confirmed. */
const RARELY_MS = 30_000

/** Asks the source for a fact, and returns null if that fails or times out. The run reports failing nodes itself. */
const attempt = <A, E>(ask: Effect.Effect<A, E>): Effect.Effect<A | null> =>
  ask.pipe(
    Effect.timeout("1 minute"),
    Effect.catchCause((cause) => Effect.as(Effect.logDebug("could not ask the source for its lag", cause), null)),
  )

export const askIsLocal = ({ isLocal }: Pick<Source<unknown>, "isLocal">): Effect.Effect<boolean | null> =>
  attempt(isLocal ?? Effect.succeed(false))

const timeOf = (source: Source<unknown>, primary: number): Effect.Effect<number | null> =>
  source.blockAt === undefined
    ? Effect.succeed(null)
    : attempt(Effect.map(source.blockAt(primary), ({ time }) => time ?? null))

const isHeadDue = (reports: SourceReports, checkpoint: number, now: number): boolean => {
  const { poll, head, hasUnread, reportedAt, askedAt, inferredPolling } = reports
  if (reportedAt === null) return false
  const knowsConfirmed = poll !== null || inferredPolling.followsHead
  if (hasUnread) return now - (knowsConfirmed ? Math.max(askedAt, reportedAt) : askedAt) >= HEAD_EVERY_MS
  return !knowsConfirmed && head > checkpoint && reportedAt > askedAt && now - askedAt >= RARELY_MS
}

/** Asks a source for the facts that its run has not reported. A network that keeps up needs none. */
export const lookUp = Effect.fnUntraced(function* (
  source: Source<unknown>,
  reports: SourceReports,
  { finality, headAge }: LagJudge,
  checkpoint: number,
) {
  const now = yield* Clock.currentTimeMillis
  if (source.head !== undefined && isHeadDue(reports, checkpoint, now)) {
    reports.askedAt = now
    const head = yield* attempt(source.head)
    if (head !== null) reports.onAsked(head, yield* Clock.currentTimeMillis)
  }
  if (reports.head > checkpoint && checkpoint >= 0 && now - reports.timesAskedAt >= RARELY_MS) {
    reports.timesAskedAt = now
    const { head, seen } = reports
    const headTime = reports.timedHead === null ? yield* timeOf(source, head) : null
    if (headTime !== null) reports.timedHead ??= { primary: head, time: headTime, ...seen }
    const time = reports.timeUpTo(checkpoint) === undefined ? yield* timeOf(source, checkpoint) : null
    if (time !== null) reports.onTime({ primary: checkpoint, time })
  }
  if (finality.isSuspect || headAge.isSuspect) reports.isLocal ??= yield* askIsLocal(source)
  const { poll } = reports
  if (finality.isSuspect && poll?.finality != null && reports.firstUnconfirmed?.primary !== finalOf(poll) + 1) {
    const primary = finalOf(poll) + 1
    const time = source.blockAt === undefined ? poll.finality.time : yield* timeOf(source, primary)
    if (time !== null) reports.firstUnconfirmed = { primary, time }
  }
})
