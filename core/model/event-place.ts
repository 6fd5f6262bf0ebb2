import { Predicate } from "effect"
import type { JsonObject } from "./fields.ts"

/** Where an event says that it happened. */
export interface EventPlace {
  readonly primary: number
  /** The hash of its block. */
  readonly hash: string
  /** The time of its block, in ms since 1970. */
  readonly time?: number | undefined
  readonly transaction: string | null
  /** The CAIP-2 id of its chain, which only a payment names. */
  readonly chain: string | null
}

const fieldOf = (record: unknown, name: string): unknown => (Predicate.isObject(record) ? record[name] : undefined)

const textOf = (value: unknown): string | null => (typeof value === "string" ? value : null)

/** Reads the fields that the events of all built-in chains share. Returns null for an event without a block. */
export const placeOf = ({ block, transaction, payment }: JsonObject): EventPlace | null => {
  const primary = fieldOf(block, "number")
  const hash = fieldOf(block, "hash")
  if (typeof primary !== "number" || typeof hash !== "string") return null
  const seconds = fieldOf(block, "timestamp")
  const time = typeof seconds === "number" ? seconds * 1_000 : undefined
  return {
    primary,
    hash,
    time,
    transaction: textOf(fieldOf(transaction, "hash")),
    chain: textOf(fieldOf(payment, "chain")),
  }
}
