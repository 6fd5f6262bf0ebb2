import { type FieldValue, instantMs } from "../../../core/plugin/index.ts"
import { evmAddress } from "../../shared/evm-address.ts"
import { formatJson, parseInteger } from "./json.ts"
import type { SelectedField, ValueType } from "./selector.ts"

const ISO_TIME = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?)?$/i

/** The least number that is read as a time in ms instead of seconds. As seconds it is the year 5138, and as ms 1973. */
const LEAST_MS = 1e11

const msOfIso = (text: string): number => {
  const [, date, time = "00:00", zone = "Z"] = ISO_TIME.exec(text) ?? []
  return instantMs(`${date}T${time}${/^[+-]/.test(zone) ? zone : "Z"}`) ?? NaN
}

/** Reads a time that is written in seconds, in ms or in ISO 8601. Returns whole seconds since 1970. */
const timeOf = (text: string): number | undefined => {
  const number = /^(?:\d+(?:\.\d+)?(?:e\+?\d+)?|0x[\da-f]+)$/i.test(text) ? Number(text) : NaN
  const ms = Number.isNaN(number) ? msOfIso(text) : number < LEAST_MS ? number * 1000 : number
  return ms >= 0 && ms < LEAST_MS * 1000 ? Math.floor(ms / 1000) : undefined
}

/** Reads one field of a list's element; undefined if it does not fit. */
export type ReadMember = (element: unknown, field: SelectedField) => FieldValue | undefined

/**
 * Converts a JSON value to a field's type: null if it is absent, and undefined if it does not fit. Numbers may be
 * written as strings.
 */
export const convertField = (raw: unknown, type: ValueType, member: ReadMember): FieldValue | undefined =>
  raw === undefined || raw === null ? null : convert(raw, type, member)

const convert = (value: unknown, type: ValueType, member: ReadMember): FieldValue | undefined => {
  if (type.kind === "list") {
    const items = Array.isArray(value) ? value.map((item) => convert(item, type.items, member)) : undefined
    return items?.every((item) => item !== undefined) === true ? (items as Array<FieldValue>) : undefined
  }
  if (type.kind === "record") {
    const entries = type.fields.map((field) => [field.name, member(value, field)] as const)
    return entries.every(([, one]) => one !== undefined) ? (Object.fromEntries(entries) as FieldValue) : undefined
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
    case "time":
      return timeOf(text.trim())
    default:
      return text
  }
}
