import type { ListUse, ListViews, Problem } from "../../../../core/plugin/index.ts"
import { isListReference } from "../../../../core/plugin/index.ts"
import { Addresses } from "../../../shared/blocks/addresses.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import type { NamedParameter } from "../wire/abi.ts"
import { areDigits } from "../wire/values.ts"
import { topicOf } from "./argument-filter.ts"

export { Addresses }

/** Returns the distinct canonical addresses, or null for any address and for a list. Adds errors to `problems`. */
export const readAddresses = (
  path: string,
  written: Addresses | undefined,
  problems: Array<Problem>,
): ReadonlyArray<string> | null => {
  if (written === undefined || isListReference(written)) return null
  const listed = typeof written === "string" ? [written] : written
  if (listed.length === 0)
    problems.push({ path, message: "the list is empty; name an address, or leave the key out to match any" })
  const addresses = new Set<string>()
  for (const [i, text] of listed.entries()) {
    const canonical = evmAddress.parse(text)
    if (canonical === null)
      problems.push({
        path: typeof written === "string" ? path : `${path}.${i}`,
        message: `'${text}' is not an address: expected 0x and 40 hex digits, in one case or with the right checksum`,
      })
    else addresses.add(canonical)
  }
  return [...addresses]
}

/** The lists of a parsed selector. A field that names one is parsed as "any", and its list is tested afterwards. */
export interface WithLists {
  readonly lists?: ReadonlyArray<ListUse>
  /** Set for the selector of an interest. */
  readonly views?: ListViews | undefined
}

export const describeLists = ({ lists = [] }: WithLists & { readonly kind: string }) =>
  lists.length === 0 ? {} : { lists }

const checkAddress = (value: string): string | null =>
  evmAddress.parse(value) === null ? "an address: 0x and 40 hex digits, in one case or with the right checksum" : null

/** The list that a selector names at `path`, if any. `field` is the address in its events. */
export const addressList = (path: string, written: unknown, field = path): ReadonlyArray<ListUse> =>
  isListReference(written) ? [{ list: written.list, path, field: [field], check: checkAddress }] : []

/** The list that a selector names at `path`, if any, where one of several fields of an event must be a member. */
export const anyAddressList = (path: string, written: unknown, fields: ReadonlyArray<string>): ReadonlyArray<ListUse> =>
  isListReference(written)
    ? [{ list: written.list, path, anyField: fields.map((name) => [name]), check: checkAddress }]
    : []

/** Converts between the values of a list, the topics of one type, and the text of their decoded fields. */
interface TopicFormat extends Pick<ListUse, "check" | "encode"> {
  /** The topic of a list's value; null if the value does not fit the type. */
  readonly topicOf: (value: string) => string | null
  /** The text of the field that a topic, given in lower case, decodes to. */
  readonly textOf: (topic: string) => string
}

/** A list in place of the values of an indexed argument. */
export interface TopicList extends ListUse, TopicFormat {
  /** The position of the argument among the topics of a log. */
  readonly position: number
}

/**
 * Makes a reader that turns a topic into the text of a number or boolean. A topic that is not hex stays as it is, since
 * digits are not validated before their log is decoded.
 */
const numeric = (read: (word: bigint) => bigint | boolean) => (topic: string) =>
  areDigits(topic, 2) ? String(read(BigInt(topic))) : topic

const textReader = (type: string): TopicFormat["textOf"] => {
  if (type === "address") return (topic) => `0x${topic.slice(-40)}`
  if (type === "bool") return numeric((word) => word !== 0n)
  if (/^uint\d*$/.test(type)) return numeric((word) => word)
  if (/^int\d*$/.test(type)) return numeric((word) => BigInt.asIntN(256, word))
  const bytes = Number(/^bytes(\d+)$/.exec(type)?.[1] ?? 32)
  return (topic) => topic.slice(0, 2 + 2 * bytes)
}

/** The value in a lower-case topic, as the text of its decoded field. */
export const topicText = (type: string, topic: string): string => textReader(type)(topic)

const makeFormat = (parameter: NamedParameter): TopicFormat => {
  const { type } = parameter
  const read = (value: string) =>
    topicOf(parameter, type === "bool" && /^(true|false)$/.test(value) ? value === "true" : value)
  const topic = (value: string) => {
    const result = read(value)
    return "topic" in result ? result.topic : null
  }
  const textOf = textReader(type)
  if (type === "address") return { check: checkAddress, topicOf: topic, textOf }
  const check = (value: string) => {
    const result = read(value)
    return "expected" in result ? result.expected : null
  }
  const encode = (value: string) => {
    const encoded = topic(value)
    return encoded === null ? value : textOf(encoded)
  }
  return { check, topicOf: topic, textOf, ...(/^(u?int\d*|string|bytes)$/.test(type) ? { encode } : {}) }
}

/** The format of each type. It is shared, because the runtime checks and encodes a list once per function. */
const formats = new Map<string, TopicFormat>()

/** The lists that `args` names for these indexed parameters, the first of which is topic `first`. */
export const topicLists = (
  indexed: ReadonlyArray<NamedParameter>,
  first: number,
  args: Readonly<Record<string, unknown>>,
): ReadonlyArray<TopicList> =>
  indexed.flatMap((parameter, i) => {
    const { name, type } = parameter
    const written = args[name]
    if (!isListReference(written)) return []
    return [
      {
        ...formats.getOrInsertComputed(type, () => makeFormat(parameter)),
        ...written,
        path: `args.${name}`,
        field: ["args", name],
        position: first + i,
      },
    ]
  })
