/* The JSON Schemas of seed files. They accept whatever the server does, so a rule that they cannot state is left out. */
import { Array, Record, type Schema, Struct } from "effect"
import { MonitorTest } from "../../model/monitor-test.ts"
import type { ResourceKind } from "../../model/resource.ts"
import { jsonSchemaOf, type Shape } from "../../plugin/config/json-schema.ts"
import type { Plugin } from "../../plugin/contract/sink.ts"
import { mapShape, seedShape } from "./shapes.ts"

/** The newest draft that editors support in full. */
export const DRAFT = "http://json-schema.org/draft-07/schema#"

const reference = (name: string): Shape => ({ $ref: `#/definitions/${name}` })

/**
 * A schema that applies under a condition. Validators then report only the branch that applies, while for `anyOf` they
 * list the problems of every member.
 */
// oxlint-disable-next-line unicorn/no-thenable -- it is the keyword of JSON Schema
const when = (condition: Shape, shape: Shape): Shape => ({ if: condition, then: shape })

const having = (key: string, value: Shape): Shape => ({ type: "object", properties: { [key]: value }, required: [key] })

const either = (shapes: ReadonlyArray<Shape>): Shape => (shapes.length === 1 ? shapes[0]! : { anyOf: shapes })

/** Adds keywords to some keys of an object. */
const withKeys = (shape: Shape, keys: Readonly<Record<string, Shape>>): Shape => ({
  ...shape,
  properties: { ...shape.properties, ...Record.map(keys, (more, key) => ({ ...shape.properties?.[key], ...more })) },
})

/** Rewrites a part of a schema for `DRAFT`. It drops `format`, because validators refuse one that they do not know. */
const inDraft = ({ $schema: _draft, format: _format, prefixItems, ...part }: Shape): Shape =>
  prefixItems ? { ...part, ...({ items: prefixItems } as object), additionalItems: part.items } : part

/** How an editor sees an address or a long number without quotes. Seeds keep it as text, so it is accepted as text. */
const UNQUOTED: Shape = { type: "number", minimum: 2 ** 53 }

const orUnquoted = (part: Shape): Shape => {
  const { description, ...text } = part
  if (part.type !== "string" || part.enum !== undefined) return part
  return { ...(description && { description }), if: reference("unquoted"), else: text }
}

const shapeOf = (schema: Schema.Top, change: (part: Shape) => Shape, sensitive?: ReadonlyArray<string>): Shape =>
  mapShape((jsonSchemaOf(schema, sensitive) ?? {}) as Shape, change)

const withUnquoted = (schema: Schema.Top): Shape => shapeOf(schema, (part) => orUnquoted(inDraft(part)))

/** Lets an enum of a definition be written in any case, as seeds may. */
const inAnyCase = ({ enum: values, ...part }: Shape): Shape => {
  if (values === undefined) return part
  const words = values.join("|").replaceAll(/[a-z]/gi, (letter) => `[${letter.toLowerCase()}${letter.toUpperCase()}]`)
  return { ...part, anyOf: [{ enum: values }, { pattern: `^(${words})$` }] }
}

/** A union of objects in which the value of `key` says which members apply. */
const chosenBy = (key: string, members: ReadonlyArray<Shape>): Shape => {
  const tagOf = ({ properties }: Shape): Shape => Struct.omit(properties![key]!, ["description"])
  const groups = [...Map.groupBy(members, (member) => JSON.stringify(tagOf(member))).values()]
  return {
    ...having(key, { anyOf: groups.map(([first]) => first!.properties![key]!) }),
    allOf: groups.map((group) => when(having(key, tagOf(group[0]!)), either(group))),
  }
}

const hasKind = ({ properties, required }: Shape): boolean =>
  properties?.["kind"]?.enum?.length === 1 && required?.includes("kind") === true

const refusesKind = ({ properties, additionalProperties }: Shape): boolean =>
  additionalProperties === false && properties?.["kind"] === undefined

/** The schema that accepts the selector of any source, since a monitor's file does not show its network's source. */
const selectorOf = (plugins: ReadonlyArray<Plugin>): Shape => {
  const all = plugins
    .flatMap((plugin) => (plugin.kind === "source" ? [withUnquoted(plugin.selector)] : []))
    .flatMap((selector) => selector.anyOf ?? [selector])
  const byKind = chosenBy("kind", all.filter(hasKind))
  const others = all.filter((one) => !hasKind(one))
  return {
    ...when(having("kind", {}), either([byKind, ...others.filter((one) => !refusesKind(one))])),
    else: either([Struct.omit(byKind, ["allOf"]), ...others]),
  }
}

const withOneWindow = (gate: Shape): Shape =>
  gate.properties?.["window_ms"] ? { ...gate, if: having("window_ms", {}), else: having("window", {}) } : gate

const gateOf = ({ anyOf = [], ...gate }: Shape): Shape => {
  const types = anyOf
    .filter(({ type }) => type === "object")
    .map((one) => withOneWindow(mapShape(one, (part) => inAnyCase(orUnquoted(part)))))
  return { ...gate, ...chosenBy("type", types), type: ["object", "null"] }
}

const withConfigs = (shape: Shape, plugins: ReadonlyArray<Plugin>): Shape => ({
  ...withKeys(shape, { module: { enum: plugins.map(({ name }) => name) } }),
  allOf: plugins.map(({ name, config, sensitive }) =>
    when(having("module", { const: name }), { properties: { config: shapeOf(config, inDraft, sensitive) } }),
  ),
})

const SCHEMA_KEY: Shape = { type: "string", description: "The JSON Schema of this file, for editors." }

/** The schema of a file that holds one definition, or an array of them. */
const fileOf = (name: string, shape: Shape, array: Shape = { items: reference(name) }): Shape => ({
  $schema: DRAFT,
  title: `blockwatcher ${name}`,
  $comment: "Written by blockwatcher schema, which replaces any edit.",
  ...when({ type: "array" }, { type: "array", ...array }),
  else: reference(name),
  definitions: { [name]: withKeys(inDraft(shape), { $schema: SCHEMA_KEY }), unquoted: UNQUOTED },
})

const definitionOf = (kind: ResourceKind): Shape => mapShape(seedShape(kind), inAnyCase)

/** The schema of each kind of file in a seeds directory, given the loaded plugins. */
export const seedSchemas = (plugins: ReadonlyArray<Plugin>): Readonly<Record<ResourceKind | "test", Shape>> => {
  const { source = [], sink = [] } = Array.groupBy(plugins, ({ kind }): string => kind)
  const monitor = withKeys(definitionOf("monitor"), { selector: selectorOf(plugins) })
  const gate = gateOf(seedShape("monitor").properties!["gate"]!)
  const list = mapShape(seedShape("list"), orUnquoted)
  return {
    network: fileOf("network", withConfigs(definitionOf("network"), source)),
    monitor: fileOf("monitor", { ...monitor, properties: { ...monitor.properties, gate } }),
    sink: fileOf("sink", withConfigs(definitionOf("sink"), sink)),
    list: fileOf("list", list, { anyOf: [{ items: reference("list") }, list.properties!["values"]!] }),
    route: fileOf("route", definitionOf("route")),
    silence: fileOf("silence", definitionOf("silence")),
    watch: fileOf("watch", mapShape(seedShape("watch"), orUnquoted)),
    test: fileOf("test", withUnquoted(MonitorTest)),
  }
}
