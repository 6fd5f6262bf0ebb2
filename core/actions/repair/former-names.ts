import { Clock, Effect } from "effect"
import { type Announcement, isCurrent } from "../model/announcement.ts"
import { readThrough } from "../store/announcements.ts"
import { readAppliers } from "../store/applied.ts"
import type { Store } from "../store/store.ts"
import { makeDirectory } from "../subscribers/announce.ts"
import type { Registry } from "../subscribers/registry.ts"

const has = ({ actions }: Announcement, action: string): boolean => actions.some(({ name }) => name === action)

/**
 * Finds the names that have applied matches and that this program lacks, and those among them that an action may have had
 * before a rename. Nothing records a rename, so this rules out the names that a process has now, or had beside the action,
 * and those that have applied one of its matches too.
 */
export const readUndeclaredNames = Effect.fnUntraced(function* (written: Store, { actions }: Registry, action: string) {
  const now = yield* Clock.currentTimeMillis
  const directory = yield* makeDirectory([], 0)
  return yield* written.read("read the actions that have applied matches", async (session) => {
    const undeclared = (await readAppliers(session)).filter((one) => !actions.has(one.action))
    const announcements = await readThrough(session, directory.announcements())
    const former: Array<string> = []
    for (const { action: name, knownUntil } of undeclared) {
      const processes = announcements.filter((one) => has(one, name))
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
    return { all: undeclared.map((one) => one.action), former }
  })
})

export type UndeclaredNames = Effect.Success<ReturnType<typeof readUndeclaredNames>>
