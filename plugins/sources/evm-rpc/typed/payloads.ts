/* The events of each kind of selector, by a monitor's options. test/types/values.slow.test.ts compares them with selectors/. */
import type { Address, Hex } from "viem"
import type { Including } from "../../../shared/including.ts"
import type { WithPayment } from "../../../shared/payment.ts"
import type { At, Decoded, Each, Flat, ItemOf, Returned, Selected, ValueOf } from "./abi.ts"

type Nullable<T> = { readonly [K in keyof T]: T[K] | null }

// Aliases, because a program that emits declarations could not name an interface that is not exported.
type Block = {
  readonly number: number
  readonly hash: Hex
  readonly timestamp: number | null
}

type Status = "success" | "reverted"
type Token = Nullable<{ symbol: string; name: string; decimals: number }>

type Transaction<Options> = Flat<
  { hash: Hex; index: number } & Including<
    Options,
    "transaction",
    Nullable<{
      from: Address
      to: Address
      value: bigint
      nonce: number
      gas_used: bigint
      effective_gas_price: bigint
      input: Hex
      status: Status
    }>
  > &
    Including<
      Options,
      "gas",
      Nullable<{ gas_limit: bigint; gas_price: bigint; max_fee_per_gas: bigint; max_priority_fee_per_gas: bigint }>
    >
>

type AnnouncedCall = {
  readonly via: "call" | "delegatecall" | "refund"
  readonly to: Address
  readonly value: bigint
  readonly input: Hex
  readonly through: Address | null
  readonly token: Token
}

/** A read of the function of a contract or of a plugin. */
type Calling<Signature> = { readonly function: Signature } | { readonly plugin: { readonly signature: Signature } }

type ReadValue<Read> =
  Read extends Calling<infer Signature>
    ? Returned<ItemOf<Signature>>
    : Read extends { readonly storage: string }
      ? "type" extends keyof Read
        ? ValueOf<Read>
        : Hex
      : Read extends { readonly delegate: string }
        ? Address
        : Read extends { readonly balance: string } | { readonly code: string } | { readonly nonce: string }
          ? bigint
          : unknown

/** The values of a monitor's reads, by name. A read is null if it reverts, or if its answer does not decode. */
type Reads<Written> = Flat<{ [Name in keyof Written]: ReadValue<Written[Name]> | null }>

type Logs<Written> = Flat<{
  [Name in keyof Written]: ReadonlyArray<
    Flat<Decoded<ItemOf<Each<At<Written[Name], "event">>>> & { address: Address }>
  > | null
}>

type Details<Options> = { block: Block } & Including<Options, "token", { token: Token }> &
  WithPayment<Options> &
  (Options extends { readonly reads: infer Written } ? { reads: Reads<Written> } : unknown) &
  (Options extends { readonly logs: infer Written } ? { logs: Logs<Written> } : unknown)

/** The fields that say how and where in its transaction a call happened. Only `depth: "any"` adds them. */
type CallSiteFields<Options> = Options extends { readonly depth: "any" }
  ? {
      via: "transaction" | "call" | "staticcall" | "delegatecall" | "callcode" | "create" | "selfdestruct"
      path: ReadonlyArray<number>
    }
  : unknown

/** The event of an `evmEvent` monitor: a log, with `args` decoded and typed by the monitor's signature or ABI. */
export type EvmEvent<Options> = Flat<
  Decoded<Selected<Options, "event">> & {
    kind: "event"
    address: Address
    log: { readonly index: number }
    /** The log's transaction. It can be null, because some chains have logs that belong to none. */
    transaction: Transaction<Options> | null
  } & Details<Options> &
    Including<Options, "calls", { calls: ReadonlyArray<AnnouncedCall> | null; unqueued: boolean | null }>
>

/** The event of an `evmCall` monitor: a call, with `args` decoded and typed by the monitor's signature or ABI. */
export type EvmCall<Options> = Flat<
  Decoded<Selected<Options, "function">> & {
    kind: "call"
    from: Address | null
    to: Address
    value: bigint | null
    status: Status | null
    transaction: Transaction<Options>
  } & CallSiteFields<Options> &
    Details<Options>
>

/** The event of an `evmTransaction` monitor. `value` is in wei. */
export type EvmTransaction<Options = {}> = Flat<
  { kind: "transaction"; input: Hex; transaction: Transaction<Options> } & Nullable<{
    from: Address
    to: Address
    value: bigint
    status: Status
    creates: Address
  }> &
    CallSiteFields<Options> &
    Details<Options>
>

