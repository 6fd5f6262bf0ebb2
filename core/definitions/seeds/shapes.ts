import { Predicate, Record, type Schema } from "effect"
import {
  ListDefinition,
  MonitorDefinition,
  NetworkDefinition,
  type ResourceKind,
  SinkDefinition,
} from "../../model/resource.ts"
import { RouteDefinition, SilenceDefinition } from "../../model/routing.ts"
import { WatchDefinition } from "../../model/watch.ts"
import { jsonSchemaOf, type Shape } from "../../plugin/config/json-schema.ts"
import { seedKey } from "./keys.ts"

const DEFINITIONS: Readonly<Record<ResourceKind, Schema.Top>> = {
  network: NetworkDefinition,
  monitor: MonitorDefinition,
  sink: SinkDefinition,
  list: ListDefinition,
  route: RouteDefinition,
  silence: SilenceDefinition,
  watch: WatchDefinition,
}

/** Changes every part of what `jsonSchemaOf` gave, the innermost first. */
export const mapShape = (shape: Shape, change: (part: Shape) => Shape): Shape => {
  const inner = (part: Shape) => mapShape(part, change)
  const { properties, additionalProperties, anyOf, prefixItems, items } = shape
  return change({
    ...shape,
    ...(properties && { properties: Record.map(properties, inner) }),
    ...(additionalProperties && { additionalProperties: inner(additionalProperties) }),
    ...(anyOf && { anyOf: anyOf.map(inner) }),
    ...(prefixItems && { prefixItems: prefixItems.map(inner) }),
    ...(items && { items: inner(items) }),
  })
}

/** Whether a key is accepted. Some are declared only to be refused with advice. */
const isAccepted = (key: Shape): boolean => !("not" in key)

/** The JSON Schema of a definition as a program writes it. It leaves `config` and `selector` open. */
export const definitionShape = (kind: ResourceKind): Shape =>
  mapShape(jsonSchemaOf(DEFINITIONS[kind]) as Shape, ({ default: value, ...part }) => ({
    ...part,
    ...(part.properties && { properties: Record.filter(part.properties, isAccepted) }),
    // Null stands for no value, and the keys of an object have their own defaults.
    ...(value != null && !Predicate.isObject(value) && { default: value }),
  }))

/** The JSON Schema of a definition with the keys of seed files. */
export const seedShape = (kind: ResourceKind): Shape =>
  mapShape(definitionShape(kind), (part) => ({
    ...part,
    ...(part.properties && { properties: Record.mapKeys(part.properties, seedKey) }),
    ...(part.required && { required: part.required.map(seedKey) }),
  }))
