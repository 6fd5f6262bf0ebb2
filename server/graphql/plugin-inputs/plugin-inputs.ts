/* The fields `plugin` and `select`, in which a user chooses one plugin, and then one kind of selector. */
import { Result, Struct } from "effect"
import { type DefinitionNode, parse } from "graphql"
import type { DefinedKind } from "../../../core/definitions/for-server.ts"
import { isPlainObject, type PlainObject } from "../../../core/model/for-server.ts"
import { isBuiltInPath, type PluginReport, type Shape } from "../../../core/plugin/for-server.ts"
import type { PluginDescription } from "../../../core/services/for-server.ts"
import { withMissingAsNull } from "../missing-variables.ts"
import { membersOf } from "./descriptions.ts"
import { type Define, fieldNameOf, inputTypeOf, isName, quoted, typeNameOf, type Verb } from "./input-types.ts"

export type DescribedPlugin = PluginReport & PluginDescription

/** Reads a choice. It returns the name of the chosen option with its JSON, or says what is wrong. */
type ReadChoice = (choice: PlainObject, verb: Verb) => Result.Result<{ name: string; value: PlainObject }, string>

/** For each kind of resource whose input has `plugin` or `select`, the function that reads that field. */
export type PluginInputs = Partial<Record<DefinedKind, ReadChoice>>

/** A plugin, or a kind of selector, that a user can choose. */
interface Option {
  readonly name: string
  readonly type: string
  /** The description of its field, as SDL. */
  readonly description: string
  readonly read: (value: PlainObject, verb: Verb) => Result.Result<PlainObject, string>
}

/** Defines an input with a field for each option, of which a user must give exactly one. */
const choiceOf = (define: Define, typeName: string, noun: string, options: ReadonlyArray<Option>) => {
  const byField = new Map(options.map((option) => [fieldNameOf(option.name), option]))
  const fields = Array.from(byField, ([field, { description, type }]) => `${description} ${field}: ${type}`)
  const read: ReadChoice = (choice, verb) => {
    const [first, ...others] = Object.entries(choice).filter(([, value]) => value !== null)
    if (first === undefined || others.length > 0)
      return Result.fail(`must have exactly one ${noun}; there are: ${[...byField.keys()].join(", ")}`)
    const [field, keys] = first
    if (!isPlainObject(keys)) return Result.fail(`must have an object as ${field}; write {} if it needs no key`)
    const option = byField.get(field)!
    return Result.map(option.read(keys, verb), (value) => ({ name: option.name, value }))
  }
  return { type: define("input", typeName, `Give exactly one ${noun}.`, fields), read }
}

/** An option that takes the keys of one shape. */
const optionOf = (define: Define, name: string, typeName: string, subject: string, shape: Shape): Option => {
  const { type, note, read } = inputTypeOf(define, typeName, subject, shape)
  const description = quoted(shape.description ?? `The keys of ${subject}.`, note)
  return { name, type, description, read: (value, verb) => Result.succeed(read(value, verb) as PlainObject) }
}

const kindOf = ({ properties }: Shape): string => {
  const [kind, ...others] = properties?.["kind"]?.enum ?? []
  return typeof kind === "string" && others.length === 0 ? kind : ""
}

const EVM_NON_FILTERS = ["event", "function", "abi", "include", "reads", "logs", "depth", "delegate"]

/**
 * By source, the keys of selectors whose omission never selects more. Every other key counts as a filter, also each key
 * of a user's plugin.
 */
const NON_FILTERS = new Map([
  ["evm-rpc", [...EVM_NON_FILTERS, "each", "every", "ago", "window", "long_window"]],
  ["evm-mempool", EVM_NON_FILTERS],
  ["bitcoin-rpc", ["include", "coinbase"]],
  ["solana-rpc", ["include", "long_window", "trusted"]],
])

/** Makes a put pass on a filter whose variable is null, so that it is refused as it is in `selector`. */
const keepingFilters = (source: string, option: Option): Option => ({
  ...option,
  read: (input, verb) =>
    Result.map(option.read(input, verb), (selector) =>
      verb === "put" ? (withMissingAsNull(selector, input, NON_FILTERS.get(source)) as PlainObject) : selector,
    ),
})

