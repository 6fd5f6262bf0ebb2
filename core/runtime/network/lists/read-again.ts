import { Effect, Result, Stream } from "effect"
import type { Lists } from "../../../flow/lists/lists.ts"
import type { MonitorLists } from "../../../flow/lists/monitor-lists.ts"
import { viewOf } from "../../../flow/lists/view.ts"
import { nextOf } from "../../../model/cursor.ts"
import { withAnswers } from "../../../flow/pipeline/answers.ts"
import { type ActiveMonitor, interestOf } from "../../../flow/pipeline/interest-versions.ts"
import { makeSkippedReporter } from "../../../flow/pipeline/skipped.ts"
import { SourceUnavailable } from "../../../plugin/contract/error.ts"
import type { Interest, SourceBatch, SourceEvent } from "../../../plugin/contract/source.ts"
import type { RunningSource } from "../network-condition.ts"
import { SupervisedNetwork } from "../supervised-network.ts"

/** Entries of the log of lists. */
export type Entries = ReadonlyArray<{ readonly seq: number; readonly list: string }>

/** A monitor whose hits depend on a changed list. */
export interface Affected {
  readonly active: ActiveMonitor
  readonly lists: MonitorLists
  /** The first primary that it watches. */
  readonly from: number
}

/** With more new values than this, the source is given the whole list. */
const MAX_NEW_VALUES = 10_000

/** Samples are left out, because the next one has the new members. */
export const affectedBy = Effect.fnUntraced(function* (entries: Entries) {
  const { network, catalog } = yield* SupervisedNetwork
  const changed = new Set(entries.map(({ list }) => list))
  return catalog.enabledMonitorsOf(network).flatMap(({ active, effectiveFrom }): ReadonlyArray<Affected> => {
    if (Result.isFailure(active) || effectiveFrom === null) return []
    const { lists, samples = false } = active.success.compiled
    const isAffected = !samples && lists?.uses.some(({ list }) => changed.has(list)) === true
    return isAffected ? [{ active: active.success, lists, from: nextOf(effectiveFrom) }] : []
  })
})

/** Where a change concerns one field of the selector, only its new values can add hits, so only they are asked for. */
const interestsFor = (stored: Lists, entries: Entries, monitors: ReadonlyArray<Affected>) => {
  const seqs = new Set(entries.map(({ seq }) => seq))
  const ids = [...new Set(entries.map(({ list }) => list))]
  const added = new Map(ids.map((id) => [id, stored.get(id).addedBy(seqs, MAX_NEW_VALUES)]))
  return monitors.flatMap(({ active, lists }): ReadonlyArray<Interest<unknown>> => {
    const [use, ...others] = lists.uses.filter(({ list }) => added.has(list))
    if (others.length > 0 || use?.field === undefined) return [interestOf(active)]
    if (added.get(use.list)?.size === 0) return []
    return [
      interestOf(active, ({ list, encode }) => viewOf(() => stored.get(list), lists.timeline, encode, added.get(list))),
    ]
  })
}

const mayWait = ({ active: { peers = [], extensions = [] } }: Affected): boolean => peers.length + extensions.length > 0

type Range = { readonly from: number; readonly to: number }
type IsNew = (event: SourceEvent, monitor: Affected) => boolean

/**
 * Scans committed primaries for the monitors that these entries affect, and returns when their matches are stored. Storage
 * leaves out the matches that it has. Monitors that read other networks or extensions come last, because they may have to wait.
 *
 * @param isNew whether an event may be new to a monitor
 */
export const readAgain = (running: RunningSource, entries: Entries, range: Range, isNew: IsNew = () => true) =>
  Effect.andThen(
    readFor((monitor) => !mayWait(monitor), running, entries, range, isNew),
    readFor(mayWait, running, entries, range, isNew),
  )

const readFor = Effect.fnUntraced(function* (
  isChosen: (monitor: Affected) => boolean,
  { source, pipeline, ...running }: RunningSource,
  entries: Entries,
  range: Range,
  isNew: IsNew,
) {
  const { catalog } = yield* SupervisedNetwork
  const skipped = yield* makeSkippedReporter
  yield* pipeline.allCommitted
  const affected = (yield* affectedBy(entries)).filter((monitor) => monitor.from <= range.to && isChosen(monitor))
  const interests = {
    version: running.interests().version,
    interests: interestsFor(catalog.lists, entries, affected),
  }
  if (interests.interests.length === 0) return
  const monitors = new Map(affected.map((monitor) => [monitor.active.compiled.id, monitor]))
  const compiled = new Map(affected.map(({ active }) => [active.compiled.id, active.compiled]))
  const { anchors, records } = yield* running.recorded
  const hashes = new Map(anchors.map(({ primary, hash }) => [primary, hash]))

  const newPartOf = (event: SourceEvent): ReadonlyArray<SourceEvent> => {
    const ids = event.interests.filter((id) => monitors.has(id) && isNew(event, monitors.get(id)!))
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
      ...(source.fingerprint === undefined ? {} : { fingerprint: source.fingerprint }),
    })
  })

  const take = Effect.fnUntraced(function* (batch: SourceBatch) {
    const other = batch.resume.find(({ primary, hash }) => (hashes.get(primary) ?? hash) !== hash)
    if (other !== undefined) {
      return yield* new SourceUnavailable({ reason: `block ${other.primary} is not the one that the network read` })
    }
    yield* skipped.note(compiled, batch.skipped ?? [])
    const events = batch.events.flatMap(newPartOf)
    if (events.length === 0) return
    const primaries = new Set(events.map(({ cursor }) => cursor.primary))
    found.push({ events, resume: batch.resume.filter(({ primary }) => primaries.has(primary)) })
    // A new block between two parts would fire an absence whose hit is in the second.
    if (!affected.some(({ active }) => active.compiled.gate?.gate.type === "absence")) yield* emitFound
  })

  const from = Math.max(range.from, Math.min(...affected.map((monitor) => monitor.from)))
  yield* withAnswers((answers) =>
    Stream.runForEach(source.scan({ from, to: range.to, interests, records, answers }), take),
  )
  yield* emitFound
  yield* pipeline.allCommitted
})
