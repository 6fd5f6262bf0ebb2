import { hash } from "node:crypto"
import { canonicalJson } from "../../model/canonical.ts"

const hashed = (...parts: ReadonlyArray<string | number>): string => hash("sha256", JSON.stringify(parts), "hex")

/** Identifies a delivery within a store. */
export interface DeliveryName {
  readonly pk: number
  /** The event's id. */
  readonly event: string
  readonly action: string
}

/**
 * The unique key of a delivery, the same on every run. It includes `pk`, because a network that is deleted and created
 * again repeats its event ids.
 */
export const deliveryKey = (store: string, { pk, event, action }: DeliveryName): string =>
  hashed(store, pk, event, action)

/**
 * What the idempotency keys of an event's calls derive from. Unlike `deliveryKey`, it is the same when a restored database
 * gets the event again. It includes the payload, because a restored program may reuse a key for another request.
 */
export const stableKey = (event: string, action: string, payload: string): string => hashed(event, action, payload)

/** What stands for the id of an event that a run emits without a key. `place` counts the run's events of that type. */
export const originOf = (seed: string, cause: string, type: string, place: number): string =>
  hashed(seed, cause, type, place)

/** The idempotency key of a call. `place` is the call's index, from 0. */
export const callKey = (seed: string, place: number): string => hashed(seed, place)

/** Shortens a key of 64 hex digits to a UUID of version 4, which keeps 122 of its bits. */
export const asUuid = (key: string): string => {
  const variant = "89ab"[Number.parseInt(key[16]!, 16) % 4]
  return `${key.slice(0, 8)}-${key.slice(8, 12)}-4${key.slice(13, 16)}-${variant}${key.slice(17, 20)}-${key.slice(20, 32)}`
}

/** The key that replaces one under which the provider stored a failure. */
export const nextKey = (key: string): string => hashed(key, "next")

/** Hashes a call's arguments, ignoring the order of keys. */
export const argumentsHash = (json: unknown): string => hash("sha256", canonicalJson(json) ?? "", "hex")
