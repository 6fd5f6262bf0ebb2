/*
 * A change of monitors or routes may cut an action off from its monitor. That action's next start would
 * restore the monitor and hide the gap, so the cut leaves a note.
 */
import { Context, Effect, Exit, flow, Layer } from "effect"
import { storageErrorOf } from "../../actions/store/failure.ts"
import { type CutOffNote, lossNotes, MARGIN_BLOCKS } from "../../actions/store/loss-notes.ts"
import { openEarly } from "../../actions/subscribers/announce.ts"
import { RuntimeDirectory } from "../../actions/subscribers/directory.ts"
import { nextOf } from "../../model/cursor.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { OUTBOX_SINK } from "../../storage/events.ts"
import { Storage } from "../../storage/storage.ts"
import { reachesActions, reachingMonitorsOf, readOtherActions } from "./other-programs.ts"

/** Where a network stands, in blocks. */
export interface Blocks {
  readonly first: number
  /** The first block that it has not read. */
  readonly next: number
  /** The first block whose matches are in doubt if an action loses a monitor now. */
  readonly from: number
}

export const readBlocks = Effect.fnUntraced(function* (network: string) {
  const { start, checkpoint } = (yield* (yield* Storage).pipeline(network)) ?? {}
  const first = start ? nextOf(start) : 0
  const next = checkpoint ? nextOf(checkpoint) : first
  return { first, next, from: Math.max(first, next - MARGIN_BLOCKS) } satisfies Blocks
})

/**
 * Drafts a note for each action of any process, in case a change cuts it off. That must happen before the change,
 * because deleting a network also deletes its checkpoint.
 */
const draftNotes = Effect.gen(function* () {
  const { catalog } = yield* Engine
  const directory = yield* RuntimeDirectory
  const own = (directory?.own.actions ?? []).flatMap(({ name, types }) =>
    reachingMonitorsOf(catalog, types).map((monitor) => ({ name, monitor })),
  )
  const all = [...own, ...(yield* readOtherActions)]
  const networkOf = (monitor: string) => catalog.monitors.get(monitor)!.stored.definition.network
  const notes: Array<CutOffNote> = []
  for (const [network, actions] of Map.groupBy(all, ({ monitor }) => networkOf(monitor))) {
    const { from } = yield* readBlocks(network)
    for (const { name, monitor } of actions) notes.push({ kind: "cut off", action: name, monitor, network, from })
  }
  return notes
})

const warningOf = ({ action, monitor }: CutOffNote): string =>
  `action ${action} gets no more matches of monitor ${monitor}, which is now gone or lacks the sink "${OUTBOX_SINK}"; if you have ` +
  "dropped the action, retire it; otherwise restore the monitor, and run the commands of the fault that the action " +
  "then has; a `service` in each program keeps a start from making this change"

const logAndStore = Effect.fnUntraced(function* (notes: ReadonlyArray<CutOffNote>) {
  if (notes.length === 0) return
  for (const text of new Set(notes.map(warningOf))) yield* Effect.logWarning(text)
  const operation = "note actions that are cut off"
  const write = (yield* openEarly).write(operation, (session) => lossNotes.add(session, notes))
  yield* Effect.mapError(write, storageErrorOf(operation))
}, Effect.scoped)

/**
 * Runs a change of definitions, and logs and notes each action that it cuts off, even if it then fails. Call it within
 * `exclusively`, so that each retry drafts its notes again: it may cut a monitor that another process has stored meanwhile.
 * @param findRenames returns the old id of each monitor that the change has renamed, by the new one
 */
export const notingCutOffActions = Effect.fnUntraced(function* <A, E, R>(
  change: Effect.Effect<A, E, R>,
  findRenames?: () => ReadonlyMap<string, string>,
) {
  const { catalog } = yield* Engine
  const directory = yield* RuntimeDirectory
  const drafts = yield* draftNotes
  return yield* Effect.onExit(change, (exit) => {
    const renames = Exit.isSuccess(exit) ? findRenames?.() : undefined
    // An action of this program that is named after its monitor is renamed with it.
    const oldNames = new Set(directory?.own.actions.map(({ name }) => renames?.get(name)))
    const isRenamed = ({ action, monitor }: CutOffNote) => action === monitor && oldNames.has(action)
    return logAndStore(drafts.filter((note) => !reachesActions(catalog, note.monitor) && !isRenamed(note)))
  })
})

/** Wraps Engine for the API and for seeds, so that their changes of monitors and routes note the actions that they cut off. */
export const layerEngineNotingCuts: Layer.Layer<Engine, never, Engine | Storage> = Layer.effect(
  Engine,
  Effect.gen(function* () {
    const engine = yield* Engine
    const context = Context.pick(Engine, Storage, RuntimeDirectory)(yield* Effect.context<Engine | Storage>())
    const noting = <E>(change: Effect.Effect<void, E>) => Effect.provideContext(notingCutOffActions(change), context)
    return Engine.of({
      ...engine,
      put: flow(engine.put, noting),
      putAndDelete: flow(engine.putAndDelete, noting),
      deleteMonitor: flow(engine.deleteMonitor, noting),
      deleteRules: flow(engine.deleteRules, noting),
    })
  }),
)
