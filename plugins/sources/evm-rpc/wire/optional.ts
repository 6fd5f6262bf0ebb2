// Readers for optional fields of a node's answers. An unreadable value counts as missing and never fails the answer.

const INTEGER = /^(?:0x[0-9a-f]{1,64}|\d{1,78})$/i
const ADDRESS = /^0x[0-9a-f]{40}$/i

/** An integer in hex, in decimal or as a JSON number. A number that JSON has rounded counts as missing. */
export const optionalInteger = (value: unknown): bigint | null => {
  if (typeof value === "string") return INTEGER.test(value) ? BigInt(value) : null
  return typeof value === "number" && Number.isSafeInteger(value) && value >= 0 ? BigInt(value) : null
}

/** The same for a safe integer. */
export const optionalQuantity = (value: unknown): number | null => {
  const number = typeof value === "string" && INTEGER.test(value) ? Number(value) : value
  return typeof number === "number" && Number.isSafeInteger(number) && number >= 0 ? number : null
}

/** 20 bytes, in lower case. */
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
