/* The ways in which a hook can go wrong. */
import { Effect } from "effect"

export interface Wrong {
  readonly name: string
  /** The body of the hook. */
  readonly result: () => any
  /** What a message about it must quote. Without it, the message must name the hook. */
  readonly cause?: RegExp
}

const throwing = (error: unknown) => {
  throw error
}

// oxlint-disable-next-line unicorn/no-thenable
const thenable = (then: (resolve: (value: unknown) => void, reject: (error: unknown) => void) => void) => ({ then })

const unreadable = () => new Proxy({}, { get: () => throwing(new Error("boom")) })

export const NOTHING: ReadonlyArray<Wrong> = [
  { name: "undefined", result: () => undefined },
  { name: "null", result: () => null },
]

/** No hook may return these. */
export const JUNK: ReadonlyArray<Wrong> = [
  { name: "NaN", result: () => Number.NaN },
  { name: "a symbol", result: () => Symbol("odd") },
  { name: "true", result: () => true },
  { name: "an array of null", result: () => [null] },
  { name: "another object", result: () => ({ odd: 1 }) },
  { name: "an object without a prototype", result: () => Object.create(null) },
  { name: "an object whose getters throw", result: unreadable, cause: /boom/ },
]

export const VALUES = [...NOTHING, ...JUNK, { name: "a string", result: () => "odd" }]

export const BUG: Wrong = {
  name: "a TypeError",
  result: () => new TypeError("boom"),
  cause: /boom \(.+wrong-results\.ts:\d+\)/,
}

const ERRORS: ReadonlyArray<Wrong> = [
  BUG,
  { name: "an Error", result: () => new Error("boom"), cause: /boom/ },
  { name: "a string", result: () => "boom", cause: /boom/ },
  { name: "an object", result: () => ({ code: "boom" }), cause: /boom/ },
  { name: "a bare object", result: () => Object.assign(Object.create(null), { message: "boom" }), cause: /boom/ },
  { name: "undefined", result: () => undefined, cause: /undefined/ },
  { name: "null", result: () => null, cause: /null/ },
  { name: "an unreadable object", result: unreadable, cause: /cannot be read/ },
  ...["RateLimited", "Permanent", "SourceRefused", "PluginRefused"].map((_tag) => ({
    name: `a malformed ${_tag}`,
    result: () => ({ _tag, reason: new Error("boom"), retryAfterMs: "soon", matches: 1, problems: 1 }),
    cause: /boom/,
  })),
]

const inForms = (wrongs: ReadonlyArray<Wrong>, forms: Record<string, (value: unknown) => unknown>): Array<Wrong> =>
  Object.entries(forms).flatMap(([form, wrap]) =>
    wrongs.map((wrong) => ({ ...wrong, name: `${form} ${wrong.name}`, result: () => wrap(wrong.result()) })),
  )

export const THROWS = inForms(ERRORS, { throws: throwing })

/** For a hook that must return at once. */
export const LATE: ReadonlyArray<Wrong> = [
  { name: "a promise", result: async () => "odd" },
  { name: "a rejected promise", result: () => Promise.reject(new Error("boom")) },
]

/** For a hook that returns an Effect or a promise. */
export const FAILURES: ReadonlyArray<Wrong> = [
  ...VALUES,
  ...THROWS,
  ...inForms(ERRORS, {
    "rejects with": (reason) => Promise.reject(reason),
    "a thenable rejects with": (error) => thenable((_, reject) => reject(error)),
    "fails with": Effect.fail,
    "dies with": Effect.die,
    "promises to fail with": async (error) => Effect.fail(error),
  }),
  { name: "interrupts itself", result: () => Effect.interrupt, cause: /interrupted/ },
  { name: "chains no Effect", result: () => Effect.flatMap(Effect.yieldNow, () => 1 as any), cause: /valid effect/ },
]

/** For such a hook whose value is used. */
export const SUCCESSES = inForms(VALUES, {
  "succeeds with": Effect.succeed,
  "resolves to": async (value) => value,
  "a thenable gives": (value) => thenable((resolve) => resolve(value)),
})
