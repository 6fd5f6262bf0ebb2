/*
 * Finds the monitors that a start gives back to an action, as when a release that added one is rolled back and deployed again.
 * `services/resources/resumed-monitors.ts` then decides whether the action has missed matches.
 */
import { Effect } from "effect"
import { monitorOfType } from "../../storage/events.ts"
import type { AnnouncedAction, Declaration } from "../model/announcement.ts"
import { actionsNamed, type Subscriptions } from "../model/subscriptions.ts"
import { readPastSubscribers } from "../store/known-actions.ts"
import { type ResumedNote, resumedNotes } from "../store/subscription-notes.ts"
import type { Transactions } from "../store/transactions.ts"

/** The monitors that an action of this process had before the process started. */
export interface EarlierSubscriptions {
  readonly action: string
  /** All its names. */
  readonly names: ReadonlyArray<string>
  /** The monitors in its `on`. */
  readonly monitors: ReadonlyArray<string>
  /** The monitors in its `on` that it has ever had. */
  readonly everHad: ReadonlyArray<string>
  /** Like `everHad`, but there are none if it was retired, because it was owed nothing. */
  readonly familiar: ReadonlyArray<string>
  /** The monitors whose matches were stored for it just before the start. */
  readonly previous: ReadonlyArray<string>
}

const monitorsOf = ({ types }: AnnouncedAction) => types.flatMap((type) => monitorOfType(type) ?? [])

/** The notes of an action's familiar monitors that `hasReached` denies. */
export const resumedIn = (
  { action, familiar, previous }: EarlierSubscriptions,
  hasReached: (monitor: string) => boolean,
): ReadonlyArray<ResumedNote> =>
  familiar.filter((monitor) => !hasReached(monitor)).map((monitor) => ({ action, monitor, meanwhile: previous }))

/** Reads the earlier subscriptions of the actions on monitors, and notes each monitor that returns to an `on`. */
export const noteResumedMonitors = Effect.fnUntraced(function* (
  store: Transactions,
  own: Declaration,
  before: Subscriptions,
) {
  const ofMatches = own.actions.filter((action) => monitorsOf(action).length > 0)
  if (ofMatches.length === 0) return []
  const past = yield* store.read("read past subscriptions", readPastSubscribers)
  const earlier = ofMatches.map((action): EarlierSubscriptions => {
    const declaredNames = [action.name, ...(action.formerly ?? [])]
    const names = [...new Set(declaredNames.flatMap(before.namesOf))]
    const inForce = declaredNames.flatMap((name) => actionsNamed(before, name))
    const hasHad = (monitor: string) => past.some((row) => row.monitor === monitor && names.includes(row.action))
    const monitors = monitorsOf(action)
    const everHad = monitors.filter(hasHad)
    return {
      action: action.name,
      names,
      monitors,
      everHad,
      familiar: inForce.length === 0 ? [] : everHad,
      previous: [...new Set(inForce.flatMap(monitorsOf))].toSorted(),
    }
  })
  const resumed = earlier.flatMap((action) => resumedIn(action, (monitor) => action.previous.includes(monitor)))
  if (resumed.length > 0) yield* store.write("note resumed monitors", (session) => resumedNotes.add(session, resumed))
  return earlier
})
