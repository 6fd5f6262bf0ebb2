import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import type { NodeFault } from "../../../server/devnet/simulated/fault.ts"
import { resultLimit } from "../../../server/devnet/simulated/faults/limits.ts"
import {
  crowdedBlooms,
  filterLimit,
  lateLogs,
  needsAddress,
  noLogs,
  prunedLogs,
} from "../../../server/devnet/simulated/faults/missing-logs.ts"
import { indexPerTransaction } from "../../../server/devnet/simulated/faults/numbering.ts"
import { lacksMethod } from "../../../server/devnet/simulated/faults/transport.ts"
import { addressOf, TRANSFER } from "../../../server/devnet/simulated/transfer.ts"
import { makeNodePool, scenario } from "./scenario.ts"
import { TOKEN, type Traffic, TRANSFERS } from "./traffic.ts"

const OF_ANY_TOKEN: Traffic = {
  ...TRANSFERS,
  selector: { kind: "event", event: TRANSFER, args: { to: addressOf(3) } },
  logs: (block, fork) => TRANSFERS.logs!(block, fork).slice(1),
}

const OF_THREE_TOKENS: Traffic = {
  ...TRANSFERS,
  selector: { kind: "event", event: TRANSFER, address: [TOKEN, 50, 51].map(addressOf) },
}

const blockedByProxy: NodeFault = {
  name: "blocked",
  says: "refuses each request that holds an eth_getLogs",
  respond: (calls) =>
    calls.some(({ method }) => method === "eth_getLogs") ? { http: { status: 403, body: "Forbidden" } } : undefined,
}

const REFUSALS: ReadonlyArray<readonly [string, Traffic, () => ReadonlyArray<NodeFault>]> = [
  ["wants an address", OF_ANY_TOKEN, () => [needsAddress()]],
  ["serves no logs", TRANSFERS, () => [noLogs()]],
  ["lacks the method", TRANSFERS, () => [lacksMethod("eth_getLogs")]],
  ["is behind a proxy that blocks the method", TRANSFERS, () => [blockedByProxy]],
  ["takes two addresses in a filter", OF_THREE_TOKENS, () => [filterLimit(2)]],
  ["serves no logs, and numbers them per transaction", TRANSFERS, () => [noLogs(), indexPerTransaction()]],
  ["serves no logs, and has its receipts late", TRANSFERS, () => [noLogs(), lateLogs(2), crowdedBlooms()]],
]

for (const [what, traffic, fault] of REFUSALS)
  scenario(`logs come from the receipts of a node that ${what}`, { traffic, fault, lineups: ["alone"] })

const refusedLikeBase: NodeFault = {
  name: "refused-like-base",
  says: "answers each request that holds an eth_getLogs like a rate limit",
  respond: (calls) => {
    if (!calls.some(({ method }) => method === "eth_getLogs")) return undefined
    const error = { code: -32011, message: "request limit reached" }
    return { http: { status: 429, body: JSON.stringify({ jsonrpc: "2.0", id: null, error }) } }
  },
}

scenario("a node that refuses all logs with HTTP 429", { fault: () => refusedLikeBase })

it.live("a block with more logs than one answer may hold is read from its receipts", () =>
  Effect.gen(function* () {
    const pool = yield* makeNodePool(1, { blocks: 70 })
    pool.nodes[0]!.misbehave(resultLimit(1))
    yield* pool.caughtUp(yield* pool.start)
  }),
)

scenario("a node that serves no logs and has pruned its receipts", {
  fault: () => [noLogs(), prunedLogs(80)],
  lineups: ["alone"],
  aloneStops: { before: 1, error: /receipts of block \d+/ },
})

it.live("a node that serves no logs costs about one call for each block, until it serves them again", () =>
  Effect.gen(function* () {
    const pool = yield* makeNodePool(1, { blocks: 400 })
    const node = pool.nodes[0]!
    const repair = node.misbehave(noLogs(), crowdedBlooms())
    const runtime = yield* pool.start
    yield* pool.caughtUp(runtime)
    assert.isBelow(node.count("eth_getBlockReceipts"), 500)
    assert.isBelow(node.count("eth_getLogs"), 30)
    repair()
    const costsReceipts = Effect.gen(function* () {
      const before = node.count("eth_getBlockReceipts")
      pool.mine(2)
      yield* pool.caughtUp(runtime)
      return node.count("eth_getBlockReceipts") > before
    })
    yield* Effect.repeat(costsReceipts, { while: (costs) => costs })
  }),
)

it.live("a network catches up from the node that serves logs", () =>
  Effect.gen(function* () {
    const pool = yield* makeNodePool(2, {
      blocks: 2000,
      traffic: { ...TRANSFERS, logs: (block) => TRANSFERS.logs!(block % 500 ? 1 : 0, block) },
    })
    pool.nodes[0]!.misbehave(noLogs())
    yield* pool.caughtUp(yield* pool.start)
    assert.isBelow(pool.nodes[0]!.count("eth_getBlockReceipts"), 700)
  }),
)
