import type { ListUse, ListViews } from "../../../../../core/plugin/index.ts"
import { evmAddress } from "../../../../shared/evm-address.ts"
import type { WatchedContracts } from "../../selectors/factory.ts"

/** How something differs from what a selector wants. A lower `distance` is nearer. */
export interface Miss {
  readonly distance: number
  readonly text: string
}

/** A parsed selector's lists, in the block that is explained. */
export interface Members {
  readonly lists: ReadonlyArray<ListUse>
  readonly views: ListViews | undefined
  readonly block: number
}

export const NO_LISTS: Members = { lists: [], views: undefined, block: 0 }

/** Formats an address for an explanation. It is shown in full, because a look-alike address may be the very mistake. */
export const address = (canonical: string | null): string =>
  canonical === null ? "no address" : evmAddress.format(canonical)

const SHOWN = 3

export const few = (items: ReadonlyArray<string>, word: "and" | "or", show = (item: string) => item): string => {
  const shown = items.slice(0, SHOWN).map(show)
  if (items.length > SHOWN) shown.push(`${items.length - SHOWN} more`)
  return shown.length < 2 ? shown.join("") : `${shown.slice(0, -1).join(", ")} ${word} ${shown.at(-1)}`
}

export const counted = (count: number, noun: string): string => `${count || "no"} ${noun}${count === 1 ? "" : "s"}`

/** Why a key of the selector does not accept an address, as the end of a sentence; null if it does. */
export const addressMiss = (
  key: string,
  wanted: ReadonlyArray<string> | null,
  actual: string | null,
  { lists, views, block }: Members,
  isNot = "which is not",
): string | null => {
  const use = lists.find(({ path }) => path === key)
  if (use !== undefined)
    return actual !== null && views!(use).has(actual, block) ? null : `${isNot} in list "${use.list}"`
  if (wanted === null || (actual !== null && wanted.includes(actual))) return null
  return `but the selector's \`${key}\` is ${few(wanted, "or", address)}`
}

/**
 * Says why a selector's `address` does not accept a contract, as the end of a sentence; null if it does. Only the scan
 * knows a factory's children, and it selected nothing.
 */
export const contractMiss = ({ addresses, factory }: WatchedContracts, actual: string | null, members: Members) =>
  factory === null
    ? addressMiss("address", addresses, actual, members)
    : "which is not among the factory's known contracts; one from before `factory.start` needs an earlier start"

/**
 * The advice to watch `actual` instead, in case it is a proxy of the watched contract; empty if the selector names
 * none.
 */
export const proxyAdvice = ({ addresses }: WatchedContracts, actual: string): string =>
  addresses === null || addresses.length === 0
    ? ""
    : ` If ${address(actual)} is a proxy of the watched contract, watch the proxy instead.`
