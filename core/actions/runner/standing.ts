/* Decides whether a delivery to a `whileStanding` action applies, reverts, or only changes its records. */
import { Effect } from "effect"
import type { Action } from "../action.ts"
import { readApplied, type RowChange } from "../store/applied.ts"
import type { Claimed } from "../store/claim.ts"
import type { Job } from "./job.ts"
import type { Running } from "./running.ts"

/** What a delivery does. To run is to call the action with the event of `source`, and commit `changes` with its writes. */
export type Step =
  | { readonly kind: "run"; readonly source: Claimed; readonly changes: ReadonlyArray<RowChange> }
  | { readonly kind: "record"; readonly changes: ReadonlyArray<RowChange> }
  | { readonly kind: "skip" }

/** Decides what a delivery does. Any other action than `whileStanding` simply runs. */
export const stepOf = Effect.fnUntraced(function* (
  { claimed }: Job,
  action: Action,
  { written, matches }: Running,
): Effect.fn.Return<Step, Error> {
  if (action.standing !== true) return { kind: "run", source: claimed, changes: [] }
  const applied = yield* written.read("read an applied match", (session) => readApplied(session, claimed))
  const changes = [claimed]
  if (claimed.kind === "retracted") {
    // Neither number is enough alone: lives start again with a new network, and keys with a new runtime database.
    if (applied === null || (applied.life > claimed.life! && applied.pk > claimed.pk)) return { kind: "skip" }
    return { kind: "run", source: { ...claimed, encoding: applied.encoding, payload: applied.payload }, changes }
  }
  const state = yield* matches.state(claimed.matchId!)
  if (state?.canonical !== true || state.life !== claimed.life) return { kind: "skip" }
  // If an earlier life is still applied, only the record changes, which makes that life's retraction obsolete.
  return applied === null ? { kind: "run", source: claimed, changes } : { kind: "record", changes }
})
