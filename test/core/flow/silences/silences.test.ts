import { assert, describe, it } from "@effect/vitest"
import { Effect, Metric } from "effect"
import { PrometheusMetrics } from "effect/observability"
import { layerSqlite } from "../../../../core/index.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { waitForState } from "../../../support/network.ts"
import { transfer } from "../../../support/scripted-network.ts"
import { backUp, downgradeToRules, newPath, onNewPostgres, onSqlite, sql } from "../../storage/backup/databases.ts"
import { calm, EDGE, HOUR, makeWorld } from "./world.ts"

const inMemory = { storage: layerSqlite({ path: ":memory:" }) }

const DATABASES = { SQLite: Effect.map(newPath, onSqlite), PostgreSQL: onNewPostgres }

const all = (...words: ReadonlyArray<string>) => ({ hook: words, pager: words, chat: words })

const statesIn = (file: string) =>
  sql(file, "SELECT sink, state FROM deliveries ORDER BY sink, seq").map(({ sink, state }) => `${sink} ${state}`)

for (const [name, newDatabase] of Object.entries(DATABASES)) {
  describe(`on ${name}, a silence`, () => {
    it.live("keeps matches and digests from destinations, and is counted, never retracted, and pruned", () =>
      Effect.gen(function* () {
        const database = yield* newDatabase
        const world = yield* makeWorld(database)
        yield* world.mine(1)
        yield* world.silence("quiet", { sinks: ["pager"] })
        yield* world.mine(2)
        yield* world.tells({ ...all("+1", "+2"), pager: ["+1"] })
        assert.lengthOf(yield* world.shown, 2)
        yield* world.resources().deleteRoute("everything")
        yield* world.fork(0)
        yield* world.tells({ ...all("-1", "-2"), pager: ["-1"] })

        yield* world.edit({ sinks: ["pager", "chat"], gate: { type: "threshold", count: 2, windowMs: HOUR } })
        yield* world.mine(3)
        yield* world.mine(4)
        yield* world.tells({ chat: ["+3 +4"] })
        assert.include(
          (yield* PrometheusMetrics.format()).split("\n"),
          'blockwatcher_deliveries_total{network="test",sink="pager",kind="match",outcome="silenced"} 3',
        )
        assert.lengthOf(
          statesIn(yield* backUp(database)).filter((row) => row === "pager silenced"),
          3,
        )
        yield* world.mine()
        yield* world.prune
        assert.deepStrictEqual(
          sql(yield* backUp(database), "SELECT seq FROM deliveries UNION SELECT pk FROM matches"),
          [],
        )
      }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())),
    )

    it.live("ends for each sink in turn, which then gets the same alert once, and its retraction", () =>
      Effect.gen(function* () {
        const database = yield* newDatabase
        const world = yield* makeWorld(database, EDGE)
        yield* world.silence("both")
        yield* world.silence("longer", { sinks: ["pager"] })
        yield* world.mine(1, 2)
        yield* world.mine(calm(2))
        yield* world.tells({ hook: ["+1", "+2", "ok 2"] })
        yield* world.resources().deleteSilence("both")
        yield* world.tells({ chat: ["+1"] })
        yield* world.resources().deleteSilence("longer")
        yield* world.tells({ pager: ["+1"] })
        const sent = world.told.filter(({ word }) => word === "+1").map(({ id, body }) => `${id} ${body}`)
        assert.strictEqual(new Set(sent).size, 1)
        assert.lengthOf(yield* world.shown, 3)
        assert.includeMembers(statesIn(yield* backUp(database)), ["pager silenced", "pager delivered"])
        yield* world.fork(0)
        yield* world.tells({ ...all("-1"), hook: ["-1", "-2", "-ok 2"] })
      }),
    )

    it.live("ends after the match was pruned, and its sink does not take the alert for a retracted life", () =>
      Effect.gen(function* () {
        const database = yield* newDatabase
        const world = yield* makeWorld(database, EDGE)
        yield* world.mine()
        yield* world.mine(1)
        yield* world.silence("quiet", { sinks: ["pager"] })
        yield* world.rewind(1)
        yield* world.tells({ ...all("+1", "-1", "+1"), pager: ["+1", "-1"] })
        yield* world.mine()
        yield* world.prune
        assert.deepStrictEqual(sql(yield* backUp(database), "SELECT pk FROM matches"), [])
        yield* world.resources().deleteSilence("quiet")
        yield* world.tells({ pager: ["+1"] })
        assert.strictEqual(world.told.at(-1)!.id, world.told.findLast(({ sink }) => sink === "hook")!.id)
        assert.lengthOf(yield* world.shown, 0)
        yield* world.mine(calm(1))
        yield* world.tells(all("ok 1"))
      }),
    )

    it.live("sends a loss that resolved in it after a backup and a restore, and leaves no note of it", () =>
      Effect.gen(function* () {
        const database = yield* newDatabase
        const loss = { ...EDGE, severity: "critical", gate: { ...EDGE.gate, incident: "safe" } }
        const world = yield* makeWorld(database, loss)
        yield* world.silence("quiet")
        yield* world.mine(1)
        yield* world.mine(calm(1))
        yield* world.tells({ hook: ["+1", "ok 1"] })
        yield* world.stop
        const other = yield* newDatabase
        yield* restore(other, yield* backUp(database), "move")
        world.jump(HOUR)
        yield* world.start(other)
        yield* world.tells({ pager: ["+1"], chat: ["+1"] })
        assert.deepStrictEqual(sql(yield* backUp(other), "SELECT sink FROM receipts WHERE status = 'held'"), [])
      }),
    )

    it.live("survives a backup, and a downgrade leaves its deliveries cancelled", () =>
      Effect.gen(function* () {
        const database = yield* newDatabase
        const world = yield* makeWorld(database, EDGE)
        yield* world.silence("quiet")
        yield* world.mine(1)
        yield* world.tells({ hook: ["+1"] })
        yield* world.stop
        const kept = yield* newPath
        yield* downgradeToRules(database, kept)
        assert.deepStrictEqual(statesIn(yield* backUp(database)), [
          "chat cancelled",
          "hook delivered",
          "pager cancelled",
        ])
        const other = yield* newDatabase
        yield* restore(other, kept, "move")
        yield* world.start(other)
        yield* world.resources().deleteSilence("quiet")
        yield* world.tells({ pager: ["+1"], chat: ["+1"] })
      }),
    )
  })
}

