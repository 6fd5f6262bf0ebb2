/*
 * Finds and reports the keys that a program's objects of options have in vain. The compiler misses them in JavaScript and
 * after a spread. They are not refused, because programs with such keys ran on 0.9.0.
 */
import { Effect, Predicate, type Scope } from "effect"
import { CAUSES } from "../../model/causes.ts"
import { makeTrouble } from "../trouble.ts"
import { nearest } from "./decode-config.ts"

/** Every key of a type, so that the compiler notices a new one. A key with `false` is accepted, but never suggested. */
export type OptionKeys<Options> = Readonly<Record<keyof Options, boolean>>

/** An unknown key. It holds no value, because that may be a secret. */
export interface UnknownOption {
  /** The key and its place, as in `"repeats" of operation pay`. */
  readonly subject: string
  readonly advice: string
}

const NOTED = Symbol("unknown options")

const MAX_KEY_LENGTH = 60

/** The most options that one reporter shows, because a program can pass new keys with every event. */
const MAX_REPORTED = 50

/** The unknown options from which something was made. */
export const notedOn = (made: unknown): ReadonlyArray<UnknownOption> =>
  Predicate.hasProperty(made, NOTED) ? (made[NOTED] as ReadonlyArray<UnknownOption>) : []

/** Returns what to spread into a definition, so that the runtime which gets it or a copy reports these options. */
export const noting = (unknown: ReadonlyArray<UnknownOption>): {} => (unknown.length === 0 ? {} : { [NOTED]: unknown })

/**
 * Finds the unknown keys of an object, and those that are noted on it. If it `hasOtherKeys` by right, as the instance of
 * a class does, only a key that is close to a known one counts.
 */
export const unknownOptions = <Options>(
  place: string,
  given: unknown,
  keys: OptionKeys<Options>,
  { hasOtherKeys = false } = {},
): ReadonlyArray<UnknownOption> => {
  if (!Predicate.isObject(given)) return []
  const found = Object.keys(given).flatMap((key) => {
    if (Object.hasOwn(keys, key)) return []
    const known = Object.keys(keys).filter((name) => keys[name as keyof Options])
    const meant = nearest(key, known)
    const subject = `${JSON.stringify(key.slice(0, MAX_KEY_LENGTH))} of ${place}`
    if (meant !== undefined) return { subject, advice: `did you mean "${meant}"?` }
    if (hasOtherKeys || (given.constructor ?? Object).name !== "Object") return []
    return { subject, advice: known.length === 0 ? "it takes no options" : `known are ${known.join(", ")}` }
  })
  return [...notedOn(given), ...found]
}

export type ReportOptions = (unknown: ReadonlyArray<UnknownOption>) => Effect.Effect<void>

/** Makes a function that logs each unknown option once, and shows it as a fault until the scope closes. */
export const makeOptionReporter: Effect.Effect<ReportOptions, never, Scope.Scope> = Effect.gen(function* () {
  const services = yield* Effect.context<Scope.Scope>()
  const reported = new Set<string>()
  const report = Effect.fnUntraced(function* ({ subject, advice }: UnknownOption) {
    if (reported.has(subject) || reported.size >= MAX_REPORTED) return
    reported.add(subject)
    const setTrouble = yield* makeTrouble({ setting: subject })
    setTrouble("option_unknown", `${subject}; ${advice}`)
    yield* Effect.logWarning(`${CAUSES.option_unknown.text}: ${subject}; ${advice}`)
  })
  return (unknown) =>
    unknown.length === 0 ? Effect.void : Effect.setContext(Effect.forEach(unknown, report, { discard: true }), services)
})

/** Reports the unknown options of a layer while it is open. */
export const reportOptions = (unknown: ReadonlyArray<UnknownOption>): Effect.Effect<void, never, Scope.Scope> =>
  Effect.flatMap(makeOptionReporter, (report) => report(unknown))
