/*
 * The arithmetic and the filters with which templates handle amounts and times. Amounts arrive as text of digits, and
 * are often too large for a float, so the built-in filters would round them or sort them alphabetically.
 *
 * Each function here reads its operands as `Exact` fractions, computes with those, and throws a `Refusal` that says
 * what is wrong if it cannot. `operate` does the arithmetic operators, `NUMBER_FILTERS` and `inOrder` replace built-in
 * filters, and `units` and `date` format a value for people.
 *
 * For example, `"1500000" | units(6)` gives "1.5". Sorting "10" and "9" puts "9" first, although as text it would come
 * last. Only `groupby` still sorts amounts as text, and `pluralize` needs `int` before it.
 */
import * as Predicate from "effect/Predicate"
import { compare, entriesOf, isNumericText, numberOf } from "./compare.ts"
import { abs, calculate, Exact, Refusal } from "./exact.ts"

type Options = ReadonlyMap<string, unknown>

const MAX_REPEATED = 1_000_000

const required = (name: string, value: unknown): Exact => {
  const number = typeof value === "string" ? Exact.parse(value) : numberOf(value)
  if (number !== null) return number
  throw new Refusal(`${name} needs a number, but the value is ${Predicate.isNullish(value) ? "missing" : "not one"}`)
}

const itemsOf = (value: unknown): ReadonlyArray<unknown> => {
  if (value instanceof Exact) throw new Refusal("a number is not a list")
  return typeof value === "string" || Array.isArray(value) ? Array.from(value) : entriesOf(value).map(([key]) => key)
}

/**
 * Applies an arithmetic operator to two values, with exact numbers. On values that are not numbers, `+` joins and `*`
 * repeats.
 */
export const operate = (operator: string, a: unknown, b: unknown): unknown => {
  const x = numberOf(a)
  const y = numberOf(b)
  if (operator === "+" && typeof a === "string" && typeof b === "string") {
    // The sum is text like its operands, so that a name of digits cannot change the type of the result.
    return x === null || y === null ? a + b : calculate(operator, x, y).digits()
  }
  if (x !== null && y !== null) return calculate(operator, x, y)
  if (operator === "+" && Array.isArray(a) && Array.isArray(b)) return [...a, ...b]
  const [times, repeated] = x === null ? [y, a] : [x, b]
  if (operator === "*" && times?.d === 1n && (typeof repeated === "string" || Array.isArray(repeated))) {
    const length = Number(times.n)
    if (length * (repeated.length + 1) > MAX_REPEATED) throw new Refusal("the result of * is too long")
    const copies = Array.from({ length }, () => repeated)
    return typeof repeated === "string" ? copies.join("") : copies.flat()
  }
  throw new Refusal(`${operator} needs two numbers; to join text, write ~`)
}

/** Exact versions of the built-in filters that return a number. */
export const NUMBER_FILTERS: Readonly<Record<string, (value: unknown, argument?: unknown) => Exact>> = {
  int: (value) => {
    const { n, d } = required("int", value ?? 0)
    return new Exact(n / d)
  },
  float: (value) => {
    const { n, d } = required("float", value ?? 0)
    return new Exact(n, d, true)
  },
  abs: (value) => {
    const { n, d, isFloat } = required("abs", value)
    return new Exact(abs(n), d, isFloat)
  },
  round: (value, argument = 0) => {
    const places = argument instanceof Map ? argument.get("precision") : argument
    const number = required("round", value)
    return number.isFloat ? number.round(required("round", places).toDouble()) : number
  },
  sum: (value, argument) => {
    if (argument !== undefined) throw new Refusal("sum takes no arguments; write map(attribute=…) | sum")
    return itemsOf(value).reduce<Exact>(
      (total, item) => calculate("+", total, required("sum", item ?? 0)),
      new Exact(0n),
    )
  },
}

/** The items that an ordering filter sorts, each with its key. */
const keyed = (name: string, value: unknown, options: Options = new Map()) => {
  const path = name === "dictsort" ? (options.get("by") === "value" ? "1" : "0") : options.get("attribute")
  const steps = typeof path === "string" ? path.split(".") : []
  const ignoresCase = name.endsWith("sort") && options.get("case_sensitive") !== true
  return (name === "dictsort" ? entriesOf(value) : itemsOf(value)).map((item) => {
    const key = steps.reduce<unknown>((at, step) => entriesOf(at).find(([field]) => field === step)?.[1], item)
    return { item, key: ignoresCase && typeof key === "string" ? key.toLowerCase() : key }
  })
}

export const ORDER_FILTERS: ReadonlySet<string> = new Set(["sort", "dictsort", "min", "max"])

/** Whether the built-in filter would put amounts in the order of their text, or compare integers with floats, which can crash it. */
export const ordersAmounts = (name: string, value: unknown, options?: Options): boolean => {
  const keys = keyed(name, value, options).map(({ key }) => key)
  const kinds = new Set(keys.filter((key) => key instanceof Exact).map(({ isFloat }) => isFloat))
  if (kinds.size > 1) return true
  return keys.flat().some(isNumericText) && keys.every((key) => typeof key !== "string" || isNumericText(key))
}

/** Applies the filter `name`, which is one of the `ORDER_FILTERS`, and orders numeric text by its value. */
export const inOrder = (name: string, value: unknown, options?: Options): unknown => {
  if (options !== undefined && !name.endsWith("sort")) {
    throw new Refusal(`${name} takes no arguments; write map(attribute=…) | ${name}`)
  }
  const direction = options?.get("reverse") === true ? -1 : 1
  const items = keyed(name, value, options)
    .map(({ item, key }) => ({ item, key: numberOf(key) ?? key }))
    .toSorted((a, b) => direction * compare(a.key, b.key))
    .map(({ item }) => item)
  return name === "min" ? items[0] : name === "max" ? items.at(-1) : items
}

/** An amount divided by 10^decimals, as text without trailing zeros. */
export const units = (value: unknown, decimals: unknown, ...rest: ReadonlyArray<unknown>): string | null => {
  const places = numberOf(decimals)
  if (places === null || places.d !== 1n || places.n < 0n || places.n > 255n || rest.length > 0) {
    throw new Refusal("units takes the token's decimals, from 0 to 255, as in units(18)")
  }
  const { n, d } = required("units", value)
  return new Exact(n, d * 10n ** places.n).digits()
}

const LAST_SECOND = 253_402_300_799
/** Where each field is in an ISO 8601 time. */
const DATE_FIELDS: Readonly<Record<string, readonly [number, number]>> = {
  Y: [0, 4],
  m: [5, 7],
  d: [8, 10],
  H: [11, 13],
  M: [14, 16],
  S: [17, 19],
  F: [0, 10],
  T: [11, 19],
}

/** Formats seconds since 1970 in UTC. A missing time or a deadline of 2^256 - 1 must not make the delivery fail. */
export const date = (value: unknown, format: unknown = "%FT%TZ", ...rest: ReadonlyArray<unknown>): string => {
  if (typeof format !== "string" || rest.length > 0) throw new Refusal("date takes one format, as in date('%F %H:%M')")
  if (Predicate.isNullish(value)) return ""
  const seconds = required("date", value).toDouble()
  if (seconds < 0 || seconds > LAST_SECOND) return String(value)
  const iso = new Date(seconds * 1_000).toISOString()
  return format.replace(/%(.?)/g, (_, letter: string) => {
    const field = DATE_FIELDS[letter]
    if (field !== undefined) return iso.slice(...field)
    if (letter === "%") return letter
    throw new Refusal(`date does not know %${letter}; there are %${Object.keys(DATE_FIELDS).join(", %")}`)
  })
}
