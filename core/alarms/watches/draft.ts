import { Effect, Result } from "effect"
import type { Catalog, MonitorEntry } from "../../definitions/catalog/catalog.ts"
import { checkDefinitions } from "../../definitions/check/definitions.ts"
import type { Notice } from "../../model/notice.ts"
import { problemsText } from "../../model/problem.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import { addressKey } from "../../model/watch.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { Storage } from "../../storage/storage.ts"
import type { ExistingMonitor } from "../presets/offers/existing.ts"
import { isAdoptable, isHandedOver } from "./adoption.ts"
import { type StandIn, standInStatus } from "./stand-ins.ts"
import { stateOf } from "./state.ts"

export const existingOn = (catalog: Catalog, network: string): Map<string, ExistingMonitor> =>
  new Map(catalog.monitorsOf(network).map(({ stored: { definition } }) => [definition.id, { definition }]))

/**
 * Returns a function that tells whether a monitor has an open alert. It reads the series of all monitors only once, because
 * an edit asks about thousands. So it is for one commit or check, and must not be kept.
 */
export const makeAlertCheck = (network: string) => {
  let seriesOf: ReadonlyMap<string, number> | undefined
  return Effect.fnUntraced(function* (id: string) {
    const storage = yield* Storage
    seriesOf ??= new Map(
      (yield* storage.alertSeries(network)).flatMap((one) => (one.endReason ? [] : [[one.monitor, one.id]])),
    )
    const series = seriesOf.get(id)
    return series !== undefined && (yield* storage.firingKeys(network, series, 1)).length > 0
  })
}

export type AlertCheck = ReturnType<typeof makeAlertCheck>

/** A network's monitors as they will be after one commit. Each address that is derived for it sees those before it. */
export const makeDraft = Effect.fnUntraced(function* (network: string) {
  const engine = yield* Engine
  const { catalog } = engine
  const existing = existingOn(catalog, network)
  const changed = new Map<string, MonitorEntry>()
  const derived = new Set<string>()

  /** Adds or replaces a monitor. Returns why its definition is invalid, or null. */
  const put = Effect.fnUntraced(function* (input: object) {
    const checked = yield* checkDefinitions(engine, { monitors: [input] }, { isSeed: false, isDerived: true })
    if (Result.isFailure(checked)) return problemsText(checked.failure[0]!.problems)
    const entry = checked.success.monitors[0]!
    const { definition, revision } = entry.stored
    if (catalog.monitors.get(definition.id)?.stored.revision === revision) changed.delete(definition.id)
    else changed.set(definition.id, entry)
    existing.set(definition.id, { definition })
    return null
  })

  return {
    existing,
    put,
    changed: () => [...changed.values()],
    stored: (id: string): MonitorDefinition | undefined =>
      (changed.get(id) ?? catalog.monitors.get(id))?.stored.definition,
    derive: (ids: ReadonlyArray<string>) => ids.forEach((id) => derived.add(id)),
    /** The earliest primary at which an address of the network was added that still waits for its first monitors. */
    earliestWaiting: () =>
      catalog.watches.derivations
        .values()
        .reduce(
          (earliest, one) => Math.min(earliest, (one.network === network ? one.added?.head : null) ?? Infinity),
          Infinity,
        ),
    awaitsEffect: (id: string) => catalog.monitors.get(id)?.effectiveFrom === null,
    isDerived: (id: string) => derived.has(id) || catalog.watches.isDerived(id),
    /** Whether a monitor changes in this commit, and no address before the present one has it. */
    isChangedFirst: (id: string) => changed.has(id) && !derived.has(id),
    isShared: (id: string) => catalog.watches.ownersOf(id).length > 1,
    standIn: (id: string, controller: string): StandIn => ({
      controller,
      status: standInStatus(catalog.watches, network, id, controller),
    }),
    /** Whether another address has a monitor as a stand-in for this controller. */
    isStandInFor: (id: string, controller: string) =>
      catalog.watches
        .ownersOf(id)
        .some(
          (owner) =>
            stateOf(catalog.watches.derivations.get(addressKey(owner))).standIns[id]?.controller === controller,
        ),
    notices: [] as Array<Notice>,
    isAdoptable: (id: string) => existing.has(id) && isAdoptable(catalog, id),
    isHandedOver: (id: string) => isHandedOver(catalog, id),
    hasOpenAlert: makeAlertCheck(network),
  }
})

export type Draft = Effect.Success<ReturnType<typeof makeDraft>>
