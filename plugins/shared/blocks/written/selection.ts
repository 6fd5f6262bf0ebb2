/* Derives the selector from the fields of a user's events. */
import { Record, Schema, Struct } from "effect"
import type {
  AddressFormat,
  InterestSet,
  RecordType,
  SourceEvent,
  SourcePlugin,
  TestEvents,
} from "../../../../core/plugin/index.ts"
import {
  addressListFormat,
  firstFew,
  immediate,
  isListReference,
  oncePerObject,
} from "../../../../core/plugin/index.ts"
import { placeOf } from "../../test-events.ts"
import { Addresses, AddressIndex, addressProblems, writtenAddresses } from "../addresses.ts"
import type { Block } from "./reads.ts"

export type Selector = { readonly [field: string]: Addresses | undefined }

/** The events of a block that the interests select. */
export type Select = (block: Block, interests: InterestSet<Selector>) => ReadonlyArray<SourceEvent>

const BLOCK: RecordType = { kind: "record", fields: { number: { kind: "number" }, hash: { kind: "string" } } }

const HEX = /^0x[\da-f]+$/i

/** Any text is an address. Hex has no case, as in lists. */
export const ANY_ADDRESS: AddressFormat = {
  parse: (text) => (HEX.test(text) ? text.toLowerCase() : text),
  format: (canonical) => canonical,
}

/** The keys of a selector that name their addresses themselves. */
const namedIn = (selector: Selector) =>
  Object.entries(selector)
    .map(([key, written]) => ({ key, wanted: writtenAddresses(written) }))
    .filter(({ wanted }) => wanted.length > 0)

/** The values of an event's keys, in their canonical form. A null is absent, and an undefined value is unknown. */
export type KeyValues = { readonly [key: string]: string | null | undefined }

/**
 * Derives a selector from an event's fields, and the functions that describe it and find the interests in an event.
 *
 * @param formats the fields that are keys of the selector, and how the values of each are written
 */
export const selectionOf = (own: RecordType["fields"], formats: Readonly<Record<string, AddressFormat>>) => {
  const keyed = Struct.pick(own, Object.keys(formats))
  const keys = Object.keys(keyed)
  const isAddress = (key: string) => own[key]!.kind === "address"
  const fields: RecordType = { kind: "record", fields: { ...own, block: BLOCK } }
  const parse = (key: string, text: string) => immediate("address.parse", formats[key]!.parse(text))
  const listFormats = Record.map(formats, (format, key) =>
    isAddress(key)
      ? addressListFormat(format)
      : { check: (value: string) => (parse(key, value) === null ? `a value that the field ${key} can have` : null) },
  )

  const describe: SourcePlugin<unknown, Selector>["describe"] = (selector) => {
    const problems = keys.flatMap((key) =>
      addressProblems(key, selector[key], formats[key]!, isAddress(key) ? "an address" : "a value"),
    )
    const lists = Object.entries(selector).flatMap(([path, written]) =>
      isListReference(written) ? [{ list: written.list, path, field: [path], ...listFormats[path] }] : [],
    )
    return problems.length > 0 ? { problems } : { fields, identity: ["block.hash"], ...(lists.length > 0 && { lists }) }
  }

  const indexesOf = oncePerObject(({ interests }: InterestSet<Selector>) =>
    keys.map((key) => {
      const index = new AddressIndex<string>((text) => parse(key, text))
      for (const interest of interests) index.add(interest.id, interest.selector[key], interest)
      return { key, index }
    }),
  )

  const keyValuesOf = (event: { readonly [field: string]: unknown }) =>
    Record.map(keyed, (_, key) => {
      const written = event[key]
      return typeof written === "string" ? (parse(key, written) ?? written) : null
    })

  /** The ids of the interests that select an event with these values. */
  const interestsIn = (values: KeyValues, primary: number, set: InterestSet<Selector>): ReadonlyArray<string> => {
    const [fewest = set.interests.map(({ id }) => id), ...others] = indexesOf(set)
      .filter(({ key }) => values[key] !== undefined)
      .map(({ key, index }) => index.find(values[key]!, primary))
      .toSorted((a, b) => a.length - b.length)
    return fewest.filter((id) => others.every((ids) => ids.includes(id)))
  }

  const select: Select = ({ number, hash, time, events }, set) =>
    events.flatMap((event, secondary) => {
      const canonical = keyValuesOf(event)
      const interests = interestsIn(canonical, number, set)
      if (interests.length === 0) return []
      const fields = () => ({ ...event, ...canonical, block: { number, hash } })
      return [{ cursor: { primary: number, secondary }, index: 0, interests, time, fields }]
    })

  const testEvents: TestEvents<unknown, Selector> = {
    defaults: (event) => {
      const firsts = namedIn(event.interest.selector).map(({ key, wanted }) => [key, wanted[0]])
      const { block } = placeOf(event, (bytes) => bytes.toString("hex"))
      return { fields: { ...Object.fromEntries(firsts), block } }
    },
    miss: (given, { interest }) => {
      const values = keyValuesOf(given)
      const missed = namedIn(interest.selector).find(({ key, wanted }) =>
        wanted.every((one) => parse(key, one) !== values[key]),
      )
      if (missed === undefined) return null
      return `its \`${missed.key}\` is ${given[missed.key]}, but the selector's is ${firstFew(missed.wanted, 3)}`
    },
  }

  const selector: Schema.Codec<Selector, unknown> = Schema.Struct(
    Record.map(keyed, (_, key) =>
      Schema.optionalKey(Addresses).annotateKey({
        description: `The ${isAddress(key) ? "addresses" : "values"} in the field ${key}. By default, any.`,
      }),
    ),
  )
  const event = Schema.Struct(
    Record.map(keyed, ({ optional }) => (optional ? Schema.optional(Schema.NullOr(Schema.String)) : Schema.String)),
  )
  return { recordType: fields, selector, event, describe, keyValuesOf, interestsIn, select, testEvents }
}
