/*
 * Tells which addresses and tokens a payment monitor accepts, which is a monitor that includes `payment`. The source
 * plugin reads the selector, and the predicate is tried on a payment of which only one address is known.
 */
import { Result } from "effect"
import { oncePerObject } from "../../base/shared-values.ts"
import type { AddressFormat, Fields } from "../../model/fields.ts"
import type { MonitorDefinition, NetworkDefinition } from "../../model/resource.ts"
import type { PaymentFilter, PaymentScope } from "../../plugin/contract/source.ts"
import type { Plugins } from "../../plugin/registry.ts"
import { outlinePredicate } from "../../rules/predicate/outline.ts"
import type { MonitorEntry } from "../catalog/monitor-table.ts"
import { paymentScopeOn, pluginOfNetwork } from "../catalog/network-plugin.ts"

/** An address that equals no literal of a predicate. It stands for any address that the user has not thought of. */
const STRANGER = "a stranger's address"

export const includesPayment = ({ active }: MonitorEntry): boolean =>
  Result.getOrUndefined(active)?.compiled.paymentId !== undefined

export const isEnabledPaymentMonitor = (entry: MonitorEntry): boolean =>
  entry.stored.definition.enabled && includesPayment(entry)

export const outlineOf = oncePerObject(({ predicate }: MonitorDefinition) => outlinePredicate(predicate))

/** What a monitor's source says about its selector. Undefined if the source does not tell, or the selector pays nothing. */
export const paymentScopeOf = (
  plugins: Plugins["Service"],
  network: NetworkDefinition,
  { active }: MonitorEntry,
): PaymentScope | undefined => {
  const plugin = plugins.source(network.module)
  return plugin && Result.isSuccess(active) ? paymentScopeOn(plugin, network, active.success.selector) : undefined
}

export const addressFormatOf = (plugins: Plugins["Service"], network: NetworkDefinition): AddressFormat | undefined =>
  pluginOfNetwork(plugins, network)?.address

/** The two names that a predicate can use for a filter's address, such as `args.to` and `payment.to`. */
export const pathsOf = ({ field, role }: PaymentFilter): ReadonlyArray<string> => [field.join("."), `payment.${role}`]

export const isInPredicate = ({ stored }: MonitorEntry, filter: PaymentFilter): boolean =>
  pathsOf(filter).some((path) => outlineOf(stored.definition).fields.has(path))

/** The lists in which a monitor's predicate looks up a filter's address, in order to let the payment pass. */
export const predicateListsOf = ({ stored }: MonitorEntry, filter: PaymentFilter): ReadonlyArray<string> =>
  outlineOf(stored.definition)
    .allowLists.filter(({ field }) => pathsOf(filter).includes(field))
    .map(({ list }) => list)

/** Whether a payment with this canonical address can pass a monitor's predicate, if the predicate's lists allow it. */
export const mayPassPredicate = (
  { active }: MonitorEntry,
  { field, role }: PaymentFilter,
  address: string,
): boolean => {
  const mayHit = Result.getOrUndefined(active)?.mayHit
  if (mayHit === undefined) return true
  const ownField = field.reduceRight<Fields | string>((inner, key) => ({ [key]: inner }), address) as Fields
  return mayHit({ ...ownField, payment: { [role]: address } })
}

/** Whether neither the selector nor the predicate limits a filter to addresses that the user has named. */
export const acceptsStrangers = (entry: MonitorEntry, filter: PaymentFilter): boolean =>
  filter.addresses === undefined &&
  predicateListsOf(entry, filter).length === 0 &&
  mayPassPredicate(entry, filter, STRANGER)
