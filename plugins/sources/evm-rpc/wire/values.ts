import { MalformedAnswer, UnexpectedResult } from "../../../shared/json-rpc/index.ts"

export { MalformedAnswer, UnexpectedResult }

/** The value of each hex digit by its character code, and `NO_DIGIT` for all else. Logs are checked a digit at a time. */
const DIGITS = new Uint8Array(256).fill(255)
const NO_DIGIT = 255
for (const [value, digit] of [..."0123456789abcdef"].entries()) {
  DIGITS[digit.charCodeAt(0)] = value
  DIGITS[digit.toUpperCase().charCodeAt(0)] = value
}

const digitAt = (text: string, i: number): number => DIGITS[text.charCodeAt(i)] ?? NO_DIGIT

const isHex = (text: string): boolean => text.startsWith("0x") && areDigits(text, 2)

/** Whether all characters from `start` on are hex digits. */
export const areDigits = (text: string, start = 0): boolean => {
  for (let i = start; i < text.length; i++) if (digitAt(text, i) === NO_DIGIT) return false
  return true
}

/** Lengths in characters, including `0x`. */
export const HASH_LENGTH = 66
const ADDRESS_LENGTH = 42

export const ZERO_ADDRESS = `0x${"0".repeat(40)}`

export const show = (value: unknown): string => {
  const text = JSON.stringify(value) ?? "nothing"
  // The start of a word may be too little of a secret to be masked.
  return text.length > 80 ? `${text.slice(0, 80).replace(/(?<=[\s"=:/])[^\s"=:/]{1,15}$/, "")}…` : text
}

/** Reads a hex quantity as a safe integer. Leading zeros are accepted. */
export const readQuantity = (value: unknown, what: string): number => {
  if (typeof value === "string" && value.length > 2 && value.startsWith("0x")) {
    let number = 0
    for (let i = 2; i < value.length; i++) {
      const digit = digitAt(value, i)
      number = digit === NO_DIGIT ? Number.NaN : number * 16 + digit
    }
    if (Number.isSafeInteger(number)) return number
  }
  throw new MalformedAnswer(`${what} should be a hex quantity, but is ${show(value)}`)
}

export const toQuantity = (number: number): string => `0x${number.toString(16)}`

/** Reads a hash of 32 bytes, in lower case. */
export const readHash = (value: unknown, what: string): string => {
  if (typeof value === "string" && value.length === HASH_LENGTH && isHex(value)) return value.toLowerCase()
  throw new MalformedAnswer(`${what} should be a hash of 32 bytes, but is ${show(value)}`)
}

/** Reads an address of 20 bytes, in lower case. Throws `MalformedAnswer`. */
export const readAddress = (value: unknown, what: string): string => {
  if (typeof value === "string" && value.length === ADDRESS_LENGTH && isHex(value)) return value.toLowerCase()
  throw new MalformedAnswer(`${what} should be an address of 20 bytes, but is ${show(value)}`)
}

/** Whether the value is 32 bytes of hex, in either case. */
export const isWordHex = (value: unknown): value is string =>
  typeof value === "string" && value.length === HASH_LENGTH && isHex(value)

export const readObject = (value: unknown, what: string): Readonly<Record<string, unknown>> => {
  if (typeof value === "object" && value !== null && !Array.isArray(value))
    return value as Readonly<Record<string, unknown>>
  throw new UnexpectedResult(`${what} should be an object, but is`, show(value))
}

// Readers for optional fields of a node's answers. An unreadable value counts as missing and never fails the answer.

const INTEGER = /^(?:0x[0-9a-f]{1,64}|\d{1,78})$/i
const ADDRESS = /^0x[0-9a-f]{40}$/i

/** An integer in hex, in decimal or as a JSON number. A number that JSON has rounded counts as missing. */
export const optionalInteger = (value: unknown): bigint | null => {
  if (typeof value === "string") return INTEGER.test(value) ? BigInt(value) : null
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0 ? BigInt(value) : null
}

/** Reads a safe integer that is not negative, in hex, in decimal or as a JSON number; null for any other value. */
export const optionalQuantity = (value: unknown): number | null => {
  const number = typeof value === "string" && INTEGER.test(value) ? Number(value) : value
  return typeof number === "number" && Number.isSafeInteger(number) && number >= 0 ? number : null
}

/** Reads an address in lower case; null if the value is no address. */
export const optionalAddress = (value: unknown): string | null =>
  typeof value === "string" && ADDRESS.test(value) ? value.toLowerCase() : null

/** The year 5138 in seconds and 1973 in milliseconds, so the size of a timestamp shows its unit. */
const MAX_SECONDS = 100_000_000_000n
const UNITS_PER_SECOND = [1n, 1_000n, 1_000_000n, 1_000_000_000n]

/** Whole seconds since 1970, from a timestamp in seconds, milliseconds, microseconds or nanoseconds. */
export const optionalTimestamp = (value: unknown): number | null => {
  // The usual case needs no bigint.
  const seconds = optionalQuantity(value)
  if (seconds !== null && seconds < MAX_SECONDS) return seconds
  const time =
    typeof value === "number" && Number.isFinite(value) && value >= 0
      ? BigInt(Math.floor(value))
      : optionalInteger(value)
  if (time === null) return null
  const unit = UNITS_PER_SECOND.find((perSecond) => time < MAX_SECONDS * perSecond)
  return unit === undefined ? null : Number(time / unit)
}
