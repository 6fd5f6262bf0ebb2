import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { alertsPage } from "../../../../core/history/feed/open-alerts.ts"
import { layerSqlite, type SinkEvent, Storage } from "../../../../core/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { addressOf, transfer } from "../../../../server/devnet/simulated/transfer.ts"
import { receiver, valueOf, waitForWords } from "../../../support/host-sinks.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { backtest, transfers } from "../../history/backtest/support.ts"
import { newPath, onNewPostgres, onSqlite } from "../../storage/backup/databases.ts"
import { holdReceipts, makeBackfiller, numbers, paying, plus, stopping } from "./support.ts"

const inMemory = { storage: layerSqlite({ path: ":memory:" }) }

/** A sink that words alerts: `fire 3`, `ok 5`, or the reason of a resolution. */
const pager = (id: string, before: (word: string) => Effect.Effect<void> = () => Effect.void) => {
  const words: Array<string> = []
  const open = new Set<string>()
  const deliver = (event: SinkEvent) =>
    Effect.suspend(() => {
      if (event.type !== "match") return Effect.sync(() => void words.push(event.type))
      const { status, reason, id: alert } = event.alert!
      const word = reason ?? `${status === "firing" ? "fire" : "ok"} ${valueOf(event.event)}`
      return Effect.map(before(word), () => {
        words.push(word)
        if (status === "firing") open.add(alert)
        else assert.isTrue(open.delete(alert), `${word} resolves an open alert`)
      })
    })
  return { words: () => words, open, sink: { id, deliver } }
}

/** Fires at 5, 15, 25 and 35, and resolves at 12, 22 and 32. */
const EDGE = { predicate: "args.value % 10 >= 5 || args.value % 10 < 2 && args.value > 5", gate: { type: "edge" } }

const refusal = <A, E extends { readonly _tag: string; readonly message: string }>(effect: Effect.Effect<A, E>) =>
  Effect.map(Effect.flip(effect), ({ _tag, message }) => `${_tag}: ${message}`)

