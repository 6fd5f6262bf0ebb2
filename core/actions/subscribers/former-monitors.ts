/* A match must be reverted by the action that applied it, even if a later release has changed that action's `on`. */
import { Context, Effect } from "effect"
import { matchType } from "../../storage/events.ts"
import type { Action } from "../define/action.ts"
import type { StoreFailed } from "../store/error.ts"
import { markKnown, readPastSubscribers, retractionsOf } from "../store/known-actions.ts"
import type { Store } from "../store/store.ts"

/** The monitors that were renamed at this start: the old id by the new one. */
export const RenamedMonitors = Context.Reference<ReadonlyMap<string, string>>("blockwatcher/RenamedMonitors", {
  defaultValue: () => new Map(),
})

/** A monitor that an action once subscribed to. */
export interface FormerMonitor {
  readonly action: Action
  /** The name that the action had then, if it is named after its monitor and so was renamed with it. */
  readonly formerName: string | undefined
  readonly monitor: string
  /** The monitor's new id, if it was only renamed. The action then also runs the matches that still wait. */
  readonly renamedTo: string | undefined
}

/**
 * Finds the monitors that actions once subscribed to, under any of their names. It runs only at the start, so that the subscriptions of a release
 * that starts later are left to that release.
 */
export const findFormerMonitors = Effect.fnUntraced(function* (
  store: Store,
  actions: ReadonlyArray<Action>,
  namesOf: (action: string) => ReadonlyArray<string>,
): Effect.fn.Return<ReadonlyArray<FormerMonitor>, StoreFailed> {
  const ofMatches = actions.filter(({ on }) => on.some(({ kind }) => kind === "match"))
  if (ofMatches.length === 0) return []
  const renamed = yield* RenamedMonitors
  const past = Map.groupBy(yield* store.read("read past subscriptions", readPastSubscribers), ({ action }) => action)
  const monitorsOf = (name: string) => (past.get(name) ?? []).map(({ monitor }) => monitor)
  const declared = new Set(actions.map(({ name }) => name))

  const found = ofMatches.flatMap((action) => {
    const current = action.on.flatMap((one) => (one.kind === "match" ? [one.monitor] : []))
    const oldIds = current.flatMap((id) => renamed.get(id) ?? [])
    // An action that is named after its monitor is renamed with it.
    const isNamedAfter = (monitor: string) => current.includes(action.name) && !declared.has(monitor)
    const former = new Set([
      ...namesOf(action.name).flatMap(monitorsOf),
      ...oldIds,
      ...oldIds.filter(isNamedAfter).flatMap(monitorsOf),
    ])
    return [...former.difference(new Set(current))].map((monitor) => {
      const renamedTo = current.find((id) => renamed.get(id) === monitor)
      return { action, formerName: isNamedAfter(monitor) ? monitor : undefined, monitor, renamedTo }
    })
  })
  // The next start no longer sees the rename. One row per transaction cannot deadlock with an announcement.
  for (const { action, monitor } of found.filter((one) => !monitorsOf(one.action.name).includes(one.monitor))) {
    const subscriber = { action: action.name, type: retractionsOf(matchType(monitor)) }
    yield* store.write("record a past subscription", (session) => markKnown(session, [subscriber], 0))
  }
  return found
})
