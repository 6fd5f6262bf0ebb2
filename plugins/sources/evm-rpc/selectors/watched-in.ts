import { Predicate, Struct } from "effect"

/** It stands for mints and burns. */
const NOBODY = /^0x0{40}$/

const inRead = (read: unknown): unknown => {
  if (!Predicate.isObject(read) || "network" in read) return []
  // A token's balance says something about its holder.
  const isHolding = /\bbalanceOf\b/.test(String(read["function"])) && String(read["args"]).startsWith("0x")
  return isHolding ? read["args"] : Struct.omit(read, ["trusted", "abi"])
}

const withoutNobody = (part: unknown): ReadonlyArray<unknown> => {
  if (Predicate.isObjectOrArray(part)) return Object.values(part).flatMap(withoutNobody)
  return NOBODY.test(String(part)) ? [] : [part]
}

/** The values of a written selector that name what it watches, without what it only reads to describe an event. */
export const watchedIn = (selector: Readonly<Record<string, unknown>>): ReadonlyArray<unknown> =>
  withoutNobody([
    Struct.omit(selector, ["reads", "logs", "abi"]),
    selector["kind"] === "state" ? Object.values(selector["reads"] ?? {}).map(inRead) : [],
  ])
