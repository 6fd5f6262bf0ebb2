/*
 * Decides at the start whether an action has missed matches: it has had a monitor before, and that monitor did not reach it
 * just now. That covers a rollback, which cannot know that the monitor will return, and a cut that left no note.
 */
import { Effect } from "effect"
import { storageErrorOf } from "../../actions/store/failure.ts"
import { type CutOffNote, type LossNote, lossNotes } from "../../actions/store/loss-notes.ts"
import type { Session } from "../../actions/store/session.ts"
import {
  type AwaitedNote,
  awaitedNotes,
  type ReachedNote,
  reachedNotes,
  type ResumedNote,
  resumedNotes,
} from "../../actions/store/subscription-notes.ts"
import { openEarly } from "../../actions/subscribers/announce.ts"
import { RuntimeDirectory } from "../../actions/subscribers/directory.ts"
import { type EarlierSubscriptions, resumedIn } from "../../actions/subscribers/resumed.ts"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { type Blocks, readBlocks } from "./cut-off-actions.ts"
import { reachesActions } from "./other-programs.ts"

const OPERATION = "note the monitors of actions"

/** The monitors that reach actions, by their ids. */
type Reaching = ReadonlyMap<string, { readonly network: string; readonly matchRevision: string }>

/** What a start has done to the monitors. */
interface Change {
  readonly before: Reaching
  readonly after: Reaching
  /** The old id of each renamed monitor by its new one. */
  readonly renames: ReadonlyMap<string, string>
  /** Where each network stood before the start. */
  readonly blocks: ReadonlyMap<string, Blocks>
}

/** The stored notes of one action. */
interface Notes {
  readonly reached: ReadonlyArray<ReachedNote>
  readonly resumed: ReadonlyArray<ResumedNote>
  readonly losses: ReadonlyArray<LossNote>
}

const reachingAmong = (catalog: Catalog, ids: Iterable<string>): Reaching =>
  new Map(
    Array.from(ids)
      .filter((id) => reachesActions(catalog, id))
      .map((id) => {
        const { definition, matchRevision } = catalog.monitors.get(id)!.stored
        return [id, { network: definition.network, matchRevision }]
      }),
  )

/** Whether the action got the same events from a monitor with another id, as before the rollback of a rename. */
const hadOtherId = ({ action, monitor, meanwhile }: ResumedNote, { before, after, renames }: Change): boolean => {
  // An action that is named after its monitor is renamed with it.
  if (action === monitor && before.has(renames.get(monitor) ?? "")) return true
  const revision = after.get(monitor)?.matchRevision
  return revision !== undefined && meanwhile.some((id) => id !== monitor && before.get(id)?.matchRevision === revision)
}

/** The note of the matches that an action may have missed, or undefined if it has missed none or that is noted already. */
const cutOf = (note: ResumedNote, { reached, losses }: Notes, change: Change): CutOffNote | undefined => {
  const { action, monitor } = note
  const isNoted = losses.some((loss) => loss.kind === "cut off" && loss.monitor === monitor)
  if (isNoted || hadOtherId(note, change)) return undefined
  const marks = reached.filter((mark) => mark.monitor === monitor)
  const network = change.after.get(monitor)?.network ?? marks[0]?.network
  if (network === undefined) return undefined
  // 0.11.0 has noted no blocks, so then the whole network is in doubt.
  const blocks = marks.filter((mark) => mark.network === network).map(({ from }) => from)
  const from = Math.max(change.blocks.get(network)?.first ?? 0, ...blocks)
  return { kind: "cut off", action, monitor, network, from }
}

/** The notes of how far an action's monitors have reached it, including those that this start takes out of its `on`. */
const marksOf = (earlier: EarlierSubscriptions, { reached, resumed }: Notes, change: Change) => {
  const { action, monitors, familiar, previous } = earlier
  // The gap of a dropped monitor begins now, unless it had begun before a start that failed.
  const hasOpenGap = (monitor: string) => resumed.some((note) => note.monitor === monitor)
  return [...new Set([...monitors, ...previous])].flatMap((monitor): ReadonlyArray<ReachedNote> => {
    const isDropped = !monitors.includes(monitor)
    const network = (isDropped ? change.before : change.after).get(monitor)?.network
    if (network === undefined || (isDropped && hasOpenGap(monitor))) return []
    const { next = 0, from = 0 } = change.blocks.get(network) ?? {}
    const isNew = !familiar.includes(monitor) && !previous.includes(monitor)
    const oldMark = reached.find((mark) => mark.monitor === monitor && mark.network === network)
    const since = oldMark?.since ?? (isNew ? next : 0)
    return [{ action, monitor, network, from: Math.max(from, since), since }]
  })
}

