/*
 * Decides about a backfill to the actions whose range has matches from before an action was added to the monitor. A match
 * goes to the actions only once, because an added one may be a rename, or another program's ledger.
 *
 * For example, `credit` has got the matches of blocks 100 to 200, and then a release adds `index`:
 *
 * - A backfill from block 100 is refused, because it would be done without giving `index` any of them.
 * - So is one from block 50, before the monitor began. The refusal names the blocks 50 to 99, which it can deliver.
 * - If block 150 was skipped, or an edit may find more there, no range separates the repair from the other matches. Such
 *   a backfill runs, and reports what `index` still lacks.
 */
import { Effect, Result } from "effect"
import { storageErrorOf } from "../../actions/store/failure.ts"
import { reachedNotes } from "../../actions/store/subscription-notes.ts"
import { openEarly } from "../../actions/subscribers/announce.ts"
import { RuntimeDirectory } from "../../actions/subscribers/directory.ts"
import type { MonitorEntry } from "../../definitions/catalog/catalog.ts"
import { nextOf } from "../../model/cursor.ts"
import { clip, overlap, type PrimaryRange } from "../../model/ranges.ts"
import { actionOf, matchType, OUTBOX_SINK } from "../../storage/events.ts"
import type { MatchDelivery } from "../../storage/operations/lookups.ts"
import type { LackedHistory } from "../../storage/operations/rereads.ts"
import { type MatchPlace, Storage } from "../../storage/storage.ts"
import { blocksText, lackedText, viewOfReread } from "./reread-view.ts"

const OPERATION = "read the monitors of actions"

/** An action that a monitor has got after another. */
interface AddedAction {
  readonly name: string
  /** Whether it lacks a match of this block that went to the actions, given those that still have a delivery of it. */
  readonly lacks: (block: number, recipients: ReadonlyArray<string>) => boolean
}

/** Reads the actions of all processes that were added to a monitor. A renamed action keeps the notes of its former names. */
const readAddedActions = Effect.fnUntraced(function* ({ stored: { definition } }: MonitorEntry) {
  const directory = yield* RuntimeDirectory
  if (directory === undefined) return []
  // This refreshes `directory.latest`.
  yield* (yield* Storage).routing(directory)
  const { actions, namesOf, retired } = directory.latest
  const subscribers = new Set(
    actions.flatMap(({ name, types }) => (types.includes(matchType(definition.id)) ? name : [])),
  )
  if (subscribers.size === 0) return []
  const notes = yield* Effect.mapError((yield* openEarly).read(OPERATION, reachedNotes.read), storageErrorOf(OPERATION))
  const marks = notes.filter(({ monitor, network }) => monitor === definition.id && network === definition.network)
  const first = Math.min(...marks.map(({ since }) => since))
  const known = new Set([...actions.flatMap(({ name }) => namesOf(name)), ...retired])

  return [...subscribers].toSorted().flatMap((name): ReadonlyArray<AddedAction> => {
    const names = namesOf(name)
    const own = marks.filter(({ action }) => names.includes(action))
    const since = Math.min(...own.map((mark) => mark.since))
    if (own.length === 0 || since === first) return []
    const lacks: AddedAction["lacks"] = (block, recipients) => {
      if (recipients.some((one) => names.includes(one))) return false
      // Deliveries are pruned, and a name that nobody has any more may be a former one of this action.
      const areOthers = recipients.length > 0 && recipients.every((one) => known.has(one))
      return areOthers || (first <= block && block < since)
    }
    return [{ name, lacks }]
  })
}, Effect.scoped)

/** The actions that have a delivery of a match, including those that wait for its confirmations. */
const recipientsIn = (deliveries: ReadonlyArray<MatchDelivery>): ReadonlyArray<string> =>
  deliveries.flatMap(({ sink, actions = [] }) => actionOf(sink) ?? actions.map(({ action }) => action))

/** A stored match that has gone to the actions, but not to those in `actions`. */
interface LackedMatch {
  readonly block: number
  readonly revision: string
  readonly actions: ReadonlyArray<string>
}

