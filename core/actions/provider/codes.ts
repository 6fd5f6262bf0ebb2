/* Knows the error codes with which providers say something other than their status suggests. */
import type { Field } from "../model/error-fields.ts"

const hasCode = (fields: ReadonlyArray<Field>, ...codes: ReadonlyArray<unknown>): boolean =>
  fields.some(([name, value]) => ["code", "type", "errorType"].includes(name) && codes.includes(value))

/**
 * Whether another request has used the key, or still does. That request may have paid, although Stripe says so with a
 * 400 or 409, and Coinbase's CDP with a 422.
 */
export const isKeyInUse = (fields: ReadonlyArray<Field>): boolean =>
  hasCode(fields, "idempotency_error", "idempotency_key_in_use")

/** Whether an error is a rate limit, which old versions of Stripe's API report with a 400. */
export const isRateLimit = (fields: ReadonlyArray<Field>): boolean => hasCode(fields, "rate_limit")