/** Turns an action's resumed monitors into notes of missed matches, and replaces its marks. */
const planNotes = (earlier: EarlierSubscriptions, all: Notes, change: Change) => {
  const isOwn = ({ action }: { readonly action: string }) => earlier.names.includes(action)
  const notes = {
    reached: all.reached.filter(isOwn),
    resumed: all.resumed.filter(isOwn),
    losses: all.losses.filter(isOwn),
  }
  const decided = notes.resumed.filter(({ monitor }) => earlier.monitors.includes(monitor))
  const marks = marksOf(earlier, notes, change)
  return {
    decided,
    cuts: decided.flatMap((note) => cutOf(note, notes, change) ?? []),
    marks,
    outdated: notes.reached.filter((old) => marks.some(({ monitor }) => monitor === old.monitor)),
  }
}

/** The monitors that are new to an action, and that do not reach it yet. */
const awaitedBy = (earlier: EarlierSubscriptions, { after }: Change): ReadonlyArray<AwaitedNote> => {
  const { action, monitors, familiar, previous } = earlier
  const newMonitors = monitors.filter((monitor) => !familiar.includes(monitor) && !previous.includes(monitor))
  return newMonitors.filter((monitor) => !after.has(monitor)).map((monitor) => ({ action, monitor }))
}

/** Notes the monitors that did not reach their actions before the start, except those that never have. */
const noteUnreached = async (session: Session, unreached: ReadonlyArray<ResumedNote>) => {
  const awaited = await awaitedNotes.read(session)
  const isAwaited = ({ action, monitor }: ResumedNote) =>
    awaited.some((note) => note.action === action && note.monitor === monitor)
  const interrupted = unreached.filter((note) => !isAwaited(note))
  await resumedNotes.add(session, interrupted)
}

const updateNotes = async (session: Session, earlier: ReadonlyArray<EarlierSubscriptions>, change: Change) => {
  const notes = {
    reached: await reachedNotes.read(session),
    resumed: await resumedNotes.read(session),
    losses: await lossNotes.read(session),
  }
  const plans = earlier.map((action) => planNotes(action, notes, change))
  const cuts = plans.flatMap((plan) => plan.cuts)
  const decided = plans.flatMap((plan) => plan.decided)
  const outdated = plans.flatMap((plan) => plan.outdated)
  const marks = plans.flatMap((plan) => plan.marks)
  const stillAwaited = earlier.flatMap((action) => awaitedBy(action, change))
  const arrived = (await awaitedNotes.read(session)).filter(({ monitor }) => change.after.has(monitor))
  // Each call sorts its rows, so processes that start together lock them in the same order.
  await awaitedNotes.remove(session, arrived)
  await awaitedNotes.add(session, stillAwaited)
  await lossNotes.add(session, cuts)
  await resumedNotes.remove(session, decided)
  await reachedNotes.remove(session, outdated)
  await reachedNotes.add(session, marks)
}

const writeNotes = (write: (session: Session) => Promise<void>) =>
  Effect.gen(function* () {
    const store = yield* openEarly
    yield* Effect.mapError(store.write(OPERATION, write), storageErrorOf(OPERATION))
  }).pipe(Effect.scoped)

/**
 * Runs the start's change of definitions, and notes each monitor whose matches an action of this process may have missed.
 * @param start returns the old id of each monitor that it has renamed, by the new one
 */
export const notingMissedMatches = Effect.fnUntraced(function* <E, R>(
  start: Effect.Effect<ReadonlyMap<string, string>, E, R>,
) {
  const earlier = (yield* RuntimeDirectory)?.earlier ?? []
  if (earlier.length === 0) return yield* start
  const { catalog } = yield* Engine
  const before = reachingAmong(catalog, catalog.monitors.keys())
  // The start restores these monitors and so hides the gap, even if it then fails.
  const unreached = earlier.flatMap((action) => resumedIn(action, (monitor) => before.has(monitor)))
  if (unreached.length > 0) yield* writeNotes((session) => noteUnreached(session, unreached))
  const blocks = new Map<string, Blocks>()
  for (const network of catalog.networks.keys()) blocks.set(network, yield* readBlocks(network))

  const renames = yield* start
  const subscribed = earlier.flatMap(({ monitors }) => monitors)
  const after = reachingAmong(catalog, subscribed)
  yield* writeNotes((session) => updateNotes(session, earlier, { before, after, renames, blocks }))
  return renames
})