describe("a silence", () => {
  it.live("does not hide the failures of a predicate", () =>
    Effect.gen(function* () {
      const world = yield* makeWorld(inMemory, { predicate: "10 / args.value > 0" })
      yield* world.silence("quiet")
      yield* world.mine(0)
      const letters = yield* world.running().storage.deadLetters({ network: "test" }, { after: 0, limit: 10 })
      assert.sameMembers(
        letters.map(({ sink }) => sink),
        ["hook", "pager", "chat"],
      )
    }),
  )

  it.live("that starts later holds only from then on, and hides no other", () =>
    Effect.gen(function* () {
      const world = yield* makeWorld(inMemory, EDGE)
      const from = new Date(Date.now() + HOUR).toISOString()
      const refusal = yield* Effect.flip(world.silence("empty", { from }, HOUR / 2))
      assert.include(refusal.message, "from: is not before until")
      yield* world.silence("upgrade", { from }, 2 * HOUR)
      yield* world.silence("now", { sinks: ["chat"] }, HOUR / 2)
      const warning = Effect.map(world.withClock(world.resources().monitorsWithProblems), ([one]) => one?.warning ?? "")
      assert.notInclude(yield* warning, "upgrade")
      yield* world.mine(1)
      yield* world.tells({ hook: ["+1"], pager: ["+1"] })
      yield* world.resources().deleteSilence("now")
      yield* world.tells({ chat: ["+1"] })
      assert.isEmpty(yield* warning)

      world.jump(HOUR)
      assert.include(yield* warning, "upgrade")
      yield* world.mine(2, calm(1))
      yield* world.tells({ ...all("ok 1"), hook: ["+2", "ok 1"] })
      world.jump(HOUR)
      yield* world.tells({ pager: ["+2"], chat: ["+2"] })
    }),
  )

  it.live("holds for late matches", () =>
    Effect.gen(function* () {
      const world = yield* makeWorld(inMemory)
      yield* world.mine()
      yield* world.mine()
      world.feed.blocks[1] = [transfer(1)]
      yield* world.silence("quiet", { sinks: ["pager"] })
      yield* world.late(2)
      yield* world.tells({ hook: ["+1"], chat: ["+1"] })
    }),
  )

  it.live("holds back no resolution, nor the retraction of one", () =>
    Effect.gen(function* () {
      const world = yield* makeWorld(inMemory, EDGE)
      yield* world.mine(1, 2)
      yield* world.silence("quiet")
      yield* world.resources().deleteRoute("everything")
      yield* world.mine(calm(1))
      yield* world.fork(1)
      yield* world.resources().deleteMonitor("all")
      yield* world.tells(all("+1", "+2", "ok 1", "-ok 1", "ok 1", "ok 2"))
    }),
  )
})

