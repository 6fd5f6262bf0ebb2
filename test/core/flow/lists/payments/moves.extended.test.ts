import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { addresses, ALICE, BOB, depositsTo, listFile, makeExchange } from "./exchange.ts"

const ORDERS = ["removal first", "addition first"] as const

describe("an address that moves from one ledger's list to another's", () => {
  it.live.each(ORDERS)("is divided at the first of two calls: %s", (order) =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange({ confirmations: 5 })
      const server = yield* start()
      const calls = [server.remove("customers", BOB), server.add("company", BOB)]
      if (order === "addition first") calls.reverse()
      const block = pay(BOB, 100)
      yield* calls[0]!
      pay(BOB, 10)
      yield* calls[1]!
      pay(BOB, 1)
      assert.deepStrictEqual(yield* server.settled, { customers: 100, company: 11 })
      const [explained] = yield* server.explain("company", { block })
      assert.include(explained!.text, "moved")
      assert.notMatch(explained!.text, /blockwatcher (backfill|recheck)/)
    }),
  )

  it.live.each(ORDERS)("is credited once if a reorg replaces blocks from before the move: %s", (order) =>
    Effect.gen(function* () {
      const { start, pay, chain } = yield* makeExchange({ confirmations: 0 })
      const server = yield* start()
      const calls = [server.remove("customers", BOB), server.add("company", BOB)]
      pay(BOB, 100)
      yield* server.caughtUp
      yield* Effect.all(order === "addition first" ? calls.toReversed() : calls)
      chain.reorg(2, { logs: "same" })
      assert.deepStrictEqual(yield* server.settled, { customers: 100 })
    }),
  )

  it.live("is divided by one change of two files", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      pay(BOB, 100)
      yield* server.seeds.apply([listFile("company", BOB), listFile("customers", ALICE)])
      pay(BOB, 1)
      assert.deepStrictEqual(yield* server.settled, { customers: 100, company: 1 })
    }),
  )

  it.live("is divided by a deploy that creates the second list and its monitor", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const first = yield* start({ monitors: [depositsTo("customers")] })
      pay(BOB, 100)
      yield* first.stop
      const monitors = [depositsTo("customers"), depositsTo("brokers")]
      const server = yield* start({ monitors, lists: { brokers: [BOB], customers: [ALICE] } })
      yield* server.changeList("customers", { add: addresses(30) })
      pay(BOB, 1)
      assert.deepStrictEqual(yield* server.settled, { customers: 100, brokers: 1 })
    }),
  )

  it.live("is credited once if it moves back", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange({ confirmations: 5 })
      const server = yield* start()
      pay(BOB, 100)
      yield* Effect.all([server.remove("customers", BOB), server.add("company", BOB)])
      pay(BOB, 10)
      yield* Effect.all([server.add("customers", BOB), server.remove("company", BOB)])
      pay(BOB, 1)
      assert.deepStrictEqual(yield* server.settled, { customers: 101, company: 10 })
    }),
  )

  it.live.each([
    ["afterHead: false", { afterHead: false }, { company: 100 }],
    ["afterHead: true", { afterHead: true }, { customers: 100 }],
    ["since", { since: new Date(0) }, { customers: 100 }],
  ] as const)("is credited once if only its addition has %s", ([, option, expected]) =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      pay(BOB, 100)
      yield* server.remove("customers", BOB)
      yield* server.changeList("company", { add: addresses(BOB), ...option })
      assert.deepStrictEqual(yield* server.settled, expected)
    }),
  )

  it.live("is divided by moveTo", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      pay(BOB, 100)
      yield* server.changeList("customers", { remove: addresses(BOB), afterHead: true, moveTo: "company" })
      pay(BOB, 1)
      assert.deepStrictEqual(yield* server.settled, { customers: 100, company: 1 })
    }),
  )

  it.live.each([
    ["moveTo", { afterHead: true, moveTo: "company" }],
    ["afterHead", { afterHead: true }],
  ] as const)("is credited once if it leaves with %s, and a deploy then declares it in its new list", ([, options]) =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const first = yield* start()
      pay(BOB, 100)
      yield* first.changeList("customers", { remove: addresses(BOB), ...options })
      yield* first.stop
      const server = yield* start({ lists: { customers: [ALICE], company: [BOB] } })
      pay(BOB, 1)
      assert.deepStrictEqual(yield* server.settled, { customers: 100, company: 1 })
    }),
  )

  it.live("is credited once if a deploy moves it, and older blocks are then read again", () =>
    Effect.gen(function* () {
      const { start, pay, chain } = yield* makeExchange({ confirmations: 0 })
      const first = yield* start()
      pay(BOB, 100)
      yield* first.settled
      yield* first.stop
      const server = yield* start({ lists: { customers: [ALICE], company: [BOB] } })
      chain.reorg(3, { logs: "same" })
      assert.deepStrictEqual(yield* server.settled, { customers: 100 })
    }),
  )

  it.live("brings along the deposits that its old list has read, if its addition asks for them with since", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      pay(BOB, 100)
      yield* server.settled
      yield* server.remove("customers", BOB)
      yield* server.changeList("company", { add: addresses(BOB), since: new Date(0) })
      assert.deepStrictEqual(yield* server.settled, { customers: 100, company: 100 })
    }),
  )
})

it.live("an address that has long been in both lists keeps its waiting deposit in the one that it leaves", () =>
  Effect.gen(function* () {
    const { start, pay } = yield* makeExchange()
    const server = yield* start()
    yield* server.add("company", BOB)
    yield* server.settled
    pay(BOB, 100)
    yield* server.remove("customers", BOB)
    assert.deepStrictEqual(yield* server.settled, { customers: 100, company: 100 })
  }),
)
