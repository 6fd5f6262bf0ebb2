/* Reads an error of a provider's client without knowing its shape. */
import { EventEmitter } from "node:events"
import { Predicate, Result } from "effect"

export type Field = readonly [name: string, value: string | number]

/**
 * The fields that are read by name, because they are often inherited or not enumerable. Of a socket or stream, only
 * these are read.
 */
const HIDDEN = ["status", "statusCode", "code", "_tag", "name", "message", "cause", "errors", "response"]

const MAX_OBJECTS = 200
const MAX_NAMES = 200

/** The texts and numbers of an error and of the objects in it, the outermost first. */
export const nestedFields = (error: unknown): ReadonlyArray<Field> => {
  const fields: Array<Field> = []
  const objects = new Set<object>()
  const note = (name: string, value: unknown) => {
    if (Predicate.isString(value) || Predicate.isNumber(value)) fields.push([name, value])
    else if (typeof value === "object" && value !== null && objects.size < MAX_OBJECTS) objects.add(value)
  }
  note("cause", error)
  for (const object of objects) {
    const own = object instanceof EventEmitter || ArrayBuffer.isView(object) ? [] : Object.keys(object)
    for (const name of new Set([...HIDDEN, ...own.slice(0, MAX_NAMES)])) {
      // A getter may throw.
      note(name, Result.getOrNull(Result.try(() => Reflect.get(object, name))))
    }
  }
  return fields
}

/**
 * The names of fields that hold an HTTP status, such as `status`, `httpStatusCode` or `error_code`, but not
 * `postal_code`.
 */
const STATUS_NAME = /^(http|error|response)?_?(status|code|status_?code)$/i

/** The fields that hold a status from 400 to 599. */
export const statusesAmong = (fields: ReadonlyArray<Field>): ReadonlyArray<readonly [name: string, status: number]> =>
  fields.flatMap(([name, value]) =>
    STATUS_NAME.test(name) && /^[45]\d\d$/.test(`${value}`) ? [[name, Number(value)] as const] : [],
  )
