/* Masks secrets in whatever a plugin throws or fails with. */
import { inspect } from "node:util"
import { Cause, Predicate } from "effect"
import { isPlainObject } from "../../model/input.ts"
import { maskSecrets } from "./excerpt.ts"

/** Masks a text, or the texts of an error or a report. */
export type Mask = <A>(value: A) => A

/** The fields of errors and reports that are shown, or that hold such fields. */
const SHOWN = [
  "reason",
  "message",
  "stack",
  "problem",
  "problems",
  "ifDerived",
  "expected",
  "matches",
  "cause",
  "errors",
]

/** The object itself, or a copy of it that can be masked if it is frozen. */
export const unfrozen = <A extends object>(value: A): A => {
  if (!Object.isFrozen(value)) return value
  if (Array.isArray(value)) return [...value] as A
  const members = Reflect.ownKeys(value).map((key) => [key, Reflect.get(value, key)])
  return Object.setPrototypeOf(Object.fromEntries(members), Object.getPrototypeOf(value))
}

/** Replaces an object that holds a secret anywhere with its masked text. */
const maskData = (data: object, secrets: ReadonlyArray<string>): unknown => {
  const text = inspect(data, { depth: 10, breakLength: Infinity })
  const masked = maskSecrets(text, secrets)
  return masked === text ? data : masked
}

/**
 * Masks the secrets in a text, error or report. It changes an object in place unless that is frozen, because a copy of
 * an error lacks the private members of its class.
 */
export const maskIn = <A>(value: A, secrets: ReadonlyArray<string>, seen = new Map<object, object>()): A => {
  if (typeof value === "string") return maskSecrets(value, secrets) as A
  if (secrets.length === 0 || !Predicate.isObjectKeyword(value)) return value
  if (seen.has(value)) return seen.get(value) as A
  const result = unfrozen(value)
  seen.set(value, result)
  for (const key of Array.isArray(value) ? value.keys() : SHOWN) {
    const member: unknown = Reflect.get(value, key)
    // A log prints all of a cause that is no error.
    const masked = key === "cause" && isPlainObject(member) ? maskData(member, secrets) : maskIn(member, secrets, seen)
    // A member may have only a getter, as the message of a DOMException does.
    if (masked !== member && !Reflect.set(result, key, masked))
      Reflect.defineProperty(result, key, { value: masked, writable: true, configurable: true })
  }
  return result as A
}

export const maskCause = <E>(mask: Mask, { reasons }: Cause.Cause<E>): Cause.Cause<E> =>
  Cause.fromReasons(
    reasons.map((reason) => {
      if (Cause.isFailReason(reason)) return Cause.makeFailReason(mask(reason.error))
      return Cause.isDieReason(reason) ? Cause.makeDieReason(mask(reason.defect)) : reason
    }),
  )

/** Calls a function, and masks what it throws. */
export const maskThrown = <A>(mask: Mask, call: () => A): A => {
  try {
    return call()
  } catch (error) {
    throw mask(error)
  }
}
