import { createHash } from "node:crypto"
import { Result } from "effect"
import { stringify } from "viem/utils"
import type {
  Cursor,
  Fields,
  FieldValue,
  SourceEvent,
  SourceRecord,
  StoredAnswer,
} from "../../../../core/plugin/index.ts"
import { endOf, FORM, oncePerObject } from "../../../../core/plugin/index.ts"
import type { BlockId } from "../reading/state/block-proof.ts"
import type { Selector } from "../selectors/selector.ts"

/** The key of the records of deferrals. */
export const DEFERRED = "deferred"

/** The events, or the sample, of one monitor in one block, whose reads are put off and which are emitted late. */
export interface Deferral {
  readonly interest: string
  readonly revision: string | null
  /** The cursor of the first event, so that the record commits with the part of the batch that passes it. */
  readonly cursor: Cursor
  readonly hash: string
  /** The number of events. */
  readonly size: number
}

/**
 * The positions in their block of what the audit defers: logs that were omitted, and all logs of a block that an earlier
 * run emitted. Both follow the block's other deferrals.
 */
export const AUDITED = { omitted: endOf(0).secondary - 1, repeated: endOf(0).secondary }

export const blockOf = ({ cursor, hash }: Deferral): BlockId => ({ number: cursor.primary, hash })

export const checksumOf = oncePerObject((selector: Selector) =>
  createHash("sha256").update(stringify(selector)).digest("base64url"),
)

export const recordOf = (deferral: Deferral): SourceRecord => {
  const { interest, revision, cursor, hash, size } = deferral
  return { key: DEFERRED, value: JSON.stringify([interest, revision, hash, cursor.secondary, size]), cursor }
}

export const deferralOf = ({ value, cursor }: SourceRecord): Deferral => {
  const [interest, revision, hash, , size] = JSON.parse(value)
  return { interest, revision, cursor, hash, size }
}

/**
 * The key under which a deferral's events are stored. It includes their position, because a run that resumes inside a
 * block defers the remaining events again, which must not replace the first ones.
 */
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

/**
 * A deferred event as it is stored. `fields` is null if they do not decode. The first event has the checksum of its
 * selector.
 */
type StoredEvent = readonly [secondary: number, index: number, time: number | null, fields: Encoded, checksum?: string]

/**
 * Encodes a deferral's events for the database. They are stored whole, because a second read could miss one or give it
 * another id.
 */
export const encodeEvents = (
  deferral: Deferral,
  selector: Selector,
  events: ReadonlyArray<SourceEvent>,
): StoredAnswer => {
  const stored = events.map(({ cursor, index, time, fields }, i): StoredEvent => {
    const event = [cursor.secondary, index, time, Result.getOrNull(Result.try(() => encode(fields())))] as const
    return i === 0 ? [...event, checksumOf(selector)] : event
  })
  const { cursor, hash } = deferral
  return { primary: cursor.primary, hash, key: eventsKey(deferral), value: JSON.stringify(stored) }
}

export const decodeEvents = ({ interest }: Deferral, { primary, value }: StoredAnswer) => {
  const stored: ReadonlyArray<StoredEvent> = JSON.parse(value)
  const events = stored.map(([secondary, index, time, encoded]): SourceEvent => ({
    cursor: { primary, secondary },
    index,
    time,
    interests: [interest],
    fields: () => {
      if (encoded === null) throw new Error("its arguments are not hex")
      return decode(encoded) as Fields
    },
  }))
  return { events, checksum: stored[0]![4] }
}
