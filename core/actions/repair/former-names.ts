import { Effect } from "effect"
import { isOtherAction, processRunning } from "../model/subscriptions.ts"
import { readAppliers } from "../store/applied.ts"
import type { Store } from "../store/store.ts"
import { makeReader, readSubscriptions } from "../subscribers/announce.ts"
import type { Registry } from "../subscribers/registry.ts"

/**
 * Finds the names that have applied matches and that this program lacks, and those among them that an action may have had
 * before a rename without `formerly`. It rules out a name that is retired or running, that ran beside the action or in another
 * service, or that has applied one of the action's matches too.
 */
export const readUndeclaredNames = Effect.fnUntraced(function* (written: Store, { actions }: Registry, action: string) {
  const subscriptions = yield* readSubscriptions(written, yield* makeReader)
  const isRuledOut = (name: string) =>
    isOtherAction(subscriptions, name, action) || processRunning(subscriptions, name) !== undefined
  return yield* written.read("read the actions that have applied matches", async (session) => {
    const undeclared = (await readAppliers(session)).filter((name) => !actions.has(name))
    const former: Array<string> = []
    for (const name of undeclared.filter((one) => !isRuledOut(one))) {
      const shared = await session.all(
        `select 1 as found from blockwatcher_applied_matches a join blockwatcher_applied_matches b on b.match_id = a.match_id
          where a.action = ? and b.action = ? and a.match_id not like 'payment:%' limit 1`,
        [name, action],
      )
      if (shared.length === 0) former.push(name)
    }
    return { all: undeclared, former }
  })
})

export type UndeclaredNames = Effect.Success<ReturnType<typeof readUndeclaredNames>>
