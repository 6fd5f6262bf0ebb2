/* Reads the single values of a test exactly, or not at all. */
import { hash } from "node:crypto"
import {
  type AddressFormat,
  addressFault,
  type FieldType,
  type FieldValue,
  type ScalarKind,
} from "../../model/fields.ts"

export type ScalarType = Extract<FieldType, { readonly kind: ScalarKind }>

/** A value that was read, or its fault, which continues a sentence that begins with the value. */
export type ReadValue = { readonly value: FieldValue } | { readonly fault: string }

const DECIMAL = /^([-+]?\d{1,400})(?:\.(\d{0,400}))?(?:e\+?(\d{1,3}))?$/i

/** Reads a whole number exactly, also from `1_000`, `0xff` and `1.5e18`. Returns null for anything else. */
const integerOf = (written: unknown): bigint | null => {
  if (typeof written === "bigint" || Number.isSafeInteger(written)) return BigInt(written as number)
  if (typeof written !== "string") return null
  const text = written.trim().replaceAll(/(?<=\d)_(?=\d)/g, "")
  if (/^0x[\da-f]{1,400}$/i.test(text)) return BigInt(text)
  const [, whole, fraction = "", exponent] = DECIMAL.exec(text) ?? []
  // Much of the world reads 1.000 as a thousand.
  if (whole === undefined || (fraction.length === 3 && exponent === undefined)) return null
  const scaled = BigInt(whole + fraction) * 10n ** BigInt(exponent ?? 0)
  const divisor = 10n ** BigInt(fraction.length)
  return scaled % divisor === 0n ? scaled / divisor : null
}

const readInteger = ({ kind, width }: ScalarType, written: unknown): ReadValue => {
  if (Number.isInteger(written) && !Number.isSafeInteger(written))
    return { fault: "may have lost digits; write so large a number in quotes" }
  const value = integerOf(written)
  if (value === null)
    return { fault: "is not a whole number; write an amount in its smallest unit, such as 1500000 or 1.5e6" }
  if (kind === "number")
    return Number.isSafeInteger(Number(value)) ? { value: Number(value) } : { fault: "is too large" }
  if (width === undefined || (width.signed ? BigInt.asIntN : BigInt.asUintN)(width.bits, value) === value)
    return { value }
  return { fault: `does not fit ${width.signed ? "a signed" : "an unsigned"} integer of ${width.bits} bits` }
}

export const readScalar = (type: ScalarType, written: unknown, address: AddressFormat): ReadValue => {
  const text = typeof written === "object" ? "" : String(written).trim()
  switch (type.kind) {
    case "int":
    case "number":
      return readInteger(type, written)
    case "double":
      return text !== "" && Number.isFinite(Number(text)) ? { value: Number(text) } : { fault: "is not a number" }
    case "bool":
      return /^(true|false)$/i.test(text) ? { value: /^t/i.test(text) } : { fault: "is neither true nor false" }
    case "string":
      if (typeof written === "string" || Number.isSafeInteger(written)) return { value: String(written) }
      return { fault: "is not a text; put it in quotes" }
    case "bytes": {
      const digits = type.width && type.width.bits / 4
      const fits =
        /^0x[\da-f]*$/i.test(text) && (digits === undefined ? text.length % 2 === 0 : text.length === 2 + digits)
      return fits
        ? { value: text.toLowerCase() }
        : { fault: `is not 0x and ${digits ?? "an even number of"} hex digits` }
    }
    case "address": {
      const value = text === "" ? null : address.parse(text)
      return value === null ? { fault: addressFault(address, text) ?? "is not an address" } : { value }
    }
  }
}

/** The default of a required field; null if the source accepts no made-up address. */
export const blankOf = ({ kind, width }: ScalarType, path: string, address: AddressFormat): FieldValue => {
  // Each field gets its own, so that no default is a payment to oneself.
  if (kind === "address") return address.parse(`0x${hash("sha1", path)}`)
  if (kind === "bytes") return `0x${"0".repeat((width?.bits ?? 0) / 4)}`
  return { int: 0n, number: 0, double: 0, bool: false, string: "" }[kind]
}
