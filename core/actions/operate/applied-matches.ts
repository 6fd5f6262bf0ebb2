/* Lists what a `whileStanding` action has applied, so that it can be compared with the chain. */
import { Effect, Stream } from "effect"
import { ActionNotFound } from "../error.ts"
import { readUndeclaredNames } from "../repair/former-names.ts"
import { streamApplied } from "../store/applied.ts"
import type { StoreFailed } from "../store/error.ts"
import type { Store } from "../store/store.ts"
import type { Registry } from "../subscribers/registry.ts"

/** A match that was applied and not reverted. */
export interface AppliedMatch {
  /** The name under which it was applied, if no action has that name or lists it in `formerly`. */
  readonly formerName: string | null
  /** The JSON of the match, as `apply` got it. */
  readonly payload: string
}

export const appliedMatches = (
  written: Store,
  registry: Registry,
  action: string,
): Stream.Stream<AppliedMatch, ActionNotFound | StoreFailed> =>
  Effect.gen(function* () {
    const { actions, namesOf } = registry
    const known = registry.declared.filter(({ standing }) => standing).map(({ name }) => name)
    if (actions.get(action)?.standing !== true)
      return yield* new ActionNotFound({ what: "action", name: action, known })
    const { former } = yield* readUndeclaredNames(written, registry, action)
    return Stream.map(streamApplied(written, [...namesOf(action), ...former]), ({ action: name, payload }) => ({
      formerName: actions.has(name) ? null : name,
      payload,
    }))
  }).pipe(Stream.unwrap)
