import { hash } from "node:crypto"
import type { Cursor, Decoding, Fields, Interest, SourceEvent } from "../../../core/plugin/index.ts"
import type { Element } from "./elements.ts"
import { formatJson, parseJson, rounded } from "./json.ts"
import type { Entry, Memory } from "./memory.ts"
import { isMissing, keysOf, type Path, valueAt } from "./path.ts"
import { type SelectedField, selectedFields, type Selector } from "./selector.ts"
import { convertField, type ReadMember } from "./values.ts"

const atPath: ReadMember = (json, { path, type }) => convertField(valueAt(json, path), type, atPath)

/** Reads a member by its name instead of its path, which is how a stored sample holds the members of its lists. */
const atName: ReadMember = (json, { name, type }) => convertField(valueAt(json, [name]), type, atName)

/** Whether a path with `*` gave an empty list, which does not show whether the path is right. */
const collectsNothing = (path: Path, value: unknown): boolean =>
  Array.isArray(value) && value.length === 0 && keysOf(path).includes("*")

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

  /** Reads a field from JSON, and notes whether it has ever been readable. */
  const readField = (json: unknown, { name, path, type }: SelectedField, prefix = "") => {
    const subject = prefix + name
    const raw = valueAt(json, path)
    const member: ReadMember = (element, field) => readField(element, field, `${subject}.fields.`).value
    const value = convertField(raw, type, member)
    if (problems.get(subject) !== null) {
      const note = (problem: string) => problems.set(subject, `fields.${subject}: ${JSON.stringify(path)} ${problem}`)
      if (isMissing(json, path)) note("was not found; check the path")
      else if (value === undefined) note("does not fit the type")
      else if (value !== null && !collectsNothing(path, value)) problems.set(subject, null)
    }
    return { raw, value }
  }

  const read = (json: unknown) =>
    selected.map((field) => {
      const { name, type, tag } = field
      const { raw, value } = readField(json, field)
      const roundedRaw = rounded(raw)
      const roundedValue = roundedRaw === raw ? value : convertField(roundedRaw, type, atPath)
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

  /**
   * The event for an element, or null if it is known and unchanged. Only hashes are remembered, because there can be
   * many elements.
   */
  const element = ({ id, json, roundedId }: Element, cursor: Cursor): SourceEvent | null => {
    const key = keyOf(id)
    const values = read(json)
    // Release b9a265bb stored only the rounded mark. Stored exact marks begin with it.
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
    const stored = parseJson(Buffer.from(Uint8Array.fromBase64(text)).toString())
    const fields = selected.map(({ name, tag, type }, i) => {
      const value = convertField(valueAt(stored, tag), type, atName) ?? null
      const isSame = valueAt(stored, EXACT) === undefined && formatJson(value) === current[i]!.roundedText
      return [name, isSame ? current[i]!.value : value] as const
    })
    return { fields: Object.fromEntries(fields), timestamp: timestampOf(cursor) }
  }

  const sample = (json: unknown, cursor: Cursor): SourceEvent => {
    const key = keyOf()
    const values = read(json)
    const previous = memory.decode(key, (entry) => storedSample(entry, values))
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
