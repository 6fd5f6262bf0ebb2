import { createHash } from "node:crypto"
import { Result } from "effect"
import { stringify } from "viem/utils"
import type { Fields, FieldValue, SourceEvent, SourceRecord, StoredAnswer } from "../../../../../core/plugin/index.ts"
import { endOf, FORM, oncePerObject } from "../../../../../core/plugin/index.ts"
import type { BlockId } from "../../reading/state/block-proof.ts"
import type { Selector } from "../../selectors/selector.ts"
import { ANSWERS, type Deferral, RECORDS, type StoredField } from "../../stored.ts"

/** The key of the records of deferrals. */
export const DEFERRED = RECORDS.deferral.key()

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
  return { key: DEFERRED, value: RECORDS.deferral.encode([interest, revision, hash, cursor.secondary, size]), cursor }
}

export const deferralOf = ({ value, cursor }: SourceRecord): Deferral => {
  const [interest, revision, hash, , size] = RECORDS.deferral.decode(value)
  return { interest, revision, cursor, hash, size }
}

/**
 * The key under which a deferral's events are stored. It includes their position, because a run that resumes inside a
 * block defers the remaining events again, which must not replace the first ones.
 */
export const eventsKey = ({ interest, cursor }: Deferral): string =>
  ANSWERS.deferredEvents.key({ interest, position: cursor.secondary })

const encode = (value: FieldValue): StoredField => {
  if (typeof value === "bigint") return { int: String(value) }
  if (typeof value !== "object" || value === null) return value
  if (Array.isArray(value)) return value.map(encode)
  const record = value as Fields & { readonly [FORM]?: string }
  const fields: Array<readonly [string, StoredField]> = []
  // Arguments are getters of their prototype.
  for (const name in record) fields.push([name, encode(record[name]!)])
  return { form: record[FORM], fields }
}

const decode = (value: StoredField): FieldValue => {
  if (typeof value !== "object" || value === null) return value
  if ("int" in value) return BigInt(value.int)
  if (!("fields" in value)) return value.map(decode)
  const record = Object.create(null)
  if (value.form !== undefined) record[FORM] = value.form
  for (const [name, field] of value.fields) record[name] = decode(field)
  return record
}

/**
 * Encodes a deferral's events for the database. They are stored whole, because a second read could miss one or give it
 * another id.
 */
export const encodeEvents = (
  deferral: Deferral,
  selector: Selector,
  events: ReadonlyArray<SourceEvent>,
): StoredAnswer => {
  const stored = events.map(({ cursor, index, time, fields }, i) => {
    const event = [cursor.secondary, index, time, Result.getOrNull(Result.try(() => encode(fields())))] as const
    return i === 0 ? ([...event, checksumOf(selector)] as const) : event
  })
  const { cursor, hash } = deferral
  return { primary: cursor.primary, hash, key: eventsKey(deferral), value: ANSWERS.deferredEvents.encode(stored) }
}

export const decodeEvents = ({ interest }: Deferral, { primary, value }: StoredAnswer) => {
  const stored = ANSWERS.deferredEvents.decode(value)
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
