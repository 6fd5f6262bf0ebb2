import { formatDuration, harmless, type JsonObject, type WordedEvent } from "../../../../core/plugin/index.ts"
import { evmAddress } from "../../../shared/evm-address.ts"
import {
  addressValue,
  changedFirst,
  readingsOf,
  sampleText,
  type Value,
  valuesOf,
} from "../../../shared/worded-values.ts"
import type { Read } from "../selectors/reads/read.ts"
import { ACCOUNT_KINDS, isOwn } from "../selectors/reads/request.ts"
import { amountValue, coinValue, type Context, contextOfUnknownChain, onlyAddress } from "./context.ts"
import type { Sample } from "./event.ts"
import { withRoleName } from "./known.ts"

/* Words what was read from contracts. */

/** This network's names, explorer and coin do not apply to another one. */
const contextFor = (read: Read | undefined, context: Context): Context =>
  read === undefined || isOwn(read) ? context : contextOfUnknownChain(context)

const valuesOfRead = (name: string, json: JsonObject[string], own: Context): ReadonlyArray<Value> => {
  const read = own.selected.reads.get(name)
  const context = contextFor(read, own)
  if (typeof json === "string" && /^\d+$/.test(json)) {
    if (read?.kind === "balance") return [coinValue(name, json, context)]
    if (read?.kind === "code")
      return [amountValue(name, { value: BigInt(json), decimals: 0, unit: json === "1" ? "byte" : "bytes" })]
  }
  return valuesOf(name, json, read?.type, context).map(withRoleName)
}

export const readValues = (reads: JsonObject, context: Context): ReadonlyArray<Value> =>
  Object.entries(reads).flatMap(([name, json]) => valuesOfRead(name, json, context))

/** The address that a read asks, unless it comes from a column of `each`. */
const placeOf = (read: Read | undefined, key: string | undefined, context: Context): Value | undefined => {
  const address = onlyAddress(read?.address === "$key" ? key : read?.address)
  const name = ACCOUNT_KINDS.some((kind) => kind === read?.kind) ? "Account" : "Contract"
  if (read === undefined || address === undefined) return undefined
  const place = addressValue(name, evmAddress.format(address), contextFor(read, context))
  const where = isOwn(read) ? "" : ` (${read.network})`
  return { ...place, short: place.short + where, value: place.value + where }
}

const at = (place: Value | undefined) =>
  place === undefined ? "" : ` ${place.name === "Account" ? "at" : "on"} ${place.short}`

const memberOf = (key: string, context: Context): Value =>
  onlyAddress(key) === undefined
    ? { name: "Key", value: key, short: harmless(key, 80), identifies: true }
    : addressValue("Key", key, context)

/** How much older `previous` is, if the selector has `ago`. */
const ageOf = ({ block, previous }: Sample, { selected }: Context): string | undefined => {
  const [now, then] = [block?.timestamp, previous?.block?.timestamp]
  return selected.hasAgo === true && now != null && then != null ? formatDuration((now - then) * 1000, 2) : undefined
}

export const wordSample = (sample: Sample, context: Context): WordedEvent => {
  const { reads = {}, previous } = sample
  const key = sample.key === undefined ? undefined : String(sample.key)
  const readings = changedFirst(
    Object.entries(reads).flatMap(([name, json]) => {
      const before = previous?.reads[name] ?? null
      const place = placeOf(context.selected.reads.get(name), key, context)
      return readingsOf(
        valuesOfRead(name, json, context),
        before === null ? [] : valuesOfRead(name, before, context),
      ).map((reading) => ({ ...reading, place }))
    }),
  )
  const places = new Map(readings.flatMap(({ place }) => (place === undefined ? [] : [[place.value, place] as const])))
  const member = key === undefined ? undefined : memberOf(key, context)
  const isOnePlace = new Set(readings.map(({ place }) => place?.value)).size === 1
  const values = isOnePlace
    ? sampleText(readings.map((reading) => reading.text)) + at(readings[0]!.place)
    : sampleText(readings.map((reading) => reading.text + at(reading.place)))
  const age = readings.some(({ isChanged }) => isChanged) ? ageOf(sample, context) : undefined
  const text = age === undefined ? values : `${values}, compared with ${age} earlier`
  // Any other key, such as 1, may be in the text by chance.
  const isNamed = member === undefined || (onlyAddress(key) !== undefined && text.includes(` ${member.short}`))
  return {
    text: isNamed ? text : `For ${member.short}, ${text}`,
    fields: [
      ...(member === undefined || places.has(member.value) ? [] : [member]),
      ...places.values(),
      ...readings.flatMap(({ fields }) => fields),
    ],
  }
}
