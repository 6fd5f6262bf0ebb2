/*
 * An edit ends a monitor's alert, but keeps its samples. With a change still in its window, it would report that again.
 * So new values wait, and the monitor guards with its former ones meanwhile.
 */
import { Effect, Predicate } from "effect"
import { formatTime } from "../../base/format.ts"
import { periodMs } from "../../model/duration.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import { Storage } from "../../storage/storage.ts"
import { matchesAlike } from "../presets/offers/existing.ts"
import type { AlertCheck } from "./draft.ts"
import type { Wait } from "./state.ts"

const windowOf = ({ selector }: { readonly selector: unknown }): number =>
  (Predicate.hasProperty(selector, "window") && periodMs(`${selector.window}`)) || 0

const activityOf = (id: string) =>
  Storage.use((storage) => Effect.map(storage.monitorActivity([id]), (all) => all.get(id)))

/**
 * Whether a monitor's new values have waited long enough. If it takes regular samples, those must have reached the end of
 * the wait too. For example, a server that was down from 11:00 to 15:00 still has the loss in the window of 11:01.
 */
export const isOver = Effect.fnUntraced(function* (
  hasOpenAlert: AlertCheck,
  { id, selector }: MonitorDefinition,
  { atLeast, atMost }: Wait,
  now: number,
) {
  const end = (yield* hasOpenAlert(id)) ? atMost : Math.min(atLeast, atMost)
  if (now < end) return false
  if (end === 0 || !Predicate.hasProperty(selector, "every")) return true
  return ((yield* activityOf(id))?.lastEventAt ?? now) >= end
})

/**
 * How long the new values of a monitor must wait, or null if it can take them now. An alert without a window ends only
 * when the chain changes, so it holds nothing up. An alert that further changes keep open holds the values up only
 * until what it had reported has left both windows. For example, with a window of an hour, an edit at 10:00 applies
 * when the alert resolves, and at 12:00 at the latest.
 *
 * @param begun its wait so far
 */
export const waitOf = Effect.fnUntraced(function* (
  hasOpenAlert: AlertCheck,
  stored: MonitorDefinition,
  fresh: { readonly selector: unknown },
  begun: Wait | undefined,
  now: number,
) {
  const before = windowOf(stored)
  const after = windowOf(fresh)
  if (before === 0 || matchesAlike(stored, fresh)) return null
  const matchedAt = after > before ? (yield* activityOf(stored.id))?.lastMatchAt : null
  const wait: Wait = {
    since: begun?.since ?? now,
    atLeast: matchedAt == null ? 0 : matchedAt + after,
    atMost: (begun?.since ?? now) + before + Math.max(before, after),
  }
  return (yield* isOver(hasOpenAlert, stored, wait, now)) ? null : wait
})

export const waitText = (id: string, { atMost }: Wait): string =>
  `The monitor ${id} keeps its former values until the change that it has reported is out of its window, so that it does not report it again. That is ${formatTime(atMost)} at the latest, unless its network is behind.`
