import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import type { MatchView } from "../../../../core/definitions/views.ts"
import { endOf, nextOf } from "../../../../core/model/cursor.ts"
import { layer as layerPostgres } from "../../../../core/storage/postgres/service.ts"
import { layerSqlite } from "../../../../core/storage/sqlite/layer.ts"
import { Storage } from "../../../../core/storage/storage.ts"
import { isSoak } from "../../../support/seed.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { makeStepper } from "./stepper.ts"

const postgres = postgresServer()
const sqlite = layerSqlite({ path: ":memory:" })

const DATABASES = [
  { name: "SQLite", storage: sqlite },
  { name: "PostgreSQL", storage: Layer.unwrap(Effect.map(postgres.database, layerPostgres)) },
]

const brief = ({ cursor, alert, sum }: MatchView) => `${cursor.primary} ${alert?.reason ?? alert?.status ?? sum}`
const edge = { predicate: "value < 10", gate: { type: "edge", by: "key" } }

for (const { name, storage: layer } of DATABASES) {
  describe(`gates on ${name}`, { tags: [name] }, () => {
    it.live("add up exactly where floating point would round", () =>
      Effect.gen(function* () {
        const above = 2n ** 201n + 3n
        const gate = { type: "sum", of: `value == 0 ? 1 : ${2n ** 200n + 1n}`, above: `${above}`, window: "1m" }
        const { chain, read, matches } = yield* makeStepper("net", [{ gate }])
        for (const value of [1, 1, 0, 0]) {
          chain.add(1, [{ key: "", value }])
          yield* read()
        }
        assert.deepStrictEqual((yield* matches).map(brief), [`4 ${above + 1n}`])
      }).pipe(Effect.provide(layer)),
    )

    it.live("send the next alert, and no old one, whichever part of the past a restored monitor rechecks", () =>
      Effect.gen(function* () {
        const storage = yield* Storage
        const absence = { type: "absence", window: "10s", by: "key" }
        const monitors = [edge, { gate: absence }, { gate: { ...absence, opens: "value < 10" } }]
        const { chain, definitions, read, late, matches, putMonitors } = yield* makeStepper("net", monitors)
        // Each key names the blocks that are rechecked for it.
        const keys = ["1", "2", "3", "12", "23", "123"]
        const readings = (value: number) => keys.map((key) => ({ key, value }))
        chain.add(1, readings(1))
        chain.add(2, readings(1))
        chain.add(9, readings(50))
        yield* read()
        yield* storage.change({ deleteMonitors: definitions.map(({ id }) => id) })
        yield* putMonitors
        const before = (yield* matches).length
        for (const block of chain.blocks)
          for (const reading of block.readings) if (reading.key.includes(`${block.primary}`)) yield* late(reading)
        chain.add(15)
        chain.add(16, readings(1))
        yield* read()
        assert.deepStrictEqual(
          (yield* matches).slice(before).map((match) => `${match.monitor} ${match.alert!.key}: ${brief(match)}`),
          keys.map((key) => `net-0 ${key}: 5 firing`),
        )
      }).pipe(Effect.provide(layer)),
    )

    it.live("resolve the alerts of a deleted monitor, also one that a reorg reopens, then prune its rows", () =>
      Effect.gen(function* () {
        const storage = yield* Storage
        const { chain, read, reorganise, prune, matches } = yield* makeStepper("net", [edge])
        chain.add(1, [{ key: "a", value: 1 }])
        chain.add(2, [
          { key: "b", value: 1 },
          { key: "c", value: 50 },
        ])
        chain.add(3, [{ key: "a", value: 50 }])
        yield* read()
        yield* storage.change({ deleteMonitors: ["net-0"] })
        chain.add(4, [{ key: "c", value: 1 }])
        yield* read()
        assert.deepStrictEqual((yield* matches).map(brief), ["1 firing", "2 firing", "3 resolved", "2 monitor_deleted"])
        yield* prune(2)
        yield* reorganise(2)
        for (let time = 3; time < 10; time++) chain.add(time)
        yield* read()
        assert.deepStrictEqual((yield* matches).map(brief), [
          "1 firing",
          "2 firing",
          "2 monitor_deleted",
          "1 monitor_deleted",
        ])
        yield* prune(2)
        assert.deepStrictEqual(
          yield* storage.keyStates(
            "net",
            ["a", "b", "c"].map((key) => ({ series: 1, key })),
          ),
          [],
        )
      }).pipe(Effect.provide(layer)),
    )
  })
}

