/* A table from `Feed.batches` through the releases of its program. */
import { assert, describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { DefinitionInvalid, InvalidPosition, MissingHistory, NotFound } from "../../../core/index.ts"
import { prunedLogs } from "../../../server/devnet/simulated/faults/missing-logs.ts"
import { describeEachDatabase } from "../../support/suites/databases.ts"
import { makeService, range, Table, transfersOf } from "./service.ts"

const REBUILD = { ifChanged: "rebuild" } as const

const [v1, v2] = [[transfersOf("tokens", [1])], [transfersOf("tokens", [1, 2])]]

/** Release 1 has filled a table with the transfers of token 1. Those of token 2 are 11 and 12. */
const afterFirstRelease = Effect.fnUntraced(function* (options?: Parameters<typeof makeService>[0]) {
  const service = yield* makeService(options)
  const table = new Table()
  service.pay(1, [1])
  service.pay(2, [11])
  const first = yield* service.start(v1)
  service.pay(1, [2])
  service.pay(2, [12])
  yield* first.caughtUp
  yield* first.catchUp(table, [1, 2])
  return { ...service, table, first }
})

describeEachDatabase("on %s", (database) => {
  it.live("a release that selects more rebuilds the table, and so does its rollback", () =>
    Effect.gen(function* () {
      const { start, pay, table, first } = yield* afterFirstRelease({ database })
      yield* first.stop
      const second = yield* start(v2)
      const kept = yield* second.keep(table, REBUILD)
      yield* kept.until(1, 2, 11, 12)
      pay(2, [13])
      pay(1, [3])
      yield* kept.until(1, 2, 3, 11, 12, 13)
      yield* second.stop
      yield* (yield* start(v1)).catchUp(table, [1, 2, 3], REBUILD)
      assert.deepStrictEqual(table.undos, [-1, -1, -1])
    }),
  )

  it.live("two releases that run at once rebuild the table once, and the old one takes over if the new one stops", () =>
    Effect.gen(function* () {
      const { launch, pay, table, first } = yield* afterFirstRelease({ database })
      const old = yield* first.keep(table, REBUILD)
      const second = yield* launch(v2)
      const kept = yield* second.keep(table, REBUILD)
      yield* kept.until(1, 2, 11, 12)
      pay(1, [3])
      yield* first.untilFault("stream_outdated")
      pay(2, [13])
      yield* kept.until(1, 2, 3, 11, 12, 13)
      assert.deepStrictEqual(table.undos, [-1, -1])

      yield* second.stop
      pay(1, [4])
      yield* old.until(1, 2, 3, 4)
    }),
  )

  it.live("two processes of one release double nothing", () =>
    Effect.gen(function* () {
      const { launch, pay, table, first } = yield* afterFirstRelease({ database })
      const kept = yield* first.keep(table)
      yield* (yield* launch(v1)).keep(table)
      for (const value of range(3, 8)) {
        pay(1, [value])
        yield* kept.until(...range(1, value))
      }
    }),
  )
})

describe("a position of other definitions", () => {
  const changes = {
    "an edit": { monitors: v2, from: 1, says: /before a change of "tokens"/ },
    "another monitor": { monitors: [...v1, transfersOf("more", [2])], from: 1, says: /before a change of "more"/ },
    "another first block": { monitors: v1, from: 4, says: /with another `from` for the network "eth"/ },
  }

  it.live.each(Object.entries(changes))("is refused without ifChanged: %s", ([, { monitors, from, says }]) =>
    Effect.gen(function* () {
      const { start, table, first } = yield* afterFirstRelease()
      yield* first.stop
      const error = yield* Effect.flip((yield* start(monitors)).follow(table, { from }))
      assert.instanceOf(error, InvalidPosition)
      assert.match(error.message, says)
      assert.match(error.message, /ifChanged: "rebuild".*ifChanged: "continue"/)
    }),
  )

  it.live("continues with only the later matches of the new definition, and still undoes those of the old one", () =>
    Effect.gen(function* () {
      const { start, pay, chain, table, first } = yield* afterFirstRelease()
      pay(2, [13])
      yield* first.caughtUp
      yield* first.stop
      const kept = yield* (yield* start(v2)).keep(table, { ifChanged: "continue" })
      yield* kept.until(1, 2, 13)
      assert.deepStrictEqual(table.undos, [-1])
      chain.reorg(3, { length: 4 })
      yield* kept.until(1, 11)
    }),
  )

  it.live("is not one of a monitor that is only spelled differently, or has other sinks", () =>
    Effect.gen(function* () {
      const service = yield* makeService()
      const table = new Table()
      service.pay(1, [1])
      const first = yield* service.start([transfersOf("tokens", [1, 2])])
      yield* Effect.andThen(first.catchUp(table, [1]), first.stop)
      yield* (yield* service.start([transfersOf("tokens", [2, 1], { severity: "info" })])).catchUp(table, [1])
      assert.deepStrictEqual(table.undos, [-1])
    }),
  )

  it.live("rebuilds from a later block", () =>
    Effect.gen(function* () {
      const { table, first } = yield* afterFirstRelease()
      yield* first.catchUp(table, [2], { ...REBUILD, from: 4 })
    }),
  )

  it.live("of another database is refused, continued or rebuilt", () =>
    Effect.gen(function* () {
      const { table } = yield* afterFirstRelease()
      const other = yield* makeService()
      other.pay(1, [7])
      const server = yield* other.start(v1)
      assert.match((yield* Effect.flip(server.follow(table))).message, /saved by another database/)
      yield* server.catchUp(table, [7], REBUILD)
    }),
  )

  it.live("undoes a network that has left, and reads one that has come", () =>
    Effect.gen(function* () {
      const { start, pay, chains, table, first } = yield* afterFirstRelease()
      yield* first.stop
      pay(1, [21, 22], chains.base)
      const second = yield* start([transfersOf("on-base", [1], { network: "base" })])
      yield* second.catchUp(table, [21, 22], { ...REBUILD, from: { base: 1 } })
    }),
  )

  it.live("does not empty the table if a node lacks the first blocks", () =>
    Effect.gen(function* () {
      const { start, chain, node, table, first } = yield* afterFirstRelease()
      yield* first.stop
      chain.mine(200)
      const second = yield* start(v2)
      node.fault = (method, [filter]) =>
        method === "eth_getLogs" && Number(filter.fromBlock) < 100
          ? { error: { code: 4444, message: "pruned history unavailable" } }
          : undefined
      const error = yield* Effect.flip(second.follow(table, REBUILD))
      assert.instanceOf(error, MissingHistory)
      expect(error).toMatchObject({ monitor: "tokens", from: 1, to: 99 })
      assert.deepStrictEqual(table.values, [1, 2])
    }),
  )

  it.live("does not empty the table if a node hides that it has pruned its logs", () =>
    Effect.gen(function* () {
      const { start, pay, node, table, first } = yield* afterFirstRelease()
      yield* first.stop
      pay(3, range(1, 200))
      const second = yield* start(v2)
      node.misbehave(prunedLogs(70))
      assert.instanceOf(yield* Effect.flip(second.follow(table, REBUILD)), MissingHistory)
      assert.deepStrictEqual(table.values, [1, 2])
    }),
  )
})

describe("while its monitor is changed in the database, a table", () => {
  it.live.each([
    ["edited", v2[0]!],
    ["disabled", { ...v1[0]!, enabled: false }],
  ] as const)("keeps its own definition, under a fault: %s", ([, changed]) =>
    Effect.gen(function* () {
      const { pay, table, first } = yield* afterFirstRelease()
      const kept = yield* first.keep(table)
      yield* first.putMonitor(changed)
      pay(2, [13])
      pay(1, [3])
      yield* kept.until(1, 2, 3)
      yield* first.untilFault("stream_outdated")
      yield* first.putMonitor(v1[0])
      pay(1, [4, 5])
      yield* kept.until(1, 2, 3, 4, 5)
      yield* first.untilFault("stream_outdated", false)
      assert.deepStrictEqual(table.undos, [-1])
    }),
  )

  it.live("has no hole if that was undone while it was not read", () =>
    Effect.gen(function* () {
      const { pay, table, first } = yield* afterFirstRelease()
      yield* first.putMonitor({ ...v1[0]!, enabled: false })
      pay(1, [3])
      yield* first.caughtUp
      yield* first.putMonitor(v1[0])
      pay(1, [4])
      yield* first.catchUp(table, [1, 2, 3, 4])
    }),
  )

  it.live("fails once that is deleted", () =>
    Effect.gen(function* () {
      const { table, first } = yield* afterFirstRelease()
      const kept = yield* first.keep(table)
      yield* first.deleteMonitor("tokens")
      assert.instanceOf(yield* Effect.flip(kept.until(99)), NotFound)
    }),
  )

  it.live("loses a match that a reorg has dropped while its network was deleted", () =>
    Effect.gen(function* () {
      const { start, chain, table, first } = yield* afterFirstRelease({ config: { start: 1 } })
      yield* Effect.all([first.deleteMonitor("tokens"), first.deleteNetwork("eth"), first.stop])
      chain.reorg(4, { length: 5 })
      yield* (yield* start(v1)).catchUp(table, [])
    }),
  )
})

it.live.each([
  ["has a gate", { gate: { type: "threshold", count: 2, window: "1h" } }],
  ["uses a list", { args: { to: { list: "holders" } } }],
  ["includes `payment`", { include: ["payment"] }],
] as const)("a monitor that %s is refused, with the ways that work", ([why, more]) =>
  Effect.gen(function* () {
    const { launch } = yield* makeService({ config: { confirmations: 1 } })
    const server = yield* launch([transfersOf("tokens", [1], more)], { lists: [{ id: "holders", values: [] }] })
    const error = yield* Effect.flip(server.follow(new Table()))
    assert.instanceOf(error, DefinitionInvalid)
    assert.include(error.message, why)
    assert.match(error.message, /Feed\.stream.*action/)
  }),
)
