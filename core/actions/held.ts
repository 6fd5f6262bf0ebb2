/* Lists what a `whileStanding` action holds, so that it can be compared with the chain. */
import { Effect, Option, Stream } from "effect"
import { ActionNotFound } from "./error.ts"
import type { Registry } from "./registry.ts"
import { readUndeclaredNames } from "./repair/former-names.ts"
import type { StoreFailed } from "./store/error.ts"
import type { Store } from "./store/store.ts"

/** A match that was applied and not reverted. */
export interface HeldMatch {
  /** The name under which it was applied, if no action has that name now. Nothing records whose name it was. */
  readonly formerName: string | null
  /** The JSON of the match, as `apply` got it. */
  readonly payload: string
}

const PAGE = 500

const payloadsOf = (written: Store, action: string): Stream.Stream<string, StoreFailed> =>
  Stream.paginate("", (after) =>
    written.read("read applied matches", async (session) => {
      const rows = await session.all<{ readonly key: string; readonly payload: string }>(
        `select match_id as "key", payload from blockwatcher_applied_matches
          where action = ? and match_id > ? order by match_id limit ${PAGE}`,
        [action, after],
      )
      const payloads = rows.filter(({ key }) => !key.startsWith("payment:")).map(({ payload }) => payload)
      return [payloads, rows.length < PAGE ? Option.none() : Option.some(rows.at(-1)!.key)] as const
    }),
  )

export const heldMatches = (
  written: Store,
  registry: Registry,
  action: string,
): Stream.Stream<HeldMatch, ActionNotFound | StoreFailed> =>
  Effect.gen(function* () {
    const { actions, namesOf } = registry
    const known = [...actions.keys()].filter((name) => actions.get(name)!.standing)
    if (!known.includes(action)) return yield* new ActionNotFound({ what: "action", name: action, known })
    const { former } = yield* readUndeclaredNames(written, registry, action)
    return Stream.flatMap(Stream.fromIterable([...namesOf(action), ...former]), (name) =>
      Stream.map(payloadsOf(written, name), (payload) => ({ formerName: actions.has(name) ? null : name, payload })),
    )
  }).pipe(Stream.unwrap)
