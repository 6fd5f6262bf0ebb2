import { Effect, Result } from "effect"
import { contains } from "../../../../model/ranges.ts"
import { ledgersOf } from "../../../../definitions/warnings/warnings.ts"
import { OwnedNetwork } from "../../../../flow/ownership/owned-network.ts"
import { isRecheckable, needsBackfill, skippedOfMonitor } from "../../../../flow/pipeline/skipped.ts"
import type { SkippedRange } from "../../../../storage/stored.ts"
import { SupervisedNetwork } from "../../supervised-network.ts"
import { watchedFromOf } from "../recheck/reach.ts"

/** Ends the skipped ranges that a monitor's finished backfill has read, if no ledger still lacks a match. */
export const forgetBackfilled = Effect.fnUntraced(function* (monitor: string) {
  const { network, owner, storage } = yield* OwnedNetwork
  const { catalog, sinks: registry } = yield* SupervisedNetwork
  const entry = catalog.monitors.get(monitor)
  if (entry === undefined || Result.isFailure(entry.active)) return
  const { compiled } = entry.active.success
  if (compiled.skipped.all.length === 0) return
  // For these, a backfill sends what the network has found, and reads only the blocks before their last edit.
  const isStateful = compiled.gate !== null || compiled.samples === true
  const job = (yield* storage.rereads([network])).find((one) => one.recheck === null && one.monitor === monitor)
  if (job?.recheck !== null || job.state !== "done" || job.to === null || job.revision !== compiled.matchRevision)
    return
  const { from, to, sinks, findings, withheld } = job
  if (findings.problems.length + findings.skipped.length + withheld.unknownCount > 0) return
  if (withheld.obstacles.beforeStart !== undefined) return
  if (ledgersOf({ catalog, sinks: registry }, entry.stored.definition).some((sink) => !sinks.includes(sink))) return
  const isEndedByBackfill = (range: SkippedRange) =>
    needsBackfill(range) || (isRecheckable(range) && (!isStateful || range.to < watchedFromOf(entry)))
  // If the monitor was disabled just now, its new range has no blocks yet, and must stay.
  const isRead = (range: SkippedRange) =>
    range.to >= range.from && isEndedByBackfill(range) && contains({ from, to: to.primary }, range)
  if (compiled.skipped.narrow((range) => (isRead(range) ? null : range)))
    yield* storage.putSkipped(owner, [skippedOfMonitor(compiled)])
})
