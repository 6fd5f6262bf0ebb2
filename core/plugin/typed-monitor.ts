import { Config, Record, Result, type Schema, Struct } from "effect"
import { type Absence, eventSchema, type Variants } from "../model/event-schema.ts"
import { type Input, withoutBigints } from "../model/input.ts"
import type { Severity } from "../model/message.ts"
import { type Problem, under } from "../model/problem.ts"
import { MonitorDefinition } from "../model/resource.ts"
import { decodeSelector } from "./config/decode-selector.ts"
import type { FindExtension } from "./contract/extension.ts"
import type { SourcePlugin } from "./contract/source.ts"

type Written = Omit<typeof MonitorDefinition.Encoded, "severity"> & { readonly severity?: Severity | null | undefined }

/**
 * An ordinary definition of a monitor, whose events have the type `Payload`. A copy such as `{ ...monitor, sinks }` keeps
 * that type, so do not change the selector or the gate in a copy.
 *
 * Matches that were stored before an edit of the monitor may not fit its new type. An action then parks the delivery, a
 * function sink makes a dead letter, and the feed fails with `UnreadableMatch`. To let an action handle both, give it a
 * `Match.of` whose schema accepts old and new matches. Adding `include`, `reads` or `logs` is safe, because the new fields
 * are null in older matches. The exception is a read's `announced_by`, which adds a required field.
 */
export interface TypedMonitor<Payload = unknown, Id extends string = string> extends Written {
  readonly id: Id
  /** Exists only for the compiler. */
  readonly "~payload": Payload
}

/** The type of a typed monitor's events. For several monitors, it is the union. */
export type PayloadOf<M> =
  M extends TypedMonitor<infer A> ? A : M extends ReadonlyArray<infer One> ? PayloadOf<One> : never

/** An `address` may come from a `Config`, as a whole or as an item of a list. It is read when the runtime starts. */
type WithConfigAddress<Options> = {
  [K in keyof Options]: K extends "address"
    ? Options[K] | Config.Config<NonNullable<Options[K]>> | ReadonlyArray<string | Config.Config<string>>
    : Options[K]
}

/** The keys of a monitor and those of its selector, side by side. */
export type MonitorOptions<Selector> = WithConfigAddress<Input<Omit<Written, "selector"> & Omit<Selector, "kind">>>

type GateType<Gate> = Gate extends { readonly type: infer Type } ? Type : never

/** The monitor that `Options` define, if their selector yields `Payload`. */
export type MonitorOf<Options, Payload> = TypedMonitor<
  "absence" extends GateType<Options[keyof Options & "gate"]> ? Payload | Absence<Payload> : Payload,
  Options extends { readonly id: infer Id extends string } ? Id : string
>

/** What `typedMonitor` needs of a source plugin. */
export interface MonitorTyping<Selector> extends Pick<SourcePlugin<unknown, Selector>, "selector" | "describe"> {
  /** What tells apart the events of a valid selector. By default, they have the selector's `kind`. */
  readonly variants?: (selector: Selector) => Variants
  /** The extensions that the options hold. No runtime has loaded any yet. */
  readonly findExtension?: FindExtension
  /** @internal A valid address, if some selectors need one. It stands for that of a `Config` while the types are derived. */
  readonly anyAddress?: string
}

type SchemaResult<A> = Result.Result<Schema.Codec<A, any>, ReadonlyArray<Problem>>

/**
 * The schema of each typed monitor's events. It is kept by selector, so that a definition stays plain JSON, and a copy
 * such as `{ ...monitor, sinks }` keeps its types.
 */
const schemas = new WeakMap<object, () => SchemaResult<any>>()

const isOfMonitor = (key: string): boolean => key !== "selector" && Object.hasOwn(MonitorDefinition.fields, key)

/** Whether the `address` of a selector is still to be read from a `Config`. */
export const hasConfigAddress = (selector: object): selector is { readonly address: unknown } =>
  "address" in selector && [selector.address].flat().some(Config.isConfig)

/**
 * Makes a definition from `MonitorOptions`. The caller declares the type of the events. `kind` is null if the source's
 * selectors have none. An `int` is a `bigint`, or a `number` if its `width` is at most 48 bits.
 */
export const typedMonitor = <Selector>(
  source: MonitorTyping<Selector>,
  kind: string | null,
  options: object,
): TypedMonitor<never, never> => {
  const given = Record.filter(withoutBigints({ ...options }) as Record<string, unknown>, (value, key) => {
    // In a selector, an unset variable must be refused: without `address`, any contract would match.
    return value !== undefined || !isOfMonitor(key)
  })
  const tag = kind === null ? {} : { kind }
  const selector = { ...Record.filter(given, (_, key) => !isOfMonitor(key)), ...tag }
  const monitor = { ...Record.filter(given, (_, key) => isOfMonitor(key)), selector } as unknown as TypedMonitor<
    never,
    never
  >
  // The types are needed before a `Config` can be read, and no address changes them.
  const typedPart = () => {
    if (!hasConfigAddress(selector)) return selector
    return { ...Struct.omit(selector, ["address"]), ...(source.anyAddress && { address: source.anyAddress }) }
  }
  const read = (): SchemaResult<unknown> =>
    Result.flatMap(decodeSelector(source, typedPart()), (decoded) => {
      const described = source.describe(decoded)
      if ("problems" in described) return Result.fail(described.problems)
      const variants = source.variants?.(decoded) ?? new Map([["", [tag]]])
      return Result.succeed(eventSchema(described.fields, variants, monitor.gate?.type === "absence"))
    })
  let schema: SchemaResult<unknown> | undefined
  schemas.set(selector, () => (schema ??= read()))
  return monitor
}

const UNTYPED: Problem = {
  path: "",
  message: "has no types; make the monitor with a function of its source plugin, and do not replace its selector",
}

/** The schema of a typed monitor's events, or what is wrong with its selector. */
export const schemaOf = <A>(monitor: TypedMonitor<A>): SchemaResult<A> =>
  Result.mapError(schemas.get(monitor.selector)?.() ?? Result.fail([UNTYPED]), (all) => under("selector", all))
