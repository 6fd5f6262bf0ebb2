/* Asks a node where its chain stands at a change of a list or monitor, and notices afterwards if the node was behind. */
import { Clock, Effect } from "effect"
import { backoffSchedule } from "../../base/backoff.ts"
import { HEAD_AGE, withTime } from "../../model/block-time.ts"
import { SourceUnavailable } from "../../plugin/contract/error.ts"
import { currentPrimary } from "../../plugin/current-primary.ts"
import type { RunningSource } from "./network-condition.ts"

/** The longest that a node which hangs can hold up a batch. */
const ASK_TIMEOUT = "30 seconds"

/** How much older than a change a block can seem that is mined after it. Times of blocks are whole seconds. */
const SKEW_MS = 2000

const withTimeout = Effect.timeoutOrElse({
  duration: ASK_TIMEOUT,
  orElse: () => new SourceUnavailable({ reason: "no answer" }),
})

/**
 * Asks for the newest primary, because the head in the network's status is as old as its last poll.
 * @param isReading whether the source has had its chance to report a head. A stream that has none ends where it was read.
 */
export const askHead = Effect.fnUntraced(function* ({ source, reports, pipeline }: RunningSource, isReading: boolean) {
  if (source.head === undefined) {
    if (reports.head !== -1) return reports.head
    if (isReading) return pipeline.committed()!.primary
    return yield* new SourceUnavailable({ reason: "the source has not told its head yet" })
  }
  // Behind a load balancer, this answer may come from a node that trails the last one.
  return Math.max(yield* currentPrimary(yield* source.head), reports.head)
}, withTimeout)

/**
 * When a block was mined, in ms, or null if the source has no times. A node that does not answer is taken to be as far behind
 * as a current one can seem.
 * @param to the last primary that the source can tell about, in case this one was skipped
 */
export const timeOfBlock = ({ source: { blockAt } }: RunningSource, primary: number, to: number) =>
  blockAt === undefined
    ? Effect.succeed(null)
    : Effect.flatMap(blockAt(primary), (block) => withTime(blockAt, block, to)).pipe(
        Effect.map(({ time, minedAt }) => minedAt ?? time),
        Effect.retry({ schedule: backoffSchedule(250, 2000), times: 3 }),
        withTimeout,
        Effect.catch(() => Effect.map(Clock.currentTimeMillis, (now) => now - HEAD_AGE.oldestMs)),
      )

/** Whether a block may have been mined before a change. A time from over a year earlier is made up, as in tests. */
export const wasMinedBefore = (time: number | null, changedAt: number): boolean =>
  time !== null && changedAt - time > SKEW_MS && changedAt - time <= HEAD_AGE.credibleMs
