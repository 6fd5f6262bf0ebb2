/*
 * Turns a pasted address into monitors, so that users need not write selectors by hand. A source plugin offers presets,
 * which are recipes for the monitors of an address. Nothing is stored here.
 *
 * 1. `inspect` parses the address and asks the network's source what it is. It gives up after 90 seconds without an
 *    answer.
 * 2. `withSuggestions` adds the presets that fit, each with the monitors that its default values give.
 * 3. `generateMonitors` runs one preset with the user's values, after inspecting those values that are addresses. If
 *    the preset does not seem to fit, its monitors get a warning.
 *
 * For example, a preset's monitor `vault-paused` on the network `mainnet` gets the id `mainnet-vault-paused`. An id of
 * more than 128 characters keeps its first 119, followed by a dash and 8 digits of its hash.
 */
import { hash } from "node:crypto"
import { Effect, Predicate, Result } from "effect"
import { pastedId } from "../../base/explorer-link.ts"
import { oneLine } from "../../base/defang.ts"
import { readSelector } from "../../definitions/compile/monitor.ts"
import { NotFound, Refused } from "../../definitions/error.ts"
import { chainDoubt } from "../../definitions/warnings/named-chain.ts"
import { pluginOfNetwork } from "../../definitions/catalog/network-plugin.ts"
import { addressFault, type JsonObject } from "../../model/fields.ts"
import { firstProblems, type Problem } from "../../model/problem.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import { type SourceError, SourceUnavailable } from "../../plugin/contract/error.ts"
import { RESERVED_NAMES } from "../../plugin/loader/builtin.ts"
import type { ListViews } from "../../plugin/contract/lists.ts"
import type {
  Inspection,
  InspectOptions,
  MonitorDraft,
  Preset,
  PresetParameter,
  PresetValues,
  Refresh,
} from "../../plugin/contract/preset.ts"
import { makeStallTimeout } from "../../plugin/progress.ts"
import { Plugins } from "../../plugin/registry.ts"
import type { Backtests } from "../../services/trials/backtests.ts"

/** A preset that a source plugin offers. A preset is a recipe for the monitors of an address. */
export interface PresetView extends Pick<Preset, "name" | "description" | "parameters" | "wider" | "essential"> {
  /** The source plugin that has it. */
  readonly module: string
}

/** A monitor that `Resources.generateMonitors` made from a preset. It is not stored until you put it. */
export interface GeneratedMonitor extends Pick<MonitorDraft, "caution" | "overlaps" | "predicateAlone" | "upkeep"> {
  /** The definition as `putMonitor` takes it. It names no sinks. */
  readonly definition: Omit<
    MonitorDraft,
    "comments" | "warning" | "caution" | "overlaps" | "predicateAlone" | "upkeep"
  > & {
    readonly network: string
  }
  /** What a seed file says above each key. The comment of `id` heads the file. */
  readonly comments: Readonly<Record<string, string>>
  /** Why it may never match. */
  readonly warning: string | null
}

/** A preset that fits an address. */
export interface Suggestion {
  readonly preset: PresetView
  /** The parameters that still need a value. */
  readonly missing: ReadonlyArray<PresetParameter>
  /** The preset's monitors with the default values. Empty if any value is missing. */
  readonly monitors: ReadonlyArray<GeneratedMonitor>
  /** Why it is taken only if the user asks for it. */
  readonly optIn?: string | null
}

/** What `Resources.inspectAddress` found out about an address, with the presets that fit it. */
export interface InspectionView extends Inspection {
  readonly network: string
  readonly suggestions: ReadonlyArray<Suggestion>
}

const TIMEOUT_S = 90
const FORECAST_TIMEOUT_S = 15
const MAX_ID_LENGTH = 128
export const MAX_ADDRESSES = 50
const MAX_VALUE_LENGTH = 10_000
const MAX_COMMENT_LENGTH = 1_000

