import { Effect } from "effect"
import type { NetworkDefinition } from "../../model/resource.ts"
import type { Inspection, InspectOptions, Refresh } from "../../plugin/contract/preset.ts"
import { Plugins } from "../../plugin/registry.ts"
import { pluginOfNetwork } from "../../definitions/catalog/network-plugin.ts"
import { SourceRefused } from "../../plugin/contract/error.ts"
import { pastedId } from "../../base/explorer-link.ts"
import type { Existing } from "../presets/offers/existing.ts"
import type { Generator, Subject } from "../presets/offers/offers.ts"
import {
  advise,
  generateMonitors,
  hasAcquired,
  inspect,
  itemsOf,
  listPresets,
  MAX_ADDRESSES,
  withSuggestions,
} from "../presets/presets.ts"
import type { Backtests } from "../../services/trials/backtests.ts"
import type { Choices } from "./choices.ts"
import { headAtTime } from "./coverage.ts"

/** The generator of `add` for one network, working from stored inspections instead of the node. */
export const makeMonitorGenerator = Effect.fnUntraced(function* (backtests: Backtests, network: NetworkDefinition) {
  const plugins = yield* Plugins
  const withPlugins = Effect.provideService(Plugins, plugins)
  const plugin = pluginOfNetwork(plugins, network)
  const presets = (yield* listPresets).filter(({ module }) => module === network.module)
  if (plugin === undefined || presets.length === 0)
    return yield* new SourceRefused({ reason: `the plugin ${network.module} is not loaded, or offers no presets` })

  /** The addresses among the values of some choices, which must be inspected before monitors can be generated. */
  const valueAddresses = (choices: Choices): ReadonlyArray<string> =>
    presets
      .flatMap(({ name, parameters }) =>
        parameters.flatMap((parameter) => {
          const text = choices[name] ? choices[name].values[parameter.name] : undefined
          if (parameter.type !== "address" || text === undefined) return []
          const items = parameter.many ? itemsOf(text) : [text]
          return items.length > MAX_ADDRESSES ? [] : items
        }),
      )
      .filter((text) => plugin.address.parse(pastedId(text)) !== null)

  const inspectAddress = (address: string, options: Partial<InspectOptions> = {}, path = "address") =>
    withPlugins(inspect(backtests, network, address, path, options))

  /**
   * What the presets generate from: an inspection, those of the values that choices name, and the existing monitors.
   */
  const subjectOf = Effect.fnUntraced(function* (
    found: Inspection,
    values: ReadonlyMap<string, Inspection>,
    existing: Existing,
  ) {
    // A text that is no address is refused before any call.
    const inspectValue = (text: string, path: string) =>
      values.has(text) ? Effect.succeed(values.get(text)!) : inspectAddress(text, { brief: true }, path)
    const resources: Generator = {
      generateMonitors: (inspection, preset, written = {}) =>
        withPlugins(generateMonitors(inspectValue, network, inspection, preset, written)),
      advise: (inspection, preset, fired) =>
        withPlugins(advise(inspectValue, network.module, inspection, preset, fired)),
      backtest: (monitors, range) => backtests.request(monitors, range),
    }
    const inspection = yield* withPlugins(withSuggestions(network, found))
    return { resources, inspection, existing } satisfies Subject<Generator>
  })

  return {
    network,
    plugin,
    presets,
    valueAddresses,
    inspect: inspectAddress,
    hasAcquired: (address: string, refresh: Refresh) => hasAcquired(backtests, network, address, refresh),
    /** The newest primary at a past time, in ms since 1970. */
    headAt: (time: number) =>
      Effect.scoped(
        Effect.flatMap(backtests.sourceBeside(network), (source) => headAtTime(source, time, plugin.sinceMargin ?? 0)),
      ),
    subjectOf,
  }
})

export type MonitorGenerator = Effect.Success<ReturnType<typeof makeMonitorGenerator>>
