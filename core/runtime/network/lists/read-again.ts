import { Effect, Result } from "effect"
import type { Lists } from "../../../flow/lists/lists.ts"
import type { MonitorLists } from "../../../flow/lists/monitor-lists.ts"
import { type Cursor, isAfter, nextOf } from "../../../model/cursor.ts"
import { isAlertGate } from "../../../model/gate.ts"
import type { ListUse } from "../../../model/lists.ts"
import type { PrimaryRange } from "../../../model/ranges.ts"
import { OwnedNetwork } from "../../../flow/ownership/owned-network.ts"
import { type ActiveMonitor, interestOf } from "../../../flow/pipeline/interest-versions.ts"
import { makeSkippedReporter } from "../../../flow/pipeline/skipped.ts"
import type { Interest, SourceBatch, SourceEvent } from "../../../plugin/contract/source.ts"
import type { RunningSource } from "../network-condition.ts"
import { readPastBlocks } from "../past-blocks/read.ts"
import { SupervisedNetwork } from "../supervised-network.ts"
import { siftEarlier } from "./before-edit.ts"

/** Some entries in the log of changes to lists. */
export type Entries = ReadonlyArray<{ readonly seq: number; readonly list: string }>

/** A monitor whose hits depend on a changed list. */
export interface Affected {
  readonly active: ActiveMonitor
  readonly lists: MonitorLists
  /** The first primary that the monitor watches. */
  readonly from: number
  /** The cursor after which the monitor's current definition applies, or null until that has taken effect. */
  readonly effectiveFrom: Cursor | null
}

/** With more new values than this, the source is given the whole list. */
const MAX_NEW_VALUES = 10_000

export const hasAlerts = ({ compiled: { gate } }: ActiveMonitor): boolean => gate !== null && isAlertGate(gate.gate)

/**
 * Returns the monitors whose hits depend on the lists that these entries changed. Monitors of samples are left out,
 * because their next sample has the new members.
 *
 * @param start the network's start. With it, monitors reach back beyond their last edit, unless they have alerts.
 */
export const affectedBy = Effect.fnUntraced(function* (entries: Entries, start: Cursor | null = null) {
  const { network, catalog } = yield* SupervisedNetwork
  const changed = new Set(entries.map(({ list }) => list))
  return catalog.enabledMonitorsOf(network).flatMap(({ active, effectiveFrom }): ReadonlyArray<Affected> => {
    if (Result.isFailure(active)) return []
    const after = (hasAlerts(active.success) ? null : start) ?? effectiveFrom
    if (after === null) return []
    const { lists, samples = false } = active.success.compiled
    const isAffected = !samples && lists?.uses.some(({ list }) => changed.has(list)) === true
    return isAffected ? [{ active: active.success, lists, from: nextOf(after), effectiveFrom }] : []
  })
})

/**
 * Returns the interests with which to scan again. Where a change concerns one field of the selector, only its new
 * values can add hits, so only they are asked for. That also holds if the predicate excludes the list's members, unless
 * the change has removed one.
 */
const interestsFor = (stored: Lists, entries: Entries, monitors: ReadonlyArray<Affected>) => {
  const seqs = new Set(entries.map(({ seq }) => seq))
  const ids = [...new Set(entries.map(({ list }) => list))]
  const added = new Map(ids.map((id) => [id, stored.get(id).addedBy(seqs, MAX_NEW_VALUES)]))
  const addsNoHits = ({ list, path, onlyExcludes }: ListUse) =>
    path === "predicate" && onlyExcludes === true && !stored.get(list).isReducedBy(seqs)
  return monitors.flatMap(({ active, lists }): ReadonlyArray<Interest<unknown>> => {
    const [use, ...others] = lists.uses.filter((one) => added.has(one.list) && !addsNoHits(one))
    if (others.length > 0 || use?.field === undefined) return [interestOf(active)]
    if (added.get(use.list)?.size === 0) return []
    return [interestOf(active, (viewed) => lists.viewOf(viewed, added.get(viewed.list)))]
  })
}

export const networkStart = Effect.gen(function* () {
  const { network, storage } = yield* OwnedNetwork
  return (yield* storage.pipeline(network))?.start ?? null
})

const mayWait = ({ active: { peers = [], extensions = [] } }: Affected): boolean => peers.length + extensions.length > 0

/** The hooks of a read for values that were added with `since`. */
interface Backdating {
  /** Whether an event may be new to a monitor. */
  readonly isNew: (event: SourceEvent, monitor: Affected) => boolean
  /** Is called before any match is stored. */
  readonly onFound: () => void
}

