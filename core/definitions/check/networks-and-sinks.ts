/* Checks a network or a sink. Each names a plugin as its `module`, and that plugin checks its `config`. */
import { Effect, Predicate, Result, Struct } from "effect"
import { actionsProblems } from "../../actions/subscribers/sink.ts"
import { revisionOf } from "../../model/canonical.ts"
import type { Problem } from "../../model/problem.ts"
import { NetworkDefinition, SinkDefinition } from "../../model/resource.ts"
import { isDurableByDefault } from "../../plugin/contract/sink.ts"
import type { Egress } from "../../plugin/egress.ts"
import { whyMissing } from "../../plugin/loader/missing.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { Secrets } from "../../plugin/secrets.ts"
import type { Stored } from "../../storage/stored.ts"
import { pluginOfNetwork } from "../catalog/network-plugin.ts"
import { decodeDefinition } from "../input/decode-definition.ts"
import { withMisplacedConfirmations } from "../warnings/confirmations.ts"
import { consentProblem, hasWatch, missingConsentOf } from "../watches/consent.ts"
import { checkConfig } from "./config.ts"
import { type CheckContext, type Checked, fieldOf } from "./context.ts"
import { nameProblems } from "./wording.ts"

type Config = Readonly<Record<string, unknown>>

/** The parts of a definition that concern its plugin, if they could be decoded. */
interface PluginParts {
  readonly module?: string
  readonly resets?: boolean
  readonly config?: Config
}

export const missingPlugin = (plugins: Plugins["Service"], kind: "source" | "sink", name: string): Problem => ({
  path: "module",
  message: whyMissing(plugins, kind, name),
})

/**
 * Checks the module and config of a network or sink, and returns the config to store. A part that could not be decoded
 * passes, because decoding has reported it.
 */
const checkPlugin = Effect.fnUntraced(function* (
  { plugins }: CheckContext,
  kind: "source" | "sink",
  { module, config, resets = false }: PluginParts,
  storedConfig: unknown,
): Effect.fn.Return<Checked<Config>, never, Egress | Secrets> {
  if (module === undefined) return Result.succeed({})
  const plugin = kind === "source" ? plugins.source(module) : plugins.sink(module)
  if (plugin === undefined) return Result.fail([missingPlugin(plugins, kind, module)])
  if (config === undefined) return Result.succeed({})
  return yield* checkConfig(plugin, config, storedConfig, resets)
})

export const checkNetwork = Effect.fnUntraced(function* (context: CheckContext, input: unknown) {
  const { catalog, plugins } = context
  const { definition, fields, problems: decodingProblems } = decodeDefinition(NetworkDefinition, input)
  const problems: Array<Problem> = [...decodingProblems]
  const { id = "" } = fields
  if (catalog.deleting.has(id)) {
    problems.push({ path: "id", message: `network "${id}" is being deleted; try again when it is gone` })
  }

  const stored = catalog.networks.get(id)?.definition
  const config = yield* checkPlugin(context, "source", fields, stored?.config)
  if (Result.isFailure(config)) problems.push(...config.failure)

  const plugin = pluginOfNetwork(plugins, { module: "", ...fields })
  if (plugin !== undefined) problems.push(...nameProblems(plugin, fields.names))
  if (definition === null || Result.isFailure(config) || problems.length > 0) return Result.fail(problems)

  const complete = { ...definition, config: config.success }
  // With a watch, a missing key would count as consent.
  const undecided = stored && missingConsentOf(plugins, stored) === undefined && consentProblem(plugins, complete)
  if (undecided && hasWatch(catalog, id)) return Result.fail([undecided])
  return Result.succeed<Stored<NetworkDefinition>>({ definition: complete, revision: revisionOf(complete) })
})

/**
 * In the API, `confirmations: null` means no wait. In a seed file it is left in and so refused, because `confirmations:`
 * without a value is more likely a slip.
 */
const withoutNullConfirmations = (input: unknown): unknown =>
  Predicate.isObject(input) && input["confirmations"] === null ? Struct.omit(input, ["confirmations"]) : input

export const checkSink = Effect.fnUntraced(function* (context: CheckContext, input: unknown) {
  const { sinks, plugins, isSeed } = context
  const toDecode = isSeed ? input : withoutNullConfirmations(input)
  const { definition, fields, problems: decodingProblems } = decodeDefinition(SinkDefinition, toDecode)
  const problems: Array<Problem> = [...decodingProblems, ...actionsProblems(plugins, fields)]

  const storedConfig = sinks.get(fields.id ?? "")?.definition.config
  const config = yield* checkPlugin(context, "sink", fields, storedConfig)
  if (Result.isFailure(config)) problems.push(...config.failure.map(withMisplacedConfirmations))
  if (definition === null || Result.isFailure(config) || problems.length > 0) return Result.fail(problems)

  const isDurable = isDurableByDefault(plugins.sink(definition.module)) && fieldOf(input, "buffer") === undefined
  const complete = { ...definition, config: config.success, buffer: isDurable ? "DURABLE" : definition.buffer }
  return Result.succeed<Stored<SinkDefinition>>({ definition: complete, revision: revisionOf(complete) })
})
