/* Refuses the unknown keys in a program's options. */
import { Effect } from "effect"
import { type OptionKeys, unknownOptionsText } from "../../../client/unknown-options.ts"

export { type OptionKeys, unknownOptions } from "../../../client/unknown-options.ts"

/**
 * Throws a `TypeError` if the function `place` was given an unknown option.
 *
 * @internal
 */
export const refuseUnknownOptions = <Options>(
  place: string,
  given: Options,
  keys: OptionKeys<NoInfer<Options>>,
): void => {
  const text = unknownOptionsText(place, given, keys)
  if (text !== null) throw new TypeError(text)
}

/** Runs a call of a running program, unless it has an unknown option. That is a bug of the caller, and so a defect. */
export const unlessUnknownOptions = <A, E, R>(
  place: string,
  given: unknown,
  keys: OptionKeys<object>,
  call: () => Effect.Effect<A, E, R>,
): Effect.Effect<A, E, R> => {
  const text = unknownOptionsText(place, given, keys)
  return text === null ? call() : Effect.die(new TypeError(text))
}
