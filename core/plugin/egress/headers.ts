import { Schema } from "effect"
import { isBrokenReference } from "../secrets.ts"

/** Headers that frame a request. A config cannot override them. */
const FRAMING = [
  "host",
  "content-length",
  "connection",
  "expect",
  "keep-alive",
  "proxy-connection",
  "te",
  "trailer",
  "transfer-encoding",
  "upgrade",
]

export const HEADER_NAME = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+$/
const VALUE = /^[\t\x20-\x7e\x80-\xff]*$/

/** True for what HTTP allows as a header's value. */
export const isHeaderValue = (value: string): boolean => VALUE.test(value)

/** Why a header of a config is refused, or null. */
const headerProblem = (name: string, value: string, reserved: ReadonlyArray<string>): string | null => {
  if (!HEADER_NAME.test(name)) return "this is not a valid header name; use letters, digits and '-'"
  if ([...FRAMING, ...reserved].includes(name.toLowerCase())) return "blockwatcher sets this header itself; remove it"
  if (isBrokenReference(value)) return "this is not a valid reference; write env:NAME or file:PATH"
  return isHeaderValue(value) ? null : "the value holds characters that HTTP does not allow, such as a line break"
}

/** The request headers in a config. Values may be secret references. `reserved` lists those that the plugin sets. */
export const headersSchema = (reserved: ReadonlyArray<string>) =>
  Schema.Record(Schema.String, Schema.String).check(
    Schema.makeFilter((headers) =>
      Object.entries(headers).flatMap(([name, value]) => {
        const issue = headerProblem(name, value, reserved)
        return issue === null ? [] : [{ path: [name], issue }]
      }),
    ),
  )

const SECONDS = /^\d{1,15}$/
const ANY_SECONDS = /^\d+(\.\d+)?$/
const HTTP_DATE = /^[A-Z][a-z]{2,8}, ?\d/

/**
 * A `Retry-After` header in ms from `now`, or null if it is absent or unreadable. `isLenient` also accepts what HTTP
 * does not allow: fractions of seconds, and any form of date.
 */
export const retryAfterMs = (header: string | undefined, now: number, { isLenient = false } = {}): number | null => {
  const value = header?.trim() ?? ""
  const isSeconds = (isLenient ? ANY_SECONDS : SECONDS).test(value)
  if (!isSeconds && !isLenient && !HTTP_DATE.test(value)) return null
  const ms = isSeconds ? Number(value) * 1_000 : Date.parse(value) - now
  return Number.isFinite(ms) ? Math.max(0, ms) : null
}
