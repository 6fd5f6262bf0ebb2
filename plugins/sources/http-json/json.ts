import { isTooDeep } from "../../../core/plugin/index.ts"

/** A number whose text a double would not give back, such as `1.50` or `9007199254740993`. */
export class Digits {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

export const isContainer = (value: unknown): value is object =>
  typeof value === "object" && value !== null && !(value instanceof Digits)

/** The exact value of a decimal number such as `12`, `12.0` or `1.5e21`; undefined if it is no integer. */
export const parseInteger = (text: string): bigint | undefined => {
  const parts = /^(-?\d{1,300})(?:\.(\d{1,300}))?(?:e([+-]?\d{1,3}))?$/i.exec(text)
  if (parts === null) return undefined
  const [, whole, fraction = "", exponent = "0"] = parts
  const shift = Number(exponent) - fraction.length
  const digits = BigInt(whole + fraction)
  const scale = 10n ** BigInt(Math.abs(shift))
  if (shift >= 0) return digits * scale
  return digits % scale === 0n ? digits / scale : undefined
}

/**
 * Matches a text that may have a number which needs `Digits`. Only such a text is parsed with a reviver, which is
 * several times slower.
 */
const MAY_HAVE_DIGITS = /(?:^|[:,[])\s*(?:-?(?:[\d.]{16}|[\d.]+e|\d+\.\d*0\b|0\.0{6})|-0(?!\.))/i

const isLarge = (value: number): boolean => Math.abs(value) > Number.MAX_SAFE_INTEGER

const keepDigits = (_: string, value: unknown, context?: { readonly source: string }): unknown =>
  typeof value === "number" && (isLarge(value) || String(value) !== context!.source)
    ? new Digits(context!.source)
    : value

/** Like `JSON.parse`, but no number loses its text. Returns undefined if the value is nested too deep. */
export const parseJson = (text: string): unknown => {
  const value: unknown = JSON.parse(text)
  if (isTooDeep(value)) return undefined
  return MAY_HAVE_DIGITS.test(text) ? JSON.parse(text, keepDigits) : value
}

/** The inverse of `parseJson`. Keys are sorted, so that their order in an answer does not count as a change. */
export const formatJson = (value: unknown): string => {
  if (typeof value === "bigint") return value.toString()
  if (value instanceof Digits) return value.text
  if (!isContainer(value)) return JSON.stringify(value ?? null)
  if (Array.isArray(value)) return `[${value.map(formatJson).join()}]`
  const members = Object.entries(value).map(([key, member]) => `${JSON.stringify(key)}:${formatJson(member)}`)
  return `{${members.toSorted().join()}}`
}

/** A value as release b9a265bb read and remembered it: its numbers are doubles, except integers beyond 2^53. */
export const rounded = (value: unknown): unknown => {
  if (value instanceof Digits) {
    const double = Number(value.text)
    return isLarge(double) ? (parseInteger(value.text) ?? double) : double
  }
  if (!isContainer(value)) return value
  return Array.isArray(value)
    ? value.map(rounded)
    : Object.fromEntries(Object.entries(value).map(([key, member]) => [key, rounded(member)]))
}
