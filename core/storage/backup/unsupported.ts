/*
 * Finds the definitions in a backup that an earlier release can store, but cannot run, so that `downgrade` can name them.
 *
 * For example, a monitor's predicate calls `abs()`. Its row fits the tables of a release from before that function, but
 * that release cannot compile the predicate, so the monitor would see nothing after the downgrade.
 *
 * Each earlier format has a list of what its release lacks. Add a new key, function or source to those lists. If the
 * release would not even start with it, list it in unreadable.ts too.
 */
import { Effect, Predicate } from "effect"
import type { MonitorDefinition, NetworkDefinition, ResourceKind, SinkDefinition } from "../../model/resource.ts"
import type { RouteDefinition } from "../../model/routing.ts"
import type { Derivation, PresetChoices, WatchDefinition } from "../../model/watch.ts"
import { LATER_PRESETS, removalsIn } from "../migrations/0027-waiting-calls.ts"
import { accessManagerRemovalsIn, isOfAccessManager } from "../migrations/0029-owed-work.ts"
import { attempt } from "./error.ts"
import { column, jsonIn, tablesOf, useFile } from "./sqlite-file.ts"

const entriesOf = (value: unknown) => (Predicate.isObject(value) ? Object.entries(value) : [])

/** The paths of an object's keys that are not among `known`. There are none if `known` is undefined. */
const unknownKeys = (path: string, value: unknown, known: ReadonlyArray<string> | undefined): ReadonlyArray<string> =>
  entriesOf(value).flatMap(([key]) => (Array.isArray(known) && !known.includes(key) ? [`${path}.${key}`] : []))

const SELECTOR_KEYS: Readonly<Record<string, ReadonlyArray<string>>> = {
  event: ["kind", "address", "event", "abi", "args", "include", "reads"],
  call: ["kind", "address", "function", "abi", "depth", "delegate", "include", "reads"],
  transaction: ["kind", "from", "to", "creation", "min_value", "include"],
  native_transfer: ["kind", "from", "to", "min_value", "depth", "include"],
  state: ["kind", "every", "each", "reads"],
}
const READ_KEYS = ["address", "function", "args", "balance", "storage", "slot", "type"]
const CONFIG_KEYS: Readonly<Record<string, ReadonlyArray<string>>> = {
  "evm-rpc":
    "chain_id url urls ws_url confirmations start poll_interval_ms max_block_range requests_per_second audit".split(
      " ",
    ),
  "http-json": ["url", "headers", "every", "items", "id", "next"],
}
const LATER_SOURCES = new Set(["bitcoin-rpc", "solana-rpc"])

/** Whether the members of a factory are of another type than address. Its event is a signature or an ABI item. */
const hasOtherMembers = (each: unknown): boolean => {
  if (!Predicate.hasProperty(each, "factory") || !Predicate.isObject(each.factory)) return false
  const { event, param } = each.factory
  const inputs = Predicate.hasProperty(event, "inputs")
    ? (event.inputs as ReadonlyArray<{ type: string; name?: string }>).map(({ type, name }) => [type, name])
    : String(event)
        .split(/[(),]/)
        .slice(1)
        .map((input) => input.trim().split(/\s+/))
  const input = inputs.find((words) => words.at(-1) === param) ?? inputs[Number(param)]
  return input !== undefined && input[0] !== "address"
}

const included = (selector: MonitorDefinition["selector"], ...names: ReadonlyArray<string>): ReadonlyArray<string> =>
  names.filter((name) => [selector["include"]].flat().includes(name)).map((name) => `${name} in selector.include`)

const inEvmSelector = (selector: MonitorDefinition["selector"]): ReadonlyArray<string> => [
  ...unknownKeys("selector", selector, SELECTOR_KEYS[String(selector["kind"])]),
  ...included(selector, "gas", "calls"),
  ...unknownKeys("selector.each", selector["each"], ["list", "factory"]),
  ...(hasOtherMembers(selector["each"]) ? ["selector.each.factory.param"] : []),
  ...entriesOf(selector["reads"]).flatMap(([name, read]) => unknownKeys(`selector.reads.${name}`, read, READ_KEYS)),
]

