/* Asks a node where its chain stands at a change of a list or monitor, and notices afterwards if the node was behind. */
import { Effect } from "effect"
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

/** When a block was mined, in ms. It is null if the source has no times, and "unknown" if the node does not answer. */
type TimeOfBlock = number | null | "unknown"

/** @param to the last primary that the source can tell about, in case this one was skipped */
export const timeOfBlock = ({ source: { blockAt } }: RunningSource, primary: number, to: number) =>
  blockAt === undefined
    ? Effect.succeed<TimeOfBlock>(null)
    : Effect.flatMap(blockAt(primary), (block) => withTime(blockAt, block, to)).pipe(
        Effect.retry({ schedule: backoffSchedule(250, 2000), times: 3 }),
        withTimeout,
        Effect.match({
          onSuccess: ({ time, minedAt }): TimeOfBlock => minedAt ?? time,
          onFailure: () => "unknown" as const,
        }),
      )

/** Whether a block may have been mined before a change. A time from over a year earlier is made up, as in tests. */
export const wasMinedBefore = (time: TimeOfBlock, changedAt: number): boolean =>
  time === "unknown" || (time !== null && changedAt - time > SKEW_MS && changedAt - time <= HEAD_AGE.credibleMs)