const presetsOf = (module: string): Effect.Effect<ReadonlyArray<Preset>, never, Plugins> =>
  Plugins.use((plugins) => plugins.source(module)?.presets ?? Effect.succeed([]))

const viewOf = (
  module: string,
  { name, description, parameters, wider = [], essential = false }: Preset,
): PresetView => ({
  name,
  module,
  description,
  parameters,
  wider,
  essential,
})

/** The presets of all source plugins. */
export const listPresets: Effect.Effect<ReadonlyArray<PresetView>, never, Plugins> = Effect.gen(function* () {
  const { reports } = yield* Plugins
  const views: Array<PresetView> = []
  const sources = reports.filter(({ kind }) => kind === "source").map(({ name }) => name)
  // Clients that look a preset up by its name alone keep getting that of the oldest source.
  for (const module of new Set([...RESERVED_NAMES, ...sources]))
    for (const preset of yield* presetsOf(module)) views.push(viewOf(module, preset))
  return views
})

export const fittedId = (id: string): string =>
  id.length <= MAX_ID_LENGTH ? id : `${id.slice(0, MAX_ID_LENGTH - 9)}-${hash("sha256", id).slice(0, 8)}`

const complete = (
  network: string,
  preset: Preset,
  inspection: Inspection,
  misfit: string | null,
  { id, comments, warning: own, caution, overlaps, predicateAlone, upkeep, ...draft }: MonitorDraft,
): GeneratedMonitor => {
  const warning = misfit ?? own ?? null
  const heading = [
    `${preset.description} Written by the preset ${preset.name}; edit it freely.`,
    inspection.summary,
    ...[warning, caution].flatMap((text) => (text ? [`Warning: ${text}.`] : [])),
  ]
  return {
    definition: { id: fittedId(`${network}-${id}`), network, ...draft },
    comments: { id: heading.map((line) => oneLine(line, MAX_COMMENT_LENGTH)).join("\n"), ...comments },
    warning,
    ...(caution && { caution }),
    ...(predicateAlone && { predicateAlone }),
    ...(upkeep && { upkeep }),
    ...(overlaps && { overlaps: { ...overlaps, id: fittedId(`${network}-${overlaps.id}`) } }),
  }
}

const defaultsOf = ({ parameters }: Preset): PresetValues =>
  Object.fromEntries(parameters.flatMap((one) => (one.default === undefined ? [] : [[one.name, one.default]])))

const missingIn = ({ parameters }: Preset, values: PresetValues) =>
  parameters.filter(({ name, required }) => required === true && !Object.hasOwn(values, name))

const tooSlow = () =>
  new SourceUnavailable({
    reason: `the address could not be read, because no answer came for ${TIMEOUT_S} s: the nodes are slow, or the network needs all of its requests to catch up`,
  })

const unlessStalled = <A>(asking: Effect.Effect<A, SourceError>) => makeStallTimeout(TIMEOUT_S * 1000, tooSlow)(asking)

/** Asks a network's source what a pasted address is. `path` names the address in a refusal. */
export const inspect = Effect.fnUntraced(function* (
  { sourceBeside, lastingSource }: Pick<Backtests, "sourceBeside" | "lastingSource">,
  network: NetworkDefinition,
  written: string,
  path: string,
  options: Partial<InspectOptions> = {},
) {
  const source = yield* options.cohort === undefined ? sourceBeside(network) : lastingSource(network)
  const refuse = (message: string) => new Refused({ resource: "the address", problems: [{ path, message }] })
  if (source.inspect === undefined)
    return yield* refuse(`network "${network.id}" is read by ${network.module}, which cannot inspect addresses`)
  const plugins = yield* Plugins
  const format = pluginOfNetwork(plugins, network)!.address
  const address = format.parse(pastedId(written))
  if (address === null) {
    const fault = addressFault(format, pastedId(written)) ?? `is not an address of ${network.module}`
    return yield* refuse(`'${oneLine(written, 100)}' ${fault}`)
  }
  const doubt = chainDoubt(plugins, network, written)
  if (doubt?.isOther) return yield* refuse(doubt.text)
  const inspection = yield* unlessStalled(source.inspect(address, { brief: false, ...options }))
  return doubt === null ? inspection : { ...inspection, notes: [doubt.text, ...inspection.notes] }
}, Effect.scoped)

