/* Converts the input of a resource to what core takes. */
import { Effect, Record, Result } from "effect"
import { type DefinedKind, Refused } from "../../core/definitions/for-server.ts"
import { isPlainObject, type PlainObject } from "../../core/model/for-server.ts"
import { Resources } from "../../core/services/for-server.ts"
import type { GraphqlContext } from "./builder.ts"
import { defined } from "./input.ts"
import { missingKeysOf, unsetPathsOf, withoutUnsetKeys } from "./missing-variables.ts"
import { fieldNameOf, type Verb } from "./plugin-inputs/input-types.ts"

/** The input of a put or an update. */
export interface ResourceInput extends PlainObject {
  readonly id: string
  readonly network?: string | null
  readonly ifRevision?: string | null
  readonly validateOnly?: boolean | null
}

/** The source plugin of the network that a monitor will watch. It is undefined if that network does not exist. */
const sourceOf = Effect.fnUntraced(function* ({ id, network }: ResourceInput) {
  const resources = yield* Resources
  const watched = network ?? (yield* resources.monitorsById([id]))[0]?.network
  return (yield* resources.networks).find((view) => view.id === watched)?.module
})

const HOW_TO_GIVE: Partial<Record<DefinedKind, string>> = {
  network: 'write it as in plugin: { evm_rpc: { chain_id: 1, url: "env:RPC_URL" } }, or give module and config',
  sink: 'write it as in plugin: { webhook: { url: "env:HOOK_URL" } }, or give module and config',
  monitor: 'write it as in select: { evm_rpc: { event: { address: "0x…", event: "event …" } } }, or give selector',
}

/** How to give the plugin or the selector that an input lacks. Each source has selectors of its own. */
const howToGive = Effect.fnUntraced(function* (kind: DefinedKind, input: ResourceInput) {
  const source = kind === "monitor" ? yield* sourceOf(input) : undefined
  if (source === undefined || source === "evm-rpc") return HOW_TO_GIVE[kind]
  return `the network is read by ${source}, so write select: { ${fieldNameOf(source)}: { … } }, or give selector`
})

/** Drops the options, writes times as text, and spells `plugin` and `select` as `module`, `config` and `selector`. */
const respell = Effect.fnUntraced(function* (
  { pluginInputs }: GraphqlContext,
  verb: Verb,
  kind: DefinedKind,
  input: ResourceInput,
) {
  const { ifRevision: _revision, validateOnly: _only, plugin, select, ...given } = input
  const keys: PlainObject = Record.map(given, (value) => (value instanceof Date ? value.toISOString() : value))
  const isGiven = (value: unknown) => value !== undefined && (value !== null || verb === "update")
  const [path, typed] = kind === "monitor" ? ["select", select] : ["plugin", plugin]
  const refuse = (message: string) => new Refused({ resource: `${kind} "${input.id}"`, problems: [{ path, message }] })
  const other = ["module", "config", "selector"].filter((key) => isGiven(keys[key]))
  if (!isGiven(typed)) {
    // Core knows only the other spelling, and would name that.
    const isMissing = verb === "put" && other.length === 0 && pluginInputs[kind] !== undefined
    // Without its network, a monitor's selector cannot be advised on. Core then names the network.
    if (!isMissing || (kind === "monitor" && (yield* sourceOf(input)) === undefined)) return keys
    return yield* refuse(`is missing; ${yield* howToGive(kind, input)}`)
  }
  if (other.length > 0) return yield* refuse(`is another spelling of ${other.join(" and ")}; give only one of them`)
  if (!isPlainObject(typed)) return yield* refuse("cannot be reset as a whole; set its keys to null")
  const read = pluginInputs[kind]!(typed, verb)
  if (Result.isFailure(read)) return yield* refuse(read.failure)
  const { name: module, value } = read.success
  if (kind !== "monitor") return { ...keys, module, config: value }
  // Sources share kinds. A `call` of evm-mempool would pass on a network of evm-rpc, and see no pending transaction.
  const source = (yield* sourceOf(input)) ?? module
  if (source !== module) return yield* refuse(`is for ${module}, but the monitor's network is read by ${source}`)
  return { ...keys, selector: value }
})

const kindOfSelector = ({ selector }: PlainObject) => (isPlainObject(selector) ? selector["kind"] : undefined)

/** Spells the paths of unset variables as `respell` spelled the `keys`: `select.evm_rpc.event.abi` is `selector.abi`. */
const unsetPathsIn = (input: ResourceInput, keys: PlainObject): ReadonlyArray<string> => {
  const kind = kindOfSelector(keys)
  const underKind = typeof kind === "string" ? `${fieldNameOf(kind)}.` : ""
  return unsetPathsOf(input).map((path) =>
    path
      .replace(/^plugin\.\w+\./, "config.")
      .replace(
        /^select\.\w+\.(.+)/,
        (_, rest: string) => `selector.${rest.startsWith(underKind) ? rest.slice(underKind.length) : rest}`,
      ),
  )
}

/** Refuses the unset variables at these paths. GraphQL drops their keys, so a forgotten one would erase a stored value. */
export const refuseUnset = (resource: string, paths: ReadonlyArray<string>): Effect.Effect<void, Refused> => {
  const message = "has an unset variable; give it a value, or null for the default"
  const problems = paths.map((path) => ({ path, message }))
  return problems.length > 0 ? Effect.fail(new Refused({ resource, problems })) : Effect.void
}

/** Nested inputs in which null means absent. JSON values (`config`, `selector`) are passed on unchanged. */
const NESTED = new Set(["gate", "retry", "throttle", "aggregate", "match"])

/** Whether a value in a matcher is no condition, as null and `labels: {}` are. */
const isNoCondition = (value: unknown) => value === null || (isPlainObject(value) && Object.keys(value).length === 0)

/**
 * Converts the input of a put to a definition. A field that is null counts as omitted. An unset variable is refused, and
 * so is a matcher that null variables leave empty.
 */
export const toDefinition = Effect.fnUntraced(function* (
  context: GraphqlContext,
  kind: DefinedKind,
  input: ResourceInput,
) {
  const { id, match } = input
  const keys: PlainObject = yield* respell(context, "put", kind, input)
  yield* refuseUnset(`${kind} "${id}"`, unsetPathsIn(input, keys))
  if (isPlainObject(match) && Object.values(match).every(isNoCondition)) {
    const message = "has a variable without a value, so every monitor would be selected; set it, or write match: {}"
    const problems = missingKeysOf(match).map((key) => ({ path: `match.${key}`, message }))
    if (problems.length > 0) return yield* new Refused({ resource: `${kind} "${id}"`, problems })
  }
  return Record.map(defined(keys), (value, key) => (NESTED.has(key) && isPlainObject(value) ? defined(value) : value))
})

/**
 * Converts the input of an update, and keeps its nulls. A selector of another kind replaces the stored one, so it has no
 * value to keep for an unset variable, and is refused as in a put.
 */
export const toUpdate = Effect.fnUntraced(function* (context: GraphqlContext, kind: DefinedKind, input: ResourceInput) {
  const keys: PlainObject = yield* respell(context, "update", kind, { ...input, ...withoutUnsetKeys(input) })
  const unset = unsetPathsIn(input, keys).filter((path) => path.startsWith("selector."))
  if (unset.length > 0 && kindOfSelector(keys) !== undefined) {
    const [stored] = yield* Resources.use((resources) => resources.monitorsById([input.id]))
    if (stored !== undefined && stored.selector["kind"] !== kindOfSelector(keys))
      yield* refuseUnset(`${kind} "${input.id}"`, unset)
  }
  return keys
})
