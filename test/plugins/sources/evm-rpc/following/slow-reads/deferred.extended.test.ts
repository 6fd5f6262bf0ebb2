import { join } from "node:path"
import { assert, describe } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import type { RpcCall } from "../../../../../../server/devnet/simulated/fault.ts"
import { type InjectedAnswer, simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { memoryAnswers } from "../../../../../support/memory-answers.ts"
import { temporaryFolder } from "../../../../../support/process.ts"
import { ATTEMPTS_OF_CLIENT } from "../../../../../support/repeats.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { drive, makeSource, quick, scan, watching } from "../../driver.ts"
import { monitor, watch } from "../../reading/details/watch.ts"
import { live } from "../../live.ts"
import { assetsOf, stateOf } from "../../sampling/watch.ts"

const BROKEN = addressOf(0xbad0bad)
const SYMBOL = "95d89b41"
const BUSY: InjectedAnswer = { error: { code: -32603, message: "internal error" } }

const transfers = { kind: "event", event: TRANSFER } as const
const reading = (address: string) => ({ ...transfers, reads: { x: assetsOf(address) } })
const sampling = (address: string) => stateOf({ reads: { x: assetsOf(address) } })
const one = (number: number) => [transfer(0xbad0bad, 2, 3, number)]
const valuesOf = (events: ReadonlyArray<any>) => events.map(({ reads }) => Number(reads.x))

/** A chain with one block, on which every read gives the number of its block. */
const setUp = Effect.gen(function* () {
  const chain = new SimulatedChain({ state: (_, { number }) => BigInt(number) }).mine(1, one)
  const node = yield* simulatedNode(chain)
  /** The input of each call that failed. */
  const failed: Array<string> = []
  /** Fails the calls that read `BROKEN`, in the blocks that `at` accepts. */
  const breakReads = (
    fault: InjectedAnswer | undefined,
    at: (block: number, input: string) => boolean = () => true,
  ) => {
    node.fault = (method, [call, block]: RpcCall["params"]) => {
      if (method !== "eth_call" || !JSON.stringify(call).includes(BROKEN.slice(2))) return undefined
      if (fault === undefined || !at(chain.byHash(block.blockHash)?.number ?? Number(block), call.data))
        return undefined
      failed.push(call.data)
      return fault
    }
  }
  return { chain, node, failed, breakReads }
})

describe("reads that nodes do not answer", () => {
  live(
    "hold no other monitor, and arrive late: once, in order and with their ids",
    Effect.gen(function* () {
      const { chain, node, breakReads } = yield* setUp
      const waiting = [
        monitor("reads", reading(BROKEN)),
        monitor("token", { ...transfers, include: ["token"] }),
        monitor("state", sampling(BROKEN)),
      ]
      const edge = { ...monitor("edge", reading(BROKEN), "reads.x == 2"), gate: { type: "edge" } }
      const { reach, events, matches, deadReasons, resources } = yield* watch({ url: node.url }, [
        ...waiting,
        edge,
        monitor("plain", transfers),
      ])
      yield* waitUntil("block 1 matches", () => waiting.every(({ id }) => events(id).length === 1))
      breakReads(BUSY, (block, input) => block === 2 || input.includes(SYMBOL))
      yield* reach(chain.mine(2, one).head.number)
      assert.deepStrictEqual(
        ["plain", "reads", "token", "state"].map((id) => events(id).length),
        [3, 1, 1, 1],
      )
      breakReads(undefined)
      yield* waitUntil(
        "all arrive",
        () => waiting.every(({ id }) => events(id).length === 3) && events("edge").length > 1,
      )
      assert.deepStrictEqual(valuesOf(events("reads")), [1, 2, 3])
      assert.deepStrictEqual(
        events("state").map(({ previous }) => previous?.reads.x),
        [undefined, "1", "2"],
      )
      assert.deepStrictEqual(
        matches("edge").map(({ alert }) => alert.status),
        ["firing", "resolved"],
      )
      for (const each of waiting) {
        const [{ id, event }] = (yield* resources.testMonitor(each, 3)) as any
        assert.deepInclude(matches(each.id)[2], { id, event })
      }
      assert.isEmpty(yield* deadReasons)
    }),
  )

  for (const confirmations of [0, 1])
    live(
      `hold their network once if they hang, and survive a restart, with ${confirmations} confirmations`,
      Effect.gen(function* () {
        const { chain, node, failed, breakReads } = yield* setUp
        const path = join(yield* temporaryFolder, "db.sqlite")
        const healthy = addressOf(0x900d900d)
        const start = watch(
          { url: node.url, confirmations },
          [
            monitor("reads", reading(BROKEN)),
            monitor("state", sampling(BROKEN)),
            monitor("other-reads", reading(healthy)),
            monitor("other-state", sampling(healthy)),
          ],
          { path },
        )
        const hangsFrom = 2 + confirmations
        chain.mine(confirmations, one)
        breakReads("hang", (block) => block >= hangsFrom)
        yield* Effect.scoped(
          Effect.gen(function* () {
            const { reach, events, deadReasons } = yield* start
            yield* reach(1)
            for (let block = 2; block <= 4; block++) {
              chain.mine(1, one)
              yield* reach(block)
              yield* waitUntil("the others match", () => events("other-reads").length === block)
              yield* waitUntil("the others sample", () => events("other-state").length === block)
            }
            assert.isAtMost(
              failed.filter((input) => input.includes(healthy.slice(2))).length,
              2,
              "only the first request for events and the first for samples is shared",
            )
            assert.isEmpty(yield* deadReasons)
          }),
        )
        breakReads(undefined)
        const { events } = yield* start
        const expected = [2, 3, 4].filter((block) => block >= hangsFrom)
        yield* waitUntil("they arrive", () => ["reads", "state"].every((id) => events(id).length === expected.length))
        assert.deepStrictEqual(valuesOf(events("reads")), expected)
        assert.deepStrictEqual(
          events("state").map(({ previous }) => Number(previous.reads.x) + 1),
          expected,
        )
      }),
    )

  live(
    "follow the right sample if their run resumed inside that sample's block",
    Effect.gen(function* () {
      const { chain, node, failed, breakReads } = yield* setUp
      const shared = { answers: memoryAnswers(), interests: watching(sampling(BROKEN)) }
      const source = makeSource({ ...quick, url: node.url })
      chain.mine(1)
      const first = yield* drive(yield* source, shared)
      yield* waitUntil("block 2 is sampled", () => first.driven.upTo === 2)
      yield* first.stop
      chain.mine(1)
      breakReads(BUSY)
      const { cursor } = first.driven.events.at(-1)!
      const { driven } = yield* drive(yield* source, { ...shared, cursor, anchors: first.driven.anchors })
      yield* waitUntil("block 3 is deferred", () => driven.upTo === 3 && failed.length > 0)
      breakReads(undefined)
      yield* waitUntil("it arrives", () => driven.late.length > 0)
      const { block, previous } = driven.late[0]!.events[0]!.fields() as any
      assert.deepStrictEqual([block.number, previous.block.number], [3, 2])
    }),
  )

  live(
    "return to the batches once they work, although new blocks never pause",
    Effect.gen(function* () {
      const { chain, node, failed, breakReads } = yield* setUp
      let first: number | undefined
      breakReads(BUSY, (block) => block === (first ??= block) && failed.length < ATTEMPTS_OF_CLIENT)
      const { fault } = node
      node.latencyMs = 5
      node.fault = (method, params) => {
        if (params[0] === "latest") chain.mine(1)
        return fault(method, params)
      }
      const source = yield* makeSource({ ...quick, url: node.url, poll_interval_ms: 10 })
      const { driven } = yield* drive(source, { interests: watching(sampling(BROKEN)) })
      yield* waitUntil("a sample is on time again", () => driven.late.length > 0 && driven.events.length > 0)
    }),
  )

  live(
    "are forgotten with their orphaned block, also when their monitor has fallen behind",
    Effect.gen(function* () {
      const { chain, node, breakReads } = yield* setUp
      const { reach, events, retracted, deadReasons, resources } = yield* watch(
        { url: node.url },
        [monitor("reads", reading(BROKEN))],
        { journalDepth: 2 },
      )
      breakReads(BUSY)
      yield* reach(chain.mine(2, one).head.number)
      yield* reach(chain.mine(1, one).head.number)
      yield* waitUntil(
        "the monitor says that block 1 is older than the journal",
        resources.monitors.pipe(
          Effect.map(([late]) => /has fallen behind: .* block 1;/.test(late!.error ?? "")),
          Effect.orDie,
        ),
      )
      chain.reorg(3, { logs: (number) => one(10 * number) })
      breakReads(undefined)
      yield* waitUntil("the new fork matches", () => events("reads").length === 4)
      assert.deepStrictEqual(
        events("reads").map(({ args }) => args.value),
        ["1", "20", "30", "40"],
      )
      assert.deepStrictEqual([retracted, yield* deadReasons], [[], []])
    }),
  )

  live(
    "are made as their monitor is defined now, if it is edited meanwhile",
    Effect.gen(function* () {
      const { chain, node, breakReads } = yield* setUp
      breakReads(BUSY)
      const { reach, events, resources } = yield* watch({ url: node.url }, [])
      yield* resources.putMonitor(monitor("reads", reading(BROKEN)))
      yield* reach(1)
      yield* resources.putMonitor(monitor("reads", reading(addressOf(1))))
      chain.mine(1, one)
      yield* waitUntil("the new revision matches", () => events("reads").length > 1)
      assert.deepStrictEqual(valuesOf(events("reads")), [1, 2])
    }),
  )

  live(
    "fire no absence: the network waits for such a monitor",
    Effect.gen(function* () {
      const { chain, node, failed, breakReads } = yield* setUp
      const gate = { type: "absence", window: "20s" }
      const { reach, matches, deadReasons } = yield* watch({ url: node.url }, [
        { ...monitor("absence", reading(BROKEN), "reads.x > 0"), gate },
      ])
      yield* reach(1)
      breakReads(BUSY, () => failed.length < 6)
      yield* reach(chain.mine(4, one).head.number)
      assert.deepStrictEqual([matches("absence"), yield* deadReasons], [[], []])
    }),
  )

  live(
    "hold a network that catches up, which stays in order",
    Effect.gen(function* () {
      const { chain, node, failed, breakReads } = yield* setUp
      chain.mine(70)
      breakReads(BUSY, () => failed.length < 2)
      const source = yield* makeSource({ ...quick, url: node.url })
      const { driven } = yield* drive(source, { interests: watching(reading(BROKEN)) })
      yield* waitUntil("the head is reached", () => driven.upTo === 71)
      assert.deepStrictEqual([driven.events.length, driven.late.length], [1, 0])
    }),
  )

  live(
    "that exceed the limits of one node are retried with waits while another is busy",
    Effect.gen(function* () {
      const { chain, node, breakReads } = yield* setUp
      breakReads({ error: { code: -32000, message: "out of gas" } })
      const clock = yield* Clock.Clock
      const other = yield* simulatedNode(chain)
      let since: number | undefined
      other.fault = (method) => {
        const now = clock.currentTimeMillisUnsafe()
        return method === "eth_call" && now < (since ??= now) + 1000 ? BUSY : undefined
      }
      const source = yield* makeSource({ ...quick, urls: [node.url, other.url] })
      const batches = yield* scan(source, 1, 1, watching(reading(BROKEN)))
      assert.deepStrictEqual(valuesOf(batches.flatMap(({ events }) => events.map(({ fields }) => fields()))), [1])
    }),
  )

  live(
    "are unknown, not null, if a call runs out of the node's gas",
    Effect.gen(function* () {
      const { node, breakReads } = yield* setUp
      breakReads({ error: { code: -32000, message: "out of gas" } })
      const x = { address: BROKEN, function: "function quote() returns (uint256)" }
      const { events, deadReasons } = yield* watch({ url: node.url }, [
        monitor("reads", { ...transfers, reads: { x } }),
      ])
      const isDecided = Effect.map(Effect.orDie(deadReasons), ({ length }) => length + events("reads").length > 0)
      yield* waitUntil("the event is decided", isDecided)
      assert.match((yield* deadReasons).join(), /^permanent: reads: .*needs more gas than the node allows/)
    }),
  )
})
