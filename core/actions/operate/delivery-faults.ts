/* Finds the actions that need an operator for a reason that the counts of their deliveries do not show. */
import { Clock, Effect } from "effect"
import { counted } from "../../base/format.ts"
import { CAUSES } from "../../model/causes.ts"
import { MAYBE_DUPLICATE } from "../../storage/events.ts"
import type { StuckAction } from "../model/stuck-action.ts"
import { shownId } from "../runner/job.ts"
import type { StoreFailed } from "../store/error.ts"
import { readRefusedRepeats } from "../store/refused-repeats.ts"
import type { Store } from "../store/store.ts"
import { readFailing } from "../store/views.ts"
import type { ProcessParts } from "../subscribers/parts.ts"
import type { Registry } from "../subscribers/registry.ts"
import { countInStores, findMissingActions } from "./missing-actions.ts"

/**
 * The limits from which a failing delivery is reported: its number of attempts, or its age if its attempts are slow.
 */
const FAILING = { attempts: 5, ageMs: 120_000 }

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
  const { count, text: deliveries, since } = yield* countInStores(stores, name, "parked", MAYBE_DUPLICATE.code)
  if (count === 0) return []
  const text = `it has ${deliveries} that could repeat the work of another action or monitor`
  const remedy = CAUSES.action_maybe_duplicate.remedy({ resource: name })
  return [{ name, cause: "action_maybe_duplicate", text, remedy, since, parked: count }]
})

const findHeld = Effect.fnUntraced(function* (
  stores: ReadonlyArray<Store>,
  name: string,
): Effect.fn.Return<ReadonlyArray<StuckAction>, StoreFailed> {
  const { count, text: deliveries, since } = yield* countInStores(stores, name, "parked", "held")
  if (count === 0) return []
  const text = `it has ${deliveries} on hold`
  return [{ name, cause: "on_hold", text, remedy: CAUSES.on_hold.remedy, since, parked: count }]
})

export const findStuck = Effect.fnUntraced(function* (
  names: ReadonlyArray<string>,
  parts: ProcessParts,
): Effect.fn.Return<ReadonlyArray<StuckAction>, StoreFailed> {
  const { stores, written, registry } = parts
  const now = yield* Clock.currentTimeMillis
  const missing = yield* findMissingActions(names, parts)
  const found = [...missing]
  found.push(...(yield* withRefusedRepeats(stores, written, registry)))
  const limits = { attempts: FAILING.attempts, createdBy: Math.floor(now - FAILING.ageMs) }
  for (const name of names) {
    if (missing.some((one) => one.name === name)) continue
    found.push(...(yield* findMaybeDuplicates(stores, name)), ...(yield* findHeld(stores, name)))
    for (const store of stores) {
      const row = yield* store.read("read a failing delivery", (session) => readFailing(session, name, limits))
      if (row === null) continue
      found.push({
        name,
        cause: "action_failing",
        // Its reason may quote its payload, which only admins may see.
        text: `delivery ${shownId(store.name, row.pk)} is still retried after ${counted(row.attempts, "failed attempt")}`,
        remedy: CAUSES.action_failing.remedy({ resource: name }),
        since: row.createdAt,
      })
      break
    }
  }
  return found
})
