/*
 * Prepares a program's definitions from `defineNetwork` and `defineSink` for the runtime, which stores only plain JSON.
 *
 * Suppose the network `mainnet` has the config `{ chain_id: Config.Int("CHAIN"), url: Config.Redacted("RPC_URL") }`:
 *
 * 1. Both variables are read.
 * 2. The plugin declares `url` as a secret, so the config becomes `{ chain_id: 1, url: "env:NETWORK_MAINNET__URL" }`.
 * 3. The URL stays in `secrets` under that reference, and `Secrets` answers the reference from there.
 * 4. The plugin is added to the program's `plugins`.
 */
import { isDeepStrictEqual } from "node:util"
import { Effect, Predicate, Redacted } from "effect"
import { layerCurrentVariables } from "../../base/variables.ts"
import { Refused } from "../../definitions/error.ts"
import { isTooDeep } from "../../model/nesting.ts"
import { firstProblems, type Problem, under } from "../../model/problem.ts"
import type { AnyPlugin, Plugin } from "../../plugin/contract/sink.ts"
import { keyOf } from "../../plugin/loader/register.ts"
import { isReferenceSchema, type ProgramSecret } from "../../plugin/secrets.ts"
import { isSensitive } from "../../plugin/secrets/mask.ts"
import { redactedIn, schemasAtPath } from "../../plugin/secrets/redacted.ts"
import { makeVariableNamer } from "../../plugin/secrets/variable-names.ts"
import { pluginOfDefinition, type TypedNetwork, type TypedSink } from "../../plugin/typed-resource.ts"
import { readSuppliedValues, type SuppliedValue } from "./supplied-values.ts"

type Path = ReadonlyArray<string>

interface Program {
  readonly plugins?: ReadonlyArray<AnyPlugin<unknown>>
  readonly resources?: { readonly networks?: ReadonlyArray<unknown>; readonly sinks?: ReadonlyArray<unknown> }
}

/** How a plugin says that a value is secret: in its Schema, or only by listing the key in `sensitive`. */
type Declaration = "schema" | "sensitive" | "none"

const declarationAt = (plugin: Plugin<unknown>, config: object, path: Path): Declaration => {
  const isRedactedInSchema = redactedIn(plugin.config, config).some((found) => isDeepStrictEqual(found.path, path))
  if (isRedactedInSchema || schemasAtPath(plugin.config, config, path).some(isReferenceSchema)) return "schema"
  // `abi_services: false` only leads towards the pattern `abi_services.*`, and is no secret itself.
  const notLonger = plugin.sensitive.filter((pattern) => pattern.split(".").length <= path.length)
  return isSensitive(path, notLonger) ? "sensitive" : "none"
}

type Treatment =
  | { readonly _tag: "Store" }
  | { readonly _tag: "KeepSecret" }
  | { readonly _tag: "Refuse"; readonly message: string }

/** Decides whether a value from a `Config` or a `Redacted` is stored, or stays in memory behind a reference. */
const treatmentOf = ({ value, isRedacted }: SuppliedValue, declaration: Declaration, plugin: string): Treatment => {
  if (declaration === "none") {
    const message = `is Redacted, but the plugin "${plugin}" does not declare a secret here, so the value would be stored and shown; if it is no secret, give a plain value or a Config such as Config.String`
    return isRedacted ? { _tag: "Refuse", message } : { _tag: "Store" }
  }
  const isNumber = typeof value === "number" || typeof value === "bigint"
  // A reference resolves to text. Only a Schema can say that this text is a number.
  if (typeof value === "string" || (isNumber && declaration === "schema")) return { _tag: "KeepSecret" }
  if (!isNumber && !isRedacted) return { _tag: "Store" }
  const message = `is a secret of the type ${typeof value}, but only text can be kept out of the database here; give it as text, or write the value itself if it may be stored`
  return { _tag: "Refuse", message }
}

const setAt = (config: Record<string, unknown>, path: Path, value: unknown): void => {
  const parent = path.slice(0, -1).reduce((object, key) => object[key] as Record<string, unknown>, config)
  parent[path.at(-1)!] = value
}

