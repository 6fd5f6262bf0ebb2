import { type Exactly, type MonitorOf, type MonitorOptions, typedMonitor } from "../../../core/plugin/index.ts"
import { type AccountDepositOptions, type DepositMonitors, depositMonitors } from "../../shared/deposits.ts"
import type { Including } from "../../shared/including.ts"
import type { WithPayment } from "../../shared/payment.ts"
import { SOLANA_DEPOSITS } from "./deposits.ts"
import { describeSelector, type Included as IncludedName, Selector } from "./selector.ts"

type Transaction = {
  readonly hash: string
  readonly index: number
  readonly fee_payer: string
  readonly fee: bigint
  readonly memos: ReadonlyArray<string>
}

type Block = {
  readonly number: number
  readonly hash: string
  readonly timestamp: number | null
}

interface Change {
  readonly direction: "in" | "out"
  readonly value: bigint
  /** The part of `value` that other wallets paid. A ledger credits this. */
  readonly received: bigint
  readonly balance: bigint
  readonly transaction: Transaction
  readonly block: Block
}

export interface SolanaNativeBalance extends Change {
  readonly kind: "native_balance"
  readonly address: string
}

export interface SolanaTokenBalance extends Change {
  readonly kind: "token_balance"
  readonly owner: string
  readonly owner_changed: boolean
  readonly account: string
  readonly associated: boolean
  readonly mint: string
  readonly decimals: number
}

export interface SolanaFunds {
  readonly kind: "funds"
  readonly address: string
  readonly mint: string | null
  readonly decimals: number
  readonly balance: bigint
  readonly change: bigint
  readonly loss: bigint
  readonly highest: {
    readonly value: bigint
    readonly fall: bigint
    readonly trusted: bigint
    readonly block: { readonly number: number; readonly timestamp: number }
  }
  /** The higher balances within the long window, if the selector has `long_window`. */
  readonly peaks?: ReadonlyArray<SolanaFunds["highest"]>
  readonly percent: number
  readonly worst_percent: number
  readonly receiver: string | null
  readonly transaction: Transaction | null
  readonly block: Block
}

type OtherChange = {
  readonly owner: string
  readonly account: string
  readonly mint: string | null
  readonly decimals: number
  readonly direction: "in" | "out"
  readonly value: bigint
}

type Included<Options> = Including<
  Options,
  "signers",
  { readonly transaction: { readonly signers: ReadonlyArray<string> } }
> &
  WithPayment<Options> &
  Including<
    Options,
    "changes",
    { readonly sender: string | null; readonly transaction: { readonly changes: ReadonlyArray<OtherChange> } }
  >

type PaidIn<Options> = Including<Options, "changes", { readonly paid_in: Transaction | null }>

type OptionsOf<Kind> = MonitorOptions<Extract<typeof Selector.Encoded, { readonly kind: Kind }>>

const typing = { selector: Selector, describe: describeSelector }

/** A monitor of changes of balances in SOL. */
export const solanaNativeBalance = <const Options extends object>(
  options: Exactly<Options, OptionsOf<"native_balance">>,
): MonitorOf<Options, SolanaNativeBalance & Included<Options>> => typedMonitor(typing, "native_balance", options)

/** A monitor of changes of token balances. */
export const solanaTokenBalance = <const Options extends object>(
  options: Exactly<Options, OptionsOf<"token_balance">>,
): MonitorOf<Options, SolanaTokenBalance & Included<Options> & PaidIn<Options>> =>
  typedMonitor(typing, "token_balance", options)

/** A monitor that compares a balance with its highest in a window of time. */
export const solanaFunds = <const Options extends object>(
  options: Exactly<Options, OptionsOf<"funds">>,
): MonitorOf<Options, SolanaFunds> => typedMonitor(typing, "funds", options)

type WithChanges = { readonly include: readonly ["changes"] }

/**
 * The monitors of the deposits to a list of wallets, in SOL, wrapped or not, and in the tokens with the given mints. Their
 * ids are `NETWORK-LIST-coin` and `NETWORK-LIST-tokens`.
 *
 * @example
 * const on = solanaDeposits({ network: "solana", list: "sol-customers", tokens: [USDC], own: ["sol-wallets"] })
 */
export const solanaDeposits = <const Include extends ReadonlyArray<IncludedName> = readonly []>(
  options: AccountDepositOptions<Include>,
): DepositMonitors<
  (SolanaNativeBalance | (SolanaTokenBalance & PaidIn<WithChanges>)) &
    Included<{ readonly include: readonly ["changes", ...Include] }>
> => depositMonitors("solanaDeposits", SOLANA_DEPOSITS, typing, options)
