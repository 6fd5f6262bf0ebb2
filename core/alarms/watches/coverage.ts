/* Decides after which primary each new monitor of an address begins to judge: its `since`. */
import { Clock, Effect } from "effect"
import { backoffSchedule } from "../../base/backoff.ts"
import { type BlockTime, firstRecentBlock, withTime } from "../../model/block-time.ts"
import type { Derivation } from "../../model/watch.ts"
import type { Source } from "../../plugin/contract/source.ts"
import { currentPrimary } from "../../plugin/current-primary.ts"
import { stateOf } from "./state.ts"

/**
 * Finds the newest primary at a past time, in ms since 1970. Undefined if the source has no times.
 *
 * @param margin by how many primaries the chain's times can trail the clock
 */
export const headAtTime = Effect.fnUntraced(function* ({ head, blockAt }: Source<unknown>, at: number, margin: number) {
  if (head === undefined || blockAt === undefined) return undefined
  const latest = yield* currentPrimary(yield* head)
  const timed = (primary: number) => Effect.flatMap(blockAt(primary), (block) => withTime(blockAt, block, latest))
  const aheadMs = Math.max(0, ((yield* timed(latest)).time ?? 0) - (yield* Clock.currentTimeMillis))
  // A block that a working node keeps refusing is pruned. It counts as old, and the monitors report it as unserved.
  const timedOrOld = (primary: number) =>
    timed(primary).pipe(
      Effect.retry({ schedule: backoffSchedule(250, 2_000), times: 3 }),
      Effect.catch(() => Effect.as(timed(latest), { primary, hash: "", time: 0 } satisfies BlockTime)),
    )
  const first = yield* firstRecentBlock(timedOrOld, at + aheadMs, { from: 0, to: latest })
  return Math.max(0, (first === null ? latest : first.primary - 1) - margin)
})

/**
 * The primary after which the new monitors of a preset must judge. For example, an address is added at block 100
 * and inspected at 130, and an edit switches `failed-calls` on at 120. That preset begins after 120, and the others after
 * 100. Undefined if the user did not ask for anything new.
 *
 * @param headWhenAdded the newest primary when the address was added, if this is its first derivation
 * @param isUsual whether the address gets the preset without a choice
 */
export const coveredSince = (
  previous: Derivation | undefined,
  headWhenAdded: number | undefined,
  preset: string,
  isUsual: boolean,
): number | undefined => {
  const wasWanted = previous?.added !== undefined && (previous.added.presets[preset] ?? isUsual)
  return stateOf(previous).heldBack.since[preset] ?? (wasWanted ? headWhenAdded : undefined) ?? previous?.editedAfter
}
