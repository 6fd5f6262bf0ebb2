import { hash } from "node:crypto"
import type { Cursor } from "../../../core/model/cursor.ts"
import type { Fields } from "../../../core/model/fields.ts"
import type { Decoding, Interest, SourceEvent } from "../../../core/plugin/source.ts"
import { formatJson, parseJson, valueAt } from "./json.ts"
import type { Entry, Memory } from "./memory.ts"
import { selectedFields, type Selector } from "./selector.ts"
import { convert } from "./values.ts"

const digest = (value: unknown, length: number): string =>
  hash("sha256", formatJson(value), "base64url").slice(0, length)

const timestampOf = ({ primary }: Cursor): number => Math.floor(primary / 1000)

/** Turns one answer into the events of one monitor. */
export const makeEventReader = ({ id: monitor, selector }: Interest<Selector>, memory: Memory) => {
  // A field is remembered by its path and type, so editing a selector keeps what is known about its other fields.
  const selected = selectedFields(selector).map((field) => ({ ...field, tag: digest([field.path, field.type], 8) }))
  const problems = new Map<string, string | null>()

  const read = (json: unknown) =>
    selected.map(({ name, path, type, tag }) => {
      const raw = valueAt(json, path)
      const value = raw === undefined || raw === null ? null : convert(raw, type)
      if (raw !== null && problems.get(name) !== null) {
        const problem = raw === undefined ? "was not found; check the path" : "does not fit the type"
        problems.set(name, value === null || value === undefined ? `fields.${name}: "${path}" ${problem}` : null)
      }
      return { name, tag, value: value ?? null, isInvalid: value === undefined, compared: value ?? raw }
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

  /** Null if the element is known and unchanged. Only hashes are remembered, because there can be many elements. */
  const element = (id: string, json: unknown, cursor: Cursor): SourceEvent | null => {
    const key = digest([monitor, id], 22)
    const values = read(json)
    const marks = values.map(({ tag, compared }) => `${tag}:${digest(compared, 16)}`)
    const before = memory.get(key)?.text
    memory.setListed(key, { text: marks.join(), cursor })
    if (before === undefined) return event(cursor, values, { kind: "new", id, changed: [], previous: null })
    const changed = values
      .filter(({ tag }, i) => before.includes(`${tag}:`) && !before.includes(marks[i]!))
      .map(({ name }) => name)
    return changed.length === 0 ? null : event(cursor, values, { kind: "changed", id, changed, previous: null })
  }

  const storedSample = ({ text, cursor }: Entry) => {
    const stored = parseJson(Buffer.from(text, "base64").toString())
    const fields = selected.map(({ name, tag, type }) => {
      const value = valueAt(stored, tag) ?? null
      return [name, value === null ? null : (convert(value, type) ?? null)] as const
    })
    return { fields: Object.fromEntries(fields), timestamp: timestampOf(cursor) }
  }

  const sample = (json: unknown, cursor: Cursor): SourceEvent => {
    const key = digest([monitor], 22)
    const values = read(json)
    const before = memory.get(key)
    const previous = before === undefined ? null : storedSample(before)
    // An error message with status 200 has none of the fields. It must not become `previous`.
    if (values.some(({ value }) => value !== null) && !values.some(({ isInvalid }) => isInvalid)) {
      const stored = formatJson(Object.fromEntries(values.map(({ tag, value }) => [tag, value])))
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