describe("a gate", () => {
  it.live("gives two matches for a value that is low for 10,000 samples, whatever the restarts", () =>
    Effect.gen(function* () {
      const { chain, read, restart, matches } = yield* makeStepper("net", [edge])
      for (let n = 1; n <= 10_010; n++) {
        chain.add(n, [{ key: "a", value: n > 5 && n <= 10_005 ? 1 : 50 }])
        if (isSoak || n < 10 || n > 10_000 || n % 500 === 0) yield* Effect.andThen(read(), restart)
      }
      assert.deepStrictEqual((yield* matches).map(brief), ["6 firing", "10006 resolved"])
    }).pipe(Effect.provide(sqlite)),
  )

  it.live("fires an absence with the same cursor and id for single blocks, ranges of 1,000 and a whole day", () =>
    Effect.gen(function* () {
      const { chain, read, reorganise, matches } = yield* makeStepper("net", [
        { gate: { type: "absence", window: "1h" } },
      ])
      for (let n = 1; n <= 1440; n++) chain.add(n * 60, n === 30 || n === 980 ? [{ key: "", value: 1 }] : [])
      const blocks = chain.blocks.slice(1)
      const results: Array<ReadonlyArray<MatchView>> = []
      for (const range of [1, 1000, 1440]) {
        for (let to = range; to < 1440 + range; to += range) yield* read(Math.min(to, 1440))
        results.push(yield* matches)
        yield* reorganise(0)
        chain.blocks.push(...blocks)
      }
      assert.deepStrictEqual(
        results[0]!.map(({ cursor }) => cursor),
        [endOf(91), { primary: 980, secondary: 1 }, endOf(1041)],
      )
      assert.deepStrictEqual(results, [results[0], results[0], results[0]])
    }).pipe(Effect.provide(sqlite)),
  )

  it.live("stores the keys of one cursor in several transactions, and repeats none after a kill", () =>
    Effect.gen(function* () {
      const { chain, read, committed, matches } = yield* makeStepper("net", [
        edge,
        { gate: { type: "absence", window: "5s", by: "key" } },
      ])
      chain.add(
        1,
        Array.from({ length: 250 }, (_, i) => ({ key: `k${i}`, value: 1 })),
      )
      chain.add(7)
      const counts = new Set<number>()
      // Pieces of observations are written again after a kill, so each attempt needs one more transaction.
      for (let commits = 1; nextOf(committed()) <= 2; commits = committed().secondary === 0 ? commits + 1 : 1) {
        yield* read(2, { commits })
        counts.add((yield* matches).length)
      }
      assert.deepStrictEqual([...counts], [50, 100, 150, 200, 250, 300, 350, 400, 450, 500])
    }).pipe(Effect.provide(sqlite)),
  )

  it.live("fires again in a partly stored block if a late hit resolves an absence that is still due", () =>
    Effect.gen(function* () {
      const gate = { type: "absence", window: "5s" }
      const { chain, read, late, matches } = yield* makeStepper("net", [{ gate }])
      const missed = { key: "", value: 1 }
      chain.add(1, [missed])
      chain.add(10)
      yield* read(2, { isSeen: () => false, commits: 2 })
      yield* late(missed)
      yield* read()
      assert.deepStrictEqual((yield* matches).map(brief), ["2 firing", "2 resolved", "2 firing"])
    }).pipe(Effect.provide(sqlite)),
  )

  it.live.each([
    { name: "a late hit restarts", gate: {}, values: [1] },
    { name: "late events close and reopen", gate: { opens: "value == 0" }, values: [1, 0] },
  ])("fires again in a partly stored block if $name an absence at the same time", ({ gate, values }) =>
    Effect.gen(function* () {
      const { chain, read, late, matches } = yield* makeStepper("net", [
        { gate: { type: "absence", window: "5s", by: "key", ...gate } },
      ])
      const first = { key: "a", value: 0 }
      const missed = values.map((value) => ({ key: "a", value }))
      for (const reading of [first, ...missed]) chain.add(1, [reading])
      chain.add(10)
      yield* read(chain.head, { isSeen: (reading) => reading === first, commits: 2 })
      for (const reading of missed) yield* late(reading)
      yield* read()
      assert.deepStrictEqual(
        (yield* matches).map(brief),
        ["firing", "resolved", "firing"].map((status) => `${chain.head} ${status}`),
      )
    }).pipe(Effect.provide(sqlite)),
  )

  it.live.each([
    { from: "the start", first: 0 },
    { from: "within an earlier alert", first: 1 },
  ])("fires again if a deleted monitor is restored and rechecked from $from", ({ first }) =>
    Effect.gen(function* () {
      const storage = yield* Storage
      const { chain, read, late, matches, putMonitors } = yield* makeStepper("net", [edge])
      const readings = [1, 1, 50, 1].map((value) => ({ key: "a", value }))
      for (const reading of readings) chain.add(1, [reading])
      yield* read()
      yield* storage.change({ deleteMonitors: ["net-0"] })
      yield* putMonitors
      for (const reading of readings.slice(first)) yield* late(reading)
      chain.add(2, [{ key: "a", value: 50 }])
      yield* read()
      const all = yield* matches
      const before = ["1 firing", "3 resolved", "4 firing", "4 monitor_deleted"]
      assert.deepStrictEqual(all.map(brief), [...before, "4 firing", "5 resolved"])
      assert.strictEqual(all.at(-1)!.alert!.id, all.at(-2)!.id)
    }).pipe(Effect.provide(sqlite)),
  )

  it.live("does not fire silently if a late event repeats an alert whose key was pruned", () =>
    Effect.gen(function* () {
      const { chain, read, late, prune, matches } = yield* makeStepper("net", [edge])
      const low = { key: "a", value: 1 }
      for (const readings of [[low], [{ key: "a", value: 50 }], [], [], []]) chain.add(1, readings)
      yield* read()
      yield* prune(1)
      yield* late(low)
      chain.add(2, [{ ...low }])
      yield* read()
      assert.deepStrictEqual(
        (yield* matches).map(({ alert }) => alert!.status),
        ["firing", "resolved", "firing"],
      )
    }).pipe(Effect.provide(sqlite)),
  )

  it.live("adds a late hit to a sum, and ignores a late observation that is older than the newest", () =>
    Effect.gen(function* () {
      const { chain, read, late, matches } = yield* makeStepper("net", [
        edge,
        { gate: { type: "sum", of: "value", above: 52, window: "1m" } },
      ])
      const missed = { key: "a", value: 3 }
      chain.add(1, [missed])
      chain.add(2, [{ key: "a", value: 50 }])
      yield* read(2, { isSeen: (reading) => reading !== missed })
      yield* late(missed)
      assert.deepStrictEqual((yield* matches).map(brief), ["2 53"])
    }).pipe(Effect.provide(sqlite)),
  )
})
