import * as Predicate from "effect/Predicate"
import { calculate, Exact, Refusal } from "./exact.ts"
import { restore } from "./marks.ts"

/** Whether a value is a number as text, as amounts, results of `units` and numbers too large for the engine are. */
export const isNumericText = (value: unknown): value is string =>
  typeof value === "string" && /^-?(?:0|[1-9]\d{0,1232})(?:\.\d{1,1232})?$/.test(value)

/** The number that a value stands for, or null. */
export const numberOf = (value: unknown): Exact | null => {
  if (value instanceof Exact) return value
  if (typeof value === "bigint" || typeof value === "boolean") return new Exact(BigInt(value))
  return typeof value === "number" || isNumericText(value) ? Exact.parse(`${value}`) : null
}

/** The entries of a map. The engine passes one as a `Map`, and one that came through JSON is an object. */
export const entriesOf = (value: unknown): ReadonlyArray<readonly [unknown, unknown]> =>
  value instanceof Map ? [...value] : Object.entries(value ?? {})

/** MiniJinja's order of types, with numeric text among the numbers. */
const rank = (value: unknown): number => {
  if (Predicate.isNullish(value)) return 0
  if (typeof value === "string") return isNumericText(value) ? 1 : 2
  if (typeof value !== "object" || value instanceof Exact) return 1
  return Array.isArray(value) ? 3 : 4
}

const compareText = (a: string, b: string): number => Buffer.compare(Buffer.from(restore(a)), Buffer.from(restore(b)))

/**
 * Compares any two values of a template in a total order. The result is negative, zero or positive. Numeric text is
 * compared as a number.
 */
export const compare = (a: unknown, b: unknown): number => {
  const x = numberOf(a)
  const y = numberOf(b)
  if (x !== null && y !== null) return x.compare(y)
  if (rank(a) !== rank(b) || rank(a) === 0) return rank(a) - rank(b)
  if (typeof a === "string" && typeof b === "string") return compareText(a, b)
  if (!Array.isArray(a) || !Array.isArray(b)) return compare(entriesOf(a), entriesOf(b))
  const orders = a.slice(0, b.length).map((item, index) => compare(item, b[index]))
  return orders.find((found) => found !== 0) ?? a.length - b.length
}

const equals = (a: unknown, b: unknown): boolean =>
  typeof a === "string" && typeof b === "string" ? restore(a) === restore(b) : compare(a, b) === 0

const order = (a: unknown, b: unknown): number => {
  if (Math.min(rank(a), rank(b)) !== 1 || rank(a) === rank(b)) return compare(a, b)
  if (typeof a === "string" && typeof b === "string") return compareText(a, b)
  throw new Refusal("a number is compared with a value that is not a number")
}

const contains = (item: unknown, container: unknown): boolean =>
  typeof container === "string"
    ? restore(container).includes(restore(String(item ?? "")))
    : (Array.isArray(container) ? container : entriesOf(container).map(([key]) => key)).some((one) => equals(one, item))

const leaves = (rest: bigint, a: unknown, b: unknown): boolean => {
  const x = numberOf(a)
  const y = numberOf(b)
  return x !== null && y !== null && calculate("%", x, y).compare(new Exact(rest)) === 0
}

/** Replacements for built-in tests, with all their names. Comparison operators are rewritten to these. */
export const TESTS: ReadonlyArray<readonly [ReadonlyArray<string>, (a: unknown, b: unknown) => boolean]> = [
  [["eq", "==", "equalto"], equals],
  [["ne", "!="], (a, b) => !equals(a, b)],
  [["lt", "<", "lessthan"], (a, b) => order(a, b) < 0],
  [["le", "<="], (a, b) => order(a, b) <= 0],
  [["gt", ">", "greaterthan"], (a, b) => order(a, b) > 0],
  [["ge", ">="], (a, b) => order(a, b) >= 0],
  [["in"], contains],
  [["odd"], (a) => leaves(1n, a, 2n)],
  [["even"], (a) => leaves(0n, a, 2n)],
  [["divisibleby"], (a, b) => leaves(0n, a, b)],
]
