/* Converts the input of a resource to what core takes. */
import { Effect, Record, Result } from "effect"
import type { DefinedKind } from "../../core/definitions/catalog/stored-definitions.ts"
import { Refused } from "../../core/definitions/error.ts"
import { isPlainObject, type PlainObject } from "../../core/model/input.ts"
import { Resources } from "../../core/services/resources.ts"
import type { GraphqlContext } from "./builder.ts"
import { defined } from "./input.ts"
import { missingKeysOf, withoutUnsetKeys } from "./missing-variables.ts"
import type { Verb } from "./plugin-inputs/input-types.ts"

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
  if (!isGiven(typed)) return keys
  const refuse = (message: string) => new Refused({ resource: `${kind} "${input.id}"`, problems: [{ path, message }] })
  const other = ["module", "config", "selector"].filter((key) => isGiven(keys[key]))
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

/** Nested inputs in which null means absent. JSON values (`config`, `selector`) are passed on unchanged. */
const NESTED = new Set(["gate", "retry", "throttle", "aggregate", "match"])

/** Whether a value in a matcher is no condition, as null and `labels: {}` are. */
const isNoCondition = (value: unknown) => value === null || (isPlainObject(value) && Object.keys(value).length === 0)

/**
 * Converts the input of a put to a definition. A field that is null counts as omitted. A matcher that missing variables
 * leave empty is refused.
 */
export const toDefinition = Effect.fnUntraced(function* (
  context: GraphqlContext,
  kind: DefinedKind,
  input: ResourceInput,
) {
  const { id, match } = input
  if (isPlainObject(match) && Object.values(match).every(isNoCondition)) {
    const message = "has a variable without a value, so every monitor would be selected; set it, or write match: {}"
    const problems = missingKeysOf(match).map((key) => ({ path: `match.${key}`, message }))
    if (problems.length > 0) return yield* new Refused({ resource: `${kind} "${id}"`, problems })
  }
  const keys: PlainObject = yield* respell(context, "put", kind, input)
  return Record.map(defined(keys), (value, key) => (NESTED.has(key) && isPlainObject(value) ? defined(value) : value))
})

/** Converts the input of an update, and keeps its nulls. */
export const toUpdate = (context: GraphqlContext, kind: DefinedKind, input: ResourceInput) =>
  respell(context, "update", kind, { ...input, ...withoutUnsetKeys(input) })
