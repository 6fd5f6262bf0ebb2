import { assert, describe, it } from "@effect/vitest"
import { Effect, Latch, Schema } from "effect"
import { Action, Match, type SinkEvent } from "../../../../core/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { receiver, waitForWords } from "../../../support/host-sinks.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { newPath, onNewPostgres, onSqlite } from "../../storage/backup/databases.ts"
import { makeBackfiller, numbers, paying, plus, stopping } from "./support.ts"

describeEachDatabase("a backfill among other work on %s", (name) => {
  const newDatabase = name === "SQLite" ? Effect.map(newPath, onSqlite) : onNewPostgres

  it.live("lets the network prune while it cannot advance, except for the rows that it needs", () =>
    Effect.gen(function* () {
      const [live, past] = [receiver("live"), receiver("past")]
      const backfiller = yield* makeBackfiller(yield* newDatabase, { sinks: [live.sink, past.sink] })
      yield* backfiller.backfill({ from: 21, to: 30, sinks: ["past"] })
      yield* backfiller.resources().pauseSink("past")
      yield* backfiller.resources().backfillMonitor("m", { from: 1, to: 30, sinks: ["past"] })
      yield* waitFor("it has begun", backfiller.job, ({ to }) => to !== null)
      yield* backfiller.prune(0)
      assert.isEmpty(yield* backfiller.storage().payloads("net", 31, 39))
      yield* backfiller.resources().resumeSink("past")
      yield* backfiller.ended
      assert.deepStrictEqual(past.words(), [...plus(21, 30), ...plus(1, 20)])
    }),
  )

  it.live("does not repeat a match that its gate held while the network pruned", () =>
    Effect.gen(function* () {
      const [live, past] = [receiver("live"), stopping("past", 1)]
      const chain = new SimulatedChain().mine(40, (block) => paying(block === 1 || block === 40 ? 0 : block >> 1))
      const monitor = { predicate: "args.value == 0" }
      const backfiller = yield* makeBackfiller(yield* newDatabase, {
        chain,
        monitor,
        config: { start: 1 },
        sinks: [live.sink, past.sink],
      })
      yield* backfiller.edit({
        predicate: "true",
        gate: { type: "threshold", count: 2, windowMs: 3_600_000, by: "args.value" },
      })
      chain.mine(1, () => [])
      yield* backfiller.isCurrent
      yield* backfiller.resources().backfillMonitor("m", { from: 1, sinks: ["live", "past"] })
      yield* past.stopped
      yield* backfiller.prune(0)
      yield* past.open
      yield* backfiller.ended
      assert.deepStrictEqual(live.words(), ["+0", "+0", ...numbers(1, 19).map((value) => `[${value} ${value}]`)])
    }),
  )

  it.live("delivers an event whose predicate had failed, once its dead letter is discarded", () =>
    Effect.gen(function* () {
      const live = receiver("live")
      const monitor = { predicate: "100 / (args.value - 35) != 1000" }
      const backfiller = yield* makeBackfiller(yield* newDatabase, { monitor, sinks: [live.sink] })
      yield* backfiller.edit({ predicate: "true" })
      backfiller.chain.mine(1, () => [])
      yield* backfiller.isCurrent
      const { matches, problems } = yield* backfiller.backfill({ from: 31, sinks: ["live"] })
      assert.strictEqual(matches, 0)
      assert.match(problems.join(), /dead letter .* first in block 35/)
      yield* backfiller.discardLetters
      assert.deepInclude(yield* backfiller.backfill({ from: 31, sinks: ["live"] }), { matches: 1, problems: [] })
      assert.deepStrictEqual(live.words(), [...plus(31, 34), ...plus(36, 40), "+35"])
      assert.strictEqual((yield* backfiller.shown).at(-1), 35)
    }),
  )

  it.live("fails if a reorg reaches its range after the monitor has changed", () =>
    Effect.gen(function* () {
      const past = receiver("past")
      const chain = new SimulatedChain().mine(31, paying)
      const backfiller = yield* makeBackfiller(yield* newDatabase, { chain, sinks: [receiver("live").sink, past.sink] })
      yield* backfiller.backfill({ from: 29, to: 30, sinks: ["past"] })
      yield* backfiller.edit({ predicate: "args.value > 0" })
      assert.deepInclude(yield* backfiller.job, { state: "DONE", error: null })
      chain.reorg(2, { length: 3, logs: (block) => paying(100 + block) })
      const { error } = yield* waitFor("it has failed", backfiller.job, ({ state }) => state === "FAILED")
      assert.match(error!, /block 30 .* the monitor was edited/)
      yield* backfiller.backfill({ from: 29, to: 30, sinks: ["past"] })
      yield* waitFor("it has the new fork", Effect.sync(past.words), (words) => words.includes("+130"))
      assert.deepStrictEqual(past.words().slice(0, 4), ["+29", "+30", "-30", "+130"])
    }),
  )

  it.live("ends with its monitor, and a monitor with the same id continues it", () =>
    Effect.gen(function* () {
      const past = stopping("past", 3)
      const backfiller = yield* makeBackfiller(yield* newDatabase, { sinks: [receiver("live").sink, past.sink] })
      yield* backfiller.resources().backfillMonitor("m", { from: 1, to: 30, sinks: ["past"] })
      yield* past.stopped
      yield* backfiller.resources().deleteMonitor("m", { discard: true })
      assert.isEmpty(yield* backfiller.resources().backfills)
      yield* past.open
      yield* backfiller.edit({})
      backfiller.chain.mine(1, () => [])
      yield* backfiller.isCurrent
      const { unknown } = yield* backfiller.backfill({ from: 1, sinks: ["past"] })
      // The fourth may have been offered, and then nothing shows that it was not sent.
      assert.deepStrictEqual(
        past.attempts,
        plus(1, 40).filter((word) => word !== "+4" || past.attempts[3] === word),
      )
      assert.deepInclude(unknown[0], { sink: "past", reason: "DISCARDED" })
    }),
  )

  it.live("credits each deposit once through actions, when backfills overlap", () =>
    Effect.gen(function* () {
      const credited: Array<number> = []
      const credit = Action.make({
        name: "credit",
        on: Match.of("m", Schema.Struct({ args: Schema.Struct({ value: Schema.String }) })),
        run: ({ event }) => Effect.sync(() => void credited.push(Number(event.payload.args.value))),
      })
      const past = receiver("past")
      const options = { monitor: { sinks: ["actions"] }, sinks: [past.sink], actions: [credit] }
      const backfiller = yield* makeBackfiller(yield* newDatabase, options)
      yield* backfiller.backfill({ from: 16, to: 30, sinks: ["past"] })
      yield* backfiller.backfill({ from: 21, sinks: ["actions"] })
      yield* backfiller.edit({ predicate: "args.value > 0" })
      backfiller.chain.mine(1, paying)
      yield* backfiller.isCurrent
      yield* backfiller.backfill({ from: 11, sinks: ["actions"] })
      yield* waitFor(
        "all have run",
        backfiller.storage().countBacklog({ network: "net" }),
        ({ actions }) => actions === 0,
      )
      assert.sameMembers(credited, numbers(11, 41))
      yield* waitForWords(past, plus(16, 30))
    }),
  )
})

