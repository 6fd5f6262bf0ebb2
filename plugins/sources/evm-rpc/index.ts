import { Effect } from "effect"
import { Egress } from "../../../core/plugin/egress.ts"
import { SourcePlugin } from "../../../core/plugin/source.ts"
import { recheckChain } from "./audit/recheck.ts"
import { Config, resolveEndpoints } from "./config.ts"
import { HeadHints } from "./head/announcements.ts"
import { warnOfReplacedChain } from "./head/standstill.ts"
import { headListener } from "./head/subscription.ts"
import { makeChain } from "./reading/chain.ts"
import { makeClients } from "./rpc/client.ts"
import { makeProviders } from "./rpc/nodes.ts"
import { followSubscription } from "./rpc/subscription.ts"
import { runChain } from "./run.ts"
import { scanChain } from "./scan.ts"
import { describeSelector, Selector } from "./selectors/selector.ts"
import { configuredStart, resolveStart } from "./start.ts"
import { evmAddress } from "./wire/address.ts"

/** Watches events, calls, transactions and blocks of an EVM chain over the JSON-RPC of its nodes. */
export default SourcePlugin.make({
  name: "evm-rpc",
  config: Config,
  selector: Selector,
  sensitive: ["url", "urls.*", "ws_url"],
  fixed: ["chain_id"],
  address: evmAddress,
  describe: describeSelector,
  make: Effect.fn("evm-rpc.make")(function* (config) {
    const egress = yield* Egress
    const { nodes, socket } = yield* resolveEndpoints(config)
    const clients = makeClients(egress, nodes, config.requests_per_second)
    const providers = yield* makeProviders(clients, config.chain_id, config.max_block_range)
    const chain = makeChain(providers)
    return {
      start: resolveStart(chain, providers, config),
      configuredStart: configuredStart(config),
      run: (run) => {
        const hints = new HeadHints()
        const running = runChain(chain, providers, config, hints, run).pipe(
          Effect.tap((outcome) => warnOfReplacedChain(run, outcome)),
        )
        return socket === null
          ? running
          : Effect.raceFirst(running, followSubscription(egress, socket, config.chain_id, headListener(hints)))
      },
      scan: (range) => scanChain(chain, providers, config, range),
      recheck: (request) => recheckChain(chain, providers, request),
    }
  }),
})
