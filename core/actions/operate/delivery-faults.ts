/* Finds the actions that need an operator for a reason that the counts of their deliveries do not show. */
import { Clock, Effect } from "effect"
import { counted } from "../../base/format.ts"
import { CAUSES } from "../../model/causes.ts"
import type { StuckAction } from "../model/stuck-action.ts"
import { shownId } from "../runner/job.ts"
import { readAppliers } from "../store/applied.ts"
import type { StoreFailed } from "../store/error.ts"
import { readRefusedRepeats } from "../store/refused-repeats.ts"
import type { Store } from "../store/store.ts"
import { COUNTED, countParked, readFailing } from "../store/views.ts"
import type { Registry } from "../subscribers/registry.ts"

/**
 * The limits from which a failing delivery is reported: its number of attempts, or its age if its attempts are slow.
 */
const FAILING = { attempts: 5, ageMs: 120_000 }

const missing = (name: string): StuckAction => ({
  name,
  cause: "action_missing",
  text: "it has applied matches, but the program has no action of this name, so they are not reverted after a reorganisation",
  remedy: CAUSES.action_missing.remedy,
  since: null,
})

const undeclaredAppliers = Effect.fnUntraced(function* (written: Store, { actions }: Registry) {
  if (actions.size === 0) return []
  const appliers = yield* written.read("read the actions that have applied matches", readAppliers)
  return appliers.filter(({ action }) => !actions.has(action))
})

/**
 * Warns at the start of actions that have applied matches and are gone. The previous release is then still announced,
 * so this cannot tell whether it still runs.
 */
export const warnOfMissingActions = Effect.fnUntraced(
  function* (written: Store, registry: Registry) {
    for (const { action } of yield* undeclaredAppliers(written, registry)) {
      const { text, remedy } = missing(action)
      yield* Effect.logWarning(`action ${action}: ${text}, unless another process has it. ${remedy}`)
    }
  },
  Effect.catch(({ message }) => Effect.logWarning(`cannot check for renamed actions: ${message}`)),
)

/** How many deliveries a fault names. */
const NAMED = 10

/** The actions with refused repeats, except those of an operation that has since declared that such refusals are real. */
const withRefusedRepeats = Effect.fnUntraced(function* (
  stores: ReadonlyArray<Store>,
  written: Store,
  { actions }: Registry,
) {
  const stored = yield* Effect.forEach(stores, ({ name }) =>
    written.read("read refused repeats", (session) => readRefusedRepeats(session, name)),
  )
  const open = stored
    .flat()
    .filter(
      ({ action, operation }) =>
        Object.values(actions.get(action)?.calls ?? {}).find(({ name }) => name === operation)?.rejectsRepeats !==
        false,
    )
  return Array.from(
    Map.groupBy(open, ({ action }) => action),
    ([name, repeats]): StuckAction => {
      const deliveries = repeats.slice(0, NAMED).map(({ store, pk }) => shownId(store, pk))
      const calls = deliveries.map((id, i) => `delivery ${id} (${repeats[i]!.operation}, key ${repeats[i]!.key})`)
      return {
        name,
        cause: "action_repeat_refused",
        text: `a call counts as refused, although an earlier request with its key may have taken effect: ${calls.join(", ")}${repeats.length > NAMED ? " and more" : ""}`,
        remedy: CAUSES.action_repeat_refused.remedy({ resource: name, deliveries }),
        since: repeats[0]!.sentAt,
      }
    },
  )
})

const findMaybeDuplicates = Effect.fnUntraced(function* (
  stores: ReadonlyArray<Store>,
  name: string,
): Effect.fn.Return<ReadonlyArray<StuckAction>, StoreFailed> {
  const counts = yield* Effect.forEach(stores, (store) =>
    store.read("count deliveries", (session) => countParked(session, name)),
  )
  const duplicates = counts.reduce((sum, one) => sum + one.duplicates, 0)
  if (duplicates === 0) return []
  const least = counts.some(({ parked }) => parked >= COUNTED) ? "at least " : ""
  const text = `it has ${least}${counted(duplicates, "parked delivery", "parked deliveries")} that could repeat the work of another action or monitor`
  const remedy = CAUSES.action_maybe_duplicate.remedy({ resource: name })
  const since = Math.min(...counts.flatMap(({ oldest }) => oldest ?? []))
  return [{ name, cause: "action_maybe_duplicate", text, remedy, since, parked: duplicates }]
})

export const findStuck = Effect.fnUntraced(function* (
  stores: ReadonlyArray<Store>,
  written: Store,
  registry: Registry,
  names: ReadonlyArray<string>,
): Effect.fn.Return<ReadonlyArray<StuckAction>, StoreFailed> {
  const now = yield* Clock.currentTimeMillis
  const found = (yield* undeclaredAppliers(written, registry))
    .filter(({ knownUntil }) => knownUntil <= now)
    .map(({ action }) => missing(action))
  found.push(...(yield* withRefusedRepeats(stores, written, registry)))
  const limits = { attempts: FAILING.attempts, createdBy: Math.floor(now - FAILING.ageMs) }
  for (const name of names) {
    found.push(...(yield* findMaybeDuplicates(stores, name)))
    for (const store of stores) {
      const row = yield* store.read("read a failing delivery", (session) => readFailing(session, name, limits))
      if (row === null) continue
      found.push({
        name,
        cause: "action_failing",
        text: `a delivery is still retried after ${counted(row.attempts, "failed attempt")}: ${row.reason}`,
        remedy: CAUSES.action_failing.remedy({ resource: name }),
        since: row.createdAt,
      })
      break
    }
  }
  return found
})