/** The event of an `evmNativeTransfer` monitor: a payment in the chain's native token. `value` is in wei. */
export type EvmNativeTransfer<Options = {}> = Flat<
  {
    kind: "native_transfer"
    via: "transaction" | "withdrawal" | "call" | "create" | "selfdestruct"
    /** The sender. It is null for a validator's withdrawal, as is `transaction`. */
    from: Address | null
    to: Address
    value: bigint
    path: ReadonlyArray<number>
    transaction: Transaction<Options> | null
  } & Details<Options>
>

/** The event of an `evmBlock` monitor. */
export interface EvmBlock {
  readonly kind: "block"
  readonly block: Flat<
    Block & { parent_hash: Hex } & Nullable<{
        miner: Address
        transactions: number
        gas_used: bigint
        gas_limit: bigint
        base_fee_per_gas: bigint
      }>
  >
}

type List = ReadonlyArray<unknown>

type HasIntegers<T> = unknown extends T
  ? true
  : T extends bigint | number
    ? true
    : T extends List
      ? never
      : T extends object
        ? { [K in keyof T]: HasIntegers<T[K]> }[keyof T]
        : never

/** `T` with `Extreme` in place of each integer, and without its other values. */
type PerInteger<T, Extreme> = unknown extends T
  ? unknown
  : T extends bigint | number
    ? Flat<Extreme> | null
    : T extends object
      ? { readonly [K in keyof T as true extends HasIntegers<T[K]> ? K : never]: PerInteger<T[K], Extreme> } | null
      : null

/** The names of the reads that have this key. */
type Having<Written, Key extends string> = {
  [Name in keyof Written]: Written[Name] extends Record<Key, unknown> ? Name : never
}[keyof Written]

type Unless<Names, Fields> = [Names] extends [never] ? unknown : Fields

type Window<Written> = {
  highest: PerInteger<
    Reads<Written>,
    { value: bigint; fall: bigint; trusted: bigint; unchecked: boolean; block: Block }
  >
  lowest: PerInteger<Reads<Written>, { value: bigint; rise: bigint; block: Block }>
  forwarded: Flat<{ to: Address; value: bigint }> | null
} & Unless<Having<Written, "trusted">, { trusted: Flat<Record<Having<Written, "trusted">, bigint>> | null }>

type Peaks<Written, Values = Reads<Written>> = {
  peaks:
    | {
        readonly [
          Name in Exclude<keyof Values, Having<Written, "optional">> as NonNullable<Values[Name]> extends
            | bigint
            | number
            ? Name
            : never
        ]: ReadonlyArray<Flat<{ value: bigint; fall: bigint; trusted: bigint; block: Block }>>
      }
    | null
}

type Announcement = {
  readonly name: string | null
  readonly complete: boolean
}

type Announced<Names extends PropertyKey> = Unless<
  Names,
  { announced: Flat<Record<Names, Flat<Announcement & { previous: Announcement }>>> }
>

type Cause = {
  transaction: Flat<{ hash: Hex; from: Address | null; to: Address | null; certain: boolean }> | null
  outflow: Flat<{ read: string; to: Address; value: bigint }> | null
  returned: ReadonlyArray<
    Flat<{ token: Address | null; value: bigint; symbol: string | null; decimals: number | null; verified: boolean }>
  > | null
}

/** The type of a value as a member's key: an array or a tuple becomes text. */
type AsKey<Value> = Value extends object ? string : Value

type MemberOf<Result> = unknown extends Result
  ? unknown
  : Each<Result extends List ? Result : Extract<Result[keyof Result], List>>

type Key<Members> = Members extends {
  readonly factory: { readonly event: infer Signature; readonly param: infer Name }
}
  ? AsKey<At<At<Decoded<ItemOf<Signature>>, "args">, Name>>
  : Members extends Calling<infer Signature>
    ? AsKey<MemberOf<Returned<ItemOf<Signature>>>>
    : Members extends List | { readonly list: string }
      ? string
      : unknown

/** The event of an `evmState` monitor: one sample of its `reads`, with the sample before it as `previous`. */
export type EvmState<Options, Written = At<Options, "reads">> = Flat<
  {
    kind: "state"
    reads: Reads<Written>
    previous: Flat<{ reads: Reads<Written>; block: Block }> | null
    block: Block
  } & (Options extends { readonly each: infer Members } ? { key: Key<Members> } : unknown) &
    (Options extends { readonly window: string } ? Window<Written> : unknown) &
    (Options extends { readonly long_window: string } ? Peaks<Written> : unknown) &
    Announced<Having<Written, "announced_by">> &
    Including<Options, "transaction", Cause> &
    Including<Options, "minted", { minted: Flat<{ transfers: bigint; issues: bigint; burns: bigint }> | null }>
>
