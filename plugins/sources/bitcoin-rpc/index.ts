import { Effect } from "effect"
import { type Input, SourcePlugin } from "../../../core/plugin/index.ts"
import { NODE_SECRETS } from "../../shared/json-rpc/config.ts"
import { lazyTestEvents } from "../../shared/test-events.ts"
import { NO_TOKENS, paymentFilter } from "../../shared/payment-scope.ts"
import { addressFormatOf, anyAddress } from "./address.ts"
import { CHAINS, usualConfirmations } from "./chains.ts"
import { Config } from "./config.ts"
import { describeWith, Selector } from "./selector.ts"
import { wording } from "./wording.ts"

export type { Payment } from "../../shared/payment.ts"
export * from "./monitors.ts"
/** The `config` of a network whose module is `bitcoin-rpc`, as a program writes it. */
export type BitcoinRpcConfig = Input<typeof Config.Encoded>
/** The `selector` of a monitor on a network whose module is `bitcoin-rpc`, as a program writes it. */
export type BitcoinRpcSelector = Input<typeof Selector.Encoded>

/**
 * Watches the payments and blocks of Bitcoin, Litecoin or Dogecoin over the JSON-RPC of their nodes. The code that
 * reads them is loaded when a network first uses it.
 *
 * The chain `bitcoin-signet` accepts any signet. For a custom one, set the network's `explorer`.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { defineNetwork } from "blockwatcher"
 * import bitcoinRpc from "blockwatcher/plugins/bitcoin-rpc"
 *
 * const btc = defineNetwork({
 *   id: "btc",
 *   module: bitcoinRpc,
 *   config: { chain: "bitcoin", url: Config.Redacted("BITCOIN_RPC_URL"), confirmations: 3 },
 * })
 * ```
 */
export default SourcePlugin.make({
  name: "bitcoin-rpc",
  isChain: true,
  config: Config,
  selector: Selector,
  sensitive: NODE_SECRETS,
  masksSecrets: true,
  fixed: ["chain"],
  chainOf: ({ chain }) => chain,
  address: anyAddress,
  describe: describeWith(anyAddress),
  forNetwork: ({ chain }) => {
    const address = addressFormatOf(CHAINS[chain])
    return { address, describe: describeWith(address) }
  },
  blockTimes: true,
  networkWait: ({ chain, confirmations }) => confirmations ?? usualConfirmations(CHAINS[chain]),
  paymentScopeOf: (selector, { chain }) => {
    if (selector.kind !== "output") return undefined
    return {
      filters: [NO_TOKENS, paymentFilter("to", ["to"], selector.to)],
      assets: [null],
      isPublicChain: CHAINS[chain].network !== "local",
      readsOnlyFinalized: false,
    }
  },
  // The median time past trails by about five blocks.
  sinceMargin: 12,
  wording,
  testEvents: lazyTestEvents<Config, Selector>(() => import("./test-events.ts")),
  presets: Effect.promise(async () => (await import("./presets.ts")).PRESETS),
  recognise: (url, purpose) =>
    Effect.flatMap(
      Effect.promise(() => import("./recognise.ts")),
      ({ recogniseBitcoin }) => recogniseBitcoin(url, purpose),
    ),
  make: (config) =>
    Effect.flatMap(
      Effect.promise(() => import("./source.ts")),
      ({ makeSource }) => makeSource(config),
    ),
})
