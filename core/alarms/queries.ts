/* The methods of `Resources` that inspect addresses and offer monitors for them. None of them stores anything. */
import { Effect } from "effect"
import { pluginOfNetwork } from "../definitions/catalog/network-plugin.ts"
import type { NotFound, Refused } from "../definitions/error.ts"
import { MonitorLists } from "../flow/lists/monitor-lists.ts"
import type { JsonObject } from "../model/fields.ts"
import type { NetworkDefinition } from "../model/resource.ts"
import { addressKey } from "../model/watch.ts"
import type { SourceError } from "../plugin/contract/error.ts"
import type { Forecast, InspectOptions, PresetAdvice } from "../plugin/contract/preset.ts"
import type { Egress } from "../plugin/egress.ts"
import { Plugins } from "../plugin/registry.ts"
import type { Secrets } from "../plugin/secrets.ts"
import { Engine } from "../runtime/engine/engine.ts"
import type { Backtests } from "../services/trials/backtests.ts"
import type { Storage } from "../storage/storage.ts"
import type { Stored } from "../storage/stored.ts"
import { type ContractQueries, makeContractQueries } from "./contracts/contracts.ts"
import {
  advise,
  forecast,
  type GeneratedMonitor,
  generateMonitors,
  inspect,
  inspectAddress,
  type InspectionView,
  listPresets,
  type PresetView,
} from "./presets/presets.ts"
import { blindSpotsInWatch } from "./watches/profile.ts"

export interface AlarmQueries extends ContractQueries {
  /** The presets of all source plugins. */
  readonly presets: Effect.Effect<ReadonlyArray<PresetView>>
  /** What an address is, its ABI if one is found, and the presets that fit it; nothing is stored. */
  readonly inspectAddress: (
    network: string,
    address: string,
    /**
     * With `vouched`, it judges tokens as a watch of those canonical addresses would, and not as `add` does. `abis`
     * has what such a watch gives as `abi`, by canonical address. The inspections of a `cohort` share some requests.
     */
    options?: Pick<InspectOptions, "vouched" | "abis" | "cohort">,
  ) => Effect.Effect<InspectionView, Refused | NotFound | SourceError>
  /** The monitors of one preset, given values such as `{ amount: "250,000" }`; nothing is stored. */
  readonly generateMonitors: (
    inspection: InspectionView,
    preset: string,
    values?: unknown,
  ) => Effect.Effect<ReadonlyArray<GeneratedMonitor>, Refused | NotFound | SourceError>
  /** What a preset suggests against false alarms, given events on which its monitors would have fired. */
  readonly advise: (
    inspection: InspectionView,
    preset: string,
    fired: ReadonlyArray<JsonObject>,
  ) => Effect.Effect<PresetAdvice | null, NotFound>
  /** The cost and the delay of watching these selectors; null if the network's source cannot tell. */
  readonly forecast: (
    network: string,
    selectors: ReadonlyArray<unknown>,
  ) => Effect.Effect<Forecast | null, NotFound | SourceError>
}

type Needs = Storage | Plugins | Egress | Secrets

/** @param known finds a network that is not being deleted */
export const makeAlarmQueries = Effect.fnUntraced(function* (
  backtests: Backtests,
  known: (network: string) => Effect.Effect<Stored<NetworkDefinition>, NotFound>,
): Effect.fn.Return<AlarmQueries, never, Engine | Needs> {
  const { catalog } = yield* Engine
  const plugins = yield* Plugins
  const context = yield* Effect.context<Needs>()

  /** Inspects an address that was given as the value of a preset's parameter. */
  const inspectValueOn = (network: NetworkDefinition) => (address: string, path: string) =>
    inspect(backtests, network, address, path, { brief: true })

  return {
    ...(yield* makeContractQueries(backtests)),
    presets: Effect.provideContext(listPresets, context),
    inspectAddress: Effect.fn("Resources.inspectAddress")(function* (network, address, { vouched, abis, cohort } = {}) {
      const { definition } = yield* known(network)
      const inspection = yield* Effect.provideContext(
        inspectAddress(backtests, definition, address, { vouched, abis, cohort }),
        context,
      )
      const canonical = pluginOfNetwork(plugins, definition)?.address.parse(inspection.address) ?? inspection.address
      const isInWatch = catalog.watches.addresses.has(addressKey({ network, address: canonical }))
      return isInWatch ? { ...inspection, blindSpots: blindSpotsInWatch(inspection) } : inspection
    }),
    advise: Effect.fn("Resources.advise")(function* (inspection, preset, fired) {
      const { definition } = yield* known(inspection.network)
      const advice = advise(inspectValueOn(definition), definition.module, inspection, preset, fired)
      return yield* Effect.provideContext(advice, context)
    }),
    forecast: Effect.fn("Resources.forecast")(function* (network, selectors) {
      const { definition } = yield* known(network)
      const lists = new MonitorLists(catalog.lists, null)
      return yield* Effect.provideContext(forecast(backtests, definition, selectors, lists.views), context)
    }),
    generateMonitors: Effect.fn("Resources.generateMonitors")(function* (inspection, preset, values = {}) {
      const { definition } = yield* known(inspection.network)
      const generated = generateMonitors(inspectValueOn(definition), definition, inspection, preset, values)
      return yield* Effect.provideContext(generated, context)
    }),
  }
})