/** Asks the source's `hasAcquired` about an address. The result is false if it cannot tell without an inspection. */
export const hasAcquired = Effect.fnUntraced(function* (
  { sourceBeside }: Pick<Backtests, "sourceBeside">,
  network: NetworkDefinition,
  address: string,
  refresh: Refresh,
) {
  const asking = (yield* sourceBeside(network)).hasAcquired?.(address, refresh) ?? Effect.succeed(false)
  return yield* unlessStalled(asking)
}, Effect.scoped)

/** Adds to an inspection the presets that fit it. */
export const withSuggestions = Effect.fnUntraced(function* (
  network: NetworkDefinition,
  inspection: Inspection,
): Effect.fn.Return<InspectionView, never, Plugins> {
  const suggestions = (yield* presetsOf(network.module)).flatMap((preset): ReadonlyArray<Suggestion> => {
    const values = defaultsOf(preset)
    if (preset.misfit(inspection, values) !== null) return []
    const missing = missingIn(preset, values)
    const drafts = missing.length > 0 ? [] : preset.generate(inspection, values, {})
    if ("problems" in drafts) return []
    const monitors = drafts.map((draft) => complete(network.id, preset, inspection, null, draft))
    return [{ preset: viewOf(network.module, preset), missing, monitors, optIn: preset.optIn?.(inspection) ?? null }]
  })
  const doubts = suggestions.flatMap(({ preset, monitors }) =>
    monitors.flatMap(({ warning }) =>
      warning === null ? [] : [`A monitor of ${preset.name} may never fire: ${warning}.`],
    ),
  )
  return { ...inspection, blindSpots: [...(inspection.blindSpots ?? []), ...doubts], network: network.id, suggestions }
})

/** Finds out what an address is, within the network's limit on requests, and which presets fit it. */
export const inspectAddress = (
  backtests: Backtests,
  network: NetworkDefinition,
  address: string,
  options: Pick<InspectOptions, "vouched" | "abis" | "cohort"> = {},
) =>
  Effect.flatMap(inspect(backtests, network, address, "address", options), (found) => withSuggestions(network, found))

