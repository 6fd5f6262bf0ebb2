/* Ends the unfinished work of retired names, and the possible duplicates that a later `formerly` has shown to be such. */
import { Clock, Effect } from "effect"
import { counted } from "../../base/format.ts"
import { deliveryKey } from "../model/keys.ts"
import type { Subscriptions } from "../model/subscriptions.ts"
import { readCalls } from "../store/calls.ts"
import { releaseExpired } from "../store/claim.ts"
import type { Code } from "../store/deliveries.ts"
import type { StoreFailed } from "../store/error.ts"
import { readAllEventStores, readEventStores } from "../store/known-actions.ts"
import { RUNTIME } from "../store/name.ts"
import type { Store } from "../store/store.ts"
import {
  cancelAsRetired,
  cancelSecondNames,
  countExpired,
  countUnconfirmed,
  dropUnconfirmed,
  parkAsRetired,
  readUnfinished,
  UNFINISHED_STATES,
} from "../store/unfinished.ts"
import type { ChangeListener, ProcessParts } from "./parts.ts"

/** The most rows that one transaction changes, which keeps it to a few ms. */
const STEP = 200

/** The unfinished work of a name in one store. */
export interface EndedWork {
  readonly cancelled: number
  /** How many of the cancelled deliveries are retractions. */
  readonly retractions: number
  /** The deliveries that stay, because a provider has or may have carried out one of their calls. Waiting ones are parked. */
  readonly spared: number
  /** The matches that waited for the action's confirmations. */
  readonly unconfirmed: number
}

type Parts = ProcessParts & ChangeListener

/** Repeats a write until it changes less than a step, and returns how many rows it has changed in all. */
const inSteps = Effect.fnUntraced(function* (write: Effect.Effect<number, StoreFailed>) {
  for (let total = 0; ; yield* Effect.yieldNow) {
    const changed = yield* write
    total += changed
    if (changed < STEP) return total
  }
})

/**
 * The event store in which an action has last recorded its calls, unless that is the one of this process. 0.10.0 has not
 * announced it, so a process without an `eventStore` then suspects that of any other action.
 */
export const otherStoreOf = Effect.fnUntraced(function* (store: Store, { name }: Store, action: string) {
  const candidates = yield* store.read("read known actions", async (session) => {
    const last = (await readEventStores(session, [action])).toSorted((a, b) => a.knownUntil - b.knownUntil).at(-1)
    if (last !== undefined) return [last.store]
    return name === RUNTIME ? readAllEventStores(session) : []
  })
  return candidates.find((other) => other !== name)
})

/**
 * Cancels a name's failed and parked deliveries in a store, the waiting ones that were due at `dueBy`, and the matches that
 * wait for its confirmations. Running deliveries whose lease has expired count as waiting. With `dryRun`, it only counts them.
 */