/** The option for the selectors of a source. If each has its own `kind`, it is a choice among those. */
const selectorOption = (define: Define, { name, selectorSchema }: DescribedPlugin): Option => {
  const typeName = `Select${typeNameOf(fieldNameOf(name))}`
  const members = membersOf(selectorSchema ?? {})
  if (new Set(members.map(kindOf).map(fieldNameOf).filter(isName)).size < members.length)
    return keepingFilters(name, optionOf(define, name, typeName, `a selector of ${name}`, selectorSchema ?? {}))
  const kinds = members.map((member) => {
    const kind = kindOf(member)
    const { kind: tag, ...properties } = member.properties!
    const shape = { ...member, ...Struct.pick(tag!, ["description"]), properties }
    const kindTypeName = typeName + typeNameOf(fieldNameOf(kind))
    return keepingFilters(name, optionOf(define, kind, kindTypeName, `the \`${kind}\` selector of ${name}`, shape))
  })
  const { type, read } = choiceOf(define, `${typeName}Input`, "kind of selector", kinds)
  return {
    name,
    type,
    description: quoted(`For a network that ${name} reads.`),
    read: (choice, verb) =>
      Result.map(read(choice, verb), ({ name: kind, value }) => ({ kind, ...Struct.omit(value, ["kind"]) })),
  }
}

const configOption = (define: Define, { kind, name, configSchema }: DescribedPlugin): Option =>
  optionOf(define, name, typeNameOf(`${kind}_config_${fieldNameOf(name)}`), `the config of ${name}`, configSchema ?? {})

/**
 * The plugins that get a field. Of those whose fields would collide, such as `my-sink` and `my_sink`, only a built-in one
 * does. Otherwise a new file could send an existing mutation's secrets to another plugin.
 */
const withOwnField = (plugins: ReadonlyArray<DescribedPlugin>): ReadonlyArray<DescribedPlugin> =>
  [...Map.groupBy(plugins, ({ name }) => fieldNameOf(name))].flatMap(([field, rivals]) =>
    isName(field) ? rivals.filter(({ source }) => rivals.length === 1 || isBuiltInPath(source)) : [],
  )

const PLUGIN =
  "The plugin with its config. Secrets are references: `env:NAME`, `file:PATH`. Results and errors call the two `module` and `config`. To see a new plugin in GraphiQL, re-fetch the schema."
const SELECT = "What to look for, under the name of the network's plugin. Results and errors call it `selector`."

const FIELDS = [
  { kind: "network", field: "plugin", text: PLUGIN, pluginKind: "source", optionFor: configOption },
  { kind: "sink", field: "plugin", text: PLUGIN, pluginKind: "sink", optionFor: configOption },
  { kind: "monitor", field: "select", text: SELECT, pluginKind: "source", optionFor: selectorOption },
] as const

/**
 * The most bytes that one config or selector, and all under one field, may add to the cost of introspection. That keeps
 * it within the limit of a result. A field counts with its text and `FIELD_COST`, so one plugin may have about 500 keys.
 */
const MAX_COST = { plugin: 600_000, field: 4_000_000 }
const FIELD_COST = 1_000

/** Generates the typed inputs of plugins: what extends a schema with these names of types, and their readers. */
export const pluginInputsOf = (plugins: ReadonlyArray<DescribedPlugin>, typeNames: ReadonlyArray<string>) => {
  const taken = new Set(typeNames)
  const definitions: Array<DefinitionNode> = []
  const pluginInputs: PluginInputs = {}
  const add = (sdl: string) => definitions.push(...parse(sdl, { noLocation: true }).definitions)
  let cost = 0
  const define: Define = (keyword, wanted, text, members) => {
    let name = wanted
    for (let count = 2; taken.has(name); count++) name = `${wanted}${count}`
    taken.add(name)
    const definition = `${quoted(text)} ${keyword} ${name} { ${members.join("\n")} }`
    add(definition)
    cost += definition.length + FIELD_COST * (members.length + 1)
    return name
  }
  // No user's plugin may take the names of a built-in one's types, or its share of the cost.
  const builtInFirst = plugins.toSorted((a, b) => Number(isBuiltInPath(b.source)) - Number(isBuiltInPath(a.source)))
  for (const { kind, field, text, pluginKind, optionFor } of FIELDS) {
    const options: Array<Option> = []
    let left = MAX_COST.field
    for (const plugin of withOwnField(builtInFirst.filter((candidate) => candidate.kind === pluginKind))) {
      const before = definitions.length
      cost = FIELD_COST
      // An annotation can put anything into a plugin's JSON Schema. Such a plugin is left to `config`, as is a huge one.
      const option = Result.getOrNull(Result.try(() => optionFor(define, plugin)))
      cost += option?.description.length ?? 0
      if (option === null || cost > Math.min(left, MAX_COST.plugin)) definitions.length = before
      else {
        options.push(option)
        left -= cost
      }
    }
    if (options.length === 0) continue
    const { type, read } = choiceOf(define, `${typeNameOf(`${kind}_${field}`)}Input`, "plugin", options)
    pluginInputs[kind] = read
    for (const input of ["Input", "UpdateInput"])
      add(`extend input ${typeNameOf(kind)}${input} { ${quoted(text)} ${field}: ${type} }`)
  }
  return { definitions, pluginInputs }
}
