/*
 * Remembers the credits that an operator has reversed because the chain disproved them. The runtime still holds their
 * matches as standing, so a later repair would apply them again whenever no node can repeat the proof.
 */
import { Effect } from "effect"
import { notesUnder } from "../store/notes.ts"
import type { RepairParts } from "./parts.ts"

/** Says that an action must not apply the match or payment with this id. */
const notes = notesUnder<{ readonly action: string; readonly id: string }>("reversed ")

/** The notes are kept in both databases, so that they outlast a restore of either. */
const storesOf = ({ runtime, written }: RepairParts) => new Set([runtime, written])

export const noteReversals = (action: string, ids: ReadonlyArray<string>, parts: RepairParts) =>
  Effect.forEach(ids.length === 0 ? [] : storesOf(parts), (store) =>
    store.write("note reversals", (session) =>
      notes.add(
        session,
        ids.map((id) => ({ action, id })),
      ),
    ),
  )

/** Reads the ids of the matches and payments that were reversed under any of these names. */
export const readReversals = Effect.fnUntraced(function* (names: ReadonlyArray<string>, parts: RepairParts) {
  const all = yield* Effect.forEach(storesOf(parts), (store) => store.read("read reversals", notes.read))
  return new Set(all.flat().flatMap(({ action, id }) => (names.includes(action) ? [id] : [])))
})