export const endWork = Effect.fnUntraced(function* (
  store: Store,
  action: string,
  { dueBy = Number.MAX_SAFE_INTEGER, dryRun = false }: { readonly dueBy?: number; readonly dryRun?: boolean },
  { written, changed }: Parts,
): Effect.fn.Return<EndedWork, StoreFailed> {
  const work = { cancelled: 0, retractions: 0, spared: 0, unconfirmed: 0 }
  // These go first, because each that is confirmed meanwhile becomes a delivery.
  if (store.name === RUNTIME)
    work.unconfirmed = yield* store.read("count matches", (one) => countUnconfirmed(one, action))
  if (work.unconfirmed > 0 && !dryRun)
    yield* inSteps(store.write("drop unconfirmed matches", (session) => dropUnconfirmed(session, action, STEP)))
  const startedAt = Math.floor(yield* Clock.currentTimeMillis)
  const expired = yield* store.read("count deliveries", (session) => countExpired(session, action, startedAt))
  // Otherwise only a process that runs actions releases them, and none may be left.
  if (expired.count > 0 && !dryRun)
    yield* store.write("release deliveries", (session) => releaseExpired(session, startedAt))
  const always = Number.MAX_SAFE_INTEGER
  const dueByState = { waiting: Math.floor(dueBy), running: startedAt, failed: always, parked: always }
  for (const state of dryRun ? ([...UNFINISHED_STATES, "running"] as const) : UNFINISHED_STATES) {
    const query = { action, state, dueBy: dueByState[state] }
    for (let after: number | undefined = 0; after !== undefined; yield* Effect.yieldNow) {
      const from: number = after
      const page = yield* store.read("list deliveries", (session) => readUnfinished(session, query, from, STEP))
      if (page.length === 0) break
      after = page[STEP - 1]?.pk
      const keys = page.map((delivery) => deliveryKey(store.name, delivery))
      const calls = yield* written.read("read calls", (session) => readCalls(session, keys))
      let ended = page.filter((_, i) => !calls.get(keys[i]!)?.some((call) => ["intent", "done"].includes(call.state)))
      const spared = page.filter((delivery) => !ended.includes(delivery))
      work.spared += spared.length
      if (!dryRun && state === "waiting" && spared.length > 0) {
        const pks = spared.map(({ pk }) => pk)
        const now = yield* Clock.currentTimeMillis
        const parked = yield* store.write("park deliveries", (session) => parkAsRetired(session, pks, now))
        for (const claimed of spared.filter(({ pk }) => parked.has(pk)))
          yield* changed({ store, claimed }, "parked", "unknown_action")
      }
      if (!dryRun && state !== "running" && ended.length > 0) {
        const pks = ended.map(({ pk }) => pk)
        const now = yield* Clock.currentTimeMillis
        const codes = yield* store.write("cancel deliveries", (session) => cancelAsRetired(session, pks, state, now))
        ended = ended.filter(({ pk }) => codes.has(pk))
        for (const claimed of ended) yield* changed({ store, claimed }, "cancelled", codes.get(claimed.pk) as Code)
      }
      work.cancelled += ended.length
      work.retractions += ended.filter(({ kind }) => kind === "retracted").length
    }
  }
  return work
})

/**
 * Ends the work of a retired name. Its waiting deliveries still wait for a process, so a rollback within ten
 * minutes runs them. A process with another event store leaves them alone, because it cannot see their calls.
 */
export const endRetiredWork = Effect.fnUntraced(function* (store: Store, action: string, parts: Parts) {
  if ((yield* otherStoreOf(store, parts.written, action)) !== undefined) return
  const dueBy = (yield* Clock.currentTimeMillis) - parts.unknownTimeoutMs
  const { cancelled, retractions } = yield* endWork(store, action, { dueBy }, parts)
  if (cancelled === 0) return
  const text = `action ${action} is retired, and has ${counted(cancelled, "delivery", "deliveries")} cancelled`
  yield* retractions === 0
    ? Effect.logInfo(text)
    : Effect.logWarning(
        `${text}, including ${counted(retractions, "retraction")}; if you have renamed it, list it in formerly instead, and retry them`,
      )
})

/** Cancels the possible duplicates between the names of one action, as a rename leaves them until it is declared. */
const cancelDuplicates = Effect.fnUntraced(function* (store: Store, names: ReadonlyArray<string>) {
  const now = yield* Clock.currentTimeMillis
  for (const action of names) {
    const cancelled = yield* inSteps(
      store.write("cancel duplicates", (session) => cancelSecondNames(session, { action, names }, STEP, now)),
    )
    if (cancelled > 0)
      yield* Effect.logInfo(
        `action ${action} has ${counted(cancelled, "parked delivery", "parked deliveries")} cancelled, which it got under another name too`,
      )
  }
})

/** Ends in one store what the declarations of all processes have made needless. */
export const endNeedlessWork = Effect.fnUntraced(function* (store: Store, { retired }: Subscriptions, parts: Parts) {
  for (const action of retired) yield* endRetiredWork(store, action, parts)
  for (const { name } of parts.registry.declared) {
    const names = parts.registry.namesOf(name)
    if (names.length > 1) yield* cancelDuplicates(store, names)
  }
})
