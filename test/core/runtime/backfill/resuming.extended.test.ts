import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { TRANSFER, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { CREATED, created, FACTORY } from "../../../support/factory.ts"
import { receiver } from "../../../support/host-sinks.ts"
import { waitFor } from "../../../support/wait.ts"
import { backtest } from "../../history/backtest/support.ts"
import { backUp, newPath, onNewPostgres, onSqlite } from "../../storage/backup/databases.ts"
import { makeBackfiller, paying, plus, stopping } from "./support.ts"

const newSqlite = Effect.map(newPath, onSqlite)

/** A backfill from block 1 whose sink has stopped. */
const interrupted = Effect.fnUntraced(function* (database: Parameters<typeof makeBackfiller>[0], more: object = {}) {
  const past = stopping("past", 1)
  const backfiller = yield* makeBackfiller(database, { sinks: [receiver("live").sink, past.sink], ...more })
  yield* backfiller.resources().backfillMonitor("m", { from: 1, to: 30, sinks: ["past"] })
  yield* past.stopped
  return { backfiller, past }
})

describe("a backfill that is interrupted", () => {
  const often = (block: number) => (block % 4 === 0 ? [] : paying(block))
  const ofChild = (block: number) => [...(block === 2 ? [created(1000)] : []), transfer(1000, 2, 3, block)]
  const children = {
    kind: "event",
    event: TRANSFER,
    address: { factory: { address: FACTORY, event: CREATED, param: "pool", start: 1 } },
  }

  it.live.each([
    { name: "a factory", logs: ofChild, monitor: { selector: children } },
    { name: "a threshold", logs: often, monitor: { gate: { type: "threshold", count: 3, windowMs: 120_000 } } },
    { name: "a sum", logs: often, monitor: { gate: { type: "sum", of: "args.value", above: "5", window: "1m" } } },
    { name: "an absence", logs: often, monitor: { gate: { type: "absence", window: "10s" } } },
  ])("finds what one backtest finds, with $name", ({ logs, monitor }) =>
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(40, logs)
      const { backfiller, past } = yield* interrupted(yield* newSqlite, { chain, monitor })
      assert.isBelow((yield* backfiller.job).next, 25)
      yield* backfiller.stop
      yield* past.open
      yield* backfiller.start()
      assert.deepInclude(yield* backfiller.ended, { state: "DONE", error: null })
      const { matches } = yield* backtest(backfiller.resources(), "m", { from: 1, to: 30 })
      const shown = (yield* backfiller.feed).filter(
        ({ cursor, alert }) => cursor.primary <= 30 && alert?.reason === undefined,
      )
      assert.isAbove(matches.length, 10)
      assert.deepStrictEqual(
        shown.map(({ id }) => id),
        matches.map(({ match }) => match.id),
      )
    }),
  )

  it.live("continues after a move to PostgreSQL", () =>
    Effect.gen(function* () {
      const [database, other] = [yield* newSqlite, yield* onNewPostgres]
      const { backfiller, past } = yield* interrupted(database)
      yield* backfiller.stop
      yield* restore(other, yield* backUp(database), "move")
      yield* past.open
      yield* backfiller.start(other)
      assert.strictEqual((yield* backfiller.ended).state, "DONE")
      assert.deepStrictEqual(past.words(), plus(1, 30))
    }),
  )

  it.live("is not repeated by a restore, whether that keeps the progress or loses it", () =>
    Effect.gen(function* () {
      const [database, other] = [yield* newSqlite, yield* newSqlite]
      const { backfiller, past } = yield* interrupted(database)
      const file = yield* backUp(database)
      yield* past.open
      yield* backfiller.ended
      yield* backfiller.stop
      yield* restore(database, file, "auto")
      yield* backfiller.start()
      assert.strictEqual((yield* backfiller.ended).state, "DONE")
      assert.deepStrictEqual(past.words(), plus(1, 30))
      yield* backfiller.stop
      yield* restore(other, file, "auto")
      yield* backfiller.start(other)
      assert.match((yield* backfiller.job).error!, /the database was restored/)
    }),
  )

  it.live("follows a rewind into its range, and leaves the rest to the network", () =>
    Effect.gen(function* () {
      const [live, past] = [receiver("live"), stopping("past", 8)]
      const backfiller = yield* makeBackfiller(yield* newSqlite, { sinks: [live.sink, past.sink] })
      yield* backfiller.resources().backfillMonitor("m", { from: 1, to: 30, sinks: ["past"] })
      yield* past.stopped
      yield* backfiller.resources().rewindNetwork("net", { primary: 20, secondary: 2 ** 31 - 1 }, { moveStart: true })
      yield* waitFor("its end has moved", backfiller.job, ({ to }) => to === 20)
      yield* past.open
      assert.deepInclude(yield* backfiller.ended, { state: "DONE", next: 21 })
      yield* backfiller.isCurrent
      assert.deepStrictEqual([past.words(), live.words().slice(20)], [plus(1, 20), plus(21, 40)])
    }),
  )

  it.live("names the sinks that a rewind leaves without matches, and how to deliver those", () =>
    Effect.gen(function* () {
      const [live, past] = [receiver("live"), receiver("past")]
      const backfiller = yield* makeBackfiller(yield* newSqlite, {
        monitor: { sinks: [] },
        sinks: [live.sink, past.sink],
      })
      yield* backfiller.edit({ predicate: "args.value > 0", sinks: ["live"] })
      yield* backfiller.backfill({ from: 38, sinks: ["past", "live"] })
      yield* backfiller.resources().rewindNetwork("net", { primary: 38, secondary: 2 ** 31 - 1 })
      const { problems } = yield* waitFor("its end has moved", backfiller.job, ({ to }) => to === 38)
      assert.match(
        problems.join(),
        /from 39 on, which shortened .* may not reach past, .*`blockwatcher backfill m --from 39 --sink past`/,
      )
      yield* waitFor("the live sink has them again", Effect.sync(live.words), (words) => words.length === 7)
      yield* backfiller.isCurrent
      yield* backfiller.backfill({ from: 39, sinks: ["past"] })
      assert.deepStrictEqual(past.words().slice(5), plus(39, 40))
    }),
  )

  it.live("names the sinks of an earlier one, which a reorg leaves without matches", () =>
    Effect.gen(function* () {
      const sinks = ["live", "first", "second"].map((id) => receiver(id).sink)
      const backfiller = yield* makeBackfiller(yield* newSqlite, {
        chain: new SimulatedChain().mine(31, paying),
        sinks,
      })
      yield* backfiller.backfill({ from: 29, to: 30, sinks: ["first"] })
      yield* backfiller.backfill({ from: 29, to: 30, sinks: ["second"] })
      backfiller.chain.reorg(2, { length: 3, logs: (block) => paying(100 + block) })
      const { problems } = yield* waitFor("it says so", backfiller.job, (job) => job.problems.length > 0)
      assert.match(
        problems.join(),
        /from 30 on\. Their new matches may not reach first, .*backfill m --from 30 --sink first`/,
      )
    }),
  )
})
