import { Predicate } from "effect"
import type { FieldType, Json, WordedField } from "../../core/plugin/index.ts"
import { firstFew, formatAmount, formatCount, formatTime, harmless, shortHex } from "../../core/plugin/index.ts"

/* Words the values of events. */

/** One value of an event. Records and lists of records become several. */
export interface Value extends WordedField {
  /** The value in short, for a sentence. `value` has the whole, for a field. */
  readonly short: string
  /** Set for an integer that counts or measures something. */
  readonly quantity?: bigint
  /** Set for bytes, which tell a reader the least. */
  readonly isOpaque?: boolean
}

/** What a network knows about addresses. */
export interface AddressBook {
  readonly nameOf: (address: string) => string | undefined
  readonly explorer: string | undefined
}

export const ZERO_ADDRESS = `0x${"0".repeat(40)}`

/** The type of a field that holds seconds since 1970, whatever its name is. */
export const TIME_FIELD = { kind: "number", isTime: true } as const

const ADDRESS = /^0x[0-9a-fA-F]{40}$/
const ID = /(?:^_?id|Id|ID|_id)s?$|[nN]once$|[rR]ound$/
const TIME = /(?:time|timestamp|deadline|expiry|expiration|expires|until|^eta|valid_?(?:after|before))$/i

/** The most characters of a list's items in a field, and of the values in a sentence. */
const LIST_LENGTH = 350
const SUMMARY_LENGTH = 300

/** The start and the end of an address. Others can imitate the result, so show the whole too. */
export const shortAddress = (address: string): string =>
  address.startsWith("0x") || address.length <= 16 ? shortHex(address) : `${address.slice(0, 8)}…${address.slice(-6)}`

export const addressValue = (name: string, address: string, { nameOf, explorer }: AddressBook): Value => {
  const known = nameOf(address)
  return {
    name,
    short: known ?? (address === ZERO_ADDRESS ? "the zero address" : shortAddress(address)),
    value: known === undefined ? address : `${known} (${address})`,
    url: explorer && `${explorer}/address/${address}`,
    identifies: true,
  }
}

export const plainValue = (name: string, value: string): Value => ({ name, value, short: value })

/** Whether an integer with this name identifies something, and so is no amount. */
export const isId = (name: string): boolean => ID.test(name)

const integerValue = (name: string, integer: bigint): Value => {
  if (isId(name)) return { name, value: `${integer}`, short: harmless(`${integer}`, 24) }
  // The years 2001 to 2286.
  const isTime = (TIME.test(name) || /[a-z](?:At|_at)$/.test(name)) && integer >= 1e9 && integer < 1e10
  return isTime
    ? plainValue(name, formatTime(Number(integer) * 1000))
    : { ...plainValue(name, formatAmount(integer)), quantity: integer }
}

/** Whether an integer counts or measures something, unlike an id or a time. */
export const isQuantity = (name: string, integer: bigint): boolean => integerValue(name, integer).quantity !== undefined

const bytesValue = (name: string, hex: string): Value => {
  const value = hex.length > 138 ? `${hex.slice(0, 74)}… (${formatCount(hex.length / 2 - 1)} bytes)` : hex
  return { name, value, short: shortHex(hex), isOpaque: true }
}

const scalarValue = (name: string, json: Json, type: FieldType | undefined, book: AddressBook): Value => {
  if (json === null) return plainValue(name, "unknown")
  if (typeof json === "number" && type !== undefined && "isTime" in type)
    return plainValue(name, formatTime(json * 1000))
  const text = typeof json === "string" ? json : JSON.stringify(json)
  // Text is never taken for what it looks like.
  if (type?.kind !== "string") {
    if (/^-?\d{1,300}$/.test(text)) return integerValue(name, BigInt(text))
    if (type?.kind !== "bytes" && ADDRESS.test(text)) return addressValue(name, text, book)
    if (/^0x[0-9a-f]*$/.test(text)) return bytesValue(name, text)
  }
  return typeof json === "string"
    ? { name, value: text, short: `"${harmless(shortHex(text), 60)}"` }
    : plainValue(name, text)
}

/** How many of the first texts fit into a length; at least one. */
const fitting = (texts: ReadonlyArray<string>, length: number): number => {
  let used = 0
  const over = texts.findIndex((text) => (used += text.length + 2) > length)
  return over === -1 ? texts.length : Math.max(over, 1)
}

