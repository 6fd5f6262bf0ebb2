import { assert, describe } from "@effect/vitest"
import { Clock, Effect, Logger, Metric } from "effect"
import { PrometheusMetrics } from "effect/observability"
import { SourceUnavailable } from "../../../../../../core/plugin/contract/error.ts"
import evmRpc from "../../../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import { ownFork } from "../../../../../../server/devnet/simulated/faults/chain.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { monitor, watch } from "../../reading/details/watch.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { live } from "../../live.ts"

const silent = { ...monitor("silent", { kind: "event", event: TRANSFER }), gate: { type: "absence", window: "2m" } }

/** The only hit is in block 2, so the absence is due in this block of the first range. */
const DUE = 13

const setUp = Effect.gen(function* () {
  const chain = new SimulatedChain().mine(150, (number) => (number === 2 ? [transfer(1, 2, 3, 4)] : []))
  return { chain, node: yield* simulatedNode(chain) }
})

/** Makes a change for the first lookup of block `at`, and then calls the function that it returns. */
const watchWith = (url: string, change: () => () => void, { at = DUE, monitors = [silent] } = {}) => {
  let isChanged = false
  const make: typeof evmRpc.make = (config) =>
    Effect.map(evmRpc.make(config), (source) => ({
      ...source,
      blockAt: (primary, end) => {
        const read = source.blockAt!(primary, end)
        if (primary !== at || isChanged) return read
        isChanged = true
        return Effect.ensuring(read, Effect.sync(change()))
      },
    }))
  return watch({ url }, monitors, { plugin: { ...evmRpc, make } })
}

/** Waits for the alert in a block, and checks that no other one still holds. */
const firesOnlyIn = Effect.fnUntraced(function* (hash: string, events: (monitor: string) => ReadonlyArray<any>) {
  const hashes = () => events("silent").map(({ block }) => block.hash)
  yield* waitUntil("it fires on the new fork", () => hashes().includes(hash))
  assert.deepStrictEqual(hashes(), [hash])
})

describe("an absence that is due inside a range", () => {
  live(
    "names a block of the range's fork, although its URL answers once from another",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      const { events, reach } = yield* watchWith(node.url, () => node.misbehave(ownFork(1, 149)))
      yield* reach(150)
      yield* waitUntil("it fires", () => events("silent").length > 0)
      assert.deepStrictEqual(
        events("silent").map(({ block }) => block.hash),
        [chain.at(DUE)!.hash],
      )
    }),
  )

  live(
    "restarts its network without an error or a fault if the range's fork is gone",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      const errors: Array<unknown> = []
      const logger = Logger.make(({ logLevel, message }) => void (logLevel === "Error" && errors.push(message)))
      const { events, reach } = yield* watchWith(node.url, () => {
        chain.reorg(145, { length: 146 })
        return () => {}
      }).pipe(Effect.provide(Logger.layer([logger])))
      yield* reach(151)
      yield* waitUntil("it fires", () => events("silent").length > 0)
      assert.deepStrictEqual(
        events("silent").map(({ block }) => block.hash),
        [chain.at(DUE)!.hash],
      )
      assert.deepStrictEqual(errors, [])
      assert.notMatch(yield* PrometheusMetrics.format(), /^blockwatcher_pipeline_faults_total\S* [1-9]/m)
    }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())),
  )

  live(
    "is retracted if its block is orphaned before the rest of the range is stored",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      const later = { ...silent, id: "later", gate: { type: "absence", window: "5m" } }
      const reorganise = () => {
        chain.reorg(145, { length: 146 })
        return () => {}
      }
      // The second absence is due 15 blocks later, and is looked up when the first is stored.
      const { events, reach } = yield* watchWith(node.url, reorganise, { at: DUE + 15, monitors: [silent, later] })
      yield* reach(151)
      yield* firesOnlyIn(chain.at(DUE)!.hash, events)
    }),
  )

  live(
    "is retracted with its block, although no earlier block has an event",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(150)
      const { events, reach } = yield* watch({ url: (yield* simulatedNode(chain)).url }, [silent])
      yield* reach(150)
      yield* waitUntil("it fires", () => events("silent").length > 0)
      const { number } = events("silent")[0].block
      chain.reorg(145, { length: 146 })
      yield* reach(151)
      yield* firesOnlyIn(chain.at(number)!.hash, events)
    }),
  )

  live(
    "is not retracted if only later blocks of the range are orphaned",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      const { events, reach, retracted } = yield* watch({ url: node.url }, [silent])
      yield* reach(150)
      yield* waitUntil("it fires", () => events("silent").length > 0)
      chain.reorg(130, { length: 131 })
      yield* reach(151)
      assert.deepStrictEqual(retracted, [])
      yield* firesOnlyIn(chain.at(DUE)!.hash, events)
    }),
  )

  live(
    "is sent again if a source that knows only its own anchors rolls back too far",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      const make: typeof evmRpc.make = (config) =>
        Effect.map(evmRpc.make(config), (source) => ({
          ...source,
          run: (run) => source.run({ ...run, storedAnchors: Effect.succeed([]) }),
        }))
      const { events, reach, retracted } = yield* watch({ url: node.url }, [silent], { plugin: { ...evmRpc, make } })
      yield* reach(150)
      yield* waitUntil("it fires", () => events("silent").length > 0)
      chain.reorg(130, { length: 131 })
      yield* reach(151)
      yield* waitUntil("it fires again", () => retracted.length > 0 && events("silent").length > 0)
      assert.deepStrictEqual(
        [...retracted.map(({ event }) => event), ...events("silent")].map(({ block }) => block.hash),
        [chain.at(DUE)!.hash, chain.at(DUE)!.hash],
      )
    }),
  )

  live(
    "waits longer before each restart while the fork keeps seeming gone",
    Effect.gen(function* () {
      const { node } = yield* setUp
      const lookups: Array<number> = []
      const make: typeof evmRpc.make = (config) =>
        Effect.map(evmRpc.make(config), (source) => ({
          ...source,
          blockAt: Effect.fnUntraced(function* (primary, end) {
            if (end === undefined) return { ...(yield* source.blockAt!(primary)), hash: "0xother" }
            lookups.push(yield* Clock.currentTimeMillis)
            return yield* new SourceUnavailable({ reason: "another fork" })
          }),
        }))
      yield* watch({ url: node.url }, [silent], { plugin: { ...evmRpc, make } })
      yield* waitUntil("it has restarted twice", () => lookups.length >= 3)
      assert.isAtLeast(lookups[1]! - lookups[0]!, 500)
      assert.isAtLeast(lookups[2]! - lookups[1]!, 1000)
    }),
  )
})