describe("a resolution", () => {
  it.live("goes to a sink that missed the alert only if the monitor lists it and it is no destination", () =>
    Effect.gen(function* () {
      const world = yield* makeWorld(inMemory, EDGE)
      yield* world.resources().deleteRoute("everything")
      yield* world.mine(1, 2)
      yield* world.resources().putRoute({ id: "new", match: {}, sinks: ["pager", "other"] })
      yield* world.edit({ sinks: ["chat"] })
      yield* world.mine(calm(1))
      yield* world.tells({ hook: ["+1", "+2", "ok 1"] })
      yield* world.edit({ sinks: ["other"] })
      yield* world.mine(calm(2))
      yield* world.tells({ hook: ["ok 2"], other: ["ok 2"] })
    }),
  )
})

describe("a silenced alert", () => {
  const silenced = Effect.gen(function* () {
    const world = yield* makeWorld(onSqlite(yield* newPath), { ...EDGE, labels: { team: "a" } })
    yield* world.silence("quiet", { match: { labels: { team: "a" } }, sinks: ["pager"] })
    yield* world.mine(1)
    yield* world.tells({ hook: ["+1"], chat: ["+1"] })
    return world
  })

  const endings: Record<string, (world: Effect.Success<typeof silenced>) => Effect.Effect<unknown, unknown>> = {
    expires: (world) => Effect.sync(() => world.jump(HOUR)),
    "is shortened": (world) => Effect.map(world.silence("quiet", {}, 60_000), () => world.jump(60_000)),
    "no longer selects the monitor": (world) => world.edit({ labels: { team: "b" } }),
    "ends after the route was deleted": (world) =>
      Effect.andThen(world.resources().deleteRoute("everything"), world.resources().deleteSilence("quiet")),
    "expires while the server is down": Effect.fnUntraced(function* (world) {
      yield* world.stop
      world.jump(HOUR)
      yield* world.start()
    }),
    "ends while the network is paused": Effect.fnUntraced(function* (world) {
      yield* world.resources().pauseNetwork("test")
      yield* waitForState(world.running().runtime, "PAUSED")
      yield* world.resources().deleteSilence("quiet")
      yield* world.resources().resumeNetwork("test")
    }),
  }
  for (const [name, end] of Object.entries(endings)) {
    it.live(`is sent without another block when its silence ${name}`, () =>
      Effect.gen(function* () {
        const world = yield* silenced
        yield* end(world)
        yield* world.tells({ pager: ["+1"] })
        yield* world.mine(calm(1))
        yield* world.tells(all("ok 1"))
      }),
    )
  }

  it.live("is never sent if its monitor is deleted first", () =>
    Effect.gen(function* () {
      const world = yield* silenced
      yield* world.resources().deleteMonitor("all")
      yield* world.resources().deleteSilence("quiet")
      yield* world.mine()
      yield* world.tells({ hook: ["ok 1"], chat: ["ok 1"] })
    }),
  )

  it.live("is not sent to a sink that was deleted", () =>
    Effect.gen(function* () {
      const world = yield* silenced
      yield* world.silence("quiet")
      yield* world.resources().deleteRoute("everything")
      yield* world.resources().deleteSink("pager")
      yield* world.resources().deleteSilence("quiet")
      yield* world.mine(calm(1))
      yield* world.tells({ hook: ["ok 1"], chat: ["ok 1"] })
    }),
  )

  for (const order of ["before", "after"]) {
    it.live(`is sent if a reorganisation takes its resolution back ${order} the silence ends`, () =>
      Effect.gen(function* () {
        const world = yield* silenced
        const steps = [world.fork(1), world.resources().deleteSilence("quiet")]
        yield* world.mine(calm(1))
        yield* Effect.all(order === "before" ? steps : steps.toReversed())
        yield* world.tells({ ...all("ok 1", "-ok 1"), pager: ["+1"] })
        yield* world.mine(calm(1))
        yield* world.tells(all("ok 1"))
      }),
    )
  }

  it.live("is sent in order and in small transactions if there are thousands", () =>
    Effect.gen(function* () {
      const world = yield* makeWorld(inMemory, { ...EDGE, sinks: [] })
      const keys = Array.from({ length: 2_000 }, (_, i) => i)
      yield* world.silence("both")
      yield* world.silence("longer", { sinks: ["chat"] })
      yield* world.mine(...keys)
      yield* world.resources().deleteSilence("both")
      yield* world.tells({ pager: keys.map((key) => `+${key}`) })
      assert.deepStrictEqual(world.running().mints, Array(20).fill(100))
    }),
  )
})