const inHttpJsonSelector = (selector: MonitorDefinition["selector"]): ReadonlyArray<string> =>
  entriesOf(selector["fields"]).flatMap(([name, field]) => {
    const { type, path, fields } = Predicate.isObject(field) ? field : { type: field, path: name, fields: undefined }
    return type === "time" || path === undefined || fields !== undefined ? [`selector.fields.${name}`] : []
  })

const STRING_OR_COMMENT = /'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|\/\/.*/g
const LATER_FUNCTION = /\b(?:abs|min|max|sum|keccak256)(?=\s*\()/g
const LATER_SOLANA_FIELD = /\b(?:received|owner_changed)\b/g

/**
 * Finds names in a monitor's predicate and gate, outside strings and comments. The texts of a gate that are no
 * expressions are searched too, but have no brackets and name no fields.
 */
const namesIn = ({ predicate, gate }: MonitorDefinition, names: RegExp): ReadonlyArray<string> =>
  [predicate, ...Object.values(gate ?? {})]
    .filter(Predicate.isString)
    .flatMap((source) => source.replace(STRING_OR_COMMENT, " ").match(names) ?? [])

const inMonitor = (monitor: MonitorDefinition, module: string | undefined): ReadonlyArray<string> => [
  ...(module === "evm-rpc" ? inEvmSelector(monitor.selector) : []),
  ...(module === "http-json" ? inHttpJsonSelector(monitor.selector) : []),
  ...namesIn(monitor, LATER_FUNCTION).map((name) => `${name}()`),
]

const inNetwork = ({ module, config }: NetworkDefinition): ReadonlyArray<string> => {
  if (LATER_SOURCES.has(module)) return [`the built-in source ${module}`]
  return unknownKeys("config", config, CONFIG_KEYS[module])
}

/** The keys of each kind of selector that release c8cbbf5 added to `SELECTOR_KEYS`. */
const SELECTOR_KEYS_0018: typeof SELECTOR_KEYS = {
  event: ["logs"],
  call: ["logs"],
  transaction: ["involves", "depth", "reads", "logs"],
  native_transfer: ["reads", "logs"],
  state: ["ago"],
}
const READ_KEYS_0018 = ["code", "nonce", "blocks_ago", "network"]

const inSolanaMonitor = (monitor: MonitorDefinition): ReadonlyArray<string> => [
  ...(monitor.selector["kind"] === "funds" ? ["the selector kind funds"] : []),
  ...("include" in monitor.selector ? ["selector.include"] : []),
  ...namesIn(monitor, LATER_SOLANA_FIELD).map((name) => `the field ${name}`),
]

const inMonitorAt0018 = (monitor: MonitorDefinition, module: string | undefined): ReadonlyArray<string> => {
  const { selector } = monitor
  const kind = String(selector["kind"])
  if (module === "bitcoin-rpc" && kind === "spend") return ["the selector kind spend"]
  if (module === "bitcoin-rpc") return "include" in selector ? ["selector.include"] : []
  if (module === "solana-rpc") return inSolanaMonitor(monitor)
  if (module !== "evm-rpc") return []
  return [
    ...unknownKeys("selector", selector, SELECTOR_KEYS[kind]?.concat(SELECTOR_KEYS_0018[kind]!)),
    ...included(selector, "calls"),
    ...(Predicate.hasProperty(selector["each"], "plugin") ? ["selector.each.plugin"] : []),
    ...entriesOf(selector["logs"]).flatMap(([name, list]) =>
      name.startsWith("_")
        ? [`selector.logs.${name}`]
        : unknownKeys(`selector.logs.${name}`, list, ["address", "event"]),
    ),
    ...entriesOf(selector["reads"]).flatMap(([name, read]) =>
      unknownKeys(`selector.reads.${name}`, read, [...READ_KEYS, ...READ_KEYS_0018]),
    ),
  ]
}

const inNetworkAt0023: typeof inNetwork = ({ module, config }) =>
  module === "evm-rpc"
    ? ["head_first", "trust_logs", "safe_service"].filter((key) => key in config).map((key) => `config.${key}`)
    : []

const inNetworkAt0018: typeof inNetwork = (network) =>
  network.module === "bitcoin-rpc" && network.config["chain"] === "bitcoin-signet"
    ? ["the chain bitcoin-signet"]
    : inNetworkAt0023(network)

/** By sink module, the key of its config that the releases before 0.4.0 do not know. */
const LATER_SINK_KEYS: Readonly<Record<string, string>> = {
  slack: "mention",
  discord: "mention",
  telegram: "mention",
  teams: "mention",
  email: "oauth2",
}

const inSink = ({ module, config }: SinkDefinition): ReadonlyArray<string> =>
  entriesOf(config).flatMap(([key]) => (key === LATER_SINK_KEYS[module] ? [`config.${key}`] : []))

/** The keys of a monitor's gate that no release up to 0.4.0 knows. */
const inGate = ({ gate }: MonitorDefinition): ReadonlyArray<string> =>
  Object.entries({ criticalWhen: "gate.critical_when", incident: "gate.incident" }).flatMap(([key, path]) =>
    gate != null && key in gate ? [path] : [],
  )

const inNetworkAt0026: typeof inNetwork = ({ module, config }) =>
  module === "evm-rpc" && "safe_service" in config ? ["config.safe_service"] : []

const inNetworkAt0028: typeof inNetwork = ({ module, config }) =>
  module === "evm-rpc" && Predicate.hasProperty(config["safe_service"], "queue_url")
    ? ["config.safe_service.queue_url"]
    : []

const inMonitorAt0026: typeof inMonitor = ({ selector }, module) =>
  module === "evm-rpc" && Predicate.hasProperty(selector["each"], "queue") ? ["selector.each.queue"] : []

const inMonitorAt0028: typeof inMonitor = (monitor, module) =>
  module === "evm-rpc" && isOfAccessManager(monitor) ? ["the queue access-manager"] : []

const inChoices = (choices: PresetChoices = {}): ReadonlyArray<string> => [
  ...LATER_PRESETS.filter((name) => name in choices).map((name) => `presets.${name}`),
  ...(Predicate.hasProperty(choices["funds-leaving"], "exclude") ? ["presets.funds-leaving.exclude"] : []),
]

const inWatchAt0026 = (watch: WatchDefinition): ReadonlyArray<string> =>
  [watch, ...watch.addresses].flatMap(({ presets }) => inChoices(presets))

const LATER_SAMPLE_FIELD = /(?<![\w.])(?:forwarded|returned)\b/g

const inMonitorAt0023: typeof inMonitor = (monitor, module) => {
  const { selector } = monitor
  if (module !== "solana-rpc" && (module !== "evm-rpc" || selector["kind"] !== "state")) return []
  return [
    ...inMonitorAt0026(monitor, module),
    ...("long_window" in selector ? ["selector.long_window"] : []),
    ...namesIn(monitor, LATER_SAMPLE_FIELD).map((name) => `the field ${name}`),
    ...entriesOf(selector["reads"]).flatMap(([name, read]) =>
      Predicate.hasProperty(read, "optional") ? [`selector.reads.${name}.optional`] : [],
    ),
  ]
}

const SOURCES_OF_PAYMENTS = new Set(["evm-rpc", "bitcoin-rpc", "solana-rpc"])

/** What 0.9.0 and all earlier releases refuse. A user's own source decides for itself what `include` means. */
const inMonitorAt0029: typeof inMonitor = ({ selector }, module = "") =>
  SOURCES_OF_PAYMENTS.has(module) ? included(selector, "payment") : []

/** For each kind of resource, what a definition uses and a release lacks. */
interface Lacks {
  readonly inNetwork: typeof inNetwork
  readonly inMonitor: typeof inMonitor
  readonly inGate?: typeof inGate
  readonly inSink?: typeof inSink
  readonly inWatch?: typeof inWatchAt0026
}

/** What each release lacks, by its last migration. */
const RELEASES: Readonly<Record<string, Lacks>> = {
  "0007-rules": { inNetwork, inMonitor, inGate, inSink },
  "0018-resource-changes": { inNetwork: inNetworkAt0018, inMonitor: inMonitorAt0018, inGate, inSink },
  "0023-acknowledged": { inNetwork: inNetworkAt0023, inMonitor: inMonitorAt0023, inGate },
  "0026-seed-bases": { inNetwork: inNetworkAt0026, inMonitor: inMonitorAt0026, inWatch: inWatchAt0026 },
  "0028-unconfirmed": { inNetwork: inNetworkAt0028, inMonitor: inMonitorAt0028 },
}

/** What a monitor of a network with this source uses, and the release with this last migration lacks. */
export const unsupportedFeaturesOf = (migration: string, monitor: MonitorDefinition, module: string | undefined) => [
  ...(RELEASES[migration]?.inMonitor(monitor, module) ?? []),
  ...(RELEASES[migration]?.inGate?.(monitor) ?? []),
  ...inMonitorAt0029(monitor, module),
]

/** Finds the derived monitors that a downgrade removes, by the migration that it returns to. */
export const REMOVALS: Readonly<Record<string, typeof removalsIn>> = {
  "0026-seed-bases": removalsIn,
  "0028-unconfirmed": accessManagerRemovalsIn,
}

/** The monitors that a downgrade to this migration leaves as they are. */
export const monitorsKeptAt = (
  migration: string,
  monitors: ReadonlyArray<MonitorDefinition>,
  derivations: ReadonlyArray<Derivation>,
): ReadonlyArray<MonitorDefinition> => {
  const removed = new Set(REMOVALS[migration]?.(monitors, derivations).map(({ monitor }) => monitor))
  return monitors.filter((monitor) => !removed.has(monitor))
}

const usesOf = (kind: ResourceKind, id: string, found: ReadonlyArray<string>) =>
  found.length === 0 ? [] : [{ kind, id, features: [...new Set(found)].join(", ") }]

/** Each network, monitor, sink, watch and route of a backup that does not run after a downgrade to this migration. */
export const findUnsupported = Effect.fnUntraced(function* (migration: string, file: string) {
  const lacks = RELEASES[migration]
  if (lacks === undefined) return []
  const { native } = yield* useFile(file)
  const read = <Row>(table: string, field?: string) => attempt(`read ${file}`, () => jsonIn<Row>(native, table, field))
  const networks = yield* read<NetworkDefinition>("networks")
  const derivations = yield* read<Derivation>("derivations", "derivation")
  const monitors = monitorsKeptAt(migration, yield* read<MonitorDefinition>("monitors"), derivations)
  const sinks = yield* read<SinkDefinition>("sinks")
  const watches = yield* read<WatchDefinition>("watches")
  const routes = migration < "0026-seed-bases" ? yield* read<RouteDefinition>("routes") : []
  const modules = new Map(networks.map(({ id, module }) => [id, module]))
  return [
    ...networks.flatMap((network) => usesOf("network", network.id, lacks.inNetwork(network))),
    ...monitors.flatMap((monitor) =>
      usesOf("monitor", monitor.id, unsupportedFeaturesOf(migration, monitor, modules.get(monitor.network))),
    ),
    ...sinks.flatMap((sink) => usesOf("sink", sink.id, lacks.inSink?.(sink) ?? [])),
    ...watches.flatMap((watch) => usesOf("watch", watch.id, lacks.inWatch?.(watch) ?? [])),
    ...routes.flatMap(({ id, faultSeverity }) => usesOf("route", id, faultSeverity ? ["fault_severity"] : [])),
  ]
}, Effect.scoped)

/** A line for each resource that `findUnsupported` finds. */
export const unsupportedAt = (migration: string, file: string) =>
  Effect.map(findUnsupported(migration, file), (all) =>
    all.map(({ kind, id, features }) => `${kind} "${id}": ${features}`),
  )

const silencesWith = Effect.fnUntraced(function* (file: string, paths: ReadonlyArray<string>) {
  const { native } = yield* useFile(file)
  const has = paths.map((path) => `json_type(definition, '$.${path}') IS NOT NULL`).join(" OR ")
  return yield* attempt(`read ${file}`, () =>
    tablesOf(native).includes("silences")
      ? column<string>(native, `SELECT id FROM silences WHERE ${has} ORDER BY id`)
      : [],
  )
}, Effect.scoped)

/** The ids of the silences in a backup that a downgrade to 0018-resource-changes deletes. */
export const keyedSilencesIn = (file: string) => silencesWith(file, ["match.keys"])

/** The silences in a backup that a downgrade to this migration deletes, and what that release cannot do. */
export const deletedSilencesAt = Effect.fnUntraced(function* (migration: string, file: string) {
  if (migration === "0018-resource-changes") return { lack: "silence single keys", ids: yield* keyedSilencesIn(file) }
  const ids =
    migration >= "0026-seed-bases" ? [] : yield* silencesWith(file, ["from", "match.watches", "match.addresses"])
  return { lack: "start a silence later, or silence a watch or an address", ids }
})
