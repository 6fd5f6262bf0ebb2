import { hash } from "node:crypto"
import type {
  Cursor,
  Decoding,
  Fields,
  FieldType,
  FieldValue,
  Interest,
  SourceEvent,
} from "../../../core/plugin/index.ts"
import { evmAddress } from "../../shared/evm-address.ts"
import type { Element } from "./elements.ts"
import { formatJson, parseInteger, parseJson, rounded } from "./json.ts"
import type { Entry, Memory } from "./memory.ts"
import { valueAt } from "./path.ts"
import { selectedFields, type Selector } from "./selector.ts"

/** Converts a JSON value to a field's type; undefined if it does not fit. Numbers may be written as strings. */
const convert = (value: unknown, type: FieldType): FieldValue | undefined => {
  if (type.kind === "list") {
    const items = Array.isArray(value) ? value.map((item) => convert(item, type.items)) : undefined
    return items?.every((item) => item !== undefined) === true ? (items as Array<FieldValue>) : undefined
  }
  const text = typeof value === "string" ? value : formatJson(value)
  switch (type.kind) {
    case "int":
      // Such a number has a fraction, or had one before it was rounded.
      if (typeof value === "number" && !Number.isSafeInteger(value)) return undefined
      return /^0x[0-9a-f]{1,240}$/i.test(text) ? BigInt(text) : parseInteger(text)
    case "double":
      return text.trim() !== "" && Number.isFinite(Number(text)) ? Number(text) : undefined
    case "bool":
      return typeof value === "boolean" ? value : undefined
    case "bytes":
      return text.length % 2 === 0 && /^0x[0-9a-f]*$/i.test(text) ? text.toLowerCase() : undefined
    case "address":
      return evmAddress.parse(text.toLowerCase()) ?? undefined
    default:
      return text
  }
}

const digest = (text: string, length: number): string => hash("sha256", text, "base64url").slice(0, length)

/** Marks what was remembered with the digits as sent. Anything else is compared after rounding, so an upgrade changes nothing. */
const EXACT = "exact,"

const timestampOf = ({ primary }: Cursor): number => Math.floor(primary / 1000)

/** Turns one answer into the events of one monitor. */
export const makeEventReader = ({ id: monitor, selector }: Interest<Selector>, memory: Memory) => {
  // A field is remembered by its path and type, so editing a selector keeps what is known about its other fields.
  const selected = selectedFields(selector).map((field) => ({
    ...field,
    tag: digest(formatJson([field.path, field.type]), 8),
  }))
  const problems = new Map<string, string | null>()
  const keyOf = (...id: ReadonlyArray<string>) => digest(formatJson([monitor, ...id]), 22)

  const read = (json: unknown) =>
    selected.map(({ name, path, type, tag }) => {
      const raw = valueAt(json, path)
      const value = raw === undefined || raw === null ? null : convert(raw, type)
      if (raw !== null && problems.get(name) !== null) {
        const problem = raw === undefined ? "was not found; check the path" : "does not fit the type"
        problems.set(
          name,
          value === null || value === undefined ? `fields.${name}: ${JSON.stringify(path)} ${problem}` : null,
        )
      }
      const roundedRaw = rounded(raw)
      const roundedValue = roundedRaw === raw ? value : convert(roundedRaw, type)
      return {
        name,
        tag,
        value: value ?? null,
        isInvalid: value === undefined,
        text: formatJson(value ?? raw),
        roundedText: formatJson(roundedValue ?? roundedRaw),
      }
    })

  const event = (cursor: Cursor, values: ReturnType<typeof read>, rest: Fields): SourceEvent => ({
    cursor,
    index: 0,
    interests: [monitor],
    time: cursor.primary,
    fields: () => ({
      ...rest,
      fields: Object.fromEntries(values.map(({ name, value }) => [name, value])),
      invalid: values.filter(({ isInvalid }) => isInvalid).map(({ name }) => name),
      timestamp: timestampOf(cursor),
    }),
  })

  /** Removes and returns what is remembered under an id that was rounded. */
  const takeRounded = (roundedId: string): string | undefined => {
    const key = keyOf(roundedId)
    const text = memory.get(key)?.text
    if (text?.startsWith(EXACT) === true) return undefined
    memory.delete(key)
    return text
  }

  /** Null if the element is known and unchanged. Only hashes are remembered, because there can be many elements. */
  const element = ({ id, json, roundedId }: Element, cursor: Cursor): SourceEvent | null => {
    const key = keyOf(id)
    const values = read(json)
    // A mark begins with the rounded one, which is what earlier releases look for after a downgrade.
    const marks = values.map(({ tag, text, roundedText }) => {
      const mark = `${tag}:${digest(roundedText, 16)}`
      return { rounded: mark, exact: `${mark}${text === roundedText ? "" : digest(text, 16)},` }
    })
    const before = memory.get(key)?.text ?? (roundedId === undefined ? undefined : takeRounded(roundedId))
    memory.setListed(key, { text: EXACT + marks.map(({ exact }) => exact).join(""), cursor })
    if (before === undefined) return event(cursor, values, { kind: "new", id, changed: [], previous: null })
    const form = before.startsWith(EXACT) ? "exact" : "rounded"
    const changed = values
      .filter(({ tag }, i) => before.includes(`${tag}:`) && !before.includes(marks[i]![form]))
      .map(({ name }) => name)
    return changed.length === 0 ? null : event(cursor, values, { kind: "changed", id, changed, previous: null })
  }

  const storedSample = ({ text, cursor }: Entry, current: ReturnType<typeof read>) => {
    const stored = parseJson(Buffer.from(text, "base64").toString())
    const fields = selected.map(({ name, tag, type }, i) => {
      const raw = valueAt(stored, tag) ?? null
      const value = raw === null ? null : (convert(raw, type) ?? null)
      const isSame = valueAt(stored, EXACT) === undefined && formatJson(value) === current[i]!.roundedText
      return [name, isSame ? current[i]!.value : value] as const
    })
    return { fields: Object.fromEntries(fields), timestamp: timestampOf(cursor) }
  }

  const sample = (json: unknown, cursor: Cursor): SourceEvent => {
    const key = keyOf()
    const values = read(json)
    const before = memory.get(key)
    const previous = before === undefined ? null : storedSample(before, values)
    // An error message with status 200 has none of the fields. It must not become `previous`.
    if (values.some(({ value }) => value !== null) && !values.some(({ isInvalid }) => isInvalid)) {
      const stored = formatJson(Object.fromEntries([[EXACT, true], ...values.map(({ tag, value }) => [tag, value])]))
      memory.set(key, { text: Buffer.from(stored).toString("base64"), cursor })
    }
    const changed = values
      .filter(({ name, value }) => previous !== null && formatJson(previous.fields[name]) !== formatJson(value))
      .map(({ name }) => name)
    return { ...event(cursor, values, { kind: "sample", id: null, changed, previous }), sample: true }
  }

  const decoding = (): ReadonlyArray<Decoding> =>
    Array.from(problems, ([subject, problem]) => ({ interest: monitor, subject, problem }))

  return { element, sample, decoding }
}
