import { Result } from "effect"
import type {
  Cursor,
  Fields,
  FieldValue,
  SourceEvent,
  SourceRecord,
  StoredAnswer,
} from "../../../../core/plugin/index.ts"
import { FORM } from "../../../../core/plugin/index.ts"

/** The key of the records of deferrals. */
export const DEFERRED = "deferred"

/** The events, or the sample, of one monitor in one block. */
export interface Deferral {
  readonly interest: string
  readonly revision: string | null
  /** Of the first event, so that the record commits with the part of the batch that passes it. */
  readonly cursor: Cursor
  readonly hash: string
  /** The number of events. */
  readonly size: number
}

export const recordOf = (deferral: Deferral): SourceRecord => {
  const { interest, revision, cursor, hash, size } = deferral
  return { key: DEFERRED, value: JSON.stringify([interest, revision, hash, cursor.secondary, size]), cursor }
}

export const deferralOf = ({ value, cursor }: SourceRecord): Deferral => {
  const [interest, revision, hash, , size] = JSON.parse(value)
  return { interest, revision, cursor, hash, size }
}

/** A run that resumes inside a block defers its remaining events again, which must not replace the first ones. */
export const eventsKey = ({ interest, cursor }: Deferral): string => `${DEFERRED}:${interest}:${cursor.secondary}`

type Encoded =
  | null
  | boolean
  | number
  | string
  | ReadonlyArray<Encoded>
  | { readonly int: string }
  | { readonly form: string | undefined; readonly fields: ReadonlyArray<readonly [string, Encoded]> }

const encode = (value: FieldValue): Encoded => {
  if (typeof value === "bigint") return { int: String(value) }
  if (typeof value !== "object" || value === null) return value
  if (Array.isArray(value)) return value.map(encode)
  const record = value as Fields & { readonly [FORM]?: string }
  const fields: Array<readonly [string, Encoded]> = []
  // Arguments are getters of their prototype.
  for (const name in record) fields.push([name, encode(record[name]!)])
  return { form: record[FORM], fields }
}

const decode = (value: Encoded): FieldValue => {
  if (typeof value !== "object" || value === null) return value
  if ("int" in value) return BigInt(value.int)
  if (!("fields" in value)) return value.map(decode)
  const record = Object.create(null)
  if (value.form !== undefined) record[FORM] = value.form
  for (const [name, field] of value.fields) record[name] = decode(field)
  return record
}

/** `fields` is null if they do not decode. */
type StoredEvent = readonly [secondary: number, index: number, time: number | null, fields: Encoded]

/** The events themselves are stored, because a second read could miss one or give it another id. */
export const encodeEvents = (deferral: Deferral, events: ReadonlyArray<SourceEvent>): StoredAnswer => {
  const stored = events.map(({ cursor, index, time, fields }): StoredEvent => {
    return [cursor.secondary, index, time, Result.getOrNull(Result.try(() => encode(fields())))]
  })
  const { cursor, hash } = deferral
  return { primary: cursor.primary, hash, key: eventsKey(deferral), value: JSON.stringify(stored) }
}

export const decodeEvents = ({ interest }: Deferral, { primary, value }: StoredAnswer): ReadonlyArray<SourceEvent> =>
  (JSON.parse(value) as ReadonlyArray<StoredEvent>).map(([secondary, index, time, encoded]) => ({
    cursor: { primary, secondary },
    index,
    time,
    interests: [interest],
    fields: () => {
      if (encoded === null) throw new Error("its arguments are not hex")
      return decode(encoded) as Fields
    },
  }))
