/*
 * Finds the unknown keys in a program's options, which the compiler misses in JavaScript and after a spread. Ignoring one
 * is dangerous: with `confirmation: 12` in place of `confirmations`, an action would credit at once.
 */
import { nearest } from "./spelling.ts"

/** Every key of a type, so that the compiler notices a new one. A key with `false` is accepted, but never suggested. */
export type OptionKeys<Options> = Readonly<Record<keyof Options, boolean>>

const MAX_KEY_LENGTH = 60

/**
 * The unknown keys of an object, as problems. They hold no value, because that may be a secret. If the object
 * `hasOtherKeys` by right, as the instance of a class does, only a key that is close to a known one counts.
 */
export const unknownOptions = <Options>(
  given: unknown,
  keys: OptionKeys<Options>,
  { hasOtherKeys = false } = {},
): ReadonlyArray<{ readonly path: string; readonly message: string }> => {
  if (typeof given !== "object" || given === null || Array.isArray(given)) return []
  return Object.keys(given).flatMap((key) => {
    if (Object.hasOwn(keys, key)) return []
    const known = Object.keys(keys).filter((name) => keys[name as keyof Options])
    const problem = (advice: string) => ({
      path: key.slice(0, MAX_KEY_LENGTH),
      message: `is not a known option; ${advice}`,
    })
    const meant = nearest(key, known)
    if (meant !== undefined) return problem(`did you mean "${meant}"?`)
    if (hasOtherKeys || (given.constructor ?? Object).name !== "Object") return []
    return problem(known.length === 0 ? "it takes no options" : `known are ${known.join(", ")}`)
  })
}

/** Names the unknown options that the function `place` was given, in one message. Null if there are none. */
export const unknownOptionsText = <Options>(
  place: string,
  given: unknown,
  keys: OptionKeys<Options>,
): string | null => {
  const problems = unknownOptions(given, keys).map(({ path, message }) => `\n  ${path}: ${message}`)
  return problems.length === 0 ? null : `the options of ${place} are not valid:${problems.join("")}`
}
