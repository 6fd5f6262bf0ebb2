import { hash } from "node:crypto"
import { Result } from "effect"
import type { Registry } from "../registry.ts"
import type { Due } from "../store/due.ts"
import { eventOf } from "./execute.ts"
import type { Slots } from "./slots.ts"

/** A delivery with the hash of its `oneAtATime` key. */
export interface Keyed {
  readonly delivery: Due
  readonly key: string | null
}

/** Null also if the payload is unreadable or `oneAtATime` throws. The run reports both. */
const keyOf = (delivery: Due, registry: Registry): string | null => {
  const { action, type, version, encoding, payload: text } = delivery
  const { oneAtATime } = registry.actions.get(action)!
  if (oneAtATime === undefined) return null
  const { read, subscription } = registry.subscribed(action, type)!
  const key = Result.try(() =>
    oneAtATime(eventOf(subscription, delivery, Result.getOrThrow(read({ version, encoding, text })))),
  ).pipe(Result.getOrNull)
  return key === null ? null : hash("sha256", String(key), "base64url").slice(0, 22)
}

/**
 * Gives each free slot to the action that uses the fewest, with at most one delivery per match and per key. `blocked`
 * are the deliveries that were passed over because their key is held.
 */
export const choose = (
  due: ReadonlyArray<Due>,
  heldKeys: ReadonlyArray<string>,
  slots: Slots,
  registry: Registry,
): { readonly chosen: ReadonlyArray<Keyed>; readonly blocked: ReadonlyArray<Keyed> } => {
  const queues = Map.groupBy(due, ({ action }) => action)
  const keys = new Set(heldKeys)
  const matches = new Set<string>()
  const chosen: Array<Keyed> = []
  const blocked: Array<Keyed> = []
  const isBefore = (a: Due, b: Due): boolean =>
    (slots.usedBy(a.action) - slots.usedBy(b.action) || a.due - b.due || a.pk - b.pk) < 0
  while (true) {
    let delivery: Due | undefined
    for (const [action, [first]] of queues) {
      if (first !== undefined && slots.allows(action) && (delivery === undefined || isBefore(first, delivery))) {
        delivery = first
      }
    }
    if (delivery === undefined) break
    const { action, matchId, awaitedKey } = delivery
    queues.get(action)!.shift()
    if (matchId !== null && matches.has(matchId)) continue
    const key = awaitedKey !== null && keys.has(awaitedKey) ? awaitedKey : keyOf(delivery, registry)
    if (key !== null && keys.has(key)) {
      blocked.push({ delivery, key })
      continue
    }
    if (key !== null) keys.add(key)
    if (matchId !== null) matches.add(matchId)
    slots.take(action)
    chosen.push({ delivery, key })
  }
  // The claim may still fail, so each run takes its slot when it starts.
  for (const { delivery } of chosen) slots.release(delivery.action)
  return { chosen, blocked }
}
