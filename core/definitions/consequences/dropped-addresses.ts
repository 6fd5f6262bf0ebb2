/*
 * Warns if an edit takes an address from a payment monitor, by its selector, its predicate or the choice of another list.
 * What was mined before the edit is set aside. But only a list remembers its former members, so later payments are ignored.
 */
import { isDeepStrictEqual } from "node:util"
import { Effect } from "effect"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import { firstFew } from "../../base/text.ts"
import type { AddressFormat } from "../../model/fields.ts"
import type { PaymentFilter } from "../../plugin/contract/source.ts"
import type { ListChange } from "../../storage/operations/lists.ts"
import type { Catalog, MonitorEntry } from "../catalog/catalog.ts"
import type { CheckedSet } from "../check/definitions.ts"
import type { Deleted } from "../seeds/prune.ts"
import { type PaymentRisk, paymentRisks } from "../warnings/payment-risks.ts"
import type { Surroundings } from "../warnings/warnings.ts"
import {
  acceptsStrangers,
  addressFormatOf,
  isEnabledPaymentMonitor,
  paymentScopeOf,
  isInPredicate,
  mayPassPredicate,
  outlineOf,
  predicateListsOf,
} from "../warnings/payment-monitor.ts"

/** How many addresses one warning shows. */
const MAX_SHOWN = 5

/** One version of a monitor, with one of its filters. */
interface Version {
  readonly entry: MonitorEntry
  readonly filter: PaymentFilter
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
 * because naming the customers for the first time is a correction.
 */
const addressesDroppedByEdit = Effect.fnUntraced(function* (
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

const risksOfEdit = Effect.fnUntraced(function* (
  { catalog, plugins }: Surroundings,
  lists: ReadonlyArray<ListChange>,
  after: MonitorEntry,
) {
  const risks: Array<PaymentRisk> = []
  const { id, network: networkId, enabled } = after.stored.definition
  const before = catalog.monitors.get(id)
  if (!enabled || before?.stored.definition.network !== networkId || !isEnabledPaymentMonitor(before)) return risks
  const network = catalog.networks.get(networkId)!.definition
  const format = addressFormatOf(plugins, network)
  if (format === undefined || before.stored.matchRevision === after.stored.matchRevision) return risks
  const filtersOf = (entry: MonitorEntry) => paymentScopeOf(plugins, network, entry)?.filters ?? []
  for (const filter of filtersOf(before).filter(({ role }) => role !== "asset")) {
    const filterAfter = filtersOf(after).find(({ role }) => role === filter.role)
    if (filterAfter === undefined) continue
    const versions = [
      { entry: before, filter },
      { entry: after, filter: filterAfter },
    ] as const
    const dropped = yield* addressesDroppedByEdit(catalog, format, lists, ...versions)
    if (dropped.length === 0) continue
    const shown = firstFew(dropped, MAX_SHOWN, (address) => format.format(address))
    const pronoun = dropped.length === 1 ? "it" : "them"
    const text = `monitor "${id}" no longer watches ${shown}, so later payments to ${pronoun} are neither credited nor set aside. To have those set aside, keep your addresses in one list, and remove them from that`
    risks.push({ level: "Warn", text })
  }
  return risks
})

/** Says how a change puts payments at risk, both by itself and by its definitions. Call it before the change is stored. */
export const risksOfChange = Effect.fnUntraced(function* (around: Surroundings, set: CheckedSet, deleted: Deleted) {
  const ofEdits = yield* Effect.forEach(set.monitors, (after) => risksOfEdit(around, set.lists, after))
  return [...ofEdits.flat(), ...paymentRisks(around, set, deleted)]
})