/** Makes a config that can be stored. It has a reference in place of each secret. */
const storableConfig = Effect.fnUntraced(function* (
  definition: TypedNetwork | TypedSink,
  plugin: Plugin<unknown>,
  isTest: boolean,
) {
  const { plain, supplied, unread } = yield* readSuppliedValues(definition.config)
  const nameVariable = makeVariableNamer(plugin.kind === "source" ? "network" : "sink", String(definition.id))
  const secrets = new Map<string, ProgramSecret>()
  const problems: Array<Problem> = []
  // The stand-ins of a test resolve no references.
  const resolvesInMake = !isTest && !(plugin.kind === "source" && plugin.resolvesSecretsLater === true)

  const replaceWithReference = (path: Path): string => {
    const reference = `env:${nameVariable(path)}`
    setAt(plain, path, reference)
    return reference
  }

  /** A test reaches no node or receiver, so an unset secret becomes a reference, and an unset list a list of one. */
  const standInForSecret = (path: Path): boolean => {
    const isList = schemasAtPath(plugin.config, plain, path).some(({ _tag }) => _tag === "Arrays")
    if (isList) setAt(plain, path, [""])
    const pathOfText = isList ? [...path, "0"] : path
    const isSecret = declarationAt(plugin, plain, pathOfText) !== "none"
    if (isSecret) replaceWithReference(pathOfText)
    return isSecret
  }

  for (const found of supplied) {
    const declaration = declarationAt(plugin, plain, found.path)
    const treatment = treatmentOf(found, declaration, plugin.name)
    if (treatment._tag === "Refuse") problems.push({ path: found.path.join("."), message: treatment.message })
    if (treatment._tag !== "KeepSecret") continue
    const mayBeOverlooked = declaration === "sensitive" && resolvesInMake
    secrets.set(replaceWithReference(found.path), { text: Redacted.make(String(found.value)), mayBeOverlooked })
  }
  for (const { path, reason } of unread) {
    const hasStandIn = isTest && standInForSecret(path)
    if (!hasStandIn) problems.push({ path: path.join("."), message: reason })
  }
  return { config: plain, secrets, problems }
})

/**
 * Returns a program's options with plain definitions and all plugins, and the secrets that were taken out. Options without
 * typed definitions are returned as they are.
 */
export const resolveTypedDefinitions = Effect.fnUntraced(function* <Options extends Program>(
  options: Options,
  { isTest = false } = {},
) {
  const { networks = [], sinks = [] } = options.resources ?? {}
  const secrets = new Map<string, ProgramSecret>()
  if (![networks, sinks].flat().some(pluginOfDefinition)) return { options, secrets }

  const plugins = [...(options.plugins ?? [])]
  const problems: Array<Problem> = []

  const addPlugin = (plugin: Plugin<unknown>, place: string) => {
    const namesake = plugins.find((other) => Predicate.isObject(other) && keyOf(other) === keyOf(plugin))
    if (namesake === undefined) {
      plugins.push(plugin)
    } else if (namesake !== plugin) {
      const message = `the program has two different ${plugin.kind} plugins named "${plugin.name}"; use the same one in \`plugins\` and in every definition, or rename one`
      problems.push({ path: `${place}.module`, message })
    }
  }

  const resolve = Effect.fnUntraced(function* (given: unknown, place: string) {
    const plugin = pluginOfDefinition(given)
    if (plugin === undefined) return given
    addPlugin(plugin, place)
    const definition = given as TypedNetwork | TypedSink
    // The check of definitions refuses such a config, which may contain itself.
    if (isTooDeep(definition.config)) return given
    const storable = yield* storableConfig(definition, plugin, isTest)
    for (const [reference, secret] of storable.secrets) secrets.set(reference, secret)
    problems.push(...under(`${place}.config`, storable.problems))
    return { ...definition, config: storable.config }
  })

  const resources = {
    ...options.resources,
    networks: yield* Effect.forEach(networks, (network, index) => resolve(network, `networks.${index}`)),
    sinks: yield* Effect.forEach(sinks, (sink, index) => resolve(sink, `sinks.${index}`)),
  }
  if (problems.length > 0) {
    return yield* new Refused({ resource: "the set of resources", problems: firstProblems(problems) })
  }
  // The options may be the instance of a class, whose methods a spread leaves out.
  const resolved: Options = Object.setPrototypeOf({ ...options, plugins, resources }, options)
  return { options: resolved, secrets }
}, Effect.provide(layerCurrentVariables))
