import { type Exactly, type MonitorOf, typedMonitor } from "../../../../core/plugin/index.ts"
import { type AccountDepositOptions, type DepositMonitors, depositMonitors } from "../../../shared/deposits.ts"
import { type DEPOSIT_INCLUDES, EVM_DEPOSITS, type TOKEN_TRANSFER } from "../selectors/deposits.ts"
import { describeSelector, Selector } from "../selectors/selector.ts"
import type { CallOptions, EventOptions, OptionsOf } from "./options.ts"
import type { EvmBlock, EvmCall, EvmEvent, EvmNativeTransfer, EvmState, EvmTransaction } from "./payloads.ts"
import { withNamedPlugins } from "./plugins.ts"
import { variantsOf, withNamedItems } from "./signatures.ts"

const typing = { selector: Selector, describe: describeSelector, variants: variantsOf }

const monitorOf = (kind: Selector["kind"], options: object) => {
  const { named, find } = withNamedPlugins(options)
  return typedMonitor({ ...typing, findExtension: find }, kind, named)
}

/**
 * A monitor of logs. `event` is a signature or several. With `abi`, it is a name or several, and may be spelt `eventName`,
 * as in viem. Unnamed parameters are called `0`, `1` and so on, or `arg0`, `arg1` and so on if others have names. An indexed
 * string, `bytes`, array or tuple is its hash. A signature with a comment or with nested arrays of tuples can give
 * `unknown` arguments, so write its ABI item instead. A name selects all its overloads, and an ABI from a JSON file gives
 * `unknown` arguments. Several signatures give a union, which you narrow by `name` or `signature`.
 */
export const evmEvent = <const Options extends object>(
  options: Exactly<Options, EventOptions<Options>>,
): MonitorOf<Options, EvmEvent<Options>> => monitorOf("event", withNamedItems("event", options))

/**
 * A monitor of calls. `function` is a signature or several. With `abi`, it is a name or several, and may be spelt
 * `functionName`, as in viem.
 */
export const evmCall = <const Options extends object>(
  options: Exactly<Options, CallOptions<Options>>,
): MonitorOf<Options, EvmCall<Options>> => monitorOf("call", withNamedItems("function", options))

/** A monitor of transactions. */
export const evmTransaction = <const Options extends object>(
  options: Exactly<Options, OptionsOf<"transaction">>,
): MonitorOf<Options, EvmTransaction<Options>> => monitorOf("transaction", options)

/** A monitor of payments in the chain's own coin. */
export const evmNativeTransfer = <const Options extends object>(
  options: Exactly<Options, OptionsOf<"native_transfer">>,
): MonitorOf<Options, EvmNativeTransfer<Options>> => monitorOf("native_transfer", options)

/** A monitor of every block. */
export const evmBlock = <const Options extends object>(
  options: Exactly<Options, OptionsOf<"block">>,
): MonitorOf<Options, EvmBlock> => monitorOf("block", options)

/** A monitor that samples the state of contracts. */
export const evmState = <const Options extends object>(
  options: Exactly<Options, OptionsOf<"state">>,
): MonitorOf<Options, EvmState<Options>> => monitorOf("state", options)

/**
 * The monitors of the deposits to a list of addresses, in the coin and in some ERC-20 tokens. Their ids are
 * `NETWORK-LIST-coin` and `NETWORK-LIST-tokens`. The coin needs a node with call traces, and `coin: false` leaves it out.
 *
 * @example
 * const on = evmDeposits({ network: "eth", list: "customers", tokens: [USDC], own: ["wallets"] })
 */
export const evmDeposits = <const Include extends ReadonlyArray<(typeof DEPOSIT_INCLUDES)[number]> = readonly []>(
  options: AccountDepositOptions<Include>,
): DepositMonitors<
  | EvmNativeTransfer<{ readonly depth: "any"; readonly include: Include }>
  | EvmEvent<{ readonly event: typeof TOKEN_TRANSFER; readonly include: Include }>
> => depositMonitors("evmDeposits", EVM_DEPOSITS, typing, options)