/** The distinct items of a list, however it was typed: `a, b`, `a b` or `["a", "b"]`. */
export const itemsOf = (text: string): ReadonlyArray<string> => [...new Set(text.match(/[^\s,;"'[\]]+/g))]

/** Checks the values given for a preset, and adds its defaults. A value that is blank or null counts as not given. */
const readValues = (preset: Preset, written: unknown, problems: Array<Problem>): PresetValues => {
  const values = { ...defaultsOf(preset) }
  const names = preset.parameters.map(({ name }) => name)
  if (!Predicate.isObject(written)) problems.push({ path: "values", message: "expected an object of names and values" })
  for (const [name, value] of Predicate.isObject(written) ? Object.entries(written) : []) {
    const report = (message: string) => problems.push({ path: oneLine(name, 100), message })
    const isList = Array.isArray(value) && preset.parameters.some((one) => one.name === name && one.many)
    // Other numbers may have lost digits.
    const text = Number.isSafeInteger(value) || isList ? String(value) : (value ?? "")
    if (!names.includes(name)) report(`is not a parameter of this preset, which has ${names.join(", ") || "none"}`)
    else if (typeof text !== "string") report("expected text; put the value in quotes")
    else if (text.length > MAX_VALUE_LENGTH) report(`has more than ${MAX_VALUE_LENGTH} characters`)
    else if (text.trim() !== "") values[name] = text.trim()
  }
  for (const { name, description } of missingIn(preset, values))
    if (!problems.some(({ path }) => path === name))
      problems.push({ path: name, message: `is missing: ${description}` })
  return values
}

/** Inspects an address that is the value of the parameter `path`. */
export type InspectValue = (address: string, path: string) => Effect.Effect<Inspection, Refused | SourceError, Plugins>

/** The monitors of one preset for an inspected address, even if it does not seem to fit. */
export const generateMonitors = Effect.fnUntraced(function* (
  inspectValue: InspectValue,
  network: NetworkDefinition,
  inspection: Inspection,
  name: string,
  written: unknown,
): Effect.fn.Return<ReadonlyArray<GeneratedMonitor>, Refused | NotFound | SourceError, Plugins> {
  const presets = yield* presetsOf(network.module)
  const preset = presets.find((one) => one.name === name)
  if (preset === undefined)
    return yield* new NotFound({ resource: `preset "${oneLine(name, 100)}"`, known: presets.map((one) => one.name) })
  const refuse = (problems: ReadonlyArray<Problem>) =>
    new Refused({ resource: `preset "${name}"`, problems: firstProblems(problems) })
  const problems: Array<Problem> = []
  const values = readValues(preset, written, problems)
  if (problems.length > 0) return yield* refuse(problems)
  const inspected: Record<string, Inspection> = {}
  for (const { name: path, type, many } of preset.parameters) {
    const text = values[path]
    if (type !== "address" || text === undefined) continue
    const addresses = many ? itemsOf(text) : [text]
    if (addresses.length > MAX_ADDRESSES)
      return yield* refuse([
        { path, message: `has ${addresses.length} addresses; at most ${MAX_ADDRESSES} are accepted` },
      ])
    for (const [i, address] of addresses.entries())
      inspected[many ? `${path}.${i}` : path] = yield* inspectValue(address, path)
  }
  const drafts = preset.generate(inspection, values, inspected)
  if ("problems" in drafts) return yield* refuse(drafts.problems)
  const warning = preset.misfit(inspection, values)
  return drafts.map((draft) => complete(network.id, preset, inspection, warning, draft))
})

const MAX_ADVISED = 10

export const advise = Effect.fnUntraced(function* (
  inspectValue: InspectValue,
  module: string,
  inspection: Inspection,
  name: string,
  fired: ReadonlyArray<JsonObject>,
) {
  const preset = (yield* presetsOf(module)).find((one) => one.name === name)
  const first = preset?.advise?.(inspection, fired) ?? null
  if (first?.about === undefined) return first
  const inspected: Record<string, Inspection> = {}
  for (const address of first.about.slice(0, MAX_ADVISED)) {
    const found = yield* Effect.orElseSucceed(inspectValue(address, "address"), () => null)
    if (found !== null) inspected[address] = found
  }
  return preset!.advise!(inspection, fired, inspected)
})

/**
 * Asks a network's source for the cost and delay of some selectors. Invalid ones cost nothing, because they do not run.
 */
export const forecast = Effect.fnUntraced(function* (
  { sourceBeside }: Backtests,
  network: NetworkDefinition,
  written: ReadonlyArray<unknown>,
  lists: ListViews,
) {
  const source = yield* sourceBeside(network)
  if (source.forecast === undefined) return null
  const plugin = pluginOfNetwork(yield* Plugins, network)!
  const interests = written
    .filter(Predicate.isObject)
    .map((selector) => readSelector(plugin, selector))
    .flatMap((read, i) => (Result.isSuccess(read) ? [{ id: `${i}`, selector: read.success.selector, lists }] : []))
  return yield* Effect.timeoutOrElse(source.forecast(interests), {
    duration: FORECAST_TIMEOUT_S * 1000,
    orElse: () => new SourceUnavailable({ reason: `the nodes did not answer within ${FORECAST_TIMEOUT_S} s` }),
  })
}, Effect.scoped)