describeEachDatabase("a backfill on %s", (name) => {
  const newDatabase = name === "SQLite" ? Effect.map(newPath, onSqlite) : onNewPostgres

  it.live("delivers the past with its normal ids, in order, and only to its own sinks", () =>
    Effect.gen(function* () {
      const [live, routed, past, later] = [receiver("live"), receiver("routed"), receiver("past"), receiver("later")]
      const backfiller = yield* makeBackfiller(yield* newDatabase, {
        sinks: [live, routed, past, later].map(({ sink }) => sink),
      })
      yield* backfiller.resources().putRoute({ id: "all", match: {}, sinks: ["routed"] })
      // The owner finds what another process has stored.
      yield* (yield* backfiller.standby).backfillMonitor("m", { from: 11, to: 30, sinks: ["past", "past"] })
      assert.deepInclude(yield* backfiller.ended, {
        state: "DONE",
        from: 11,
        to: 30,
        next: 31,
        matches: 20,
        error: null,
      })
      assert.deepStrictEqual([past.words(), live.words(), routed.words()], [plus(11, 30), plus(31, 40), []])
      const { matches } = yield* backtest(backfiller.resources(), "m", { from: 11, to: 30 })
      assert.deepStrictEqual(
        past.told.map(({ id, body }) => [id, JSON.parse(body)]),
        matches.map(({ match, payload }) => [match.id, { type: "match", ...JSON.parse(payload) }]),
      )

      // A sink gets only what it lacks, and so does the feed.
      yield* backfiller.backfill({ from: 6, to: 30, sinks: ["past", "later"] })
      assert.deepStrictEqual([past.words(), later.words()], [[...plus(11, 30), ...plus(6, 10)], plus(6, 30)])
      assert.deepStrictEqual(yield* backfiller.shown, [...numbers(31, 40), ...numbers(11, 30), ...numbers(6, 10)])
    }),
  )

  it.live("does not hold up live matches, keeps its place through pruning, and continues after a restart", () =>
    Effect.gen(function* () {
      const [live, past] = [receiver("live"), stopping("past", 3)]
      const backfiller = yield* makeBackfiller(yield* newDatabase, { sinks: [live.sink, past.sink] })
      yield* backfiller.resources().backfillMonitor("m", { from: 1, to: 30, sinks: ["past"] })
      yield* past.stopped
      backfiller.chain.mine(5, paying)
      yield* backfiller.isCurrent
      assert.deepStrictEqual(live.words(), plus(31, 45))
      assert.isBelow((yield* backfiller.job).next, 20)
      assert.include(yield* refusal(backfiller.resources().backfillMonitor("m", { from: 1 })), "cancel that first")
      yield* backfiller.prune(0)
      assert.lengthOf(yield* backfiller.storage().payloads("net", 3, 4), 2)
      yield* backfiller.stop
      yield* past.open
      yield* backfiller.start()
      assert.deepInclude(yield* backfiller.ended, { state: "DONE", matches: 30 })
      assert.deepStrictEqual([...new Set(past.words())], plus(1, 30))
      assert.deepStrictEqual(past.words().slice(-20), plus(11, 30))
    }),
  )

  it.live("sends no pruned match twice, also of a monitor that was disabled or deleted", () =>
    Effect.gen(function* () {
      const [live, past] = [receiver("live"), stopping("past", 3)]
      const backfiller = yield* makeBackfiller(yield* newDatabase, { sinks: [live.sink, past.sink] })
      yield* backfiller.resources().backfillMonitor("m", { from: 1, sinks: ["past"] })
      yield* past.stopped
      const { state } = yield* backfiller.resources().cancelBackfill("m")
      assert.strictEqual(state, "CANCELLED")
      yield* past.open
      yield* backfiller.ended
      yield* backfiller.prune(1000)
      assert.isEmpty((yield* backfiller.backfill({ from: 2, to: 30, sinks: ["past"] })).problems)
      assert.deepStrictEqual(past.words(), plus(1, 30))

      // What a monitor has missed while it was disabled is free, and what its earlier self has covered is not.
      yield* backfiller.edit({ enabled: false })
      backfiller.chain.mine(5, paying)
      yield* backfiller.isCurrent
      yield* backfiller.resources().deleteMonitor("m")
      assert.isEmpty(yield* backfiller.resources().backfills)
      yield* backfiller.edit({ predicate: "args.value > 0" })
      backfiller.chain.mine(5, paying)
      yield* backfiller.isCurrent
      yield* backfiller.prune(0)
      const { unknown } = yield* backfiller.backfill({ from: 35, sinks: ["live"] })
      assert.deepStrictEqual(
        unknown.map(({ block }) => block),
        [...numbers(35, 40), ...numbers(46, 49)],
      )
      assert.deepStrictEqual(live.words(), [...plus(31, 40), ...plus(46, 50), ...plus(41, 45)])
      assert.strictEqual((yield* backfiller.backfill({ from: 35 })).state, "DONE")
    }),
  )

  it.live("resolves the alert that fires at its end, also for the sinks of a later backfill", () =>
    Effect.gen(function* () {
      const [live, past, later] = [pager("live"), pager("past"), pager("later")]
      const backfiller = yield* makeBackfiller(yield* newDatabase, {
        monitor: EDGE,
        sinks: [live.sink, past.sink, later.sink],
      })
      yield* backfiller.backfill({ from: 1, to: 30, sinks: ["past"] })
      yield* waitForWords(past, ["fire 5", "ok 12", "fire 15", "ok 22", "fire 25", "backfill_ended"])
      assert.deepStrictEqual(live.words(), ["fire 31", "ok 32", "fire 35"])
      // It fires at another event, which the stored resolution at 22 does not name.
      yield* backfiller.backfill({ from: 17, to: 30, sinks: ["later"] })
      yield* waitForWords(later, ["fire 17", "ok 22", "fire 25", "backfill_ended"])
      assert.deepStrictEqual([past.open.size, later.open.size, live.open.size], [0, 0, 1])
      const ids = (yield* backfiller.feed).map(({ id }) => id)
      assert.strictEqual(new Set(ids).size, ids.length)
    }),
  )

  it.live("reads again what a reorg replaces before the network's start", () =>
    Effect.gen(function* () {
      const [live, past] = [receiver("live"), receiver("past")]
      const chain = new SimulatedChain().mine(31, (block) => (block === 28 || block === 29 ? [] : paying(block)))
      const backfiller = yield* makeBackfiller(yield* newDatabase, { chain, sinks: [live.sink, past.sink] })
      yield* backfiller.backfill({ from: 26, to: 30, sinks: ["past"] })
      chain.reorg(3, { length: 4, logs: (block) => paying(100 + block) })
      yield* waitForWords(past, ["+26", "+27", "+30", "-30", "+129", "+130"])
      yield* waitForWords(live, ["+31", "-31", "+131", "+132"])
      assert.strictEqual((yield* backfiller.ended).state, "DONE")
    }),
  )
})

