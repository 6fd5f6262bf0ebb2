import { type Exactly, isListReference, type MonitorOf, typedMonitor } from "../../../../core/plugin/index.ts"
import { type AccountDepositOptions, type DepositMonitors, depositMonitors } from "../../../shared/deposits.ts"
import { type DEPOSIT_INCLUDES, EVM_DEPOSITS, type TOKEN_TRANSFER } from "../selectors/deposits.ts"
import { describeSelector, Selector } from "../selectors/selector.ts"
import type { CallOptions, EventOptions, OptionsOf } from "./options.ts"
import type { EvmBlock, EvmCall, EvmEvent, EvmNativeTransfer, EvmState, EvmTransaction } from "./payloads.ts"
import { withNamedPlugins } from "./plugins.ts"
import { variantsOf, withNamedItems } from "./signatures.ts"

const typing = {
  selector: Selector,
  describe: describeSelector,
  variants: variantsOf,
  anyAddress: `0x${"1".repeat(40)}`,
}

/**
 * Takes `address: undefined` for no address, which selects all contracts. If the monitor may credit deposits, the key stays
 * and is refused: it may come from an unset variable, and anybody's contract could then log a transfer to a customer.
 */
const withoutUndefinedAddress = (options: object): object => {
  const { address, ...rest }: { address?: unknown; include?: ReadonlyArray<string>; args?: object } = options
  const mayCredit = rest.include?.includes("payment") || Object.values(rest.args ?? {}).some(isListReference)
  return address === undefined && !mayCredit ? rest : options
}

const monitorOf = (kind: Selector["kind"], options: object) => {
  const { named, find } = withNamedPlugins(options)
  return typedMonitor({ ...typing, findExtension: find }, kind, named)
}

/**
 * Defines a monitor of contract events (logs). Its matches have `args` with the types of the event's parameters. List
 * it in `resources.monitors`, or pass it as the `on` of an action or a function sink.
 *
 * `event` is a signature, or several. With `abi`, it is a name or several, and may be spelt `eventName`, as in viem. A
 * name selects all its overloads. Several signatures give a union, which you narrow by `name` or `signature`.
 * `address` may be a `Config`, such as `Config.String("TOKEN")`, which is read when the monitor is stored.
 *
 * - TypeScript infers the types from the literal signature or ABI, so write it inline or declare it `as const`.
 * - Unnamed parameters are called `0`, `1` and so on, or `arg0`, `arg1` and so on if others have names.
 * - An indexed string, `bytes`, array or tuple arrives as its hash.
 * - A factory's contract is watched from the transaction that announces it, so its constructor's logs can match.
 * - An ABI from a JSON file gives `unknown` arguments. A signature with a comment or with nested arrays of tuples can
 *   too, so write its ABI item instead.
 *
 * To select an anonymous event, write `anonymous` after its signature, and give an `address`. Any log of the same shape
 * then matches, so list the contract's other events too, and test `name` in the predicate.
 *
 * ERC-20 and ERC-721 share `Transfer` and `Approval`. Without an `address`, the signature of one standard ignores the
 * logs of the other, provided that the third argument of ERC-721's is named `tokenId`.
 *
 * @example
 * ```ts
 * import { evmEvent } from "blockwatcher/plugins/evm-rpc"
 *
 * const largeTransfers = evmEvent({
 *   id: "large-transfers",
 *   network: "eth",
 *   address: "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48", // USDC, which has 6 decimals
 *   event: "event Transfer(address indexed from, address indexed to, uint256 value)",
 *   predicate: "args.value >= 1000000000", // 1,000 USDC
 * })
 * ```
 */
export const evmEvent = <const Options extends object>(
  options: Exactly<Options, EventOptions<Options>>,
): MonitorOf<Options, EvmEvent<Options>> =>
  monitorOf("event", withNamedItems("event", withoutUndefinedAddress(options)))

/**
 * Defines a monitor of calls to a contract's functions. Its matches have `args` with the types of the function's
 * parameters. `function` is a signature, or several. With `abi`, it is a name or several, and may be spelt
 * `functionName`, as in viem.
 *
 * A top-level call has the same match ID at either `depth`. The IDs of inner calls do not depend on which method of
 * tracing the node offers.
 *
 * @example
 * ```ts
 * import { erc20Abi } from "viem"
 * import { evmCall } from "blockwatcher/plugins/evm-rpc"
 *
 * const approvals = evmCall({
 *   id: "approvals",
 *   network: "eth",
 *   address: "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48",
 *   abi: erc20Abi,
 *   functionName: "approve",
 *   predicate: "status == 'success'", // Calls that reverted are selected too.
 * })
 * ```
 */
