import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { type SourceBatch, SourcePlugin } from "../../../../core/plugin/index.ts"
import { lettersIn, lettersOf, waitForLetters } from "../../../support/dead-letters.ts"
import { receiver } from "../../../support/host-sinks.ts"
import { waitForEnd } from "../../../support/network.ts"
import { resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { allTransfers, definitions, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { waitFor } from "../../../support/wait.ts"

const blocks = (count: number) => Array.from({ length: count }, () => [])

const withLastHash = (batch: SourceBatch): SourceBatch => ({ ...batch, resume: batch.resume.slice(-1) })

/**
 * The network has read 10 blocks with the transfer 3 in block 3, and has stored only the hash of block 10. Its scans
 * reach a node of another fork, which has the transfer 666 there, and 667 in block 4.
 */
const setUp = Effect.fnUntraced(function* (monitor: object = {}) {
  const feed = new ScriptedFeed()
  feed.append(...blocks(2), [transfer(3)], ...blocks(7))
  const other = new ScriptedFeed()
  other.append(...blocks(2))
  other.fork(2, "b", [transfer(666)], [transfer(667)], ...blocks(6))
  const plugin = scriptedSource(feed)
  const split = SourcePlugin.make({
    ...plugin,
    make: (config) =>
      Effect.map(plugin.make(config), (source) => ({
        ...source,
        run: (run) => source.run({ ...run, emit: (batch) => run.emit(withLastHash(batch)) }),
        scan: ({ from, to, interests }) =>
          Stream.map(Stream.range(from, to), (block) => other.batch(block, block, interests, null)),
        blockAt: (primary: number) => Effect.succeed({ ...feed.anchor(primary), time: primary * 1000 }),
      })),
  })
  const ledger = receiver("ledger")
  const runtime = yield* startRuntime({
    plugins: [split],
    resources: {
      ...definitions([ledger.sink]),
      lists: [{ id: "names", values: ["Approval"] }],
      monitors: [allTransfers(["ledger"], monitor)],
    },
  })
  yield* waitForEnd(runtime, 10)
  return { runtime, ledger, resources: resourcesOf(runtime) }
})

describe("a past block of another fork, whose hash the network has not stored,", () => {
  it.live("is not read by a recheck", () =>
    Effect.gen(function* () {
      const { resources, ledger } = yield* setUp()
      const { found, unchecked } = yield* resources.recheckNetwork("test", { from: 1, to: 5 })
      assert.strictEqual(found, 0)
      assert.match(unchecked.map(({ from, to, reason }) => `${from}-${to} ${reason}`).join(), /^3-5 .*3 has changed/)
      assert.deepStrictEqual(ledger.words(), ["+3"])
    }),
  )

  it.live("holds up a backfill", () =>
    Effect.gen(function* () {
      const { resources, ledger } = yield* setUp({ predicate: "args.value > 3" })
      yield* resources.backfillMonitor("all", { from: 1, to: 5, sinks: ["ledger"] })
      yield* waitFor("it says why it waits", resources.backfills, ([job]) =>
        /is not on the fork/.test(job?.waitingFor ?? ""),
      )
      assert.isEmpty(ledger.words())
    }),
  )

  it.live("is not read for a value that a list gets with `since`", () =>
    Effect.gen(function* () {
      const { resources, ledger } = yield* setUp({ predicate: 'name in list("names")' })
      yield* resources.changeList("names", { add: ["Transfer"], since: new Date(0) })
      yield* waitFor("the monitor says why it waits", resources.monitors, (monitors) =>
        JSON.stringify(monitors).includes("block 3 is not the one that the network read"),
      )
      assert.isEmpty(ledger.words())
    }),
  )

  it.live("does not decide on a dead letter", () =>
    Effect.gen(function* () {
      const { runtime, resources } = yield* setUp({ predicate: "1 / (args.value - args.value) == 1" })
      yield* waitForLetters(runtime, 1)
      yield* resources.putMonitor(allTransfers(["ledger"]))
      const result = yield* lettersIn(runtime).replayAll({ network: "test" }, 10)
      assert.include(JSON.stringify(result), "block 3 is not the one that the network read")
      assert.lengthOf(yield* lettersOf(runtime), 1)
    }),
  )
})
