/* Completes the events of a test with the `testEvents` of their source, and shows them to each monitor of the network. */
import { isDeepStrictEqual } from "node:util"
import { Effect, Predicate, Record, Result } from "effect"
import { readSelector } from "../definitions/compile/monitor.ts"
import { interestOf } from "../flow/pipeline/interest-versions.ts"
import { valueAt } from "../history/tests/fields.ts"
import { completeFields } from "../history/tests/steps.ts"
import type { Problems } from "../history/tests/subject.ts"
import { type EventShape, type Fields, type FieldType, type FieldValue, FORM } from "../model/fields.ts"
import type { Interest, SourcePlugin } from "../plugin/contract/source.ts"
import type { TestEvent } from "../plugin/contract/test-events.ts"
import { guardTestEvents } from "../plugin/guard/test-events.ts"
import type { Block, Chain, MinedEvent, WrittenEvent } from "./chain.ts"

type Event = TestEvent<unknown, unknown>

/** Where an event is, or will be. */
export interface Place {
  readonly chain: Chain
  readonly block: Block
  readonly index: number
}

/** Tells the hooks of `testEvents` where an event is, and what its monitor has selected before it. */
const eventAt = ({ chain, block, index }: Place, interest: Interest<unknown>, written: Event["written"]): Event => {
  const blocks = [...chain.blocks.slice(0, block.primary), { ...block, events: block.events.slice(0, index) }]
  const earlier = blocks.flatMap(({ events, time }) =>
    events.flatMap(({ monitor, isSelected, fields }) =>
      isSelected && monitor === interest.id ? { fields, time } : [],
    ),
  )
  return { written, interest, config: chain.reader!.config, primary: block.primary, index, time: block.time, earlier }
}

const onlyHashes = (fields: Fields): Fields =>
  Object.fromEntries(
    Object.entries(fields).flatMap(([name, value]): Array<[string, FieldValue]> => {
      if (Predicate.isObject(value)) return [[name, onlyHashes(value as Fields)]]
      return name === "hash" ? [[name, value]] : []
    }),
  )

/**
 * Makes the fields named `hash` that belong to a salt. A source derives them from the event's position, so they get its
 * own format if the salt stands in for that.
 */
const hashesOf = (plugin: SourcePlugin, event: Event, salt: number) =>
  Effect.map(guardTestEvents(plugin).defaults({ ...event, primary: salt, index: 0 }), (defaults) =>
    "fields" in defaults ? onlyHashes(defaults.fields) : {},
  )

/** Names the form of each record, also if its monitor knows only one. By that, a source tells look-alikes apart. */
const withForms = Effect.fnUntraced(function* (plugin: SourcePlugin, event: Event, fields: Fields) {
  const defaults = yield* guardTestEvents(plugin).defaults(event)
  return Record.map(fields, (value, name): FieldValue => {
    const usual = "fields" in defaults ? defaults.fields[name] : undefined
    return Predicate.hasProperty(usual, FORM) && value !== null
      ? ({ [FORM]: usual[FORM], ...(value as Fields) } as Fields)
      : value
  })
})

/** Completes an event for the monitor that the test has named. */
export const mineEvent = Effect.fnUntraced(function* (
  place: Place,
  { monitor, written, salt }: WrittenEvent,
): Effect.fn.Return<MinedEvent, Problems> {
  const { chain, block } = place
  const { plugin, network } = chain.reader!
  const entry = network.catalog.monitors.get(monitor)!
  const { shape, selector } = yield* Effect.fromResult(readSelector(plugin, entry.stored.definition.selector))
  const active = Result.getOrThrow(entry.active)
  const event = eventAt(place, interestOf(active), written)
  const hashOf = (one: Block) => Effect.map(hashesOf(plugin, event, one.salt), (all) => valueAt(all, ["block", "hash"]))
  const ofBlock = { hash: yield* hashOf(block), parent_hash: yield* hashOf(chain.blocks[block.primary - 1]!) }
  const hashes = { ...(yield* hashesOf(plugin, event, salt)), ...(ofBlock.hash !== undefined && { block: ofBlock }) }
  const fields = yield* completeFields({ plugin, shape, lists: active.compiled.lists }, event, hashes as Fields)
  const isSelected = !(yield* guardTestEvents(plugin).miss(fields, event))
  return { monitor, written, salt, selector, shape, fields: yield* withForms(plugin, event, fields), isSelected }
})

/**
 * Keeps the parts of a value that another monitor's type has. A positional record is renamed, as from
 * `Transfer(src, dst, wad)` to `Transfer(from, to, value)`. `defaults` name the form of a record that has several.
 */
const fitted = (type: FieldType, value: unknown, defaults: unknown): unknown => {
  if (value === null) return type.optional === true ? null : undefined
  if (type.kind === "list" && Array.isArray(value)) return value.map((item) => fitted(type.items, item, undefined))
  if (type.kind !== "record" || !Predicate.isObject(value)) return value
  const form = Predicate.hasProperty(defaults, FORM) ? type.forms?.[String(defaults[FORM])] : undefined
  const { fields, positional } = form ?? type
  const partOf = (name: string) => (positional ? Object.values(value)[Object.keys(fields).indexOf(name)] : value[name])
  const parts = Record.map(fields, (inner, name) => fitted(inner, partOf(name), valueAt(defaults ?? {}, [name])))
  return Record.filter(parts, Predicate.isNotUndefined)
}

/** Whether a source can tell if another selector selects an event. A sample is only ever taken for one selector. */
const isComparable = (plugin: SourcePlugin, { shape }: MinedEvent, other: EventShape): boolean =>
  plugin.testEvents?.miss !== undefined &&
  !shape.samples &&
  !other.samples &&
  isDeepStrictEqual(shape.identity, other.identity)

const withoutNames = (value: unknown): unknown =>
  Predicate.isObjectKeyword(value) ? Object.values(value).map(withoutNames) : value

/** The values that identify an event. If another monitor's differ, its defaults have made up another event. */
const identityOf = ({ identity }: EventShape, fields: Fields): unknown =>
  withoutNames(identity.map((path) => valueAt(fields, path.split("."))))

/**
 * The fields of an event as a monitor sees them, or null if it does not select the event. The runtime tests the lists.
 *
 * @param seen the monitor's earlier events of the same block, among which a source numbers equal payments
 */
export const fieldsFor = Effect.fnUntraced(function* (
  place: Place,
  interest: Interest<unknown>,
  seen: Event["earlier"],
): Effect.fn.Return<Fields | null, Problems> {
  const mined = place.block.events[place.index]!
  if (isDeepStrictEqual(interest.selector, mined.selector)) return mined.isSelected ? mined.fields : null
  const { plugin } = place.chain.reader!
  const described = plugin.describe(interest.selector)
  if ("problems" in described) return null
  const shape = { ...described, address: plugin.address }
  if (!isComparable(plugin, mined, shape)) return null
  const hooks = guardTestEvents(plugin)
  const defaults = yield* hooks.defaults(eventAt(place, interest, mined.fields))
  if ("problems" in defaults) return null
  const own = eventAt(place, interest, fitted(shape.fields, mined.fields, defaults.fields) as Fields)
  const event = { ...own, earlier: [...own.earlier.filter(({ time }) => time < own.time), ...seen] }
  const fields = yield* Effect.orElseSucceed(completeFields({ plugin, shape, lists: undefined }, event), () => null)
  if (fields === null || !isDeepStrictEqual(identityOf(shape, fields), identityOf(shape, mined.fields))) return null
  return (yield* hooks.miss(fields, event)) ? null : fields
})
