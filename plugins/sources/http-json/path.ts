import { Schema } from "effect"
import { isContainer } from "./json.ts"

export const DottedPath = Schema.String.check(
  Schema.isPattern(/^([^.]+(\.[^.]+)*)?$/, { expected: 'a path such as "data.results"' }),
)

/**
 * Keys and list indexes, separated by dots or as an array. `*` is every element of a list, and the empty path is the
 * value itself.
 */
export const Path = Schema.Union([DottedPath, Schema.Array(Schema.Union([Schema.String, Schema.Natural]))])
export type Path = typeof Path.Type

export const keysOf = (path: Path): ReadonlyArray<string> =>
  typeof path !== "string" ? path.map(String) : path === "" ? [] : path.split(".")

/** The same value for both ways to write a path: the dotted one, if the keys allow it. */
export const normalPath = (path: Path): Path => {
  const keys = keysOf(path)
  return keys.some((key) => key === "" || key.includes(".")) ? keys : keys.join(".")
}

const follow = (value: unknown, [key, ...rest]: ReadonlyArray<string>): unknown => {
  if (key === undefined || value === null) return value
  if (key === "*" && Array.isArray(value)) {
    return value.flatMap((element) => {
      const found = follow(element, rest) ?? null
      return found === null ? [] : rest.includes("*") ? found : [found]
    })
  }
  return isContainer(value) && Object.hasOwn(value, key) ? follow(Reflect.get(value, key), rest) : undefined
}

/** The value at a path; undefined if there is none. */
export const valueAt = (value: unknown, path: Path): unknown => follow(value, keysOf(path))

const lacks = (value: unknown, [key, ...rest]: ReadonlyArray<string>): boolean => {
  if (key === undefined || value === null) return false
  if (key === "*" && Array.isArray(value)) return value.length > 0 && value.every((element) => lacks(element, rest))
  return !isContainer(value) || !Object.hasOwn(value, key) || lacks(Reflect.get(value, key), rest)
}

/** Whether the path leads nowhere. With a `*`, its value is then an empty list, like that of a list without elements. */
export const isMissing = (value: unknown, path: Path): boolean => lacks(value, keysOf(path))
