import { Effect, Schema, Stream } from "effect"
import { Egress, endOf, type Input, SourcePlugin, SourceRefused } from "../../../core/plugin/index.ts"
import { evmAddress } from "../../shared/evm-address.ts"
import { hasNodeUrl, NODE_SECRETS, nodeFields, resolveEndpoints } from "../../shared/json-rpc/index.ts"
import { lazyTestEvents } from "../../shared/test-events.ts"
import { Config as RpcConfig } from "../evm-rpc/config.ts"
import { makeClients } from "../evm-rpc/rpc/client.ts"
import { makeNodes } from "../evm-rpc/rpc/nodes.ts"
import { followSubscription } from "../evm-rpc/rpc/subscription.ts"
import { subjectsIn, watchedIn } from "../evm-rpc/selectors/watched-in.ts"
import { evmWording } from "../evm-rpc/wording/wording.ts"
import { PendingAnnouncements } from "./announcements.ts"
import { PendingFeed } from "./feed.ts"
import { runMempool } from "./run.ts"
import { describeSelector, Selector } from "./selector.ts"

const { chain_id, ws_url, poll_interval_ms } = RpcConfig.fields

/**
 * The config of an `evm-mempool` network. Keys mean the same as for `evm-rpc`, but `ws_url` announces pending
 * transactions.
 */
const Config = Schema.Struct({ chain_id, ...nodeFields, ws_url, poll_interval_ms }).check(hasNodeUrl)
type Config = typeof Config.Type

/** The range of blocks that the nodes are made with. It does not matter, because this source reads no ranges. */
const NO_RANGE = 1

export * from "./monitors.ts"
/** The `config` of a network whose module is `evm-mempool`, as a program writes it. */
export type EvmMempoolConfig = Input<typeof Config.Encoded>
/** The `selector` of a monitor on a network whose module is `evm-mempool`, as a program writes it. */
export type EvmMempoolSelector = Input<typeof Selector.Encoded>

/**
 * Watches transactions and calls of an EVM chain while they wait to be mined.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { defineNetwork } from "blockwatcher"
 * import evmMempool from "blockwatcher/plugins/evm-mempool"
 *
 * const mempool = defineNetwork({
 *   id: "mempool",
 *   module: evmMempool,
 *   config: { chain_id: 1, url: Config.Redacted("RPC_URL"), ws_url: Config.Redacted("RPC_WS_URL") },
 * })
 * ```
 */
export default SourcePlugin.make({
  name: "evm-mempool",
  config: Config,
  selector: Selector,
  sensitive: [...NODE_SECRETS, "ws_url"],
  masksSecrets: true,
  fixed: ["chain_id"],
  address: evmAddress,
  eventTime: false,
  resumable: false,
  describe: describeSelector,
  watchedIn,
  subjectsIn,
  wording: evmWording,
  testEvents: lazyTestEvents<Config, Selector>(() => import("../evm-rpc/diagnostics/test-events/events.ts")),
  make: Effect.fn("evm-mempool.make")(function* (config) {
    const egress = yield* Egress
    const { nodes: endpoints, socket } = yield* resolveEndpoints(config)
    const clients = makeClients(egress, endpoints, config.requests_per_second)
    const nodes = yield* makeNodes(clients, config.chain_id, NO_RANGE)
    return {
      start: Effect.as(nodes.verify, endOf(0)),
      run: (run) => {
        const follow = (announcements: PendingAnnouncements | null) => {
          const feed = new PendingFeed(nodes, announcements, config.poll_interval_ms)
          return Effect.raceFirst(runMempool(feed, run), feed.silence.run)
        }
        if (socket === null) return follow(null)
        const announcements = new PendingAnnouncements()
        return Effect.raceFirst(
          follow(announcements),
          followSubscription(egress, socket, config.chain_id, announcements),
        )
      },
      scan: () =>
        Stream.fail(
          new SourceRefused({
            reason: "evm-mempool cannot read the past: nodes keep no history of pending transactions; use evm-rpc",
          }),
        ),
    }
  }),
})