describe("a retracted resolution leaves a destination right", () => {
  const resolved = Effect.gen(function* () {
    const world = yield* makeWorld(inMemory, EDGE, { hasRate: true })
    yield* world.mine()
    yield* world.mine(1)
    yield* world.mine(calm(1))
    yield* world.holdPager
    return world
  })

  it.live("if its alert fires anew in a silence", () =>
    Effect.gen(function* () {
      const world = yield* resolved
      yield* world.silence("quiet")
      world.feed.blocks[2] = []
      yield* world.rewind(1)
      yield* world.releasePager()
      yield* world.mine(calm(1))
      assert.strictEqual(world.incidents.size, 0)
    }),
  )

  it.live("if its alert fires anew, and that is retracted before it is sent", () =>
    Effect.gen(function* () {
      const world = yield* resolved
      world.feed.blocks[2] = []
      yield* world.rewind(1)
      yield* world.releasePager("-ok 1")
      yield* world.fork(1)
      yield* world.releasePager()
      assert.strictEqual(world.incidents.size, 0)
    }),
  )

  it.live("if its alert resolves again, and that is retracted before it is sent", () =>
    Effect.gen(function* () {
      const world = yield* resolved
      yield* world.fork(2, calm(1))
      yield* world.releasePager("-ok 1")
      yield* world.fork(2)
      yield* world.releasePager()
      assert.strictEqual(world.incidents.size, 1)
    }),
  )
})

describe("a silence of keys", () => {
  it.live("holds only their alerts, also behind many others and after a restart, and sends them when it ends", () =>
    Effect.gen(function* () {
      const world = yield* makeWorld(yield* DATABASES.SQLite, { ...EDGE, sinks: [] })
      const toPeople = (...keys: ReadonlyArray<number>) =>
        world.tells({ pager: keys.map((key) => `+${key}`), chat: keys.map((key) => `+${key}`) })
      const many = Array.from({ length: 110 }, (_, i) => 100 + i)
      yield* world.silence("one", { match: { monitors: "all", keys: " 0x7 " } })
      yield* world.silence("many", { match: { keys: many } }, 3 * HOUR)
      yield* world.mine(...many, 7, 8)
      yield* toPeople(8)
      yield* world.silence("whole")
      yield* world.mine(9)
      yield* world.resources().deleteSilence("whole")
      yield* toPeople(9)
      yield* world.stop
      yield* world.start()
      yield* world.mine(10)
      yield* toPeople(10)
      world.jump(HOUR)
      yield* toPeople(7)
    }),
  )

  it.live("holds only their digests, and never a monitor without keys", () =>
    Effect.gen(function* () {
      const world = yield* makeWorld(inMemory)
      const { warning } = yield* world.silence("odd", { match: { keys: [1] } })
      assert.include(warning, "match.keys")
      yield* world.mine(1)
      yield* world.tells(all("+1"))

      const gate = { type: "threshold", count: 2, window: "1h" }
      yield* world.edit({ gate: { ...gate, by: "args.value % 2" } })
      yield* world.mine()
      yield* world.mine(2, 3, 4, 5)
      yield* world.tells({ ...all("+2 +4"), hook: ["+2 +4", "+3 +5"] })

      for (const wrong of [{ match: { keys: [] } }, { match: { keys: " " } }, { match: { keys: 1 }, faults: true }])
        assert.strictEqual((yield* Effect.flip(world.silence("wrong", wrong)))._tag, "Refused")
    }),
  )
})
