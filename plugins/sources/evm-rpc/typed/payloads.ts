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
  /** In seconds. Null if the node sends none. */
  readonly timestamp: number | null
}

/** It is null in blocks from before 2017, whose receipts have no status. */
type Status = "success" | "reverted"
/** The contract that emitted the log or was called. For Uniswap's Permit2, it is the token that is approved. */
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

/**
 * A call that a Safe has run, or that a timelock or governor of OpenZeppelin or Compound announces. A batch or wrapped
 * call that cannot be unpacked is listed as one call.
 */
type AnnouncedCall = {
  /** `refund` is a Safe's payment for the transaction's gas. */
  readonly via: "call" | "delegatecall" | "refund"
  readonly to: Address
  readonly value: bigint
  readonly input: Hex
  /**
   * For a call that is wrapped in a function such as `schedule` or `multicall`, the contract that is asked to make it.
   * If a Safe schedules an upgrade in a timelock, the upgrade's `through` is the timelock.
   */
  readonly through: Address | null
  /** The token that the call transfers, approves or mints. For any other call, its fields are null. */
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

/**
 * The values of a monitor's reads, by name. A function's read is null if the call reverts, the address has no code, a
 * `view` function runs out of gas, or the answer is above 1 MiB or does not decode. A read is also null if it refers to
 * a field that the event lacks, or to a block before the chain's first.
 *
 * A storage slot of an address without code is zero. A number that is too large for its declared type is not truncated.
 */
type Reads<Written> = Flat<{ [Name in keyof Written]: ReadValue<Written[Name]> | null }>

/**
 * Other logs of the transaction, in the order of execution and without the selected log. A list is null if the event
 * has no transaction, or lacks the field that the list's `address` names. In a transaction with very many matches and
 * logs, the later matches are delivered with null lists, although the predicate and the gate have seen them.
 */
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
      /**
       * `transaction` is the top-level call. A creation by a contract has no `to`, and an empty `input`. A
       * self-destruct or a call of a precompiled contract is selected only if it transfers value.
       */
      via: "transaction" | "call" | "staticcall" | "delegatecall" | "callcode" | "create" | "selfdestruct"
      /**
       * The position in the call tree: `[0, 2]` is the third call made by the first inner call. Nodes number calls
       * differently, so use it only for display.
       */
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
    Including<
      Options,
      "calls",
      {
        /** Null if they cannot be determined. For a Safe, the transaction must prove which calls ran. */
        calls: ReadonlyArray<AnnouncedCall> | null
        /** True if a Safe with several signers has run a transaction that was never seen in its polled queue. */
        unqueued: boolean | null
      }
    >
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

/**
 * The event of an `evmNativeTransfer` monitor: a payment in the chain's native token. `value` is in wei.
 *
 * These are not payments:
 * - anything inside a reverted call;
 * - a transfer of 0, or from an address to itself;
 * - the value that a trace shows for a `DELEGATECALL` or `CALLCODE`;
 * - fees, their refunds and block rewards;
 * - native tokens that a rollup mints or burns, or that Arbitrum holds in escrow for a retryable ticket;
 * - validator withdrawals on Gnosis, which are paid in GNO.
 *
 * A transaction whose receipt has no status counts as successful. On ZKsync, a transaction only requests a payment. If
 * its sender has no code, the request counts as paid even if the node gives no proof.
 */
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

/**
 * The event of an `evmBlock` monitor. On a chain that executes a block after accepting it, such as Avalanche,
 * `gas_used` and `base_fee_per_gas` are upper bounds.
 */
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

type Highest = {
  /**
   * The highest value in the window. Transfers to trusted addresses lower it: if a wallet of 100 ETH sends 90 to one,
   * it is 10 ETH, so a theft of 5 is a fall of 50%.
   */
  value: bigint
  /** How far the read is now below `value`, not counting transfers to trusted addresses. */
  fall: bigint
  /** The amount that was sent to trusted addresses since the highest value. */
  trusted: bigint
  /** True if the nodes could not show whether some funds went to a trusted address. Those funds count toward `fall`. */
  unchecked: boolean
  /** The block of the last sample that had the highest value. */
  block: Block
}

type Window<Written> = {
  /**
   * For each integer that is read, its highest value in the window. It is null while the read is null. A fall during an
   * outage is reported after the outage.
   */
  highest: PerInteger<Reads<Written>, Highest>
  /** For each integer that is read, its lowest value in the window. `rise` is how much higher it is now. */
  lowest: PerInteger<Reads<Written>, { value: bigint; rise: bigint; block: Block }>
  /**
   * Set only in the monitors of a watch, if funds moved to another of its wallets, which then sent them on. `to` is
   * that second wallet, and `value` is the amount that it sent on.
   */
  forwarded: Flat<{ to: Address; value: bigint }> | null
} & Unless<
  Having<Written, "trusted">,
  {
    /** For each read, the amount that was sent to its trusted addresses since the last sample. */
    trusted: Flat<Record<Having<Written, "trusted">, bigint>> | null
  }
>

type Peaks<Written, Values = Reads<Written>> = {
  /**
   * For each read of a single integer, the values within `long_window` that are above the current one. An edit of the
   * read's `trusted` discards the peaks that are older than `window`.
   */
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
  /**
   * The newest of the events that was logged between the two samples. Null if there was none, or if the logs could not
   * be fetched.
   */
  readonly name: string | null
  /**
   * Whether the event has the new value among its arguments. For an array, each added or removed item must be in an
   * event.
   */
  readonly complete: boolean
}

type Announced<Names extends PropertyKey> = Unless<
  Names,
  {
    /** For each read with `announced_by`, whether its change was logged. `previous` describes the change before. */
    announced: Flat<Record<Names, Flat<Announcement & { previous: Announcement }>>>
  }
>

type Cause = {
  /**
   * The transaction that changed a read since the last sample. If `certain` is false, it is only the likeliest. If
   * several reads changed, it explains one of them. Reads with `network`, `blocks_ago` or `plugin` are not searched.
   */
  transaction: Flat<{ hash: Hex; from: Address | null; to: Address | null; certain: boolean }> | null
  /**
   * The largest amount that one transaction sent to one untrusted recipient. It is set only if transfers explain most
   * of a fall in a balance, or of a rise in a token's supply. `read` is the name of the read that changed.
   */
  outflow: Flat<{ read: string; to: Address; value: bigint }> | null
  /**
   * What the holder got back in the same transaction, as in a swap, with at most three tokens besides the native one.
   * `verified` is true for the native token, and for well-known tokens such as USDC.
   */
  returned: ReadonlyArray<
    Flat<{ token: Address | null; value: bigint; symbol: string | null; decimals: number | null; verified: boolean }>
  > | null
}

type Minted = {
  /** What the token has logged since the last sample. Null if the logs could not be fetched, or were not needed. */
  minted: Flat<{
    /** The sum of the transfers from the zero address. */
    transfers: bigint
    /** The sum of USDT's `Issue` events, except those whose transaction also has a transfer from the zero address. */
    issues: bigint
    /** The sum of the transfers to the zero address that lower the supply, and of USDT's `Redeem` events. */
    burns: bigint
  }> | null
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
    /**
     * The sample before, or with `ago` the newest that is old enough. A read that you have just added or changed is
     * null in it.
     *
     * A null between two values hides no change: if a read gives 98, reverts, and then gives 49, `previous` holds 98.
     * Only if the selector uses `announced_by` does it hold the null.
     *
     * If the selector includes `transaction` or uses `announced_by`, the deployment of a contract between two samples
     * is usually no change, because `previous` then holds the values from the block of the deployment. This does not
     * apply with `window` or `minted`.
     */
    previous: Flat<{ reads: Reads<Written>; block: Block }> | null
    block: Block
  } & (Options extends { readonly each: infer Members } ? { key: Key<Members> } : unknown) &
    (Options extends { readonly window: string } ? Window<Written> : unknown) &
    (Options extends { readonly long_window: string } ? Peaks<Written> : unknown) &
    Announced<Having<Written, "announced_by">> &
    Including<Options, "transaction", Cause> &
    Including<Options, "minted", Minted>
>