/**
 * Scans committed primaries for the monitors that these entries affect, and returns when their matches are stored. Storage
 * leaves out the matches that it has. Monitors that read other networks or extensions come last, because they may have to wait.
 */
export const readAgain = (running: RunningSource, entries: Entries, range: PrimaryRange, since?: Backdating) =>
  Effect.andThen(
    readFor((monitor) => !mayWait(monitor), running, entries, range, since),
    readFor(mayWait, running, entries, range, since),
  )

const readFor = Effect.fnUntraced(function* (
  isChosen: (monitor: Affected) => boolean,
  running: RunningSource,
  entries: Entries,
  range: PrimaryRange,
  since: Backdating | undefined,
) {
  const { source, pipeline } = running
  const { catalog } = yield* SupervisedNetwork
  const skipped = yield* makeSkippedReporter
  yield* pipeline.allCommitted
  const affected = (yield* affectedBy(entries, since && (yield* networkStart))).filter(
    (monitor) => monitor.from <= range.to && isChosen(monitor),
  )
  const interests = {
    version: running.interests().version,
    interests: interestsFor(catalog.lists, entries, affected),
  }
  if (interests.interests.length === 0) return
  const monitors = new Map(affected.map((monitor) => [monitor.active.compiled.id, monitor]))
  const compiled = new Map(affected.map(({ active }) => [active.compiled.id, active.compiled]))

  const isEarlier = ({ cursor }: SourceEvent, { active, effectiveFrom }: Affected) =>
    since !== undefined && !hasAlerts(active) && (effectiveFrom === null || !isAfter(cursor, effectiveFrom))

  /** Chooses, for each monitor, the events from before its last edit that it gets. */
  const chooseEarlier = Effect.fnUntraced(function* (events: ReadonlyArray<SourceEvent>) {
    const chosen = new Map<string, ReadonlySet<SourceEvent>>()
    for (const [id, monitor] of monitors) {
      const earlier = events.filter(
        (event) => event.interests.includes(id) && event.cursor.primary >= monitor.from && isEarlier(event, monitor),
      )
      if (earlier.length === 0) continue
      const sifted = yield* siftEarlier(monitor.active, earlier, (event) => since!.isNew(event, monitor))
      yield* skipped.note(compiled, sifted.skipped)
      chosen.set(id, sifted.safe)
    }
    return chosen
  })

  const newPartOf = (
    event: SourceEvent,
    earlier: Map<string, ReadonlySet<SourceEvent>>,
  ): ReadonlyArray<SourceEvent> => {
    const ids = event.interests.filter((id) => {
      const monitor = monitors.get(id)
      if (monitor === undefined) return false
      return isEarlier(event, monitor) ? earlier.get(id)?.has(event) : (since?.isNew(event, monitor) ?? true)
    })
    if (ids.length === 0) return []
    return [
      { cursor: event.cursor, index: event.index, time: event.time, interests: ids, fields: () => event.fields() },
    ]
  }

  const found: Array<Pick<SourceBatch, "events" | "resume">> = []
  const emitFound = Effect.suspend(() => {
    const parts = found.splice(0)
    if (parts.length === 0) return Effect.void
    return pipeline.late({
      events: parts.flatMap(({ events }) => events),
      resume: parts.flatMap(({ resume }) => resume),
      interests: interests.version,
      isBackdated: since !== undefined,
      ...(source.fingerprint === undefined ? {} : { fingerprint: source.fingerprint }),
    })
  })

  const take = Effect.fnUntraced(function* (batch: SourceBatch) {
    yield* skipped.note(compiled, batch.skipped ?? [])
    const earlier = yield* chooseEarlier(batch.events)
    const events = batch.events.flatMap((event) => newPartOf(event, earlier))
    if (events.length === 0) return
    since?.onFound()
    const primaries = new Set(events.map(({ cursor }) => cursor.primary))
    found.push({ events, resume: batch.resume.filter(({ primary }) => primaries.has(primary)) })
    // A new block between two parts would fire an absence whose hit is in the second.
    if (!affected.some(({ active }) => active.compiled.gate?.gate.type === "absence")) yield* emitFound
  })

  const from = Math.max(range.from, Math.min(...affected.map((monitor) => monitor.from)))
  yield* readPastBlocks(running, { from, to: range.to }, interests, take)
  yield* emitFound
  yield* pipeline.allCommitted
})
