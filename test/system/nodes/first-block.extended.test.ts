import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { startOf } from "../../../core/model/cursor.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { pruned } from "../../../server/devnet/simulated/faults/chain.ts"
import { noBlockZero } from "../../../server/devnet/simulated/faults/first-block.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { temporaryFolder } from "../../support/process.ts"
import { networkNow, resourcesOf, type Runtime, startRuntime } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"
import { makeNodePool, NETWORK, scenario, type NodePool } from "./scenario.ts"
import { TRANSFERS } from "./traffic.ts"

const earliest = { config: { start: "earliest" }, blocks: 30 }

const firstMatch = (pool: NodePool): number => Math.min(...pool.held().map((match) => Number.parseInt(match)))

const shown = (runtime: Runtime, field: "error" | "warning", text: RegExp) =>
  waitFor(`${field} matches ${text}`, networkNow(runtime, NETWORK), (network) => text.test(network[field] ?? ""))

const putStart = (runtime: Runtime, pool: NodePool, start: number | string) => {
  pool.config["start"] = start
  return resourcesOf(runtime).putNetwork({ id: NETWORK, module: "evm-rpc", config: { ...pool.config } })
}

scenario("a node without block 0", { ...earliest, fault: () => noBlockZero() })

describe("start: earliest", () => {
  it.live("finds a much higher first block through errors in unknown words, and a passing one", () =>
    Effect.gen(function* () {
      const pool = yield* makeNodePool(1, earliest)
      const node = pool.nodes[0]!
      node.misbehave(noBlockZero(12, "an error"))
      let asked = 0
      node.fault = (_, [block]) => (block === "0xf" && asked++ === 0 ? { result: null } : undefined)
      yield* waitForCheckpoint(yield* pool.start, NETWORK, 30)
      assert.strictEqual(firstMatch(pool), 12)
    }),
  )

  it.live("does not take the head for the first block of a node that serves no block by number", () =>
    Effect.gen(function* () {
      const pool = yield* makeNodePool(1, earliest)
      pool.nodes[0]!.misbehave(pruned(1000))
      const { checkpoint } = yield* shown(yield* pool.start, "error", /does not have block 30/)
      assert.isNull(checkpoint)
    }),
  )

  it.live("recovers a network whose stored start is a block 0 that does not exist", () =>
    Effect.gen(function* () {
      const { nodes, config } = yield* makeNodePool(1, earliest)
      nodes[0]!.misbehave(noBlockZero(12))
      const path = join(yield* temporaryFolder, "rows.db")
      const resources = {
        networks: [{ id: NETWORK, module: "evm-rpc", config }],
        monitors: [{ id: "all", network: NETWORK, selector: TRANSFERS.selector, sinks: [] }],
      }
      const start = Effect.succeed(startOf(0))
      const assumingBlockZero: typeof evmRpc = {
        ...evmRpc,
        make: (decoded) => Effect.map(evmRpc.make(decoded), ({ run, scan }) => ({ start, run, scan })),
      }
      yield* startRuntime({ path, resources, plugins: [assumingBlockZero] }).pipe(
        Effect.flatMap((runtime) => waitForCheckpoint(runtime, NETWORK, -1)),
        Effect.scoped,
      )
      yield* waitForCheckpoint(yield* startRuntime({ path, resources, plugins: [evmRpc] }), NETWORK, 30)
    }),
  )

  it.live("waits for a node that may have the history which a pruned one lacks, and reads it there", () =>
    Effect.gen(function* () {
      const pool = yield* makeNodePool(2, earliest)
      pool.nodes[0]!.misbehave(pruned(20))
      let isDown = true
      pool.nodes[1]!.misbehave({ name: "down", says: "is down", respond: () => (isDown ? "drop" : undefined) })
      const runtime = yield* pool.start
      yield* shown(runtime, "error", /earliest block found is 20.*set start to 20/)
      isDown = false
      yield* pool.caughtUp(runtime)
    }),
  )
})

describe("a changed start", () => {
  it.live("takes effect while nothing was read, by a put and at a restart", () =>
    Effect.gen(function* () {
      const pool = yield* makeNodePool(1, { config: { start: 500 }, blocks: 30 })
      yield* Effect.scoped(
        Effect.gen(function* () {
          const runtime = yield* pool.start
          yield* shown(runtime, "error", /block 500.*change start/)
          yield* putStart(runtime, pool, 600)
          yield* shown(runtime, "error", /block 600/)
        }),
      )
      pool.config["start"] = "latest-4"
      yield* pool.start
      yield* waitFor("a match arrives", Effect.sync(pool.held), (held) => held.length > 0)
      assert.strictEqual(firstMatch(pool), 26)
    }),
  )

  it.live("is not assumed at a restart: latest stays where it was resolved", () =>
    Effect.gen(function* () {
      const pool = yield* makeNodePool(1, { config: { start: "latest", confirmations: 3 }, blocks: 10 })
      yield* Effect.scoped(Effect.flatMap(pool.start, (runtime) => waitForCheckpoint(runtime, NETWORK, 9)))
      pool.mine(7)
      yield* waitForCheckpoint(yield* pool.start, NETWORK, 14)
      assert.strictEqual(firstMatch(pool), 10)
    }),
  )

  it.live("is a warning once blocks were read, until the rewind that the warning names", () =>
    Effect.gen(function* () {
      const pool = yield* makeNodePool(1, { config: { start: 9 }, blocks: 12 })
      const runtime = yield* pool.start
      yield* pool.caughtUp(runtime)
      yield* putStart(runtime, pool, "latest")
      yield* shown(runtime, "warning", /start is now latest, which has no effect: the network started at 9/)
      yield* putStart(runtime, pool, 4)
      const { error } = yield* shown(runtime, "warning", /rewind --network net --to 3 --move-start/)
      assert.isNull(error)
      yield* resourcesOf(runtime).rewindNetwork(NETWORK, startOf(4), { moveStart: true })
      yield* pool.caughtUp(runtime)
      assert.isNull((yield* networkNow(runtime, NETWORK)).warning)
    }),
  )
})