export const evmCall = <const Options extends object>(
  options: Exactly<Options, CallOptions<Options>>,
): MonitorOf<Options, EvmCall<Options>> => monitorOf("call", withNamedItems("function", options))

/**
 * Defines a monitor of transactions, selected by keys such as their sender or recipient.
 *
 * @example
 * ```ts
 * import { evmTransaction } from "blockwatcher/plugins/evm-rpc"
 *
 * const fromTreasury = evmTransaction({
 *   id: "from-treasury",
 *   network: "eth",
 *   from: "0x70997970C51812dc3A010C7d01b50e0d17dc79C8",
 * })
 * ```
 */
export const evmTransaction = <const Options extends object>(
  options: Exactly<Options, OptionsOf<"transaction">>,
): MonitorOf<Options, EvmTransaction<Options>> => monitorOf("transaction", options)

/**
 * Defines a monitor of payments in the chain's native token, such as ETH. To credit deposits, use `evmDeposits`.
 *
 * @example
 * ```ts
 * import { parseEther } from "viem"
 * import { evmNativeTransfer } from "blockwatcher/plugins/evm-rpc"
 *
 * const toTreasury = evmNativeTransfer({
 *   id: "to-treasury",
 *   network: "eth",
 *   to: "0x70997970C51812dc3A010C7d01b50e0d17dc79C8",
 *   min_value: parseEther("1"),
 *   depth: "any", // Includes what contracts pay, and needs a node with call traces.
 * })
 * ```
 */
export const evmNativeTransfer = <const Options extends object>(
  options: Exactly<Options, OptionsOf<"native_transfer">>,
): MonitorOf<Options, EvmNativeTransfer<Options>> => monitorOf("native_transfer", options)

/**
 * Defines a monitor that gets one event for every block.
 *
 * @example
 * ```ts
 * import { evmBlock } from "blockwatcher/plugins/evm-rpc"
 *
 * const emptyBlocks = evmBlock({ id: "empty-blocks", network: "eth", predicate: "block.transactions == 0" })
 * ```
 */
export const evmBlock = <const Options extends object>(
  options: Exactly<Options, OptionsOf<"block">>,
): MonitorOf<Options, EvmBlock> => monitorOf("block", options)

/**
 * Defines a monitor that samples the state of the chain at intervals, such as a balance or the result of a view
 * function. Its matches have `reads` with the types of those values.
 *
 * For `ago` and `window`, a monitor keeps at most 100,000 values, counted as samples times members times reads. With
 * `each`, a member that leaves the set resolves its open alert with the reason `key_removed`. An edit of a read's
 * `decimals` or `unit` ends no alert, because those keys only affect messages.
 *
 * @example
 * ```ts
 * import { evmState } from "blockwatcher/plugins/evm-rpc"
 *
 * const lowGas = evmState({
 *   id: "low-gas",
 *   network: "eth",
 *   every: "60s",
 *   reads: { gas: { balance: "0x70997970C51812dc3A010C7d01b50e0d17dc79C8" } },
 *   predicate: "reads.gas < ether('0.5')",
 *   gate: { type: "edge" }, // Alerts when the condition begins and ends, and not at every sample.
 * })
 * ```
 */
export const evmState = <const Options extends object>(
  options: Exactly<Options, OptionsOf<"state">>,
): MonitorOf<Options, EvmState<Options>> => monitorOf("state", options)

/**
 * Defines the monitors of deposits to a list of addresses, in the native token and in the given ERC-20 tokens. Pass
 * them as the `on` of `Action.whileStanding`. Their ids are `NETWORK-LIST-coin` and `NETWORK-LIST-tokens`. Deposits in
 * the native token need a node with call traces, and `coin: false` leaves them out.
 *
 * @example
 * ```ts
 * import { evmDeposits } from "blockwatcher/plugins/evm-rpc"
 *
 * const USDC = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"
 *
 * // "customers" and "wallets" are lists in `resources.lists`. What your own wallets pay is no deposit.
 * const deposits = evmDeposits({ network: "eth", list: "customers", tokens: [USDC], own: ["wallets"] })
 * ```
 */
export const evmDeposits = <const Include extends ReadonlyArray<(typeof DEPOSIT_INCLUDES)[number]> = readonly []>(
  options: AccountDepositOptions<Include>,
): DepositMonitors<
  | EvmNativeTransfer<{ readonly depth: "any"; readonly include: Include }>
  | EvmEvent<{ readonly event: typeof TOKEN_TRANSFER; readonly include: Include }>
> => depositMonitors("evmDeposits", EVM_DEPOSITS, typing, options)
