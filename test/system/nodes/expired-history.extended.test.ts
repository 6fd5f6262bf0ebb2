import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { faults } from "../../../core/index.ts"
import { waitFor } from "../../support/wait.ts"
import { makeNodePool } from "./scenario.ts"

const PRUNING = "old data not available due to pruning"

it.live.each([
  ["geth", 4444, "pruned history unavailable"],
  ["reth", 4444, "pruned history unavailable: requested 1, earliest available 50"],
  ["reth's storage", -32603, "block #1 is not available, history has expired (earliest available: #50)"],
  ["Erigon", -32000, `${PRUNING}: requested block 1, history is available from block 50`],
  ["Erigon 3.0", -32000, "seek with txNum=19 but data before txNum=266 is not available"],
  ["Nethermind", -32000, "Receipt not available for From block 1."],
  ["a node with other words for the same code", 4444, "gone"],
] as const)("expired history at %s stops the network, and the node does not count as down", ([, code, message]) =>
  Effect.gen(function* () {
    const pool = yield* makeNodePool(1)
    pool.nodes[0]!.fault = (method, [filter]) =>
      method === "eth_getLogs" && Number(filter.fromBlock) < 50 ? { error: { code, message } } : undefined
    const runtime = yield* pool.start
    const found = yield* waitFor("a fault quotes the node", Effect.provideContext(faults, runtime), (all) =>
      all.some((fault) => JSON.stringify(fault).includes(message)),
    )
    assert.deepStrictEqual(
      found.map((fault) => fault.cause),
      ["network_error"],
    )
  }),
)
