/* Finds the actions that have work but no process. Each gets one fault, however many kinds of work it has. */
import { Clock, Effect } from "effect"
import { counted } from "../../base/format.ts"
import { CAUSES } from "../../model/causes.ts"
import { MAYBE_DUPLICATE } from "../../storage/events.ts"
import type { StuckAction } from "../model/stuck-action.ts"
import { processRunning } from "../model/subscriptions.ts"
import { readAppliers } from "../store/applied.ts"
import type { StoreFailed } from "../store/error.ts"
import { readKnownUntil } from "../store/known-actions.ts"
import type { Store } from "../store/store.ts"
import { countExpired } from "../store/unfinished.ts"
import { COUNTED, countWithCode } from "../store/views.ts"
import { hasNames } from "../subscribers/announce.ts"
import type { ProcessParts } from "../subscribers/parts.ts"

const NOT_REVERTED = "applied matches that nothing would revert after a reorg"

const readUndeclaredAppliers = Effect.fnUntraced(function* ({ written, registry }: ProcessParts) {
  if (registry.declared.length === 0) return []
  const appliers = yield* written.read("read the actions that have applied matches", readAppliers)
  return appliers.filter((action) => !registry.actions.has(action))
})

/**
 * Warns at the start of actions that have applied matches and are gone. A process that has just stopped may be restarting,
 * so the fault comes only later.
 */
export const warnOfMissingActions = Effect.fnUntraced(
  function* (parts: ProcessParts) {
    const appliers = yield* readUndeclaredAppliers(parts)
    if (appliers.length === 0) return
    const subscriptions = yield* parts.subscriptionsIn(parts.stores[0]!)
    for (const action of appliers) {
      if (subscriptions.retired.has(action) || processRunning(subscriptions, action) !== undefined) continue
      const remedy = CAUSES.action_missing.remedy({ resource: action, halted: [] })
      yield* Effect.logWarning(`action ${action}: no process runs it, and it has ${NOT_REVERTED}. ${remedy}`)
    }
  },
  Effect.catch(({ message }) => Effect.logWarning(`cannot check for renamed actions: ${message}`)),
)

/** Counts an action's deliveries with a state and a code in all stores, each up to `COUNTED`. */
export const countInStores = Effect.fnUntraced(function* (
  stores: ReadonlyArray<Store>,
  action: string,
  state: "waiting" | "failed" | "parked",
  code: string | null,
) {
  const counts = yield* Effect.forEach(stores, (store) =>
    store.read("count deliveries", (session) => countWithCode(session, action, state, code)),
  )
  const count = counts.reduce((sum, one) => sum + one.count, 0)
  const least = counts.some(({ scanned }) => scanned >= COUNTED) ? "at least " : ""
  const text = least + counted(count, `${state} delivery`, `${state} deliveries`)
  return { state, code, count, text, since: Math.min(...counts.flatMap(({ oldest }) => oldest ?? [])) }
})

/** Counts the runs that a killed process has left. Only a process that runs actions would release them. */
const countExpiredInStores = Effect.fnUntraced(function* (stores: ReadonlyArray<Store>, action: string, now: number) {
  const counts = yield* Effect.forEach(stores, (store) =>
    store.read("count deliveries", (session) => countExpired(session, action, now)),
  )
  const count = counts.reduce((sum, inStore) => sum + inStore.count, 0)
  const text = `${counted(count, "running delivery", "running deliveries")} whose lease has expired`
  return { count, text, since: Math.min(...counts.flatMap(({ oldest }) => oldest ?? [])) }
})

/** The fault `action_missing` of each action among `names` and those with applied matches that has it. */
export const findMissingActions = Effect.fnUntraced(function* (
  names: ReadonlyArray<string>,
  parts: ProcessParts,
): Effect.fn.Return<ReadonlyArray<StuckAction>, StoreFailed> {
  const { stores, registry, unknownTimeoutMs } = parts
  const appliers = yield* readUndeclaredAppliers(parts)
  const undeclared = new Set([...names.filter((name) => !registry.actions.has(name)), ...appliers])
  if (undeclared.size === 0) return []
  const subscriptions = yield* parts.subscriptionsIn(stores[0]!)
  const now = yield* Clock.currentTimeMillis
  const found: Array<StuckAction> = []
  // Only a running process that has or retires actions ends the work of a retired one.
  const isRetiredWorkEnded = subscriptions.announcements.some((one) => one.state === "running" && hasNames(one))
  for (const name of undeclared) {
    const isRetired = subscriptions.retired.has(name)
    if ((isRetired && isRetiredWorkEnded) || processRunning(subscriptions, name) !== undefined) continue
    const knownUntil = yield* Effect.forEach(stores, (store) =>
      store.read("read known actions", (session) => readKnownUntil(session, name)),
    )
    const isOverdue = Math.max(...knownUntil) <= now
    const parked = yield* countInStores(stores, name, "parked", MAYBE_DUPLICATE.code)
    const failed = yield* countInStores(stores, name, "failed", "unknown_action")
    // Only a process that runs actions fails them, and none may be left.
    const waiting = isOverdue ? [yield* countInStores(stores, name, "waiting", null)] : []
    const halted = isRetired ? [] : [parked, failed].filter(({ count }) => count > 0)
    const expired = yield* countExpiredInStores(stores, name, now)
    const deliveries = [
      ...halted,
      ...waiting.filter(({ since }) => since <= now - unknownTimeoutMs),
      ...(expired.count > 0 ? [expired] : []),
    ]
    const work = [
      ...deliveries.map(({ text }) => text),
      ...(isOverdue && !isRetired && appliers.includes(name) ? [NOT_REVERTED] : []),
    ]
    if (work.length === 0) continue
    found.push({
      name,
      cause: "action_missing",
      text: `no process runs it, and it has ${work.join(" and ")}`,
      remedy: CAUSES.action_missing.remedy({ resource: name, halted }),
      since: deliveries.length === 0 ? null : Math.min(...deliveries.map(({ since }) => since)),
      ...(!isRetired && { parked: parked.count, failed: failed.count }),
    })
  }
  return found
})
