import { Effect } from "effect"
import type { Action } from "../action.ts"
import { readApplied } from "../store/applied.ts"
import type { Claimed } from "../store/claim.ts"
import type { Environment } from "./execute.ts"

/** What to run for a delivery, and with which payload. */
export interface Step {
  readonly action: Action
  readonly source: Pick<Claimed, "encoding" | "payload">
}

/** Decides what a delivery to a `whileStanding` action does. Null means nothing. */
export const standingStep = Effect.fnUntraced(function* (
  claimed: Claimed,
  action: Action,
  { written, matches }: Environment,
): Effect.fn.Return<Step | null, Error> {
  const applied = yield* written.read("read an applied match", (session) => readApplied(session, claimed))
  if (claimed.kind === "retracted") {
    // Neither number is enough alone: lives start again with a new network, and keys with a new runtime database.
    const isObsolete = applied === null || (applied.life > claimed.life! && applied.pk > claimed.pk)
    return isObsolete ? null : { action, source: applied }
  }
  const state = yield* matches.state(claimed.matchId!)
  if (state?.canonical !== true || state.life !== claimed.life) return null
  // If an earlier life is still applied, only the record changes, which makes that life's retraction obsolete.
  return { action: applied === null ? action : { ...action, run: () => Effect.void }, source: claimed }
})
