import { type Exactly, type MonitorOf, type MonitorOptions, typedMonitor } from "../../../core/plugin/index.ts"
import { describeSelector, Selector } from "./selector.ts"

interface ValueByType {
  readonly int: bigint
  readonly double: number
  readonly bool: boolean
  readonly string: string
  readonly bytes: `0x${string}`
  readonly address: `0x${string}`
  readonly list: ReadonlyArray<string>
  /** The time, in seconds since 1970. */
  readonly time: number
}

type Element<Field> = Field extends { readonly fields: infer Inner }
  ? ReadonlyArray<Values<Inner>>
  : ValueByType[(Field extends { readonly type: infer Type } ? Type : Field) & keyof ValueByType]

type KeysOf<Path> =
  Path extends ReadonlyArray<infer Key> ? Key : Path extends `${infer Key}.${infer Rest}` ? Key | KeysOf<Rest> : Path

/** The type of a field's value. A path with `*` collects a list. */
type Value<Field, Keys = Field extends { readonly path: infer Path } ? KeysOf<Path> : never> = "*" extends Keys
  ? ReadonlyArray<Element<Field>> | (string extends Keys ? Element<Field> : never)
  : Element<Field>

/** The values of an event's fields. One is null if the answer lacks it, or has a value of another type. */
type Values<Fields> = { readonly [Name in keyof Fields]: Value<Fields[Name]> | null } & {}

export interface HttpJsonEvent<Fields> {
  readonly kind: "sample" | "new" | "changed"
  readonly id: string | null
  readonly fields: Values<Fields>
  readonly changed: ReadonlyArray<string>
  readonly invalid: ReadonlyArray<string>
  readonly previous: { readonly fields: Values<Fields>; readonly timestamp: number } | null
  readonly timestamp: number
}

const typing = { selector: Selector, describe: describeSelector }

/** A monitor of fields in the answers of a web service. */
export const httpJsonFields = <const Options extends object>(
  options: Exactly<Options, MonitorOptions<Selector>>,
): MonitorOf<Options, HttpJsonEvent<Options[keyof Options & "fields"]>> => typedMonitor(typing, null, options)
