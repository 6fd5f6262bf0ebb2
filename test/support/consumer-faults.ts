import {
  accepted,
  deliveriesAt,
  type Delivery,
  firstOf,
  heldAfter,
  heldFaults,
  heldOnceAfter,
  type Place,
} from "./consumer.ts"
import type { Received } from "./receiver.ts"

/** Deliveries that repeat a `webhook-id` with another body. */
export const byteFaults = (deliveries: ReadonlyArray<Delivery>): ReadonlyArray<string> => {
  const first = new Map<string, string>()
  return deliveries.flatMap(({ webhookId, bytes }) => {
    const before = first.get(webhookId)
    if (before === undefined) first.set(webhookId, bytes)
    return before === undefined || before === bytes ? [] : [`other bytes for ${webhookId}: ${bytes}, before ${before}`]
  })
}

/**
 * Deliveries whose life is out of order: a match after its retraction or before the retraction of an earlier life, and
 * a retraction of a life other than the current one. A retraction of a match that never arrived is allowed.
 */
export const lifeFaults = (deliveries: ReadonlyArray<Delivery>): ReadonlyArray<string> => {
  const lives = new Map<string, { readonly life: number; readonly ended: boolean }>()
  return deliveries.flatMap(({ kind, id, life, webhookId }) => {
    const present = lives.get(id)
    const ended = kind === "retracted"
    const isNew = present === undefined || (present.ended && life > present.life)
    if (!isNew && life !== present.life) {
      return [`${webhookId} came while life ${present.life} ${present.ended ? "had been taken back" : "was there"}`]
    }
    if (!isNew && present.ended && !ended) return [`${webhookId} came after its retraction`]
    lives.set(id, { life, ended })
    return []
  })
}

/**
 * Retractions of lives that had not arrived. They are correct only if an attempt may have begun and been lost,
 * because the sender was killed or the receiver was down.
 */
export const unseenRetractions = (deliveries: ReadonlyArray<Delivery>): ReadonlyArray<string> => {
  const seen = new Set<string>()
  return deliveries.flatMap(({ kind, id, life, webhookId }) => {
    if (kind === "match") seen.add(`${id} ${life}`)
    return kind === "match" || seen.has(`${id} ${life}`) ? [] : [`${webhookId} came, and its match had not`]
  })
}

/** Whether two blocks may be canonical at the same time, by their hashes. */
export type AreOnOneFork = (hash: string, other: string) => boolean

/** Blocks that were replaced, and those that replaced them; by their hashes. */
export interface Phase {
  readonly gone: ReadonlyArray<string>
  readonly came: ReadonlyArray<string>
}

/** Uses the test's own record of reorgs, when there is no chain to ask. */
export const byPhases =
  (phases: ReadonlyArray<Phase>): AreOnOneFork =>
  (hash, other) =>
    !phases.some(
      ({ gone, came }) =>
        (gone.includes(hash) && came.includes(other)) || (gone.includes(other) && came.includes(hash)),
    )

/**
 * Matches that arrived while one of another fork was held. Retractions must arrive before the matches of the
 * new fork.
 */
export const forkFaults = (deliveries: ReadonlyArray<Delivery>, areOnOneFork: AreOnOneFork): ReadonlyArray<string> => {
  const held = new Map<string, Place>()
  return firstOf(deliveries).flatMap((delivery) => {
    if (delivery.kind === "retracted") {
      held.delete(delivery.id)
      return []
    }
    const { id, webhookId, place } = delivery
    // All held matches are on one fork, so checking the newest block is enough.
    const newest = [...held.values()].reduce<Place | undefined>((a, b) => (a && a.block >= b.block ? a : b), undefined)
    held.set(id, place)
    return newest === undefined || areOnOneFork(place.hash, newest.hash)
      ? []
      : [`${webhookId} of block ${place.block} ${place.hash} came while one of ${newest.block} ${newest.hash} was held`]
  })
}

/**
 * All violations in what one path received from one network. Call it when the backlog is empty. It checks repeats,
 * lives and forks, and the final state of four consumers: with all requests or only those answered 2xx, and with or
 * without deduplication.
 */
export const consumerFaults = (
  requests: ReadonlyArray<Received>,
  path: string,
  expected: { readonly canonical: ReadonlyArray<Place>; readonly areOnOneFork: AreOnOneFork },
): ReadonlyArray<string> => {
  const all = deliveriesAt(requests, path)
  const taken = deliveriesAt(accepted(requests), path)
  const held = {
    all: heldAfter(all),
    once: heldOnceAfter(all),
    taken: heldAfter(taken),
    takenOnce: heldOnceAfter(taken),
  }
  return [
    ...byteFaults(all),
    ...lifeFaults(all),
    ...forkFaults(all, expected.areOnOneFork),
    ...Object.entries(held).flatMap(([name, places]) =>
      heldFaults(places, expected.canonical).map((fault) => `${name}: ${fault}`),
    ),
  ]
}
