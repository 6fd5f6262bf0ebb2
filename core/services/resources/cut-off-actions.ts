/*
 * Without `service`, a program that shares its database looks like a release that drops an action, so its start may cut that
 * action off from its monitor. The action's next start would restore the monitor and hide the gap, so the cut leaves a note.
 */
import { Effect } from "effect"
import { startFailed } from "../../actions/store/failure.ts"
import { type CutOffNote, lossNotes, MARGIN_BLOCKS } from "../../actions/store/loss-notes.ts"
import { openEarly } from "../../actions/subscribers/announce.ts"
import { RuntimeDirectory } from "../../actions/subscribers/directory.ts"
import { nextOf } from "../../model/cursor.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"
import { reachesActions, readOtherActions } from "./other-programs.ts"

/**
 * Drafts a note for each action of another process, in case this start cuts it off. That must happen before the start stores
 * anything, because pruning a network also deletes its checkpoint.
 */
const draftNotes = Effect.gen(function* () {
  const [{ catalog }, storage] = [yield* Engine, yield* Storage]
  const notes: Array<CutOffNote> = []
  for (const { name, monitor } of yield* readOtherActions) {
    const { network } = catalog.monitors.get(monitor)!.stored.definition
    const { start, checkpoint } = (yield* storage.pipeline(network)) ?? {}
    const from = start && checkpoint ? Math.max(nextOf(start), nextOf(checkpoint) - MARGIN_BLOCKS) : 0
    notes.push({ kind: "cut off", action: name, monitor, network, from })
  }
  return notes
})

const warningOf = ({ action, monitor }: CutOffNote): string =>
  `action ${action} gets no more matches of monitor ${monitor}, because of this program's \`resources\` or seeds; if you have ` +
  "dropped it, retire it; if it is another program's, give each program a `service`, restart that one, and follow its fault"

const logAndStore = Effect.fnUntraced(function* (notes: ReadonlyArray<CutOffNote>) {
  if (notes.length === 0) return
  for (const text of new Set(notes.map(warningOf))) yield* Effect.logWarning(text)
  const write = (yield* openEarly).write("note actions that are cut off", (session) => lossNotes.add(session, notes))
  yield* Effect.mapError(write, startFailed)
}, Effect.scoped)

/**
 * Runs the part of a start that stores definitions, and logs and notes each action that it cuts off, even if it then fails.
 * @param store returns the old id of each monitor that it has renamed, by the new one. It must run `draft` before each
 * attempt to store, because a retry also sees, and may prune, the monitors that another program has stored meanwhile.
 */
export const notingCutOffActions = Effect.fnUntraced(function* <E, R>(
  store: (
    draft: Effect.Effect<void, StorageError, Engine | Storage>,
  ) => Effect.Effect<ReadonlyMap<string, string>, E, R>,
) {
  const [{ catalog }, directory] = [yield* Engine, yield* RuntimeDirectory]
  // The drafts of all attempts are kept, because one that fails late has already made its cut.
  const drafts: Array<CutOffNote> = []
  const draft = Effect.map(draftNotes, (notes) => void drafts.push(...notes))
  return yield* Effect.onExit(store(draft), (exit) => {
    const oldIdOf = (id: string) => (exit._tag === "Success" ? exit.value.get(id) : undefined)
    // An action of this program that is named after its monitor is renamed with it.
    const oldNames = new Set(directory?.own.actions.map(({ name }) => oldIdOf(name)))
    const isRenamed = ({ action, monitor }: CutOffNote) => action === monitor && oldNames.has(action)
    return logAndStore(drafts.filter((note) => !reachesActions(catalog, note.monitor) && !isRenamed(note)))
  })
})
