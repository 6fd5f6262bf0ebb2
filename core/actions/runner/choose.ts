/* Chooses the due deliveries that a claim takes, and groups them into batches, each of which gets a slot. */
import { hash } from "node:crypto"
import { type Array as Arr, Result } from "effect"
import type { Action } from "../define/action.ts"
import type { Claimed } from "../store/claim.ts"
import type { Due } from "../store/due.ts"
import type { Registry } from "../subscribers/registry.ts"
import type { BatchSizes } from "./batch-sizes.ts"
import { isCorrection } from "./correction.ts"
import { eventOf } from "./run-action.ts"
import type { Slots } from "./slots.ts"
import { countedPaymentId } from "./standing.ts"

/** A due delivery with the hash of its `oneAtATime` key, and the payment that its action counts. */
export interface Candidate {
  readonly delivery: Due
  readonly key: string | null
  readonly payment: string | undefined
}

export interface Choice {
  readonly chosen: ReadonlyArray<Arr.NonEmptyReadonlyArray<Candidate>>
  /** The deliveries that were passed over because their key is held. */
  readonly blocked: ReadonlyArray<Candidate>
  /** The deliveries that were passed over because another one of their payment runs. */
  readonly behind: ReadonlyArray<Due>
}

/**
 * The hash of a delivery's `oneAtATime` key, or null if it has none. It is also null if the payload is unreadable or
 * `oneAtATime` throws, both of which the run reports.
 */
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

/** By how much a batch shrinks each time that a crash cuts it off again. One kill says nothing about its events. */
const SHRINK_AFTER_CRASH = 32

/**
 * The size of the largest batch that a delivery may be in. With `batch: 1000`, one that ends its process is among 1,000
 * twice, then among 32, and then alone.
 */
export const largestBatchOf = (delivery: Claimed, { batch = 1 }: Action): number => {
  const { crashes } = delivery
  if (isCorrection(delivery) || (crashes !== null && crashes.alone > 0)) return 1
  return crashes === null ? batch : Math.max(1, Math.ceil(batch / SHRINK_AFTER_CRASH ** (crashes.amongOthers - 1)))
}

/**
 * Gives each free slot to the action that uses the fewest, with at most one delivery per match, payment and key, under
 * whichever names of their actions they are stored. Deliveries that have failed before form a batch of their own, so that
 * they do not split one of new deliveries again and again.
 *
 * @param running the payments for which this process runs a delivery
 */
export const choose = (
  due: ReadonlyArray<Due>,
  heldKeys: ReadonlyArray<string>,
  running: ReadonlySet<string>,
  slots: Slots,
  registry: Registry,
  batchSizes: BatchSizes,
): Choice => {
  // The oldest is last, so that taking it moves no others.
  const queues = Map.groupBy(due.toReversed(), ({ action }) => registry.actions.get(action)!)
  const keys = new Set(heldKeys)
  const matches = new Set<string>()
  const payments = new Set(running)
  const chosen: Array<Arr.NonEmptyArray<Candidate>> = []
  const batches = new Map<string, Array<Candidate>>()
  const blocked: Array<Candidate> = []
  const behind: Array<Due> = []
  const isBefore = (a: Due, b: Due): boolean =>
    (slots.usedBy(a.action) - slots.usedBy(b.action) || a.due - b.due || a.pk - b.pk) < 0
  while (true) {
    let delivery: Due | undefined
    for (const [{ name, batch }, queue] of queues) {
      const oldest = queue.at(-1)
      // A batch that has its slot goes on filling.
      if (oldest === undefined || (batch === undefined && !slots.allows(name))) continue
      if (delivery === undefined || isBefore(oldest, delivery)) delivery = oldest
    }
    if (delivery === undefined) break
    const { matchId, awaitedKey, attempts } = delivery
    const action = registry.actions.get(delivery.action)!
    queues.get(action)!.pop()
    const size = Math.min(largestBatchOf(delivery, action), batchSizes.of(action) ?? 1)
    const kind = `${action.name} ${size} ${attempts > 0}`
    const batch = batches.get(kind)
    if (batch === undefined ? !slots.allows(action.name) : batch.length >= size) continue
    if (matchId !== null && matches.has(matchId)) continue
    const payment = countedPaymentId(delivery, registry)
    if (payment !== undefined && payments.has(payment)) {
      behind.push(delivery)
      continue
    }
    const key = awaitedKey !== null && keys.has(awaitedKey) ? awaitedKey : keyOf(delivery, registry)
    const candidate = { delivery, key, payment }
    if (key !== null && keys.has(key)) {
      blocked.push(candidate)
      continue
    }
    if (key !== null) keys.add(key)
    if (matchId !== null) matches.add(matchId)
    if (payment !== undefined) payments.add(payment)
    if (batch !== undefined) batch.push(candidate)
    else {
      slots.take(action.name)
      chosen.push([candidate])
      if (size > 1) batches.set(kind, chosen.at(-1)!)
    }
  }
  // The claim may still fail, so each run takes its slot when it starts.
  for (const [{ delivery }] of chosen) slots.release(delivery.action)
  return { chosen, blocked, behind }
}