/** The first texts and a count of the rest. Semicolons separate them, because numbers hold commas. */
const joined = (texts: ReadonlyArray<string>, count: number): string =>
  texts.slice(0, count).join("; ") + (texts.length > count ? `; and ${texts.length - count} more` : "")

const listValue = (name: string, items: ReadonlyArray<Value>): Value => {
  if (items.length <= 1) return items[0] ?? plainValue(name, "none")
  const values = items.map(({ value }) => value)
  const shorts = items.map(({ short }) => short)
  return {
    name,
    value: joined(values, fitting(values, LIST_LENGTH)),
    short: `[${joined(shorts, Math.min(fitting(shorts, 100), 3))}]`,
    identifies: items[0]!.identifies,
  }
}

/** The values in a part of an event. Without a type, they are recognised by their looks. */
export const valuesOf = (
  name: string,
  json: Json,
  type: FieldType | undefined,
  book: AddressBook,
): ReadonlyArray<Value> => {
  if (json === null || typeof json !== "object") return [scalarValue(name, json, type, book)]
  if (Array.isArray(json)) {
    const items = type?.kind === "list" ? type.items : undefined
    return json.some(Predicate.isObjectKeyword)
      ? json.flatMap((item: Json, i) => valuesOf(`${name}[${i}]`, item, items, book))
      : [
          listValue(
            name,
            json.map((item: Json) => scalarValue(name, item, items, book)),
          ),
        ]
  }
  const types = type?.kind === "record" ? type.fields : {}
  return Object.entries(json).flatMap(([key, part], i) => {
    const own = /^\d+$/.test(key) ? `#${key}` : key
    // A signature has no names, so its types are known by position.
    return valuesOf(name === "" ? own : `${name} › ${own}`, part, types[Object.hasOwn(types, key) ? key : i], book)
  })
}

/** Joins as many parts of a sentence as can be read at a glance, and counts the rest. None is cut. */
export const fewParts = (parts: ReadonlyArray<string>, most: number): string =>
  firstFew(parts, Math.min(fitting(parts, SUMMARY_LENGTH), most))

/** The most telling values for a sentence: `owner Treasury, assets 1,000 and 2 more`. */
export const summaryOf = (values: ReadonlyArray<Value>): string => {
  const telling = [...values.filter(({ isOpaque }) => !isOpaque), ...values.filter(({ isOpaque }) => isOpaque)]
  return fewParts(
    telling.map(({ name, short }) => `${name} ${short}`),
    5,
  )
}

/** The relative change, cut to two decimals: ` (-1.5%)`. Empty if there is none to speak of. */
const percentOf = ({ quantity: now }: Value, { quantity: before }: Value): string => {
  if (now === undefined || before === undefined || before <= 0n) return ""
  const change = ((now - before) * 10_000n) / before
  return change === 0n || change >= 100_000n ? "" : ` (${change > 0n ? "+" : ""}${formatAmount(change, 2)}%)`
}

/** A value of a sample, compared with that of the sample before. */
export interface Reading {
  /** `assets is 990, was 1,000 (-1%)`. */
  readonly text: string
  readonly fields: ReadonlyArray<WordedField>
  readonly isChanged: boolean
}

export const readingsOf = (values: ReadonlyArray<Value>, previous: ReadonlyArray<Value>): ReadonlyArray<Reading> => {
  const byName = new Map(previous.map((value) => [value.name, value]))
  return values.map((now) => {
    const before = byName.get(now.name)
    const text = `${now.name} is ${now.short}`
    return before === undefined || before.value === now.value
      ? { text, fields: [now], isChanged: false }
      : {
          text: `${text}, was ${before.short}${percentOf(now, before)}`,
          fields: [now, { ...before, name: `${now.name} before` }],
          isChanged: true,
        }
  })
}

export const changedFirst = <A extends Reading>(readings: ReadonlyArray<A>): ReadonlyArray<A> =>
  readings.toSorted((a, b) => Number(b.isChanged) - Number(a.isChanged))

/** The sentence of a sample. */
export const sampleText = (texts: ReadonlyArray<string>): string =>
  joined(texts, Math.min(fitting(texts, 2 * SUMMARY_LENGTH), 3))
