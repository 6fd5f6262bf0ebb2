/*
 * Remembers the false credits that an operator has reversed by hand. The runtime still holds their matches as standing, so
 * a later repair would apply them again whenever no node can repeat the proof. So would a rewind, if a node still reports them.
 */
import { Effect } from "effect"
import { notesUnder } from "./notes.ts"
import type { Store } from "./store.ts"

/** Says that an action must not apply the match or payment with this id. */
const notes = notesUnder<{ readonly action: string; readonly id: string }>("reversed ")

/** The notes are kept in both databases, so that they outlast a restore of either. */
interface Stores {
  readonly runtime: Store
  readonly written: Store
}

const storesOf = ({ runtime, written }: Stores) => new Set([runtime, written])

export const noteReversals = (action: string, ids: ReadonlyArray<string>, parts: Stores) =>
  Effect.forEach(ids.length === 0 ? [] : storesOf(parts), (store) =>
    store.write("note reversals", (session) =>
      notes.add(
        session,
        ids.map((id) => ({ action, id })),
      ),
    ),
  )

/** Reads the ids of the matches and payments that were reversed under any of these names. */
export const readReversals = Effect.fnUntraced(function* (names: ReadonlyArray<string>, parts: Stores) {
  const all = yield* Effect.forEach(storesOf(parts), (store) => store.read("read reversals", notes.read))
  return new Set(all.flat().flatMap(({ action, id }) => (names.includes(action) ? [id] : [])))
})

/** Whether a match was reversed under any of these names. Its payment must be the reversed one too, if it has one. */
export const isReversed = (written: Store, names: ReadonlyArray<string>, match: string, payment: string | undefined) =>
  written.read("read reversals", async (session) => {
    for (const action of names) {
      if (!(await notes.has(session, { action, id: match }))) continue
      if (payment === undefined || (await notes.has(session, { action, id: payment }))) return true
    }
    return false
  })
