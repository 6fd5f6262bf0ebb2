import { Predicate, Struct } from "effect"

/** Matches the zero address, which stands for mints and burns and is not watched. */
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
    Struct.omit(selector, ["reads", "logs", "abi", "each"]),
    Predicate.isObject(selector["each"]) ? Struct.omit(selector["each"], ["trusted"]) : (selector["each"] ?? []),
    selector["kind"] === "state" ? Object.values(selector["reads"] ?? {}).map(inRead) : [],
  ])

/** The digits of an address that messages and generated ids show. Those at the start alone are often all zeros. */
export const idPartOf = (address: string): string => (address.slice(2, 6) + address.slice(-4)).toLowerCase()

const HOLDERS = ["from", "to", "owner", "_from", "_to", "_owner", "src", "dst"]

const isAddress = (part: unknown): part is string => Predicate.isString(part) && /^0x[\da-f]{40}$/i.test(part)

/**
 * Returns the addresses that a monitor is about. A token's transfers and balances belong to the holders that a selector
 * names.
 */
export const subjectsIn = (selector: Readonly<Record<string, unknown>>, monitor: string): ReadonlyArray<unknown> => {
  const watched = watchedIn(selector).filter(isAddress)
  // A generated monitor may also name a beacon, an implementation or a token, but its id names its subject first.
  const byIdPart = Map.groupBy(watched, idPartOf)
  const named = monitor.split("-").find((part) => byIdPart.has(part))
  if (named !== undefined) return byIdPart.get(named)!
  const { kind, address, event, args, each } = selector
  // The members are its subjects, whatever token or oracle it asks about them.
  if (kind === "state" && Predicate.isObject(each)) return "queue" in each ? [each["address"]] : []
  const members = withoutNobody([each]).filter(isAddress)
  if (members.length > 0) return members
  const isOfToken = Predicate.isObject(args) && /\b(?:Transfer|Approval)/.test(JSON.stringify(event ?? ""))
  const holders = isOfToken ? withoutNobody(HOLDERS.flatMap((name) => args[name] ?? [])) : []
  if (holders.length > 0) return holders
  return address === undefined ? watched : [address]
}
