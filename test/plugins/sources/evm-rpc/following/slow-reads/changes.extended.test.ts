import { assert, describe } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import evmRpc from "../../../../../../plugins/sources/evm-rpc/index.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { ATTEMPTS_OF_CLIENT } from "../../../../../support/repeats.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { monitor, watch } from "../../reading/details/watch.ts"
import { live } from "../../live.ts"
import { assetsOf, countingChain, stateOf } from "../../sampling/watch.ts"

const reading = { kind: "event", event: TRANSFER, reads: { x: assetsOf(addressOf(0)) } }
const one = (number: number) => [transfer(1, 2, 3, number)]

/** A network that has read block 1. The first read of block 2 fails, and `hold` gets each late batch of the run. */
const setUp = Effect.fnUntraced(function* (
  definition: ReturnType<typeof monitor>,
  hold: (late: Effect.Effect<void>) => Effect.Effect<void>,
) {
  const chain = countingChain()
  const node = yield* simulatedNode(chain)
  const seen = { failures: 0, polls: 0, late: 0 }
  node.fault = (method, [first, block]) => {
    if (first === "latest") seen.polls++
    if (method !== "eth_call" || chain.byHash(block.blockHash)!.number !== 2 || seen.failures++ >= ATTEMPTS_OF_CLIENT)
      return undefined
    return { error: { code: -32603, message: "internal error" } }
  }
  const make: typeof evmRpc.make = (config) =>
    Effect.map(evmRpc.make(config), (source) => ({
      ...source,
      run: (run) => source.run({ ...run, late: (batch) => Effect.suspend(() => (seen.late++, hold(run.late(batch)))) }),
    }))
  const watched = yield* watch({ url: node.url }, [], { plugin: { ...evmRpc, make } })
  yield* watched.resources.putList({ id: "vaults", values: [1, 2, 3].map(addressOf) })
  yield* watched.resources.putMonitor(definition)
  const mine = () => watched.reach(chain.mine(1, one).head.number)
  yield* mine()
  yield* mine()
  yield* waitUntil("block 2 is late", () => seen.late > 0)
  const alerts = () =>
    watched
      .matches(definition.id)
      .map(({ alert, event }) => `${Number(alert.key)} ${alert.reason ?? alert.status} ${event.block.number}`)
  return { ...watched, seen, mine, alerts }
})

describe("deferred reads", () => {
  live(
    "fire nothing for a key that has left its list since, even if it is back",
    Effect.gen(function* () {
      const released = Latch.makeUnsafe(false)
      const breaches = "reads.x in [1002, 2002, 3001, 3002, 3004]"
      const each = {
        ...monitor("each", stateOf({ each: { list: "vaults" } }), breaches),
        gate: { type: "edge", by: "key" },
      }
      const { resources, mine, alerts } = yield* setUp(each, released.whenOpen)
      yield* resources.changeList("vaults", { remove: [2, 3].map(addressOf) })
      yield* resources.changeList("vaults", { add: [addressOf(3)] })
      yield* released.open
      yield* Effect.andThen(mine(), () => mine())
      yield* waitUntil("block 4 fires", () => alerts().includes("3 firing 4"))
      assert.deepStrictEqual(alerts(), ["3 firing 1", "3 key_removed 1", "1 firing 2", "1 resolved 3", "3 firing 4"])
    }),
  )

  live(
    "are not overtaken by a recheck of later blocks",
    Effect.gen(function* () {
      const released = Latch.makeUnsafe(false)
      const edge = { ...monitor("edge", reading, "reads.x in [2, 4]"), gate: { type: "edge" } }
      const { resources, seen, mine, alerts } = yield* setUp(edge, released.whenOpen)
      yield* mine()
      const recheck = yield* Effect.forkScoped(resources.recheckNetwork("mainnet", { from: 3 }))
      const { polls } = seen
      yield* waitUntil("it has had its chance", () => recheck.pollUnsafe() !== undefined || seen.polls > polls + 20)
      yield* released.open
      assert.strictEqual((yield* Fiber.join(recheck)).checked, 1)
      yield* mine()
      yield* waitUntil("block 4 fires", () => alerts().includes("0 firing 4"))
      assert.deepStrictEqual(alerts(), ["0 firing 2", "0 resolved 3", "0 firing 4"])
    }),
  )

  live(
    "are judged by a predicate that is edited while they wait to be matched",
    Effect.gen(function* () {
      const released = Latch.makeUnsafe(false)
      const { resources, events } = yield* setUp(monitor("reads", reading), released.whenOpen)
      yield* resources.putMonitor(monitor("reads", reading, "reads.x > 0"))
      yield* released.open
      yield* waitUntil("block 2 matches", () => events("reads").some(({ block }) => block.number === 2))
    }),
  )

  live(
    "are read again if they are samples whose selector is edited while they wait to be matched",
    Effect.gen(function* () {
      const released = Latch.makeUnsafe(false)
      const sampling = (more: object) =>
        monitor("samples", { kind: "state", every: 1, reads: { ...reading.reads, ...more } })
      const { resources, events, mine } = yield* setUp(sampling({}), released.whenOpen)
      yield* resources.putMonitor(sampling({ y: assetsOf(addressOf(1)) }))
      yield* Effect.andThen(released.open, mine())
      const sampleOf = (number: number) => events("samples").find(({ block }) => block.number === number)
      yield* waitUntil("block 3 matches", () => sampleOf(3) !== undefined)
      assert.deepStrictEqual([sampleOf(2)?.reads.y, sampleOf(2)?.previous.block.number].map(Number), [1002, 1])
      assert.isNull((yield* resources.monitors)[0]!.error)
    }),
  )

  live(
    "are reported as skipped if their selector is edited while they wait to be matched",
    Effect.gen(function* () {
      const queued: Array<Effect.Effect<void>> = []
      const { resources } = yield* setUp(monitor("reads", reading), (late) => Effect.sync(() => queued.push(late)))
      yield* resources.putMonitor(monitor("reads", { ...reading, include: ["token"] }))
      yield* queued[0]!
      yield* waitUntil(
        "the monitor says so",
        resources.monitors.pipe(
          Effect.map(([edited]) => edited!.error?.includes("block 2 was skipped") === true),
          Effect.orDie,
        ),
      )
    }),
  )
})
