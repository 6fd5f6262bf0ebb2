import { assert, describe, it } from "@effect/vitest"
import { Effect, Metric } from "effect"
import evmRpc, { evmFunction } from "../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { TRANSFER, transfer as log } from "../../../../server/devnet/simulated/transfer.ts"
import { quick } from "../../../plugins/sources/evm-rpc/driver.ts"
import { live } from "../../../plugins/sources/evm-rpc/live.ts"
import { faultsIn, runAdvice, runPrinted, serveRuntime } from "../../../support/advice.ts"
import { lettersIn, lettersOf, waitForLetters } from "../../../support/dead-letters.ts"
import { receiver, recorder } from "../../../support/host-sinks.ts"
import { waitForCheckpoint, waitForEnd, waitForState } from "../../../support/network.ts"
import { resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { allTransfers, definitions, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { waitUntil } from "../../../support/wait.ts"

const VALUES = Array.from({ length: 20 }, (_, i) => i + 1)
const BROKEN = "1 / (args.value - args.value) == 1"
const REPAIRED = "args.value % 5 == 0"
const ALL = { network: "test" }

/** The predicate has failed for the transfers 1 to 20, one a block, and the sinks `a` and `b` have a dead letter of each. */
const setUp = Effect.fnUntraced(function* (more: object = {}) {
  const feed = new ScriptedFeed()
  feed.append(...VALUES.map((value) => [transfer(value)]))
  const [a, b] = [receiver("a"), receiver("b")]
  const monitor = (changes: object) => allTransfers(["a", "b"], { ...more, ...changes })
  const resources = { ...definitions([a.sink, b.sink]), monitors: [monitor({ predicate: BROKEN })] }
  const runtime = yield* startRuntime({ plugins: [scriptedSource(feed)], resources })
  yield* waitForLetters(runtime, 40)
  const edit = (changes: object) => resourcesOf(runtime).putMonitor(monitor(changes))
  const toldTo = Effect.fnUntraced(function* (sink: typeof a, count: number) {
    yield* waitUntil(`it is told ${count}`, () => sink.told.length >= count)
    return sink.told.map(({ what }) => what)
  })
  return { feed, runtime, a, b, edit, toldTo, letters: lettersIn(runtime) }
})

describe("a bulk replay of events that could not be judged", () => {
  live(
    "is what the fault advises, and delivers only the matches once a function works again",
    Effect.gen(function* () {
      const chain = new SimulatedChain()
      for (const first of [0, 10])
        chain
          .mine(
            1,
            VALUES.slice(first, first + 10).map((value) => log(1, 2, 3, value)),
          )
          .mine(2)
      const node = yield* simulatedNode(chain)
      let isBroken = true
      const rest = evmFunction({
        signature: "function rest(uint256 value) returns (uint256)",
        run: ([value]) => (isBroken ? Promise.reject(new Error("it's broken")) : value % 5n),
      })
      const ledger = recorder("ledger")
      const selector = { kind: "event", event: TRANSFER, reads: { rest: { plugin: "rest", args: ["$args.value"] } } }
      const runtime = yield* startRuntime({
        plugins: [evmRpc, rest],
        resources: {
          networks: [{ id: "test", module: "evm-rpc", config: { ...quick, start: 1, url: node.url } }],
          monitors: [allTransfers(["ledger"], { selector, predicate: "reads.rest == 0" })],
          sinks: [ledger.sink],
        },
      })
      yield* waitForLetters(runtime, 20)
      const { remedy } = (yield* faultsIn(runtime)).find(({ cause }) => cause === "dead_letters")!

      assert.deepInclude(yield* lettersIn(runtime).replayAll(ALL, 1), { delivered: 0, failed: 1 })
      isBroken = false
      const { code, output } = yield* runAdvice(runtime, remedy)
      assert.strictEqual(code, 0, output)
      yield* waitForCheckpoint(runtime, "test", chain.mine(1, [log(1, 2, 3, 25)]).head.number)
      yield* waitUntil("the next match arrives", () => ledger.values.includes(25))
      assert.deepStrictEqual(ledger.values, [5, 10, 15, 20, 25])
      assert.deepStrictEqual(yield* faultsIn(runtime), [])
    }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())),
  )

  it.live("judges by the edited monitor, once for all sinks, and its matches are retracted like others", () =>
    Effect.gen(function* () {
      const { feed, runtime, a, b, edit, toldTo, letters } = yield* setUp()
      yield* edit({ predicate: REPAIRED })
      const counts = yield* letters.replayAll({ sink: "a" }, 500)
      assert.deepInclude(counts, { matched: 4, unmatched: 16, delivered: 0, failed: 0, skipped: 0 })
      assert.isEmpty(yield* lettersOf(runtime))
      yield* Effect.all([toldTo(a, 4), toldTo(b, 4)])
      feed.fork(17, "b", [], [], [], [])
      yield* waitForEnd(runtime, 21)
      for (const sink of [a, b]) assert.deepStrictEqual(yield* toldTo(sink, 5), ["+5", "+10", "+15", "+20", "-20"])
    }),
  )

  it.live.each([
    { gate: { type: "threshold", count: 2, windowMs: 60_000 }, told: ["[5 10]", "[15 20]"] },
    { gate: { type: "max_once", windowMs: 7_000 }, told: ["+5", "+15"] },
    { gate: { type: "edge" }, told: ["+5", "+10", "+15", "+20"] },
  ])("passes the gate $gate.type", ({ gate, told }) =>
    Effect.gen(function* () {
      const { runtime, a, edit, toldTo, letters } = yield* setUp({ gate })
      yield* edit({ predicate: REPAIRED })
      yield* letters.replayAll(ALL, 500)
      assert.deepStrictEqual(yield* toldTo(a, told.length), told)
      assert.isEmpty(yield* lettersOf(runtime))
    }),
  )

  it.live("keeps an event that is not found again, also after an edit", () =>
    Effect.gen(function* () {
      const { feed, runtime, a, edit, toldTo, letters } = yield* setUp()
      const [fifth] = feed.blocks.splice(4, 1, [])
      assert.deepInclude(yield* letters.replayAll({ sink: "a" }, 5), { delivered: 0, failed: 4, skipped: 1 })
      yield* edit({ selector: { name: "Approval" } })
      assert.deepInclude(yield* letters.replayAll({ sink: "a" }, 500), { skipped: 20 })
      yield* edit({ predicate: REPAIRED })
      assert.deepInclude(yield* letters.replayAll({ sink: "a" }, 500), { matched: 3, unmatched: 16, skipped: 1 })
      assert.lengthOf(yield* lettersOf(runtime), 2)
      feed.blocks[4] = fifth!
      yield* letters.replayAll({ sink: "a" }, 500)
      assert.deepStrictEqual(yield* toldTo(a, 4), ["+10", "+15", "+20", "+5"])
    }),
  )

  it.live("repeats no event that a sink was sent by its id, and sends none that was discarded", () =>
    Effect.gen(function* () {
      const { runtime, a, b, edit, toldTo, letters } = yield* setUp()
      const all = yield* lettersOf(runtime)
      const ofA = (block: number) => all.find(({ sink, cursor }) => sink === "a" && cursor.primary === block)!.id
      yield* letters.replay(ofA(5), { sendUnjudged: true })
      yield* letters.discard(ofA(10))
      yield* edit({ predicate: REPAIRED })
      yield* letters.replayAll(ALL, 500)
      assert.deepStrictEqual(yield* toldTo(a, 3), ["+5", "+15", "+20"])
      assert.deepStrictEqual(yield* toldTo(b, 4), ["+5", "+10", "+15", "+20"])
    }),
  )

  it.live("sends nothing while they cannot be judged, unless it is asked to", () =>
    Effect.gen(function* () {
      const { runtime, a, edit, letters } = yield* setUp()
      yield* edit({ enabled: false })
      assert.deepInclude(yield* letters.replayAll({ sink: "a" }, 500), { skipped: 20, endCursor: null })
      yield* edit({ predicate: REPAIRED })
      yield* resourcesOf(runtime).pauseNetwork("test")
      yield* waitForState(runtime, "PAUSED")
      assert.deepInclude(yield* letters.replayAll({ sink: "a" }, 500), { skipped: 20, endCursor: null })
      assert.isEmpty(a.told)
      const { code } = yield* runAdvice(runtime, "`blockwatcher dead-letters replay --sink a --send-unjudged`")
      assert.deepStrictEqual([code, a.told.length], [0, 20])
    }),
  )
})

describe("a replay by id of an event that could not be judged", () => {
  const withIds = Effect.gen(function* () {
    const started = yield* setUp()
    const all = yield* lettersOf(started.runtime)
    const ofA = (block: number) => all.find(({ sink, cursor }) => sink === "a" && cursor.primary === block)!.id
    return { ...started, ofA }
  })

  it.live("runs the predicate, and sends only a match", () =>
    Effect.gen(function* () {
      const { runtime, a, edit, toldTo, letters, ofA } = yield* withIds
      const stillBroken = yield* letters.replay(ofA(4))
      assert.deepStrictEqual([stillBroken.delivered, stillBroken.deadLetter?.id], [false, ofA(4)])

      yield* edit({ predicate: REPAIRED })
      const rejected = yield* letters.replay(ofA(4))
      assert.deepInclude(rejected, { delivered: false, deadLetter: null })
      assert.include(rejected.warning, "does not match")
      assert.deepStrictEqual(yield* letters.replay(ofA(5)), { delivered: true, deadLetter: null })
      assert.deepStrictEqual(yield* toldTo(a, 1), ["+5"])
      assert.lengthOf(yield* lettersOf(runtime), 36)
    }),
  )

  it.live("is refused while it cannot be judged, unless the command has --send-unjudged", () =>
    Effect.gen(function* () {
      const { runtime, a, toldTo, ofA } = yield* withIds
      yield* resourcesOf(runtime).pauseNetwork("test")
      yield* waitForState(runtime, "PAUSED")
      const url = yield* serveRuntime(runtime)
      const refused = yield* runPrinted(url, `blockwatcher dead-letters replay ${ofA(4)}`)
      assert.strictEqual(refused.code, 1)
      assert.include(refused.output, "--send-unjudged")
      assert.isEmpty(a.told)
      const sent = yield* runPrinted(url, `blockwatcher dead-letters replay ${ofA(4)} --send-unjudged`)
      assert.strictEqual(sent.code, 0, sent.output)
      assert.deepStrictEqual(yield* toldTo(a, 1), ["+4"])
    }),
  )
})
