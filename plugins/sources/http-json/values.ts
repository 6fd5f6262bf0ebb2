import type { FieldType, FieldValue } from "../../../core/plugin/index.ts"
import { evmAddress } from "../../shared/evm-address.ts"
import { formatJson, parseInteger } from "./json.ts"

/** Converts a JSON value to a field's type; undefined if it does not fit. Numbers may be written as strings. */
export const convert = (value: unknown, type: FieldType): FieldValue | undefined => {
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
