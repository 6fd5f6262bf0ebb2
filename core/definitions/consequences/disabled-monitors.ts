/*
 * Records which blocks a payment monitor misses while it is disabled (flow/pipeline/while-disabled.ts), and carries those
 * ranges through its edits. They are read from the database, because another process may run the network and have changed them.
 */
import { Clock, Effect } from "effect"
import { closed, endingAt, isOpen, isWhileDisabled, openAt } from "../../flow/pipeline/while-disabled.ts"
import { nextOf } from "../../model/cursor.ts"
import { sizeOf } from "../../model/ranges.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { Storage } from "../../storage/storage.ts"
import type { MonitorProgress, SkippedRange } from "../../storage/stored.ts"
import { idOf, type MonitorEntry, trackedOf } from "../catalog/monitor-table.ts"
import type { CheckedSet } from "../check/definitions.ts"
import { areSiblings } from "../moves/chains.ts"
import { keepsLedger } from "../warnings/ledgers.ts"
import { includesPayment } from "../warnings/payment-monitor.ts"
import type { Surroundings } from "../warnings/warnings.ts"
import { waitingEventsOf } from "./waiting-events.ts"

interface Parts extends Surroundings {
  readonly storage: Storage["Service"]
}

interface Edit {
  readonly before: MonitorEntry
  readonly after: MonitorEntry
}

/** The skipped ranges that a change stores for a monitor, in place of those that it has. */
interface NewSkipped {
  readonly id: string
  readonly tracked: ReturnType<typeof trackedOf>
  readonly skipped: ReadonlyArray<SkippedRange>
}

/** The most ranges that a monitor keeps apart, since each is a fault. Beyond that, the oldest are joined. */
const KEPT_RANGES = 24

/** Whether an edit finds a monitor enabled, and changes neither what it matches nor its network. */
const matchesOn = ({ before: { stored: before }, after: { stored: after } }: Edit): boolean =>
  before.definition.enabled &&
  before.matchRevision === after.matchRevision &&
  before.definition.network === after.definition.network

const mayChangeRanges = (edit: Edit): boolean => {
  const { before, after } = edit
  if (matchesOn(edit) && after.stored.definition.enabled) return false
  const ranges = trackedOf(before)?.skipped.all ?? before.stored.skipped ?? []
  return includesPayment(before) || includesPayment(after) || ranges.some(isWhileDisabled)
}

/** Whether the numbers of blocks still mean the same after an edit. */
const staysOnChain = ({ catalog, plugins }: Parts, set: CheckedSet, { before, after }: Edit): boolean => {
  const former = catalog.networks.get(before.stored.definition.network)!.definition
  const id = after.stored.definition.network
  const next = set.networks.find(({ definition }) => definition.id === id) ?? catalog.networks.get(id)!
  return former.id === id || areSiblings(plugins, former, next.definition)
}

/** The first block that a network has not read, or 0 if it has not fixed its start. */
const firstUnread = ({ storage }: Parts, network: string) =>
  Effect.map(storage.pipeline(network), (state) => (state?.committed == null ? 0 : nextOf(state.committed)))

/** The first block that an enabled monitor misses if it is disabled now. It gives up the events that wait for a read. */
const firstMissed = Effect.fnUntraced(function* (parts: Parts, { id, network }: MonitorDefinition) {
  const unread = yield* firstUnread(parts, network)
  return Math.min(unread, (yield* waitingEventsOf(parts, [id])).get(id)?.from ?? Infinity)
})

/**
 * A block that is not after the first one that a disabled monitor has missed, for when that was not stored, as by release
 * 0.13.0. Null if the monitor has never run.
 */
const earliestMissed = Effect.fnUntraced(function* ({ storage }: Parts, { id, network }: MonitorDefinition) {
  const { range: beforeItWasAdded, mayGrow: hasNeverRun } = yield* storage.missedBlocks(id)
  if (hasNeverRun) return null
  const { any: lastMatch } = yield* storage.lastMatches(network, id, "")
  return Math.max(lastMatch, (beforeItWasAdded?.to ?? -1) + 1)
})

