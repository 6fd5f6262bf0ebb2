import { assert, layer } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Secrets } from "../../../../../core/plugin/secrets.ts"
import type { SourceBatch } from "../../../../../core/plugin/contract/source.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import type { StateSelector } from "../../../../../plugins/sources/evm-rpc/selectors/state.ts"
import { batchLimit, REFUSAL_FORMS } from "../../../../../server/devnet/simulated/faults/capacity.ts"
import { staysBehind } from "../../../../../server/devnet/simulated/faults/chain.ts"
import { noTimestamps } from "../../../../../server/devnet/simulated/faults/shapes.ts"
import * as faults from "../../../../../server/devnet/simulated/faults/state.ts"
import { lacksMethod } from "../../../../../server/devnet/simulated/faults/transport.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import { created } from "../../../../support/factory.ts"
import { memoryAnswers } from "../../../../support/memory-answers.ts"
import { waitUntil } from "../../../../support/wait.ts"
import { drive, makeSource, outside, quick, scan, secretsFrom, watching } from "../driver.ts"
import { factory, resumed, source } from "../routing/factories/children.ts"
import { assetsOf, countingChain, countStateRequests, stateOf } from "./watch.ts"

const range = (from: number, to: number) => Array.from({ length: to - from + 1 }, (_, i) => from + i)

const samplesOf = (batches: ReadonlyArray<SourceBatch>): Array<any> =>
  batches.flatMap(({ events }) => events.map((event) => event.fields()))

const valuesOf = (batches: ReadonlyArray<SourceBatch>) => samplesOf(batches).map(({ reads }) => Number(reads.x))

const skippedOf = (batches: ReadonlyArray<SourceBatch>) => batches.flatMap(({ skipped = [] }) => skipped)

const problemsOf = (selector: StateSelector) => {
  const described = evmRpc.describe(selector)
  return "problems" in described ? described.problems.map(({ path }) => path) : []
}

/** Stored answers, and a wait for the sample of a block in them. */
const observedAnswers = () => {
  const answers = memoryAnswers()
  const isStored = (block: number) => Effect.map(answers.get(["state:watch"], block, block), ({ length }) => length > 0)
  return { answers, stored: (block: number) => waitUntil(`block ${block} is read`, isStored(block)) }
}

const services = Layer.merge(outside, Layer.succeed(Secrets, secretsFrom({})))

