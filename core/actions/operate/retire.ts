/* Retires an action for an operator. It stores what a stopped program with that name in `retired` would have announced. */
import { Clock, Effect } from "effect"
import { describeHolder, makeHolder } from "../../storage/holder.ts"
import { ActionNotFound, RetireRefused } from "../error.ts"
import { type Declaration, lastSeen } from "../model/announcement.ts"
import { actionsNamed, processRunning, type Subscriptions } from "../model/subscriptions.ts"
import { releaseAbandoned } from "../runner/recovery.ts"
import { markStopped, writeAnnouncement } from "../store/announcements.ts"
import { readAppliers } from "../store/applied.ts"
import type { StoreFailed } from "../store/error.ts"
import type { Store } from "../store/store.ts"
import { readActions } from "../store/views.ts"
import { type EndedWork, endWork, otherStoreOf } from "../subscribers/ended-names.ts"
import type { ChangeListener, ProcessParts } from "../subscribers/parts.ts"
import { logRetirement, retirementWarning } from "./retired-ledgers.ts"

/** The options of `Actions.retire`. */
export interface RetireOptions {
  /** Only tells what would be cancelled. */
  readonly dryRun?: boolean | undefined
  /** Retires the action despite the report's `warning`. */
  readonly force?: boolean | undefined
}

/** What retiring an action cancels. */
export interface RetireReport extends Pick<EndedWork, "spared" | "unconfirmed"> {
  readonly action: string
  /** Its waiting, failed and parked deliveries, and the running ones whose lease has expired. */
  readonly cancelled: number
  /** Why a reorg could leave its ledger wrong, if it has applied matches or retractions that have not run. */
  readonly warning: string | null
}

export type Retire = (
  action: string,
  options?: RetireOptions,
) => Effect.Effect<RetireReport, ActionNotFound | RetireRefused | StoreFailed>

/** Why an action cannot be retired, or undefined if it can. */
const findObstacle = Effect.fnUntraced(function* (
  action: string,
  store: Store,
  subscriptions: Subscriptions,
  { written, registry }: ProcessParts,
) {
  if (registry.actions.has(action)) return "this process has it; deploy a release without it first"
  const process = processRunning(subscriptions, action)
  if (process !== undefined) return `${describeHolder(process.holder)} has it; deploy a release without it first`
  const [latest] = actionsNamed(subscriptions, action)
  if (latest !== undefined && latest.name !== action)
    return `it is another name of the action "${latest.name}", which runs its deliveries`
  const other = yield* otherStoreOf(store, written, action)
  if (other === undefined) return undefined
  return `it records its calls in the event store "${other}", but this process has "${written.name}"; retire it at a process with that eventStore`
})

/** Stores the announcement that retires the names of an action. It is newer than all others, even if another host's clock is ahead. */
const announceRetired = Effect.fnUntraced(function* (
  retired: ReadonlyArray<string>,
  store: Store,
  { announcements }: Subscriptions,
) {
  const times = announcements.flatMap((one) => (one.state === "running" ? [] : lastSeen(one) + 1))
  const startedAt = Math.ceil(Math.max(yield* Clock.currentTimeMillis, ...times))
  const declaration: Declaration = { holder: makeHolder(), startedAt, timeoutMs: 0, actions: [], retired }
  yield* store.write("retire an action", async (session) => {
    await writeAnnouncement(session, declaration, startedAt)
    await markStopped(session, declaration.holder)
  })
})

export const makeRetire = (parts: ProcessParts & ChangeListener): Retire =>
  Effect.fn("Actions.retire")(function* (action, options = {}) {
    const { dryRun = false, force = false, ...unknown } = options
    const { stores, written, registry, subscriptionsIn } = parts
    const refuse = (reason: string) => new RetireRefused({ action, reason })
    // A misspelt dryRun would cancel deliveries.
    if (Object.keys(unknown).length > 0 || typeof dryRun !== "boolean" || typeof force !== "boolean")
      return yield* refuse("its only options are dryRun and force, which are true or false")
    const subscriptions = yield* Effect.forEach(stores, subscriptionsIn)
    const appliers = yield* written.read("read applied matches", readAppliers)
    const withDeliveries = yield* Effect.forEach(stores, (store) => store.read("read actions", readActions))
    const announced = subscriptions.flatMap(({ actions, retired }) => [...actions.map(({ name }) => name), ...retired])
    const known = [...new Set([...registry.actions.keys(), ...announced, ...withDeliveries.flat(), ...appliers])]
    if (!known.includes(action)) return yield* new ActionNotFound({ what: "action", name: action, known })
    for (const [i, store] of stores.entries()) {
      const obstacle = yield* findObstacle(action, store, subscriptions[i]!, parts)
      if (obstacle !== undefined) return yield* refuse(obstacle)
    }

    const names = [...new Set(subscriptions.flatMap(({ namesOf }) => namesOf(action)))]
    const endAll = Effect.fnUntraced(function* (how: { readonly dryRun: boolean }) {
      const all: Array<EndedWork> = []
      for (const store of stores) for (const name of names) all.push(yield* endWork(store, name, how, parts))
      return (field: keyof EndedWork) => all.reduce((sum, work) => sum + work[field], 0)
    })
    let total = yield* endAll({ dryRun: true })
    const hasApplied = names.some((name) => appliers.includes(name))
    const warning = retirementWarning(hasApplied, total("retractions"))
    if (!dryRun) {
      if (warning !== null && !force) return yield* refuse(`${warning}. To retire it all the same, add --force`)
      for (const [i, store] of stores.entries()) yield* announceRetired(names, store, subscriptions[i]!)
      if (warning !== null) yield* logRetirement(action, warning)
      // The leases of a worker that was just killed have not expired yet.
      yield* Effect.forEach(stores, releaseAbandoned)
      total = yield* endAll({ dryRun })
    }
    return {
      action,
      cancelled: total("cancelled"),
      unconfirmed: total("unconfirmed"),
      spared: total("spared"),
      warning,
    }
  })
