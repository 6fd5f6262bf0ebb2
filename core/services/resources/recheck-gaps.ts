import { Clock, Effect, Result } from "effect"
import { backoff } from "../../base/backoff.ts"
import type { Conflict } from "../../definitions/error.ts"
import { isCurrent } from "../../flow/pipeline/gaps.ts"
import type { CompiledMonitor } from "../../flow/pipeline/matcher.ts"
import { automaticRecheckOf, type TrackedMonitor } from "../../flow/pipeline/skipped.ts"
import { asUnread, isCatchingUp } from "../../flow/pipeline/watch-start.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import type { Engine } from "../../runtime/engine/engine.ts"
import type { RunningSource } from "../../runtime/network/network-condition.ts"
import { SPARE_CALLS } from "../../runtime/network/rereads/recheck/report.ts"
import { lastRead } from "../../runtime/network/rereads/recheck/source.ts"
import type { StorageError } from "../../storage/error.ts"
import type { SpareRecheck } from "../../storage/operations/rereads.ts"
import type { SkippedRange } from "../../storage/stored.ts"

type Start = (
  network: string,
  range: { from: number; to: number },
  last: number,
  spare?: SpareRecheck,
) => Effect.Effect<unknown, Conflict | StorageError>

/** The waits before what a spare recheck could not read is tried again. */
const AGAIN_MS = { first: 60_000, longest: 6 * 3_600_000 }

interface Skip {
  readonly network: string
  readonly monitor: CompiledMonitor
  readonly range: SkippedRange
}

/** The last automatic recheck of one skipped range of a monitor. */
interface Try {
  readonly source: RunningSource["source"]
  /**
   * Whether the network had already read a block after the skipped range when this recheck started. If not, the range
   * may have grown since.
   */
  readonly wasPassed: boolean
  readonly count: number
  readonly againAt: number
}

const isSpare = ({ range }: Skip): boolean => automaticRecheckOf(range) === "spare"

const isAfterReload = ({ range }: Skip): boolean => automaticRecheckOf(range) === "after_reload"

const keyOf = (skip: Skip): string => `${asUnread(skip.range).code} ${isSpare(skip) ? skip.range.to : ""}`

/**
 * Rechecks the skipped ranges whose code asks for it. A thorough recheck is tried at once, and again when the network has
 * passed the range, because that may still have grown. A spare one is repeated ever more rarely, and after an edit of the
 * network, until its budget is spent. Events that did not decode are tried once after each reload of their source plugin
 * or restart, both of which compile their monitor anew. What is left stays reported.
 */
export const recheckGaps = (engine: Engine["Service"], start: Start): Effect.Effect<never> => {
  /** The last tries, by compiled monitor and by the key of the range. */
  const tries = new WeakMap<TrackedMonitor, Map<string, Try>>()

  const isDue = (skip: Skip, { source }: RunningSource, last: number, now: number): boolean => {
    const { monitor, range } = skip
    const tried = tries.get(monitor)?.get(keyOf(skip))
    // Such events can also be read from a source that has only `scan`.
    if (isAfterReload(skip)) return tried === undefined && monitor.skipped.hasEarlierUndecodable && monitor.isResumable
    if (source.recheck === undefined) return false
    if (!isSpare(skip)) return tried?.wasPassed !== last > range.to
    // A gap and the past of a watch are complete. Any other range may grow with the next block.
    const hasEnded = last > range.to || (range.time !== undefined && last === range.to)
    if (!hasEnded || !isCurrent(range, now) || (range.calls ?? 0) >= SPARE_CALLS) return false
    return tried?.source !== source || now >= tried.againAt
  }

  const noteTry = (skip: Skip, { source }: RunningSource, last: number, now: number): void => {
    const { monitor, range } = skip
    const keys = new Set(monitor.skipped.all.map((one) => keyOf({ ...skip, range: one })))
    const kept = new Map([...(tries.get(monitor) ?? [])].filter(([key]) => keys.has(key)))
    const count = (kept.get(keyOf(skip))?.count ?? 0) + 1
    const againAt = now + backoff(AGAIN_MS.first, AGAIN_MS.longest, count)
    tries.set(monitor, kept.set(keyOf(skip), { source, wasPassed: last > range.to, count, againAt }))
  }

  const startDue = Effect.gen(function* () {
    const all: Array<Skip> = []
    for (const { active, stored, effectiveFrom } of engine.catalog.monitors.withSkipped()) {
      // A range is stored before the batch with which its monitor takes effect, and no recheck reads for it until then.
      if (Result.isFailure(active) || !stored.definition.enabled || effectiveFrom === null) continue
      const monitor = active.success.compiled
      for (const range of monitor.skipped.all)
        if (automaticRecheckOf(range) !== undefined) all.push({ network: stored.definition.network, monitor, range })
    }
    for (const [network, skips] of Map.groupBy(all, (skip) => skip.network)) {
      const running = (yield* engine.supervisor(network)).source()
      if (running === null) continue
      const last = lastRead(running)
      const now = yield* Clock.currentTimeMillis
      const due = skips.filter((skip) => isDue(skip, running, last, now))
      if (due.length === 0) continue
      const { chosen, range, spare } = choose(due)
      yield* start(network, range, last, spare).pipe(
        Effect.map(() => chosen.forEach((skip) => noteTry(skip, running, last, now))),
        // Another recheck is running.
        Effect.catchTag("Conflict", () => Effect.void),
      )
    }
  })
  return backgroundJob("recheck what monitors missed", startDue, { before: "1 second" })
}

const rangeAround = (skips: ReadonlyArray<Skip>) => ({
  from: skips.reduce((least, { range }) => Math.min(least, range.from), Infinity),
  to: skips.reduce((most, { range }) => Math.max(most, range.to), 0),
})

/**
 * Chooses what the next recheck reads: all thorough ranges, or else the pasts of all new monitors of watches, or else the
 * newest spare range for the monitors that share it. The pasts of addresses that were added together overlap, so they are
 * read only once.
 */
const choose = (due: ReadonlyArray<Skip>) => {
  const thorough = due.filter((skip) => !isSpare(skip))
  if (thorough.length > 0) return { chosen: thorough, range: rangeAround(thorough), spare: undefined }
  const pasts = due.filter(({ range }) => isCatchingUp(range))
  if (pasts.length > 0) {
    const monitors = pasts.map(({ monitor }) => monitor.id)
    return { chosen: pasts, range: rangeAround(pasts), spare: { monitors, calls: 0 } }
  }
  const { from, to, calls = 0 } = due.reduce((a, b) => (b.range.to > a.range.to ? b : a)).range
  const chosen = due.filter(({ range }) => range.from === from && range.to === to)
  return { chosen, range: { from, to }, spare: { monitors: chosen.map(({ monitor }) => monitor.id), calls } }
}
