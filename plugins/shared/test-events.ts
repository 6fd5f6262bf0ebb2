/* What the `testEvents` of the built-in sources share. */
import { hash } from "node:crypto"
import type { Fields, FieldValue, TestDefaults, TestEvent, TestEvents } from "../../core/plugin/index.ts"

/**
 * Returns a source's `testEvents`, whose code is loaded only when a test needs it, so that a server does not load it.
 */
export const lazyTestEvents = <Config, Selector>(
  load: () => Promise<{ readonly testEvents: TestEvents<Config, Selector> }>,
): TestEvents<Config, Selector> => ({
  defaults: async (event) => (await load()).testEvents.defaults?.(event) ?? { fields: {} },
  derive: async (fields, event) => (await load()).testEvents.derive?.(fields, event) ?? {},
  miss: async (fields, event) => (await load()).testEvents.miss?.(fields, event) ?? null,
})

/** 32 bytes that are the same for the same parts. */
export const madeUp = (...parts: ReadonlyArray<string | number>): Buffer => hash("sha256", parts.join(), "buffer")

/** The block and the transaction of an event. */
export const placeOf = ({ primary, index, time }: TestEvent<unknown, unknown>, encode: (bytes: Buffer) => string) => ({
  block: {
    number: primary,
    hash: encode(madeUp(primary)),
    parent_hash: encode(madeUp(primary - 1)),
    timestamp: Math.floor(time / 1000),
  },
  transaction: { hash: encode(madeUp(primary, index)), index },
})

/** Returns the field at a dotted path, or null if there is none. */
export const fieldAt = (fields: Fields, path: string): FieldValue =>
  path.split(".").reduce<FieldValue>((inner, key) => (inner as Fields | null)?.[key] ?? null, fields)

/**
 * Returns the default fields of a test event, or problems if the test gives a field a value that is not among its
 * choices. A misspelt value would match nothing.
 */
export const withChoices = (
  { written }: TestEvent<unknown, unknown>,
  choices: Readonly<Record<string, ReadonlyArray<string>>>,
  fields: Fields,
): TestDefaults => {
  const problems = Object.entries(choices).flatMap(([path, allowed]) => {
    const value = fieldAt(written as Fields, path)
    return value === null || allowed.includes(value as string)
      ? []
      : { path, message: `must be ${allowed.join(" or ")}` }
  })
  return problems.length > 0 ? { problems } : { fields }
}

/** The least amount that a selector accepts, and that moves anything. */
export const leastOf = (minValue: string | number | bigint = 0): bigint => BigInt(minValue) || 1n
