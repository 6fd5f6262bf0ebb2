import {
  type Exactly,
  type MonitorOf,
  type MonitorOptions,
  type MonitorTyping,
  typedMonitor,
} from "../../../core/plugin/index.ts"
import { type DepositMonitors, depositMonitors, type DepositOptions } from "../../shared/deposits.ts"
import type { Including } from "../../shared/including.ts"
import type { WithPayment } from "../../shared/payment.ts"
import { anyAddress } from "./address.ts"
import { BITCOIN_DEPOSITS } from "./deposits.ts"
import type { OpReturn } from "./op-return.ts"
import { describeWith, type Included, Selector } from "./selector.ts"

type Block = {
  readonly number: number
  readonly hash: string
  readonly timestamp: number
}

export interface BitcoinOutput<To = string | null, Included = unknown> {
  readonly kind: "output"
  /** The address that is paid, or null if the script has none. A selector with `to` finds no such output. */
  readonly to: To
  readonly value: bigint
  readonly coinbase: boolean
  readonly output: { readonly index: number; readonly script: `0x${string}` }
  readonly transaction: { readonly hash: string; readonly index: number } & Included
  readonly block: Block
}

export interface BitcoinSpend {
  readonly kind: "spend"
  readonly from: string
  /** The amount of the whole coin, including what returns as change. */
  readonly value: bigint
  /** The output that made the coin. */
  readonly outpoint: { readonly hash: string; readonly index: number }
  /** The input that spends the coin. `first` is true for one event of each transaction and monitor. */
  readonly input: { readonly index: number; readonly first: boolean }
  readonly outputs: ReadonlyArray<{
    readonly index: number
    readonly to: string | null
    readonly value: bigint
    /** Whether the same monitor watches `to`. */
    readonly change: boolean
  }>
  readonly transaction: {
    readonly hash: string
    readonly index: number
    /**
     * The sum of the spent coins that the monitor watches. Without `change`, that is what leaves, including the fee.
     */
    readonly spent: bigint
    /** The sum of the outputs to addresses that the monitor watches. */
    readonly change: bigint
    /** The sum of the other outputs. */
    readonly sent: bigint
  }
  readonly block: Block
}

export interface BitcoinBlock {
  readonly kind: "block"
  readonly block: Block & { readonly parent_hash: string; readonly transactions: number }
}

type OptionsOf<Kind> = MonitorOptions<Extract<typeof Selector.Encoded, { readonly kind: Kind }>>

type IncludedBy<Options> = Including<
  Options,
  "op_return" | "OP_RETURN",
  { readonly op_return: ReadonlyArray<OpReturn> }
>

const typing: MonitorTyping<Selector> = {
  selector: Selector,
  describe: describeWith(anyAddress),
  variants: (selector) =>
    new Map([["", [{ kind: selector.kind, ...("to" in selector && { to: { kind: "address" } }) }]]]),
}

/** A monitor of payments: the outputs of transactions. */
export const bitcoinOutput = <const Options extends object>(
  options: Exactly<Options, OptionsOf<"output">>,
): MonitorOf<
  Options,
  BitcoinOutput<Options extends { readonly to: {} } ? string : string | null, IncludedBy<Options>> &
    WithPayment<Options>
> => typedMonitor(typing, "output", options)

/** A monitor of coins that leave addresses: the inputs of transactions. */
export const bitcoinSpend = <const Options extends object>(
  options: Exactly<Options, OptionsOf<"spend">>,
): MonitorOf<Options, BitcoinSpend> => typedMonitor(typing, "spend", options)

/** A monitor of every block. */
export const bitcoinBlock = <const Options extends object>(
  options: Exactly<Options, OptionsOf<"block">>,
): MonitorOf<Options, BitcoinBlock> => typedMonitor(typing, "block", options)

/**
 * The monitors of the deposits to a list of addresses. There is one, with the id `NETWORK-LIST-coin`. An output has no
 * sender, so change that goes to a listed address counts as a deposit.
 *
 * @example
 * const on = bitcoinDeposits({ network: "btc", list: "btc-customers" })
 */
export const bitcoinDeposits = <const Include extends ReadonlyArray<typeof Included.Type> = readonly []>(
  options: DepositOptions<Include>,
): DepositMonitors<BitcoinOutput<string, IncludedBy<{ readonly include: Include }>>> =>
  depositMonitors("bitcoinDeposits", BITCOIN_DEPOSITS, typing, options)
