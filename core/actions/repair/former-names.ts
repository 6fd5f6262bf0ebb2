import { Clock, Effect } from "effect"
import { type Announcement, isCurrent } from "../model/announcement.ts"
import { readThrough } from "../store/announcements.ts"
import { readAppliers } from "../store/applied.ts"
import { readKnownUntil } from "../store/known-actions.ts"
import type { Store } from "../store/store.ts"
import { makeReader } from "../subscribers/announce.ts"
import type { Registry } from "../subscribers/registry.ts"

const has = ({ actions }: Announcement, action: string): boolean => actions.some(({ name }) => name === action)

/**
 * Finds the names that have applied matches and that this program lacks, and those among them that an action may have had
 * before a rename. The rename was not declared, so this rules out the names that are retired, that a process has now or had
 * beside the action, and that have applied one of its matches too.
 */
export const readUndeclaredNames = Effect.fnUntraced(function* (written: Store, { actions }: Registry, action: string) {
  const now = yield* Clock.currentTimeMillis
  const directory = yield* makeReader
  return yield* written.read("read the actions that have applied matches", async (session) => {
    const undeclared = (await readAppliers(session)).filter((name) => !actions.has(name))
    const { announcements, retired, namesOf } = await readThrough(session, directory.subscriptions())
    const former: Array<string> = []
    for (const name of undeclared.filter((one) => !retired.has(one))) {
      const processes = announcements.filter((one) => namesOf(name).some((linked) => has(one, linked)))
      const knownUntil = await readKnownUntil(session, name)
      // 0.9.0 announces only until when it knows a name.
      if (processes.length === 0 ? knownUntil > now : processes.some((one) => isCurrent(one, now) || has(one, action)))
        continue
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
