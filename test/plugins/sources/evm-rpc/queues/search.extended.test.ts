import { assert, it } from "@effect/vitest"
import { Context, Effect, Schema } from "effect"
import { Egress, Secrets, UsePeer } from "../../../../../core/plugin/index.ts"
import { resolveEndpoints } from "../../../../../plugins/shared/json-rpc/index.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { fetchLatestHeader } from "../../../../../plugins/sources/evm-rpc/reading/block-reads.ts"
import { makeChain } from "../../../../../plugins/sources/evm-rpc/reading/chain.ts"
import { makeClients } from "../../../../../plugins/sources/evm-rpc/rpc/client.ts"
import { makeNodes } from "../../../../../plugins/sources/evm-rpc/rpc/nodes.ts"
import { addSearch, continueSearches } from "../../../../../plugins/sources/evm-rpc/queues/search.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { DAY, HOUR } from "../../../../support/constants.ts"
import { enforce, PLANS } from "../../../../support/plans.ts"
import { outside, secretsFrom } from "../driver.ts"
import { patiently } from "./patience.ts"

const FILTER = { address: [`0x${"13".repeat(20)}`], topics: [] }

/** Blocks are 12 seconds apart, so 2,000 requests for ten of them reach less than three days, and not the first block. */
const blocks = new SimulatedChain().mine(21_000)

/** Searches the past of a queue whose calls wait for so many seconds, until the search ends or is given up. */
const searchPast = Effect.fnUntraced(
  function* (wait: number) {
    const node = yield* simulatedNode(blocks)
    enforce({ ...PLANS.alchemy, rate: undefined }, node)
    const config = yield* Schema.decodeUnknownEffect(evmRpc.config)({ chain_id: 1, url: node.url })
    const [egress, secrets] = [yield* Egress, yield* Secrets]
    const clients = makeClients(egress, (yield* resolveEndpoints(config)).nodes, undefined)
    const nodes = yield* makeNodes(clients, config.chain_id, config.max_block_range)
    const services = Context.make(Egress, egress).pipe(Context.add(Secrets, secrets))
    const chain = makeChain(nodes, yield* UsePeer, { chainId: config.chain_id, services }, config)
    const head = yield* nodes.use(fetchLatestHeader)

    let open = addSearch([], { of: "past", from: 0, to: head.number - 1 }, head)
    const sampleAfter = (seconds: number) => {
      const block = { ...head, timestamp: head.timestamp! + seconds }
      const next = continueSearches(chain, FILTER, block, open, () => Effect.succeed(wait))
      return Effect.map(patiently(next), ({ searches }) => searches)
    }
    while (open[0]?.state === "going") open = yield* sampleAfter(0)
    return { open, sampleAfter, requests: () => node.counts.get("eth_getLogs")! }
  },
  Effect.provideService(Secrets, secretsFrom({})),
)

it.live("on a node of ten blocks, a search of the past ends once it has gone back as far as calls wait", () =>
  Effect.gen(function* () {
    const { open, requests } = yield* searchPast(12 * HOUR)
    assert.isEmpty(open)
    assert.closeTo(requests(), 385, 25)
  }).pipe(Effect.provide(outside)),
)

it.live(
  "a search that cannot go back so far is given up early, and is forgotten when the calls before it are due",
  () =>
    Effect.gen(function* () {
      const { open, sampleAfter, requests } = yield* searchPast(4 * DAY)
      assert.strictEqual(open[0]!.state, "given_up")
      assert.lengthOf(yield* sampleAfter(3 * DAY), 1)
      assert.isEmpty(yield* sampleAfter(4 * DAY))
      assert.strictEqual(requests(), 200)
    }).pipe(Effect.provide(outside)),
)