/** Finds the stored matches of a range that added actions lack, and whether any has not gone to the actions at all. */
const readLacked = Effect.fnUntraced(function* (
  { stored: { definition } }: MonitorEntry,
  { from, to }: PrimaryRange,
  added: ReadonlyArray<AddedAction>,
) {
  const storage = yield* Storage
  const { id: monitor, network } = definition
  const lacked: Array<LackedMatch> = []
  let hasUnsent = false
  let place: MatchPlace | null = { cursor: { primary: from, secondary: -1 }, id: "", life: 0 }
  while (place !== null) {
    const page: Effect.Success<ReturnType<typeof storage.canonicalMatches>> = yield* storage.canonicalMatches(
      network,
      monitor,
      place,
      to,
    )
    const deliveries = yield* storage.matchDeliveries(page.matches.map(({ id, cursor }) => ({ network, id, cursor })))
    for (const [i, { cursor, revision }] of page.matches.entries()) {
      const state = deliveries[i]!.find(({ sink }) => sink === OUTBOX_SINK)?.state
      hasUnsent ||= state === undefined || state === "SILENCED"
      if (state !== "DELIVERED") continue
      const recipients = recipientsIn(deliveries[i]!)
      const actions = added.flatMap(({ name, lacks }) => (lacks(cursor.primary, recipients) ? name : []))
      if (actions.length > 0) lacked.push({ block: cursor.primary, revision, actions })
    }
    place = page.next
    yield* Effect.yieldNow
  }
  return { lacked, hasUnsent }
})

const spanOf = (matches: ReadonlyArray<LackedMatch>): PrimaryRange => ({
  from: matches[0]!.block,
  to: matches.at(-1)!.block,
})

/** Whether a list of the monitor has changed after the start of a range, so that a backfill may find more there. */
const hasListChanged = Effect.fnUntraced(function* ({ stored, active }: MonitorEntry, { from }: PrimaryRange) {
  const lists = new Set(Result.getOrUndefined(active)?.compiled.lists?.uses.map(({ list }) => list))
  if (lists.size === 0) return false
  const marks = yield* (yield* Storage).listMarks([stored.definition.network], 0, Number.MAX_SAFE_INTEGER)
  return marks.some(({ list, addsFrom }) => lists.has(list) && addsFrom > from)
})

/** Whether the monitor's last backfill was for the actions and has left blocks unread, so that it must be repeated. */
const hasUnfinishedBackfill = Effect.fnUntraced(function* ({ stored: { definition } }: MonitorEntry) {
  const jobs = yield* (yield* Storage).rereads([definition.network])
  const last = jobs.find(({ monitor, recheck }) => monitor === definition.id && recheck === null)
  return last !== undefined && last.sinks.includes(OUTBOX_SINK) && viewOfReread(last).error !== null
})

/** The parts of a range before a monitor's first live block that lie around the matches which it has found there. */
const unreadAround = (found: ReadonlyArray<LackedMatch>, range: PrimaryRange, firstLive: number) => {
  const before = { from: range.from, to: Math.min(range.to, firstLive - 1) }
  const earlier = found.filter(({ block }) => block < firstLive)
  if (earlier.length === 0) return clip([before], range)
  const { from, to } = spanOf(earlier)
  return clip(
    [
      { ...before, to: from - 1 },
      { ...before, from: to + 1 },
    ],
    range,
  )
}

/** What a backfill would not give to added actions. */
export interface AddedActionsVerdict {
  readonly lacked: LackedHistory
  /** Why the backfill is refused, or null if it may be a repair. */
  readonly refusal: string | null
}

/**
 * Judges a backfill to the actions, and returns null if no added action lacks a match of its range. It may read all stored
 * matches of the range, so it must not hold up other changes.
 *
 * @param sendsUnknown whether the request also asks for unknown matches
 */
export const judgeForAddedActions = Effect.fnUntraced(function* (
  entry: MonitorEntry,
  range: PrimaryRange,
  sendsUnknown: boolean,
) {
  const added = yield* readAddedActions(entry)
  if (added.length === 0) return null
  const { lacked: matches, hasUnsent } = yield* readLacked(entry, range, added)
  if (matches.length === 0) return null
  const lacked = { ...spanOf(matches), actions: [...new Set(matches.flatMap(({ actions }) => actions))].toSorted() }

  const { definition, matchRevision } = entry.stored
  const progress = yield* (yield* Storage).monitorProgress([definition.network])
  const { effectiveFrom = null, skipped = [] } = progress.find(({ id }) => id === definition.id) ?? {}
  const unread = skipped.filter(({ subject, count }) => subject === undefined && count > 0)
  // Where only an earlier definition has matched, this one may find more.
  const current = matches.filter(({ revision }) => revision === matchRevision)
  const mayRepair =
    effectiveFrom === null ||
    sendsUnknown ||
    hasUnsent ||
    current.length === 0 ||
    overlap(unread, range) !== null ||
    (yield* hasUnfinishedBackfill(entry)) ||
    (yield* hasListChanged(entry, range))
  if (mayRepair) return { lacked, refusal: null } satisfies AddedActionsVerdict

  const others = unreadAround(current, range, nextOf(effectiveFrom)).map(blocksText)
  const advice =
    others.length === 0 ? "" : `. For matches that no action has got, backfill only ${others.join(", and then ")}`
  return { lacked, refusal: lackedText(lacked) + advice } satisfies AddedActionsVerdict
})
