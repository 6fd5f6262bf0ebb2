import type { MonitorEntry } from "../../definitions/catalog/catalog.ts"
import { trackedOf } from "../../definitions/catalog/monitor-table.ts"
import { noticeDestinations } from "../../definitions/consequences/notices.ts"
import { mayKeepLedger } from "../../definitions/warnings/warnings.ts"
import { sinceOf } from "../../definitions/watches/coverage.ts"
import { custodyOf } from "../../definitions/watches/custody.ts"
import { repeatOf } from "../../model/gate.ts"
import { atLevel } from "../../model/resource.ts"
import type { TrackedMonitor } from "../../flow/pipeline/skipped.ts"
import { NetworkMonitors } from "../../flow/pipeline/monitors.ts"
import type { Silences } from "../../rules/gates/silences.ts"
import type { SupervisedNetwork } from "./supervised-network.ts"

/** Connects a network's pipeline to its monitors in the catalog. */
export const catalogMonitors = ({ catalog, sinks, network, interests, waits }: SupervisedNetwork["Service"]) => {
  /**
   * Finds a compiled monitor's entry in the catalog. Undefined if the monitor was edited or deleted since it was
   * compiled.
   */
  const entryOf = (monitor: TrackedMonitor): MonitorEntry | undefined => {
    const entry = catalog.monitors.get(monitor.id)
    return entry && trackedOf(entry) === monitor ? entry : undefined
  }
  /** The silences at a time in ms. None covers a deleted monitor, so what they held back from it is then sent. */
  const silencedAt =
    (now: number): Silences =>
    (monitor, among, key, severity) => {
      const definition = catalog.monitors.get(monitor)?.stored.definition
      return definition === undefined
        ? []
        : among.filter((sink) => catalog.silenceOf(atLevel(definition, severity), sink, now, key))
    }
  return NetworkMonitors.of({
    interests,
    currentOf: (monitor) => {
      const active = catalog.sinksOf(network, monitor) === null ? undefined : catalog.monitors.get(monitor)?.active
      return active?._tag === "Success" ? active.success.compiled : undefined
    },
    suspended: () => [...(catalog.totals.get(network)?.broken ?? [])].flatMap((entry) => entry.suspended ?? []),
    sinksOf: (monitor, severity) => catalog.sinksOf(network, monitor, severity),
    ownSinksOf: (monitor) =>
      catalog.sinksOf(network, monitor) === null ? [] : (catalog.monitors.get(monitor)!.stored.definition.sinks ?? []),
    confirmationsOf: (recipient, depth) => waits.of(recipient, depth),
    networkWait: () => waits.ofNetwork,
    ledgers: {
      mayKeep: (recipient) => mayKeepLedger({ catalog, sinks }, recipient),
      getsPayments: (recipient) => waits.getsPayments(recipient),
    },
    sinceOf: (monitor) => sinceOf(catalog, monitor),
    isDerived: (monitor) => catalog.watches.isDerived(monitor),
    revealsControl: (monitor) => custodyOf(catalog, monitor)?.reveals === "control",
    repeatOf: (monitor) => repeatOf(catalog.monitors.get(monitor)?.stored.definition.gate),
    isCritical: (monitor) => catalog.monitors.get(monitor)?.stored.definition.severity === "critical",
    isDestination: catalog.isDestination,
    destinations: {
      all: () => Array.from(sinks.all(), ({ definition }) => definition.id).filter(catalog.isDestination),
      ofNotices: () => noticeDestinations(catalog, sinks),
      onNotices: () => void catalog.noticeChanges++,
    },
    silencesAt: (now) => (catalog.silences.all.size === 0 ? null : silencedAt(now)),
    hasSink: (sink) => sinks.get(sink) !== undefined,
    isEffective: (monitor) => entryOf(monitor)?.effectiveFrom !== null,
    effectiveFrom: (monitor) => entryOf(monitor)?.effectiveFrom ?? null,
    onEffective: (monitor, from) => {
      const entry = entryOf(monitor)
      if (entry === undefined) return
      entry.effectiveFrom = from
      entry.waitsFor = null
      catalog.monitors.touch(monitor.id)
    },
    onWaiting: (monitor, reason) => {
      const entry = entryOf(monitor)
      if (entry !== undefined) entry.waitsFor = reason
      catalog.monitors.touch(monitor.id)
    },
    onPredicateFailure: (monitor, reason) => {
      const entry = catalog.monitors.get(monitor)
      if (entry !== undefined) entry.error = reason
      catalog.monitors.touch(monitor)
    },
  })
}