/** The open range of a ledger's monitor that is being enabled, or null if it can have missed nothing. */
const rangeAtEnabling = Effect.fnUntraced(function* (parts: Parts, edit: Edit, open: SkippedRange | undefined) {
  const { storage } = parts
  const former = edit.before.stored.definition
  const known = open?.from ?? (yield* earliestMissed(parts, former))
  // Block 0 stands for the network's start.
  const start = known === 0 ? (yield* storage.pipeline(former.network))?.start : null
  const from = known === 0 ? start && nextOf(start) : known
  if (from == null) return null
  const range = openAt(from, open?.since ?? (yield* Clock.currentTimeMillis))
  const committed = (yield* storage.pipeline(edit.after.stored.definition.network))?.committed
  return committed == null ? range : endingAt(range, committed)
})

const withinLimit = (ranges: ReadonlyArray<SkippedRange>): ReadonlyArray<SkippedRange> => {
  if (ranges.length <= KEPT_RANGES) return ranges
  const [oldest, next, ...rest] = ranges
  const joined = { ...oldest!, to: next!.to }
  return [{ ...joined, count: sizeOf(joined) }, ...rest]
}

/** The ranges of the times that a monitor was disabled, after an edit. Oldest first, so only the last can be open. */
const rangesAfter = Effect.fnUntraced(function* (parts: Parts, set: CheckedSet, edit: Edit, stored: MonitorProgress) {
  const former = edit.before.stored.definition
  const next = edit.after.stored.definition
  const now = yield* Clock.currentTimeMillis
  if (!staysOnChain(parts, set, edit)) return next.enabled ? [] : [openAt(yield* firstUnread(parts, next.network), now)]

  const hasTakenEffect = former.enabled && stored.effectiveFrom !== null
  const ranges = (stored.skipped ?? [])
    .filter(isWhileDisabled)
    // The owner has not seen the range open if another process disabled and enabled the monitor in quick succession.
    .flatMap((range) => (hasTakenEffect ? (closed(range) ?? []) : range))
  if (former.enabled === next.enabled) return ranges
  const open = ranges.find(isOpen)
  if (!next.enabled) {
    if (open !== undefined || !includesPayment(edit.before)) return ranges
    return withinLimit([...ranges, openAt(yield* firstMissed(parts, former), now)])
  }
  const earlier = ranges.filter((range) => range !== open)
  const isLedger = includesPayment(edit.after) && keepsLedger(parts, next)
  const range = isLedger ? yield* rangeAtEnabling(parts, edit, open) : null
  return range === null ? earlier : [...earlier, range]
})

/**
 * The skipped ranges to store with a change, for the monitors that are or were disabled. Call it before the change is stored.
 * @param decided what the change stores for other reasons. The result includes it.
 */
export const withDisabledBlocks = Effect.fnUntraced(function* (
  parts: Parts,
  set: CheckedSet,
  decided: ReadonlyArray<NewSkipped>,
) {
  const edits = set.monitors.flatMap((after) => {
    const before = parts.catalog.monitors.get(idOf(after))
    return before !== undefined && mayChangeRanges({ before, after }) ? [{ before, after }] : []
  })
  if (edits.length === 0) return decided
  const networks = new Set(edits.map(({ before }) => before.stored.definition.network))
  const progress = new Map((yield* parts.storage.monitorProgress([...networks])).map((one) => [one.id, one]))
  const all = new Map(decided.map((one) => [one.id, one]))
  for (const edit of edits) {
    const id = idOf(edit.after)
    const stored = progress.get(id)
    // Another process has deleted or moved it, so the change will be refused as stale.
    if (stored === undefined) continue
    const ranges = yield* rangesAfter(parts, set, edit, stored)
    if (ranges.length === 0) continue
    const kept = all.get(id)?.skipped ?? (matchesOn(edit) ? stored : edit.after.stored).skipped ?? []
    const others = kept.filter((range) => !isWhileDisabled(range))
    all.set(id, { id, tracked: trackedOf(edit.after), skipped: [...others, ...ranges] })
  }
  return [...all.values()]
})
