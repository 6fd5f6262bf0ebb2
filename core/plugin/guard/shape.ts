/*
 * Checks of what plugins return. Unlike a Schema they copy nothing, and they accept the getters and methods of class
 * instances. Their messages quote no text, which may be a secret.
 */
import { isAsyncFunction } from "node:util/types"
import { Effect, Predicate } from "effect"
import type { Problem } from "../../model/problem.ts"

/** A plugin has returned or passed something that its contract does not allow. */
export class WrongResult extends TypeError {
  override readonly name = "WrongResult"
}

interface Mismatch {
  readonly path: ReadonlyArray<string | number>
  readonly expected: string
  readonly found: unknown
}

/** A check of a value, which returns null if the value fits. */
export type Shape = (value: unknown) => Mismatch | null

export const shape =
  (expected: string, fits: (value: any) => boolean): Shape =>
  (found) =>
    fits(found) ? null : { path: [], expected, found }

export const isThenable = (value: any): value is PromiseLike<unknown> => typeof value?.then === "function"

/** Ignores the rejection of a value that is a promise. Unhandled, it would end the process. */
export const ignoreRejection = (value: unknown): void => {
  if (value instanceof Promise) value.catch(() => {})
}

export const anything: Shape = () => null
export const text = shape("a string", Predicate.isString)
export const integer = shape("a whole number", Number.isSafeInteger)
export const finite = shape("a number", Number.isFinite)
export const callable = shape("a function", Predicate.isFunction)
export const object = shape("an object", (value) => typeof value === "object" && value !== null && !isThenable(value))

export const oneOf = (...values: ReadonlyArray<string>): Shape =>
  shape(`one of ${values.join(", ")}`, (value) => values.includes(value))

/** Lets a value be null, undefined or false, as in `isOn && value`. */
export const optional =
  (inner: Shape): Shape =>
  (value) =>
    value == null || value === false ? null : inner(value)

const at = (key: string | number, mismatch: Mismatch): Mismatch => ({ ...mismatch, path: [key, ...mismatch.path] })

/** The shape of an object with these members. Other keys are allowed. */
export const struct = (members: Readonly<Record<string, Shape>>): Shape => {
  const entries = Object.entries(members).map(([key, member]) => ({ key, member }))
  return (value: any) => {
    const whole = object(value)
    if (whole !== null) return whole
    for (const { key, member } of entries) {
      const mismatch = member(value[key])
      if (mismatch !== null) return at(key, mismatch)
    }
    return null
  }
}

export const listOf =
  (item: Shape): Shape =>
  (found) => {
    if (!Array.isArray(found)) return { path: [], expected: "an array", found }
    for (let i = 0; i < found.length; i++) {
      const mismatch = item(found[i])
      if (mismatch !== null) return at(i, mismatch)
    }
    return null
  }

const amongEntries = (entries: Iterable<readonly [unknown, unknown]>, item: Shape): Mismatch | null => {
  for (const [key, value] of entries) {
    const mismatch = item(value)
    if (mismatch !== null) return at(String(key), mismatch)
  }
  return null
}

export const recordOf =
  (item: Shape): Shape =>
  (value) =>
    object(value) ?? amongEntries(Object.entries(value as object), item)

export const mapOf =
  (item: Shape): Shape =>
  (found: any) =>
    typeof found?.get === "function" ? amongEntries(found, item) : { path: [], expected: "a Map", found }

/** An object whose `key` says which shape it has. */
export const variants = (key: string, shapes: Readonly<Record<string, Shape>>): Shape => {
  const tagged = struct({ [key]: oneOf(...Object.keys(shapes)) })
  return (value: any) => tagged(value) ?? shapes[value[key]]!(value)
}

export const texts = listOf(text)
export const problems = listOf(struct({ path: optional(text), message: text }))

const kindOf = (value: unknown): string => {
  if (value == null || typeof value === "number" || typeof value === "boolean") return String(value)
  if (Effect.isEffect(value)) return "an Effect"
  if (isThenable(value)) return "a promise"
  if (typeof value !== "object") return `a ${typeof value}`
  return Array.isArray(value) ? "an array" : "an object"
}

/**
 * Returns a value that fits, and otherwise throws `WrongResult`.
 *
 * @param subject such as `the result of start`
 */
export const checked = <A>(subject: string, expected: Shape, value: A): A => {
  const mismatch = expected(value)
  if (mismatch === null) return value
  ignoreRejection(mismatch.found)
  const part = mismatch.path.length === 0 ? subject : `${mismatch.path.join(".")} in ${subject}`
  throw new WrongResult(`${part} must be ${mismatch.expected}, but is ${kindOf(mismatch.found)}; correct the plugin`)
}

/** @internal Checks the result of a function that cannot be `async`. */
export const immediate = <A>(hook: string, result: A): A => {
  if (typeof result !== "object" || !(Effect.isEffect(result) || isThenable(result))) return result
  ignoreRejection(result)
  throw new WrongResult(`the result of ${hook} must be a plain value, but is ${kindOf(result)}; it cannot be async`)
}

/** What to tell the author, if a function that must return at once is declared `async`. */
export const asyncProblems = (functions: Readonly<Record<string, unknown>>): ReadonlyArray<Problem> =>
  Object.keys(functions)
    .filter((path) => isAsyncFunction(functions[path]))
    .map((path) => ({ path, message: "cannot be async; it must return its result at once" }))
