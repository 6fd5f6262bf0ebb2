import { assert, describe } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { searchPast, searchRecent } from "../../../../../../plugins/sources/evm-rpc/reading/logs/search-back.ts"
import { fetchLatestHeader } from "../../../../../../plugins/sources/evm-rpc/reading/block-reads.ts"
import { makeClients } from "../../../../../../plugins/sources/evm-rpc/rpc/client.ts"
import { makeNodes } from "../../../../../../plugins/sources/evm-rpc/rpc/nodes.ts"
import { Egress } from "../../../../../../core/plugin/index.ts"
import { resolveEndpoints } from "../../../../../../plugins/shared/json-rpc/index.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import type { NodeFault } from "../../../../../../server/devnet/simulated/fault.ts"
import { onBlocks, onLogs } from "../../../../../../server/devnet/simulated/faults/answers.ts"
import { needsAddress } from "../../../../../../server/devnet/simulated/faults/missing-logs.ts"
import { lacksMethod } from "../../../../../../server/devnet/simulated/faults/transport.ts"
import { answer, hex } from "../../../../../../server/devnet/simulated/methods.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { drive, makeSource, quick, scan, transferInterests } from "../../driver.ts"
import { inRealTime, live } from "../../live.ts"

/** The first block with the rules of Helicon. */
const HELICON = 3
const SETTLED_AFTER = 3

/** Headers as avalanchego builds them since Helicon: each has the bloom of the block that it settles. */
const settledHeaders = (chain: SimulatedChain): NodeFault => ({
  name: "settled-headers",
  says: "returns headers with the bloom of an earlier block",
  answer: onBlocks((block) => {
    const number = Number(block["number"])
    if (number < HELICON) return { ...block, settledHeight: null }
    const settled = chain.at(number - SETTLED_AFTER)!
    return { ...block, settledHeight: hex(settled.number), logsBloom: settled.logsBloom }
  }),
})

/**
 * One URL for two machines. The late one has accepted the newest `blocks` blocks but not executed them: it serves their
 * headers by number, answers `[]` for their logs, and calls an earlier block `latest`. It gets the first `times`
 * requests for logs or receipts after each new block.
 */
const lateMachine = (chain: SimulatedChain, blocks: number, times: number): NodeFault => {
  let [head, left] = [-1, 0]
  return {
    name: "late-machine",
    says: "sends some requests to a machine that has not executed the newest blocks",
    respond: (calls) => {
      if (calls.some(({ method }) => /Logs|Receipt/.test(method))) left--
      return undefined
    },
    answer: (call, view, given) => {
      if (head !== chain.head.number) [head, left] = [chain.head.number, times]
      if (left <= 0) return given()
      const { method, params } = call
      if (method === "eth_blockNumber" || method.includes("Receipt"))
        return answer({ chain, lag: blocks, blockTimestamps: true, tags: true }, method, params)
      return onLogs((logs) => logs.filter(({ blockNumber }) => Number(blockNumber) <= head - blocks))(call, view, given)
    },
  }
}

const hasLog = (block: number) => block === 1 || block % 2 === 0
const mine = (chain: SimulatedChain, count: number) =>
  chain.mine(count, (block) => (hasLog(block) ? [transfer(1, 2, 3, block)] : []), [{ to: addressOf(1) }])
const blocksWithLogs = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, i) => from + i).filter(hasLog)

const avalanche = Effect.fnUntraced(function* (blocks: number, late: number, ...faults: ReadonlyArray<NodeFault>) {
  const chain = mine(new SimulatedChain(), blocks)
  const node = yield* simulatedNode(chain)
  node.misbehave(lateMachine(chain, late, 4), settledHeaders(chain), ...faults)
  return { chain, node }
})

describe("a chain that executes blocks after it has accepted them", () => {
  const noBlockReceipts = lacksMethod("eth_getBlockReceipts")
  for (const [name, config, step, faults] of [
    ["by default", {}, 1, []],
    ["with head_first", { head_first: true }, 1, []],
    ["with trust_logs", { trust_logs: true }, 16, []],
    ["without block receipts", {}, 1, [noBlockReceipts]],
    ["without any receipts", {}, 1, [noBlockReceipts, lacksMethod("eth_getTransactionReceipt")]],
    ["at a node that wants an address", {}, 1, [needsAddress()]],
  ] as const)
    live(
      `loses no log of new blocks ${name}`,
      Effect.gen(function* () {
        const { chain, node } = yield* avalanche(2, Math.max(1, step - 2), ...faults)
        const { driven } = yield* drive(yield* makeSource({ ...quick, ...config, url: node.url }))
        while (chain.head.number < 10 + step) {
          mine(chain, step)
          yield* waitUntil("the new blocks are read", () => driven.upTo === chain.head.number)
        }
        assert.deepStrictEqual(
          driven.events.map(({ cursor }) => cursor.primary),
          blocksWithLogs(1, chain.head.number),
        )
      }),
    )

  live(
    "loses no log in a backfill",
    Effect.gen(function* () {
      const { node } = yield* avalanche(200, 100)
      const batches = yield* scan(yield* makeSource({ ...quick, url: node.url }), 1, 120)
      assert.deepStrictEqual(
        batches.flatMap(({ events }) => events.map(({ cursor }) => cursor.primary)),
        blocksWithLogs(1, 120),
      )
    }),
  )

  live(
    "has no problem in a recheck of blocks whose blooms announce the logs of others",
    Effect.gen(function* () {
      const { node } = yield* avalanche(12, 0)
      const source = yield* makeSource({ ...quick, url: node.url })
      const request = { from: 1, to: 12, interests: transferInterests(), anchors: [], records: [] }
      const pieces = yield* Stream.runCollect(source.recheck!(request))
      assert.deepStrictEqual(
        pieces.flatMap(({ problem }) => problem ?? []),
        [],
      )
    }),
  )

  for (const extent of ["past", "recent blocks"])
    inRealTime(
      `loses no log when an inspection searches the ${extent}`,
      Effect.gen(function* () {
        const { node } = yield* avalanche(12, 2)
        const endpoints = yield* resolveEndpoints({ url: node.url })
        const nodes = yield* makeNodes(makeClients(yield* Egress, endpoints.nodes, undefined), 1, 1000)
        const { number } = yield* nodes.use(fetchLatestHeader)
        const filters = [{ address: [addressOf(1)], topics: [] }]
        const { logs } = yield* extent === "past"
          ? searchPast(nodes, filters, number)
          : searchRecent(nodes, filters, [0, number], 1)
        assert.deepStrictEqual(
          logs.map(({ block }) => block),
          blocksWithLogs(1, 12),
        )
      }),
    )
})
