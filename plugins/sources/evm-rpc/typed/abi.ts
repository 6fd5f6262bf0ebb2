/* What the compiler knows of signatures and ABIs. It mirrors wire/abi.ts. What abitype cannot read has unknown values. */
import type { AbiParameterToPrimitiveType, Hex, ParseAbi, ParseAbiItem } from "viem"
import type { ItemKind } from "../selectors/signatures.ts"

interface Parameter {
  readonly name?: string | undefined
  readonly type: string
  readonly components?: Parameters
}
type Parameters = ReadonlyArray<Parameter>

/** An event or function of an ABI. This general type also stands for one that the compiler does not know. */
export interface Item {
  readonly name: string
  readonly inputs: Parameters
  readonly outputs?: Parameters
}

export type Each<T> = T extends ReadonlyArray<infer One> ? One : T

/** The value of an optional key; `never` without it. */
export type At<T, Key> = T extends unknown ? Exclude<T[Key & keyof T], undefined> : never

/** Makes editors show the fields, not how they were derived. */
export type Flat<T> = { readonly [K in keyof T]: T[K] } & {}

type Replace<Text, From extends string, To extends string> = Text extends `${infer Head}${From}${infer Tail}`
  ? Replace<`${Head}${To}${Tail}`, From, To>
  : Text

type Bare<Text> = Text extends ` ${infer Rest}` | `${infer Rest} `
  ? Bare<Text extends ` ${infer Tail}` ? Tail : Rest>
  : Text extends `${infer Head};` | `${infer Head} anonymous`
    ? Bare<Head>
    : Text

/**
 * A signature in the form that abitype reads. Solidity and ethers also write line breaks, `tuple(` and `address
 * payable`.
 */
type Normal<Text> = Bare<
  Replace<Replace<Replace<Replace<Text, "\n", " ">, "\t", " ">, "tuple(", "(">, "address payable", "address">
> &
  string

/**
 * Is `true` if abitype has misread one of these parameters, as it does some nested arrays of tuples. It then gives
 * `never`, or a piece of the text as a type or a name.
 */
type Misread<All> = {
  [I in Positions<All>]: [All[I]] extends [never]
    ? true
    : At<All[I], "type" | "name"> extends infer Word
      ? | (Word extends `${string}${"(" | ")" | " " | ","}${string}` ? true : never)
        | (All[I] extends { readonly components: infer Inner } ? Misread<Inner> : never)
      : never
}[Positions<All>]

type Known<Parsed> = [Parsed] extends [never]
  ? Item
  : Parsed extends Item
    ? true extends Misread<Parsed["inputs"]> | Misread<Parsed["outputs"]>
      ? Item
      : Parsed
    : Item

/** The item of each signature, which is text or JSON. */
export type ItemOf<Signature> = string extends Signature
  ? Item
  : Signature extends "*"
    ? { readonly name: "log"; readonly inputs: readonly []; readonly signature: "*" }
    : Known<Signature extends string ? ParseAbiItem<Normal<Signature>> : Signature>

type OfKind<Entry, Kind> = Entry extends { readonly type: infer Type }
  ? Kind extends Type
    ? Known<Entry>
    : never
  : Item

/** The events or functions of an ABI or an artifact. */
export type ItemsIn<Abi, Kind extends ItemKind> = unknown extends Abi
  ? Item
  : Abi extends { readonly abi: infer Inner }
    ? ItemsIn<Inner, Kind>
    : Abi extends readonly [string, ...ReadonlyArray<string>]
      ? Known<OfKind<ParseAbi<{ [I in keyof Abi]: Normal<Abi[I]> }>[number], Kind>>
      : OfKind<Each<Abi>, Kind>

type Named<One, Name> = One extends Item
  ? string extends One["name"]
    ? One
    : One["name"] extends Name
      ? One
      : never
  : never

/** The events or functions that a monitor's options select. */
export type Selected<
  Options,
  Kind extends ItemKind,
  Written = Each<At<Options, Kind | `${Kind}Name`>>,
> = Options extends { readonly abi: infer Abi }
  ? Named<ItemsIn<Abi, Kind>, [Written] extends [never] ? string : Written>
  : ItemOf<Written>

type Positions<All> = keyof All & `${number}`
type OwnName<One> = Exclude<At<One, "name">, ""> & string

type NameAt<All extends Parameters, I extends Positions<All>> = [OwnName<All[I]>] extends [never]
  ? [OwnName<All[number]>] extends [never]
    ? I
    : `arg${I}`
  : OwnName<All[I]>

/** Each parameter under the name of its field. */
export type ByName<All extends Parameters> = number extends All["length"]
  ? { readonly [name: string]: unknown }
  : { readonly [I in Positions<All> as NameAt<All, I>]: All[I] }

/**
 * An array of the given shape with `Value` as its items. abitype knows the lengths of arrays, so it makes one of
 * booleans, whose items are replaced.
 */
type Filled<Shape, Value> = [Shape] extends [boolean] ? Value : { readonly [I in keyof Shape]: Filled<Shape[I], Value> }

type Hashed = "string" | "bytes" | "tuple" | `${string}]`

export type ValueOf<One> = One extends { readonly indexed: true; readonly type: Hashed }
  ? Hex
  : One extends { readonly type: `tuple${infer Lengths}`; readonly components: infer All extends Parameters }
    ? Filled<AbiParameterToPrimitiveType<{ type: `bool${Lengths}` }>, Values<All>>
    : One extends Parameter
      ? AbiParameterToPrimitiveType<{ type: One["type"] }, "outputs">
      : unknown

export type Values<All extends Parameters, Fields = ByName<All>> = {
  readonly [K in keyof Fields]: ValueOf<Fields[K]>
} & {}

type TypeText<One extends Parameter> = One["type"] extends `tuple${infer Lengths}`
  ? `(${TypesText<One["components"]>})${Lengths}`
  : One["type"] extends "int" | "uint" | "byte" | `${"int" | "uint" | "byte"}[${string}`
    ? string
    : One["type"]

type TypesText<All, Before extends string = ""> = All extends readonly [infer First extends Parameter, ...infer Rest]
  ? TypesText<Rest, `${Before extends "" ? "" : `${Before},`}${TypeText<First>}`>
  : All extends readonly []
    ? Before
    : string

/** The fields that a log or a call has from its signature. `name` and `signature` tell several apart. */
export type Decoded<One> = One extends Item
  ? {
      readonly name: One["name"]
      readonly signature: One extends { readonly signature: "*" }
        ? "*"
        : string extends One["name"]
          ? string
          : `${One["name"]}(${TypesText<One["inputs"]>})`
      readonly args: Values<One["inputs"]>
    }
  : never

/**
 * The type of what the ABI function `One` returns: its single output, or a record of several. It is `unknown` if the
 * compiler does not know the outputs.
 */
export type Returned<One> = One extends { readonly outputs: infer All extends Parameters }
  ? number extends All["length"]
    ? unknown
    : All extends readonly [infer Only]
      ? ValueOf<Only>
      : Values<All>
  : unknown
