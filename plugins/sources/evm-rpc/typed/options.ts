/* What a typed monitor's options must be, given the signatures and the ABI among them. */
import type { Input, MonitorOptions } from "../../../../core/plugin/index.ts"
import type { ArgumentFilter } from "../selectors/argument-filter.ts"
import type { Selector } from "../selectors/selector.ts"
import type { ItemKind } from "../selectors/signatures.ts"
import type { At, ByName, Each, Item, ItemsIn, Selected } from "./abi.ts"
import type { EvmFunction } from "./function.ts"

/** A read whose `plugin` may also be the function itself, which has the types, in place of its name. */
type OrFunction<Read> =
  Read extends ReadonlyArray<unknown>
    ? Read
    : { [K in keyof Read]: K extends "plugin" ? Read[K] | EvmFunction<string, unknown> : Read[K] }

type EachOrFunction<Reads> = { [Name in keyof Reads]: OrFunction<Reads[Name]> }

type WithFunctions<Keys> = {
  [K in keyof Keys]: K extends "reads" ? EachOrFunction<Keys[K]> : K extends "each" ? OrFunction<Keys[K]> : Keys[K]
}

export type OptionsOf<Kind> = MonitorOptions<WithFunctions<Extract<typeof Selector.Encoded, { readonly kind: Kind }>>>

/** The key `address`, which a helper may pass on as undefined. */
type OptionalAddress = { readonly address?: OptionsOf<"event">["address"] | undefined }

type OneOrMore<A> = A | ReadonlyArray<A>

/** The `Expected` text, or any text if the compiler does not know the one that is given. */
type Text<Given, Expected> = string extends Each<Given> ? string : Expected

/** Signatures, or an ABI with optional names. viem calls the key of the name `eventName` or `functionName`. */
export type Choice<Given, Kind extends ItemKind> = Given extends { readonly abi: infer Abi }
  ? { readonly abi: unknown } & {
      readonly [Key in Kind | `${Kind}Name`]?: OneOrMore<Text<At<Given, Key>, At<ItemsIn<Abi, Kind>, "name">>>
    }
  : {
      readonly [Key in Kind]: OneOrMore<
        | Text<At<Given, Kind>, `${string}${Kind}${string}` | (Kind extends "event" ? "*" : never)>
        | { readonly type: string; readonly [key: string]: unknown }
      >
    }

type Comparable<Type> = Type extends "bool"
  ? boolean
  : Type extends `${"u" | ""}int${number | ""}`
    ? bigint | number | string
    : string

type Indexed<One> = One extends Item
  ? ByName<One["inputs"]> extends infer Fields
    ? { [K in keyof Fields as Fields[K] extends { readonly indexed: true } ? K : never]: At<Fields[K], "type"> }
    : never
  : never

/** The type of a monitor's `args`. It has only the arguments that all the events index. */
type Filter<Events, Types = Indexed<Events>, Names extends keyof Types = keyof Types> =
  string extends At<Events, "name">
    ? Input<ArgumentFilter>
    : [Names] extends [never]
      ? Readonly<Record<string, never>>
      : { readonly [K in Names]?: OneOrMore<Comparable<Types[K]>> | { readonly list: string } }

export type EventOptions<Given> = Omit<OptionsOf<"event">, "event" | "abi" | "args" | "address"> &
  OptionalAddress &
  Choice<Given, "event"> & { readonly args?: Filter<Selected<Given, "event">> }

export type CallOptions<Given> = Omit<OptionsOf<"call">, "function" | "abi"> & Choice<Given, "function">