describe("a backfill", () => {
  it.live("sends the escalations of the past and of the live gate, also without their warning", () =>
    Effect.gen(function* () {
      const [past, later] = [pager("past"), pager("later")]
      const monitor = {
        predicate: "args.value % 10 in [2, 3, 4]",
        gate: { type: "edge", criticalWhen: "args.value % 10 == 4" },
      }
      const backfiller = yield* makeBackfiller(inMemory, {
        monitor,
        sinks: [pager("live").sink, past.sink, later.sink],
      })
      yield* backfiller.backfill({ from: 21, to: 40, sinks: ["past"] })
      yield* waitForWords(past, ["fire 22", "fire 24", "ok 25", "fire 32", "fire 34", "ok 35"])
      yield* backfiller.backfill({ from: 33, to: 40, sinks: ["later"] })
      yield* waitForWords(later, ["fire 34", "ok 35"])
    }),
  )

  it.live.each([
    { reason: "the monitor was edited", change: { predicate: "args.value > 1" } },
    { reason: "the monitor was disabled", change: { enabled: false } },
    { reason: null, change: null },
  ])("resolves its alerts when it ends early: $reason", ({ reason, change }) =>
    Effect.gen(function* () {
      const latch = Latch.makeUnsafe()
      const past = pager("past", () => latch.await)
      const monitor = { predicate: "args.value > 0", gate: { type: "edge", by: "args.value" } }
      const backfiller = yield* makeBackfiller(inMemory, { monitor, sinks: [pager("live").sink, past.sink] })
      yield* backfiller.resources().backfillMonitor("m", { from: 1, to: 30, sinks: ["past"] })
      const { matches } = yield* waitFor("it has begun", backfiller.job, (job) => job.matches > 0)
      // Only the alerts of the live blocks are open now.
      for (const filter of [{}, { monitor: "m" }]) {
        const open = yield* Effect.provideService(alertsPage(filter), Storage, backfiller.storage())
        const values = open.items.map(({ match }) => Number(valueOf(match.event)))
        assert.deepStrictEqual([values, open.totalCount], [numbers(31, 40), 10])
      }
      yield* backfiller.edit({ title: "Another title" })
      assert.strictEqual((yield* backfiller.job).state, "RUNNING")
      yield* change === null ? backfiller.resources().cancelBackfill("m") : backfiller.edit(change)
      yield* latch.open
      assert.deepInclude(yield* backfiller.ended, { state: reason === null ? "CANCELLED" : "FAILED", error: reason })
      const fired = numbers(1, matches).map((value) => `fire ${value}`)
      yield* waitForWords(past, [...fired, ...fired.map(() => "backfill_ended")])
    }),
  )

  it.live("waits for a paused sink and a paused network, and ends when its sink is deleted", () =>
    Effect.gen(function* () {
      const past = receiver("past")
      const backfiller = yield* makeBackfiller(inMemory, { sinks: [receiver("live").sink, past.sink] })
      const resources = backfiller.resources()
      yield* resources.pauseSink("past")
      yield* resources.backfillMonitor("m", { from: 1, to: 30, sinks: ["past"] })
      yield* waitFor("it says why it waits", backfiller.job, ({ waitingFor }) => waitingFor === 'sink "past" is paused')
      yield* resources.pauseNetwork("net")
      yield* resources.resumeSink("past")
      assert.deepInclude(yield* backfiller.job, { state: "RUNNING", matches: 0 })
      yield* resources.resumeNetwork("net")
      assert.deepInclude(yield* backfiller.ended, { state: "DONE", waitingFor: null })
      assert.deepStrictEqual(past.words(), plus(1, 30))

      yield* resources.pauseNetwork("net")
      yield* resources.backfillMonitor("m", { from: 0, sinks: ["past"] })
      yield* resources.deleteSink("past")
      assert.deepInclude(yield* backfiller.job, { state: "FAILED", error: 'its sink "past" was deleted' })
    }),
  )

  it.live("of a new monitor ends without a new block, where the live matches begin", () =>
    Effect.gen(function* () {
      const [live, past] = [receiver("live"), receiver("past")]
      const backfiller = yield* makeBackfiller(inMemory, { monitor: { sinks: [] }, sinks: [live.sink, past.sink] })
      yield* backfiller.edit({ predicate: "args.value > 0", sinks: ["live"] })
      assert.deepInclude(yield* backfiller.backfill({ from: 1, sinks: ["past"] }), { state: "DONE", to: 40 })
      backfiller.chain.mine(2, paying)
      yield* waitForWords(live, plus(41, 42))
      assert.sameMembers([...past.words()], plus(1, 40))
    }),
  )

  const sampled = (every: number) => ({ kind: "state", every, reads: { x: { balance: addressOf(7) } } })

  it.live("takes the samples of the past, also before its monitor's first live one", () =>
    Effect.gen(function* () {
      const backfiller = yield* makeBackfiller(inMemory, { sinks: [receiver("live").sink] })
      yield* backfiller.edit({ selector: sampled(15), sinks: [] })
      assert.deepInclude(yield* backfiller.backfill({ from: 1 }), { state: "DONE", to: 40, matches: 2, error: null })
      backfiller.chain.mine(10, paying)
      yield* backfiller.isCurrent
      const samples = (yield* backfiller.feed).filter(({ event }) => event["kind"] === "state")
      const { matches } = yield* backtest(backfiller.resources(), "m", { from: 1, to: 50 })
      assert.deepStrictEqual(
        samples.map(({ id, cursor }) => [cursor.primary, id]),
        [15, 30, 45].map((block, i) => [block, matches[i]!.match.id]),
      )
    }),
  )

  it.live("says that it waits for the first sample of an absence, and begins with that", () =>
    Effect.gen(function* () {
      const monitor = { selector: sampled(50), gate: { type: "absence", window: "1h" } }
      const backfiller = yield* makeBackfiller(inMemory, { monitor, sinks: [receiver("live").sink] })
      const { waitingFor } = yield* backfiller.resources().backfillMonitor("m", { from: 1 })
      assert.strictEqual(waitingFor, "the monitor has not taken effect yet (waiting for the first sample)")
      backfiller.chain.mine(10, paying)
      assert.deepInclude(yield* backfiller.ended, { state: "DONE", to: 49, waitingFor: null })
    }),
  )

  it.live("matches the past with the members that lists have now", () =>
    Effect.gen(function* () {
      const past = receiver("past")
      const chain = new SimulatedChain().mine(40, (block) => [transfer(1, 2, 100 + (block % 10), block)])
      const backfiller = yield* makeBackfiller(inMemory, { chain, sinks: [receiver("live").sink, past.sink] })
      yield* backfiller.resources().putList({ id: "wallets", values: [addressOf(101), addressOf(102)] })
      yield* backfiller.edit({ predicate: 'args.to in list("wallets")' })
      yield* backfiller.resources().changeList("wallets", { add: [addressOf(103)], remove: [addressOf(101)] })
      yield* backfiller.backfill({ from: 10, sinks: ["past"] })
      assert.deepStrictEqual(past.words(), ["+12", "+13", "+22", "+23", "+32", "+33"])
    }),
  )

  it.live("is not repeated by a recheck of its blocks", () =>
    Effect.gen(function* () {
      const [live, past] = [receiver("live"), receiver("past")]
      const backfiller = yield* makeBackfiller(inMemory, { sinks: [live.sink, past.sink] })
      const resources = backfiller.resources()
      yield* resources.putMonitor({ ...transfers, id: "new", sinks: ["live"] })
      yield* resources.backfillMonitor("new", { from: 25, sinks: ["past"] })
      yield* backfiller.ended
      assert.deepInclude(yield* resources.recheckNetwork("net", { from: 1 }), {
        found: 0,
        monitors: [
          { id: "m", checkedFrom: 31 },
          { id: "new", checkedFrom: null },
        ],
      })
      assert.deepStrictEqual([past.words(), live.words()], [plus(25, 40), plus(31, 40)])
      assert.lengthOf(yield* resources.backfills, 1)
    }),
  )

  it.live("ends with its network, as does a recheck", () =>
    Effect.gen(function* () {
      const past = stopping("past", 1)
      const backfiller = yield* makeBackfiller(inMemory, { sinks: [receiver("live").sink, past.sink] })
      const resources = backfiller.resources()
      yield* resources.backfillMonitor("m", { from: 1, to: 30, sinks: ["past"] })
      yield* past.stopped
      const { isHeld } = holdReceipts(backfiller.node)
      const recheck = yield* Effect.forkChild(refusal(resources.recheckNetwork("net", { from: 1 })))
      yield* isHeld
      yield* resources.deleteMonitor("m", { discard: true })
      yield* resources.deleteNetwork("net", { discard: true })
      assert.match(yield* Fiber.join(recheck), /^Conflict: /)
      assert.isEmpty(yield* backfiller.storage().rereads(["net"]))
    }),
  )

  it.live("reports the events on which the predicate fails", () =>
    Effect.gen(function* () {
      const monitor = { predicate: "100 / (args.value - 7) != 1000" }
      const backfiller = yield* makeBackfiller(inMemory, { monitor, sinks: [receiver("live").sink] })
      const { matches, problems } = yield* backfiller.backfill({ from: 1 })
      assert.strictEqual(matches, 29)
      assert.match(problems.join(), /the predicate failed, first in block 7/)
    }),
  )

  it.live("refuses what cannot work, and stores nothing then", () =>
    Effect.gen(function* () {
      const backfiller = yield* makeBackfiller(inMemory, { sinks: [receiver("live").sink] })
      const { backfillMonitor, cancelBackfill, backfills } = backfiller.resources()
      assert.match(yield* refusal(backfillMonitor("x", { from: 1 })), /^NotFound: .*there are "m"/)
      assert.match(yield* refusal(backfillMonitor("m", { from: -1, sinks: ["x"] })), /^Refused: .*sink "x".*is -1/)
      assert.match(yield* refusal(backfillMonitor("m", { from: 41 })), /^Refused: .*only read up to block 40/)
      assert.match(yield* refusal(backfillMonitor("m", { from: 1, to: 41 })), /^Refused: .*to.* is 41/)
      assert.match(yield* refusal(backfillMonitor("m", { from: 5, to: 4 })), /^Refused: .*at least 5/)
      assert.match(yield* refusal(cancelBackfill("m")), /^Conflict: .*has no backfill/)
      yield* backfiller.edit({ enabled: false })
      assert.match(yield* refusal(backfillMonitor("m", { from: 1 })), /^Conflict: .*disabled/)
      assert.isEmpty(yield* backfills)
    }),
  )
})