describe("a backfill's alerts", () => {
  it.live("are resolved at the pace of their sink, so that live matches do not wait", () =>
    Effect.gen(function* () {
      const latch = Latch.makeUnsafe()
      const told = { firing: 0, resolved: 0, live: 0 }
      const count = (what: keyof typeof told) => Effect.sync(() => void told[what]++)
      const deliver = (event: SinkEvent) =>
        event.type === "match" && event.alert?.status === "resolved"
          ? Effect.andThen(latch.await, count("resolved"))
          : count("firing")
      const many = (block: number) => (block > 30 ? [] : numbers(1, 50).flatMap((i) => paying(100 * block + i)))
      const backfiller = yield* makeBackfiller(onSqlite(yield* newPath), {
        chain: new SimulatedChain().mine(40, many),
        monitor: { predicate: "args.value > 0", gate: { type: "edge", by: "args.value" } },
        sinks: [
          { id: "past", deliver },
          { id: "live", deliver: () => count("live") },
        ],
      })
      yield* backfiller.resources().backfillMonitor("m", { from: 1, to: 30, sinks: ["past"] })
      yield* waitFor("it is done", backfiller.job, ({ state }) => state === "DONE", 30_000)
      backfiller.chain.mine(1, paying)
      yield* waitUntil("the live match has arrived", () => told.live === 1)
      yield* latch.open
      yield* waitFor(
        "all are resolved",
        Effect.sync(() => told.resolved),
        (resolved) => resolved === 1500,
        30_000,
      )
      assert.strictEqual(told.firing, 1500)
    }),
  )
})
