/* The holdings of watched addresses, from the last samples of their monitors. No node is asked. */
import { Effect, Predicate } from "effect"
import { formatAmount } from "../../base/format.ts"
import { forEachYielding } from "../../base/for-each-yielding.ts"
import { pluginOfNetwork } from "../../definitions/catalog/network-plugin.ts"
import { namedNetwork } from "../../definitions/watches/names.ts"
import { namesOf, wordsOf } from "../../flow/message/words.ts"
import type { Json, JsonObject } from "../../model/fields.ts"
import { type MonitorDefinition, severityOf } from "../../model/resource.ts"
import type { GuardedHolding, Preset } from "../../plugin/contract/preset.ts"
import { Plugins } from "../../plugin/registry.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { Storage } from "../../storage/storage.ts"
import { stateOf } from "../watches/state.ts"

/** A coin or token of a watched address, with the monitor that guards it. */
export interface Holding extends Omit<GuardedHolding, "path"> {
  readonly network: string
  /** The address that holds it, in the form in which its source shows it. */
  readonly address: string
  /** What messages call the holder. */
  readonly name: string | null
  readonly monitor: string
  /** Whether the name of the asset may be forged. */
  readonly isUnverified: boolean
  /** The exact balance in whole units, such as `1500.25`. Null if the monitor has not read it. */
  readonly balance: string | null
  /** The time of the block at which the balance was read, in ms since 1970. */
  readonly readAt: number | null
}

interface Guarded extends GuardedHolding {
  readonly decimals: number
}

const balanceIn = (sample: Json, { path, decimals }: Guarded): string | null => {
  const value = path?.reduce<unknown>((at, key) => (Predicate.hasProperty(at, key) ? at[key] : undefined), sample)
  return /^\d+$/.test(String(value)) ? formatAmount(BigInt(String(value)), decimals).replaceAll(",", "") : null
}

/** The rank of a holding: 0 if its worth can be guessed, then other verified ones, unverified ones, and empty ones. */
const rankOf = ({ balance, worth, isUnverified }: Holding): number =>
  Number(balance) === 0 ? 3 : isUnverified ? 2 : worth === undefined ? 1 : 0

const sizeOf = ({ balance, worth = 1 }: Holding): number => Number(balance) * worth

/** Orders holdings, the largest first. No prices are read, so 10 WETH come before 5,000 USDC only by a guess of their worth. */
export const largestFirst = (a: Holding, b: Holding): number => rankOf(a) - rankOf(b) || sizeOf(b) - sizeOf(a)

/** Makes the function that gives the holdings for each `addressKey`, the largest first. It reads all their samples at once. */
export const makeHoldings = Effect.gen(function* () {
  const { catalog } = yield* Engine
  const plugins = yield* Plugins
  const storage = yield* Storage

  const guardedBy = (monitor: MonitorDefinition, preset: Preset | undefined): Guarded | null => {
    const network = namedNetwork(catalog, monitor.network)
    const { unit } = wordsOf({ monitor, network, source: network && pluginOfNetwork(plugins, network) })
    const { selector, predicate, gate } = monitor
    const rules = {
      selector: selector as JsonObject,
      predicate: predicate ?? "",
      severity: severityOf(monitor),
      hasLevels: gate?.type === "edge" && gate.criticalWhen != null,
    }
    const holding = preset?.holdingOf?.(rules, (path) => unit(path).unit) ?? null
    return holding && { ...holding, decimals: (holding.path && unit(holding.path).decimals) ?? 0 }
  }
  /**
   * Caches the holding that each monitor guards, or null as for most, for as long as its definition and preset stay.
   */
  const known = new WeakMap<MonitorDefinition, readonly [Preset | undefined, Guarded | null]>()

  const guardedAt = (key: string, presets: ReadonlyArray<Preset>) => {
    const derivation = catalog.watches.derivations.get(key)
    return Object.entries(stateOf(derivation).monitors).flatMap(([monitor, derived]) => {
      const definition = catalog.monitors.get(monitor)?.stored.definition
      if (definition === undefined) return []
      const preset = presets.find(({ name }) => name === derived.preset)
      if (!known.has(definition) || known.get(definition)![0] !== preset)
        known.set(definition, [preset, guardedBy(definition, preset)])
      const [, guarded] = known.get(definition)!
      if (guarded === null) return []
      // A monitor that the watch leaves alone may have been edited in any way, so its limits are not known.
      const limits = derivation!.monitors.includes(monitor) ? {} : { warnsAt: undefined, pagesAt: undefined }
      // A token that a stranger may have sent can claim any symbol, so its worth is not guessed.
      const worth = derived.warnsOnly ? undefined : guarded.worth
      return [
        { ...guarded, ...limits, worth, monitor, isUnverified: (derived.isUnverified ?? derived.warnsOnly) === true },
      ]
    })
  }

  return Effect.fnUntraced(function* (keys: ReadonlyArray<string>) {
    const presets = new Map<string, ReadonlyArray<Preset>>()
    for (const [id, { definition }] of catalog.networks)
      presets.set(id, yield* pluginOfNetwork(plugins, definition)?.presets ?? Effect.succeed([]))
    const found: Array<ReadonlyArray<Guarded & Omit<Holding, "balance" | "readAt">>> = []
    yield* forEachYielding(keys, (key) => {
      const entry = catalog.watches.addresses.get(key)
      const definition = entry && catalog.networks.get(entry.network)?.definition
      const plugin = definition && pluginOfNetwork(plugins, definition)
      if (entry === undefined || plugin === undefined) return void found.push([])
      const { network, address } = entry
      const name = namesOf(plugin, namedNetwork(catalog, network)?.names)?.get(address) || null
      const holder = { network, address: plugin.address.format(address), name }
      found.push(guardedAt(key, presets.get(network) ?? []).map((guarded) => ({ ...guarded, ...holder })))
    })
    const activity = yield* storage.monitorActivity(found.flat().map(({ monitor }) => monitor))
    return found.map((own) =>
      own
        .map((one): Holding => {
          const { lastSample = null, lastEventAt = null } = activity.get(one.monitor) ?? {}
          const balance = balanceIn(lastSample, one)
          return { ...one, balance, readAt: balance === null ? null : lastEventAt }
        })
        .toSorted(largestFirst),
    )
  })
})
