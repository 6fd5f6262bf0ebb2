import { isWithinBounds } from "./exact-integers.ts"
import type { Int } from "./expression.ts"
import { PredicateFailure } from "./failure.ts"
import { MAX_INT_BITS } from "./limits.ts"

const DECIMAL = /^(-?\d{1,255})(?:\.(\d{1,255}))?$/

/** A decimal amount times 10^decimals. Fails rather than rounds. `name` is the function, for messages. */
export const scaleAmount = (name: string, text: string, decimals: Int): bigint => {
  const failure = (reason: string) => new PredicateFailure(`${name}(): ${reason}`)
  const [, whole, written = ""] = DECIMAL.exec(text) ?? []
  if (whole === undefined) throw failure("the text is not a decimal amount such as '1000.5'")
  if (decimals < 0 || decimals > 255) throw failure(`the decimals must be from 0 to 255, but are ${decimals}`)
  const fraction = written.replace(/0+$/, "")
  if (fraction.length > decimals) throw failure(`${text} has more than ${decimals} decimals`)
  const amount = BigInt(whole + fraction.padEnd(Number(decimals), "0"))
  if (!isWithinBounds(amount)) throw failure(`the amount has more than ${MAX_INT_BITS} bits`)
  return amount
}
