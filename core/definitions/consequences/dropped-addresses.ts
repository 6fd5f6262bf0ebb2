/* Finds the addresses and tokens that a payment monitor accepts before a change, and no longer after it. */
import { isDeepStrictEqual } from "node:util"
import { Effect, Result } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import type { AddressFormat } from "../../model/fields.ts"
import type { PaymentFilter } from "../../plugin/contract/source.ts"
import type { ListChange } from "../../storage/operations/lists.ts"
import type { Catalog, MonitorEntry } from "../catalog/catalog.ts"
import {
  acceptsStrangers,
  isInPredicate,
  mayPassPredicate,
  outlineOf,
  predicateListsOf,
} from "../warnings/payment-monitor.ts"

/** One version of a monitor, with one of its filters. */
interface Version {
  readonly entry: MonitorEntry
  readonly filter: PaymentFilter
}

/** The lists whose members a monitor accepts. A list of your own wallets only excludes, so it is not among them. */
export const allowListsOf = ({ active }: MonitorEntry): ReadonlySet<string> => {
  const uses = Result.getOrUndefined(active)?.compiled.lists?.uses ?? []
  return new Set(uses.filter(({ onlyExcludes }) => onlyExcludes !== true).map(({ list }) => list))
}

/** The lists of a filter: that of the selector, and those of the predicate. */
export const listsOfFilter = ({ entry, filter }: Version): ReadonlyArray<string> => {
  const { addresses } = filter
  const ofSelector = addresses !== undefined && "list" in addresses ? [addresses.list] : []
  return [...ofSelector, ...predicateListsOf(entry, filter)]
}

/** The canonical addresses among some texts. It yields, because a list can have a million. */
const parseAll = Effect.fnUntraced(function* (format: AddressFormat, texts: Iterable<string>) {
  const addresses = new Set<string>()
  yield* forEachYielding(texts, (text) => {
    const address = format.parse(text)
    if (address !== null) addresses.add(address)
  })
  return addresses
})

/** The members of a list once these changes are stored. */
function* membersOf(catalog: Catalog, changes: ReadonlyArray<ListChange>, list: string): Iterable<string> {
  const change = changes.find(({ id }) => id === list)
  const removed = new Set(change?.remove)
  for (const value of catalog.lists.all.get(list)?.members() ?? []) if (!removed.has(value)) yield value
  yield* change?.add ?? []
}

/** Reads which addresses a version names in its selector and in the lists of its predicate. Null stands for any. */
const readNamed = Effect.fnUntraced(function* (
  catalog: Catalog,
  format: AddressFormat,
  changes: ReadonlyArray<ListChange>,
  { entry, filter }: Version,
) {
  const { addresses } = filter
  const lists = predicateListsOf(entry, filter)
  const members = (list: string) => membersOf(catalog, changes, list)
  const inLists = lists.length === 0 ? null : yield* parseAll(format, lists.values().flatMap(members))
  if (addresses === undefined) return inLists
  const inSelector = yield* parseAll(format, "list" in addresses ? members(addresses.list) : addresses)
  return inLists === null ? inSelector : inSelector.intersection(inLists)
})

/** Whether an edit leaves a filter as it was, so that its lists need not be read. */
const isUntouched = (before: Version, after: Version): boolean => {
  const keepsSelector = isDeepStrictEqual(before.filter.addresses, after.filter.addresses)
  const keepsPredicate = before.entry.stored.definition.predicate === after.entry.stored.definition.predicate
  return keepsSelector && (keepsPredicate || !isInPredicate(after.entry, after.filter))
}

/**
 * The canonical addresses that an edit takes from a filter. There are none if the monitor accepted any address before,
 * because naming the tokens or customers for the first time is a correction.
 */
export const addressesDroppedByEdit = Effect.fnUntraced(function* (
  catalog: Catalog,
  format: AddressFormat,
  changes: ReadonlyArray<ListChange>,
  before: Version,
  after: Version,
) {
  const dropped: Array<string> = []
  if (isUntouched(before, after) || acceptsStrangers(before.entry, before.filter)) return dropped
  const namedBefore = yield* readNamed(catalog, format, [], before)
  const namedAfter = yield* readNamed(catalog, format, changes, after)
  const candidates = namedBefore ?? (yield* parseAll(format, outlineOf(before.entry.stored.definition).strings))
  yield* forEachYielding(candidates, (address) => {
    const isAccepted = (namedAfter?.has(address) ?? true) && mayPassPredicate(after.entry, after.filter, address)
    if (!isAccepted && mayPassPredicate(before.entry, before.filter, address)) dropped.push(address)
  })
  return dropped
})