layer(services, { excludeTestServices: true })("the state selector", (it) => {
  it("reports all problems at once", () => {
    assert.deepStrictEqual(problemsOf(stateOf({ every: "soon", reads: {} })), ["every", "reads"])
    assert.deepStrictEqual(problemsOf(stateOf({ every: 0, reads: { x: assetsOf("$key") } })), [
      "every",
      "reads.x.address",
    ])
    const each = [{ key: "a", feed: addressOf(1) }, { key: "a", feed: "0x1" }, { feed: addressOf(2) }, { key: "b" }]
    assert.deepStrictEqual(problemsOf(stateOf({ each, reads: { x: assetsOf("$feed") } })), [
      "each.1.key",
      "each.2.key",
      "each.1",
      "each.3",
    ])
    for (const wrong of [[], {}, { list: "vaults", factory }])
      assert.deepStrictEqual(problemsOf(stateOf({ each: wrong })), ["each"])
  })

  it.effect("samples the same blocks in ranges and near the head, on a chain with pauses and gaps", () =>
    Effect.gen(function* () {
      const chain = countingChain({
        timestampOf: (number) => 1_700_000_000 + Math.floor(number / 3) * 7 + (number > 90 ? 500 : 0),
        skips: (number) => number % 40 === 10,
      }).mine(200)
      const blocks = chain.fromGenesis.filter(({ isSkipped }) => !isSkipped)
      const minutes = blocks.map(({ timestamp }) => Math.floor(timestamp / 60))
      const reader = yield* source(yield* simulatedNode(chain))
      for (const [every, expected] of [
        ["60s", blocks.filter((_, i) => minutes[i] !== minutes[i - 1])],
        [10, blocks.filter(({ number }) => number % 10 === 0)],
      ] as const) {
        const batches = yield* scan(reader, 0, 200, watching(stateOf({ every })))
        assert.includeDeepMembers(
          batches.flatMap(({ resume }) => resume),
          expected.map(({ number, hash }) => ({ primary: number, hash })),
        )
        assert.deepStrictEqual(
          samplesOf(batches).map(({ reads, previous }) => [Number(reads.x), previous?.block.hash]),
          expected.map(({ number }, i) => [number, expected[i - 1]?.hash]),
        )
      }
    }),
  )

  it.effect("samples a long range that ends at a skipped height", () =>
    Effect.gen(function* () {
      const chain = countingChain({ skips: (number) => number === 99 || number === 100 }).mine(400)
      const reader = yield* source(yield* simulatedNode(chain))
      const batches = yield* scan(reader, 1, 100, watching(stateOf({ every: 30 })))
      assert.deepStrictEqual([valuesOf(batches), skippedOf(batches)], [[30, 60, 90], []])
    }),
  )

  it.effect("skips and counts the blocks whose state is gone, without asking for each", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(countingChain().mine(1000))
      node.misbehave(faults.noArchive(20))
      const counter = countStateRequests(node)
      const { driven } = yield* drive(yield* source(node), { interests: watching(stateOf({ every: "60s" })) })
      yield* waitUntil("the head is reached", () => driven.upTo === 1000)
      assert.deepStrictEqual(valuesOf(driven.batches), [984, 989, 994, 999])
      assert.isNull(samplesOf(driven.batches)[0].previous)
      assert.strictEqual(
        skippedOf(driven.batches).reduce((sum, { count }) => sum + count, 0),
        197,
      )
      assert.isBelow(counter.requests, 197)
      for (const { upTo, pending } of driven.batches) assert.strictEqual(pending!.has("watch"), upTo.primary < 984)
    }),
  )

  it.effect("reads 200 ms blocks long before they are final, new contracts of a factory included", () =>
    Effect.gen(function* () {
      const chain = countingChain({ timestampOf: (number) => 1_700_000_000 + Math.floor(number / 5) })
      chain.mine(1, [created(1)]).mine(9).finalized = 0
      const node = yield* simulatedNode(chain)
      node.misbehave(faults.noArchive(32))
      const { answers, stored } = observedAnswers()
      const interests = watching(stateOf({ every: "2s", each: { factory } }))
      const { driven } = yield* drive(yield* source(node, { confirmations: "finalized" }), { interests, answers })
      while (chain.head.number < 130) {
        for (const i of range(1, chain.head.number / 10)) yield* stored(10 * i)
        chain.mine(30, (number) => (number === 25 ? [created(2)] : []))
      }
      chain.finalized = 40
      yield* waitUntil("the final blocks are emitted", () => driven.upTo === 40)
      assert.deepStrictEqual(valuesOf(driven.batches), [1010, 1020, 1030, 2030, 1040, 2040])
      assert.deepStrictEqual(skippedOf(driven.batches), [])
    }),
  )

  it.effect("keeps reading new blocks while the pipeline is full", () =>
    Effect.gen(function* () {
      const chain = countingChain()
      const node = yield* simulatedNode(chain)
      const { answers, stored } = observedAnswers()
      const { driven } = yield* drive(yield* source(node), { interests: watching(stateOf({ every: 5 })), answers })
      driven.accepting = false
      yield* waitUntil("the source waits", () => driven.waiting > 0)
      chain.mine(6)
      yield* stored(5)
      node.misbehave(faults.noArchive(1))
      driven.accepting = true
      yield* waitUntil("the head is reached", () => driven.upTo === 6)
      assert.deepStrictEqual(valuesOf(driven.batches), [0, 5])
    }),
  )

  it.effect("gives the same samples within a node's limits on gas, size and batches", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(countingChain().mine(2))
      const each = range(1, 10).map((i) => ({ key: addressOf(i) }))
      const interests = watching(stateOf({ each, reads: { x: assetsOf("$key"), y: { balance: "$key" } } }))
      const expected = samplesOf(yield* scan(yield* source(node), 1, 2, interests))
      assert.lengthOf(expected, 20)
      for (const fault of [
        faults.callGasLimit(3),
        faults.callSizeLimit(300),
        faults.noRevertData(),
        faults.stateByNumberOnly(),
        batchLimit(3, { form: REFUSAL_FORMS[0]!, status: 200 }),
      ]) {
        node.faults.clear()
        node.misbehave(fault)
        assert.deepStrictEqual(samplesOf(yield* scan(yield* source(node), 1, 2, interests)), expected, fault.name)
      }
    }),
  )

  it.effect("takes old state from an archive node that lags, and new state from a full node", () =>
    Effect.gen(function* () {
      const chain = countingChain().mine(12)
      const [full, archive] = [yield* simulatedNode(chain), yield* simulatedNode(chain)]
      full.misbehave(faults.noArchive(4))
      archive.misbehave(staysBehind(4))
      const reader = yield* makeSource({ ...quick, urls: [full.url, archive.url] })
      assert.deepStrictEqual(valuesOf(yield* scan(reader, 1, 12, watching(stateOf()))), range(1, 12))
    }),
  )

  it.effect("reports the samples that no node answers or dates, and continues with other monitors", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(countingChain().mine(20))
      node.misbehave(lacksMethod("eth_call"), noTimestamps(undefined))
      const reads = { x: { balance: addressOf(0) } }
      const interests = [
        { id: "call", selector: stateOf() },
        { id: "timed", selector: stateOf({ reads, every: "1h" }) },
        { id: "balance", selector: stateOf({ reads }) },
      ]
      const batches = yield* scan(yield* source(node), 1, 20, { version: 1, interests })
      assert.deepStrictEqual(valuesOf(batches), range(1, 20))
      const { call, timed } = Object.groupBy(skippedOf(batches), ({ interest }) => interest)
      assert.deepStrictEqual(
        call!.map(({ from }) => from),
        range(1, 20),
      )
      assert.include(call![0]!.reason, "eth_call")
      assert.deepInclude(timed![0], { from: 1, to: 20, count: 20 })
    }),
  )

  it.effect("gives a member that was skipped its older sample as previous, also after a restart", () =>
    Effect.gen(function* () {
      const chain = countingChain().mine(3)
      const node = yield* simulatedNode(chain)
      node.fault = (_, [address, at]) =>
        address === addressOf(2) && at.blockHash === chain.at(2)!.hash
          ? { error: { code: -32000, message: "missing trie node" } }
          : undefined
      const each = [{ key: addressOf(1) }, { key: addressOf(2) }]
      const options = {
        interests: watching(stateOf({ every: 2, each, reads: { x: { nonce: "$key" } } })),
        answers: memoryAnswers(),
      }
      const first = yield* drive(yield* source(node), options)
      yield* waitUntil("block 3 is emitted", () => first.driven.upTo === 3)
      yield* first.stop
      assert.deepStrictEqual(valuesOf(first.driven.batches), [1000, 2000, 1002])
      chain.mine(1)
      const { driven } = yield* drive(yield* source(node), { ...options, ...resumed(first.driven) })
      yield* waitUntil("block 4 is emitted", () => driven.upTo === 4)
      assert.deepStrictEqual(
        samplesOf(driven.batches).map(({ previous }) => previous.reads.x),
        [1002n, 2000n],
      )
    }),
  )

  it.effect("keeps a sample for as long as it is the previous one", () =>
    Effect.gen(function* () {
      const chain = countingChain({ timestampOf: () => 1_700_000_000 }).mine(100)
      const answers = memoryAnswers()
      const interests = watching(stateOf({ every: "60s" }))
      const { driven } = yield* drive(yield* source(yield* simulatedNode(chain)), { interests, answers })
      yield* waitUntil("the head is reached", () => driven.upTo === 100)
      assert.isAtLeast((yield* answers.before("state:watch", 100))[0]!.keptUntil!, 100)
    }),
  )
})
