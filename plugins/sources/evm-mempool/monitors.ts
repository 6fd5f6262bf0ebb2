import type { Address, Hex } from "viem"
import { type Exactly, type MonitorOf, typedMonitor } from "../../../core/plugin/index.ts"
import type { Decoded, Flat, Selected } from "../evm-rpc/typed/abi.ts"
import type { Choice, OptionsOf } from "../evm-rpc/typed/options.ts"
import { variantsOf, withNamedItems } from "../evm-rpc/typed/signatures.ts"
import { describeSelector, Selector } from "./selector.ts"

interface Pending {
  readonly from: Address | null
  readonly value: bigint | null
  readonly transaction: {
    readonly hash: Hex
    readonly nonce: number | null
    readonly gas: bigint | null
    readonly gas_price: bigint | null
    readonly max_fee_per_gas: bigint | null
    readonly max_priority_fee_per_gas: bigint | null
  }
}

/** The event of a `mempoolTransaction` monitor: a transaction that is pending, and may never be mined. */
export interface MempoolTransaction extends Pending {
  readonly kind: "transaction"
  readonly to: Address | null
  readonly input: Hex
}

/** The event of a `mempoolCall` monitor: a pending call, with `args` typed by the monitor's signature or ABI. */
export type MempoolCall<Options> = Flat<
  Decoded<Selected<Options, "function">> & Pending & { kind: "call"; to: Address }
>

/** The keys that need a mined transaction, or its time. */
type Mined = "include" | "reads" | "logs" | "depth" | "delegate" | "gate"

const typing = { selector: Selector, describe: describeSelector, variants: variantsOf }

/**
 * Defines a monitor of calls that are pending, and so may never be mined. `function` is a signature, or several. With
 * `abi`, it is a name or several.
 *
 * @example
 * ```ts
 * import { mempoolCall } from "blockwatcher/plugins/evm-mempool"
 *
 * const pendingUpgrades = mempoolCall({
 *   id: "pending-upgrades",
 *   network: "eth-mempool",
 *   address: "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48",
 *   function: "function upgradeTo(address implementation)",
 * })
 * ```
 */
export const mempoolCall = <const Options extends object>(
  options: Exactly<Options, Omit<OptionsOf<"call">, Mined | "function" | "abi"> & Choice<Options, "function">>,
): MonitorOf<Options, MempoolCall<Options>> => typedMonitor(typing, "call", withNamedItems("function", options))

/**
 * Defines a monitor of transactions that are pending, and so may never be mined.
 *
 * @example
 * ```ts
 * import { mempoolTransaction } from "blockwatcher/plugins/evm-mempool"
 *
 * const pendingPayouts = mempoolTransaction({
 *   id: "pending-payouts",
 *   network: "eth-mempool",
 *   from: "0x70997970C51812dc3A010C7d01b50e0d17dc79C8",
 * })
 * ```
 */
export const mempoolTransaction = <const Options extends object>(
  options: Exactly<Options, Omit<OptionsOf<"transaction">, Mined>>,
): MonitorOf<Options, MempoolTransaction> => typedMonitor(typing, "transaction", options)
