import { Effect, Struct } from "effect"
import { type Input, SourcePlugin } from "../../../core/plugin/index.ts"
import { NODE_SECRETS } from "../../shared/json-rpc/config.ts"
import { lazyTestEvents } from "../../shared/test-events.ts"
import { solanaAddress } from "./address.ts"
import { chainOf, Config } from "./config.ts"
import { paymentScopeOf } from "./payment-scope.ts"
import { describeSelector, Selector } from "./selector.ts"
import { warnings } from "./warnings.ts"
import { wording } from "./wording.ts"

export type { Payment } from "../../shared/payment.ts"
export * from "./monitors.ts"
/** The `config` of a network whose module is `solana-rpc`, as a program writes it. */
export type SolanaRpcConfig = Input<typeof Config.Encoded>
/** The `selector` of a monitor on a network whose module is `solana-rpc`, as a program writes it. */
export type SolanaRpcSelector = Input<typeof Selector.Encoded>

/**
 * Watches balances of SOL and tokens in the finalized blocks of Solana. The code that reads them is loaded when a
 * network first uses it.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { defineNetwork } from "blockwatcher"
 * import solanaRpc from "blockwatcher/plugins/solana-rpc"
 *
 * const solana = defineNetwork({
 *   id: "solana",
 *   module: solanaRpc,
 *   config: { chain: "mainnet", url: Config.Redacted("SOLANA_RPC_URL") },
 * })
 * ```
 */
export default SourcePlugin.make({
  name: "solana-rpc",
  isChain: true,
  config: Config,
  selector: Selector,
  sensitive: NODE_SECRETS,
  masksSecrets: true,
  fixed: ["chain"],
  chainOf: ({ chain }) => (chain === undefined ? null : chainOf(chain)),
  address: solanaAddress,
  blockTimes: true,
  // One or two hours, in which an operator can still rewind or recheck.
  journalDepth: 20_000,
  describe: describeSelector,
  watchedIn: (selector) => [Struct.omit(selector, ["trusted", "long_window"])],
  subjectsIn: ({ owner, account, address, mint }) => [owner ?? account ?? address ?? mint],
  warnings,
  ledgerDefault: { key: "whole_blocks", value: true },
  paymentScopeOf,
  wording,
  testEvents: lazyTestEvents<Config, Selector>(() => import("./test-events.ts")),
  presets: Effect.promise(async () => (await import("./presets.ts")).PRESETS),
  recognise: (url, purpose) =>
    Effect.flatMap(
      Effect.promise(() => import("./recognise.ts")),
      (loaded) => loaded.recogniseSolana(url, purpose),
    ),
  make: (config) =>
    Effect.flatMap(
      Effect.promise(() => import("./source.ts")),
      (loaded) => loaded.makeSource(config),
    ),
})
