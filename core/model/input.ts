/* Definitions as a program writes them. Unlike JSON, they may hold a bigint wherever an integer is. */
import type { Config } from "effect"
import { MAX_NESTING } from "./nesting.ts"

/** `T`, in which every number may also be a bigint. */
export type Input<T> = T extends number ? T | bigint : T extends object ? { readonly [K in keyof T]: Input<T[K]> } : T

/** An update of `T`, in which every key of an object may also be null. */
export type Patch<T> = T extends string | ReadonlyArray<unknown> ? T : { readonly [K in keyof T]: Patch<T[K]> | null }

/** An object of JSON, whose values are not checked yet. */
export type PlainObject = Readonly<Record<string, unknown>>

/** Whether a value is an object as JSON has them, and not a list or an instance of a class such as `Date`. */
export const isPlainObject = (value: unknown): value is PlainObject =>
  typeof value === "object" && value !== null && [Object.prototype, null].includes(Object.getPrototypeOf(value))

/** Writes each bigint as JSON has it: as a number if that is exact, else as its digits. Parts without one are not copied. */
export const withoutBigints = (input: unknown): unknown => {
  // Constants can reach one object by very many paths, or contain themselves. The limits are checked later.
  const seen = new Map<object, unknown>()
  const convert = (value: unknown, depth: number): unknown => {
    if (typeof value === "bigint") return Number.isSafeInteger(Number(value)) ? Number(value) : `${value}`
    if (depth > MAX_NESTING || !(Array.isArray(value) || isPlainObject(value))) return value
    if (seen.has(value)) return seen.get(value)
    seen.set(value, value)
    const before: ReadonlyArray<unknown> = Array.isArray(value) ? value : Object.values(value)
    const after = before.map((part) => convert(part, depth + 1))
    if (after.every((part, i) => Object.is(part, before[i]))) return value
    const copy = Array.isArray(value) ? after : Object.fromEntries(Object.keys(value).map((key, i) => [key, after[i]]))
    seen.set(value, copy)
    return copy
  }
  return convert(input, 0)
}

type KeysOf<T> = T extends unknown ? keyof T : never
type ValuesAt<T, K> = T extends unknown ? T[K & keyof T] : never
type ItemsOf<T> = T extends ReadonlyArray<infer Item> ? Item : never

type Fitting<Given, Expected> = Expected extends unknown ? (Given extends Expected ? Expected : never) : never

/** Of a union, such as that of gates, only the members that `Given` is one of. */
type Meant<Given, Expected> = [Fitting<Given, Expected>] extends [never] ? Expected : Fitting<Given, Expected>

type UnknownKeys<Given, Expected> = unknown extends Expected | Given
  ? never
  : Given extends Config.Config<unknown>
    ? never
    : Given extends ReadonlyArray<infer Item>
      ? UnknownKeys<Item, ItemsOf<Expected>>
      : Given extends object
        ? {
            [K in keyof Given]-?: `${K & (string | number)}` extends KeysOf<Meant<Given, Expected>>
              ? UnknownKeys<Given[K], ValuesAt<Expected, K>>
              : K
          }[keyof Given]
        : never

type IdKey = "id" | "network"

/** In a generic helper, ids may have a type parameter as their type. TypeScript would not decide any condition about that. */
type WithPlainIds<Given> = { [K in keyof Given]: K extends IdKey ? string : Given[K] }

/**
 * A parameter's type that infers `Given`. TypeScript allows unknown keys in what it infers, so with any mistake this is
 * `Expected`, and the error names the key.
 */
export type Exactly<Given, Expected> = [WithPlainIds<Given>] extends [Expected]
  ? [UnknownKeys<WithPlainIds<Given>, Expected>] extends [never]
    ? Given & NoInfer<Pick<Expected, keyof Expected & IdKey>>
    : // Keys that come from a variable pass TypeScript's own check.
      NoInfer<Expected & { readonly "remove the unknown key": UnknownKeys<WithPlainIds<Given>, Expected> }>
  : NoInfer<Expected>
