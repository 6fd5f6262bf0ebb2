/*
 * Keeps `clear`, `refresh` and `merge` from discarding a change that the program counts on. An action may discard its own
 * changes, unless a service believes to have flushed some. A service may not, because it cannot know the action's changes.
 */
import type { AnyEntity, EntityManager } from "@mikro-orm/core"
import { changedEntities, metaOf } from "./changes.ts"
import type { StagedRun } from "./staged-run.ts"

/** Refuses a method that discards the changes of these entities, if there are any. */
export const refuseDiscarding = (run: StagedRun, method: string, [changed]: Iterable<AnyEntity>): void => {
  if (changed === undefined) return
  run.refuse(
    `em.${method} would discard a change of ${metaOf(changed).className}, because an action's changes are written ` +
      "when it succeeds: call it before the change",
  )
}

/** Notes a manager's changes before a read, and returns a function that lists those which the read has overwritten. */
export const watchOverwrites = (
  em: EntityManager,
  method: string,
  args: ReadonlyArray<any>,
): (() => Iterable<AnyEntity>) => {
  if (method !== "refresh" && args.at(-1)?.refresh !== true) return () => []
  const before = new Set(changedEntities(em))
  return () => before.difference(new Set(changedEntities(em)))
}
