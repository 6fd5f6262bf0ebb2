import { CAUSES } from "../../model/causes.ts"
import type { Fields } from "../../model/fields.ts"
import { escalates } from "../../model/resource.ts"
import { addressKey } from "../../model/watch.ts"
import type { Custody } from "../../plugin/contract/run.ts"
import { PredicateFailure } from "../../rules/predicate/failure.ts"
import type { Catalog, MonitorEntry } from "../catalog/catalog.ts"
import { problemsOf } from "../catalog/monitor-errors.ts"

/** Whether a monitor is enabled and has no problem above a warning. So a gap in the past does not count. */
const isWorking = (entry: MonitorEntry | undefined): boolean =>
  entry?.stored.definition.enabled === true &&
  problemsOf(entry).every(({ code }) => CAUSES[code].severity === "warning")

/**
 * Whether an address may still get keepers (monitors that page if its holdings leave) that a source does not know yet.
 */
const isAwaited = ({ watches, monitors }: Catalog, key: string): boolean => {
  const { inspectedAt = null, keepers = [] } = watches.derivations.get(key) ?? {}
  return inspectedAt === null || keepers.some((id) => monitors.get(id)?.effectiveFrom === null)
}

/** Whether one event can make a monitor critical, whatever came before it. */
const canPage = (entry: MonitorEntry | undefined): boolean => {
  if (entry === undefined) return false
  const { definition } = entry.stored
  const needsOneHit = definition.gate == null || ["edge", "max_once"].includes(definition.gate.type)
  return escalates(definition) || (definition.severity === "critical" && needsOneHit)
}

/** Whether a monitor would be critical for an event. An expression that fails counts as true, as in a gate. */
const wouldPage = (entry: MonitorEntry | undefined, fields: Fields): boolean => {
  if (entry?.active._tag !== "Success") return false
  const { predicate, gate } = entry.active.success.compiled
  const isCritical = entry.stored.definition.severity === "critical" ? () => true : gate?.criticalWhen
  try {
    return isCritical !== undefined && (predicate?.evaluate(fields) ?? true) && isCritical(fields)
  } catch (error) {
    if (error instanceof PredicateFailure) return true
    throw error
  }
}

/** The part of a derivation's `state` that says what each monitor reveals. */
type Revealing = { readonly monitors?: Readonly<Record<string, Pick<Custody, "reveals">>> } | null

/**
 * Tells a source which watch a monitor belongs to, and whether it is a keeper. Undefined outside a watch. Custody is no
 * part of a definition, so a change of the watch's addresses restarts no monitor.
 */
export const custodyOf = (catalog: Catalog, monitor: string): Custody | undefined => {
  const { watches, monitors } = catalog
  const [owner] = watches.ownersOf(monitor)
  if (owner === undefined) return undefined
  const { keepers = [], replaced = [], state } = watches.derivations.get(addressKey(owner))!
  const awaited = () =>
    [...watches.addresses].flatMap(([key, { watch, network, address }]) => {
      const isSibling = watch === owner.watch && network === owner.network && address !== owner.address
      return isSibling && isAwaited(catalog, key) ? [address] : []
    })
  const isKeeper = keepers.includes(monitor) && isWorking(monitors.get(monitor))
  return {
    watch: owner.watch,
    isKeeper,
    isReplaced: replaced.includes(monitor),
    awaited,
    reveals: (state as Revealing)?.monitors?.[monitor]?.reveals,
    canPage: canPage(monitors.get(monitor)),
    wouldPage: (fields) => wouldPage(monitors.get(monitor), fields),
  }
}
