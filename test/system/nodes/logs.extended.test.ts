import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import {
  crowdedBlooms,
  lateBackend,
  lateLogs,
  prunedLogIndex,
  prunedLogs,
} from "../../../server/devnet/simulated/faults/missing-logs.ts"
import { countsSystemLogs, indexPerTransaction } from "../../../server/devnet/simulated/faults/numbering.ts"
import { transfer } from "../../../server/devnet/simulated/transfer.ts"
import { waitUntil } from "../../support/wait.ts"
import { omit } from "../../plugins/sources/evm-rpc/following/audit/omitting.ts"
import { makeNodePool, scenario } from "./scenario.ts"
import { TOKEN, type Traffic, TRANSFERS } from "./traffic.ts"

const aloneStops = {
  before: 1,
  error: /pruned the logs of block 1: it has none before block 2[13]; add an archive node/,
}

scenario("a node that has pruned old logs", { fault: () => prunedLogs(80), aloneStops })

scenario("a node that has pruned the index of old logs", { fault: () => prunedLogIndex(80), aloneStops })

/** Two equal deposits in every block: only their transactions tell them apart. */
const TWINS: Traffic = {
  ...TRANSFERS,
  logs: (block, fork) => [99, TOKEN, TOKEN].map((token) => transfer(token, 2, 3, 1000 * fork + block)),
}

const nearHead = { blocks: 4, traffic: TWINS }

scenario("a node that has headers before their logs", { ...nearHead, fault: () => lateLogs(2) })

scenario("a load balancer that routes calls to a late node", {
  ...nearHead,
  fault: () => [lateBackend(1, "call"), crowdedBlooms()],
})

/** The second node serves the audit, so both orders matter. */
const audited = {
  ...nearHead,
  config: { audit: "receipts" },
  lineups: ["alone", "before a good node", "after a good node"],
} as const

scenario("a node that numbers logs per transaction", {
  ...audited,
  fault: indexPerTransaction,
})

scenario("a node that counts system logs", {
  ...audited,
  fault: () => countsSystemLogs(1),
})

scenario("a node with crowded blooms", { blocks: 10, fault: crowdedBlooms })

it.live("after a restart on a node that numbers differently, the audit delivers only what was missed", () =>
  Effect.gen(function* () {
    const logs = (block: number) => (block > 10 ? [] : [0, 1, 2].map((i) => transfer(TOKEN, 2, 3, 10 * block + i)))
    const pool = yield* makeNodePool(2, { blocks: 9, traffic: { ...TRANSFERS, logs } })
    const [first, second] = [pool.nodes[0]!, pool.nodes[1]!]
    second.misbehave(countsSystemLogs(2))
    omit(first, 10)
    yield* Effect.scoped(
      Effect.gen(function* () {
        yield* pool.caughtUp(yield* pool.start)
        pool.mine(5)
        yield* waitUntil("all but one arrived", () => pool.held().length === 29)
      }),
    )
    Object.assign(pool.config, { urls: [second.url], audit: "receipts" })
    yield* pool.caughtUp(yield* pool.start)
    assert.lengthOf(pool.held(), 30)
  }),
)
