import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { freePort } from "../../../../support/free-port.ts"
import { onNewPostgres } from "../../../storage/backup/databases.ts"
import { addresses, ALICE, BOB, depositsTo, listFile, makeExchange, STRANGER, timedChain, USDC } from "./exchange.ts"

const monitors = [depositsTo("customers"), { ...depositsTo("company"), network: "second" }]

const IN_DOUBT = ["company 100 list_change_unsure", "customers 100 list_change_unsure"]

const ORDERS = ["removal first", "addition first"] as const

/** Each order of two calls, with each pair of numbers. */
const inBothOrders = (...pairs: ReadonlyArray<readonly [number, number]>) =>
  ORDERS.flatMap((order) => pairs.map(([first, second]) => ({ order, first, second })))

describe("an address that moves between ledgers on two networks of one chain", () => {
  it.live.each(inBothOrders([3, 3], [0, 5], [5, 0]))(
    "has its unread payments set aside by two calls: $order, with $first and $second confirmations",
    ({ order, first, second }) =>
      Effect.gen(function* () {
        const { start, pay } = yield* makeExchange({
          monitors,
          confirmations: first,
          second: { confirmations: second },
        })
        const server = yield* start()
        const calls = [server.remove("customers", BOB), server.add("company", BOB)]
        pay(BOB, 100)
        yield* server.caughtUp
        yield* Effect.all(order === "addition first" ? calls.toReversed() : calls)
        pay(BOB, 1)
        const ofFirst = first === 0 ? { customers: 100 } : { setAside: second === 0 ? IN_DOUBT.slice(1) : IN_DOUBT }
        assert.deepStrictEqual(yield* server.settled, { ...ofFirst, company: 1 })
      }),
  )

  it.live.each([
    ...inBothOrders([1, 0], [0, 1]).map((lags) => ({ ...lags, age: 12 })),
    { order: "removal first", first: 1, second: 0, age: 0 },
    { order: "removal first", first: 0, second: 1, age: 0 },
  ])(
    "is credited to neither if the nodes disagree on a block that is $age s old: $order, with lags of $first and $second",
    ({ order, first, second, age }) =>
      Effect.gen(function* () {
        const { chain, mineLater } = timedChain(age)
        const { start, pay, node, secondNode } = yield* makeExchange({ monitors, chain, second: {} })
        const server = yield* start()
        const calls = [server.remove("customers", BOB), server.add("company", BOB)]
        if (first > 0) node.chain = chain.fork()
        if (second > 0) secondNode!.chain = chain.fork()
        pay(BOB, 100)
        yield* Effect.all(order === "addition first" ? calls.toReversed() : calls)
        mineLater()
        node.chain = secondNode!.chain = chain
        assert.deepStrictEqual(yield* server.settled, { setAside: IN_DOUBT })
      }),
  )

  it.live.each(["eth", "second"])("has its unread payments set aside while %s is paused", (paused) =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange({ monitors, second: {} })
      const server = yield* start()
      yield* server.pauseNetwork(paused)
      pay(BOB, 100)
      yield* Effect.all([server.remove("customers", BOB), server.add("company", BOB)])
      yield* server.resumeNetwork(paused)
      yield* server.settled
      pay(BOB, 1)
      assert.deepStrictEqual(yield* server.settled, { company: 1, setAside: IN_DOUBT })
    }),
  )

  it.live("has its unread payments set aside while the old ledger's node is down", () =>
    Effect.gen(function* () {
      const { start, pay, node } = yield* makeExchange({ monitors, second: {} })
      const server = yield* start()
      node.fault = () => ({ error: { code: -32603, message: "down" } })
      pay(BOB, 100)
      yield* Effect.all([server.remove("customers", BOB), server.add("company", BOB)])
      node.fault = () => undefined
      yield* server.settled
      pay(BOB, 1)
      assert.deepStrictEqual(yield* server.settled, { company: 1, setAside: IN_DOUBT })
    }),
  )

  it.live.each(["seeds", "resources", "moveTo"])("has its unread payments set aside by one change: %s", (route) =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange({ monitors, second: {} })
      let server = yield* start()
      pay(BOB, 100)
      if (route === "seeds") yield* server.seeds.apply([listFile("company", BOB), listFile("customers", ALICE)])
      else if (route === "moveTo") yield* server.changeList("customers", { remove: addresses(BOB), moveTo: "company" })
      else {
        yield* server.stop
        server = yield* start({ lists: { customers: [ALICE], company: [BOB] } })
      }
      pay(BOB, 1)
      assert.deepStrictEqual(yield* server.settled, { company: 1, setAside: IN_DOUBT })
    }),
  )
})

it.live("a move between two networks with afterHead is the user's decision, and sets nothing aside", () =>
  Effect.gen(function* () {
    const { start, pay } = yield* makeExchange({ monitors, second: {} })
    const server = yield* start()
    pay(BOB, 100)
    yield* server.changeList("customers", { remove: addresses(BOB), afterHead: true, moveTo: "company" })
    pay(BOB, 1)
    assert.deepStrictEqual(yield* server.settled, { customers: 100, company: 1 })
  }),
)

it.live("sending a payment for the ledger on one network discards it for the ledger on the other", () =>
  Effect.gen(function* () {
    const { start, pay } = yield* makeExchange({ monitors, second: {} })
    const server = yield* start()
    pay(BOB, 100)
    yield* server.changeList("customers", { remove: addresses(BOB), moveTo: "company" })
    assert.deepStrictEqual(yield* server.settled, { setAside: IN_DOUBT })
    yield* server.send(100, "company")
    assert.deepStrictEqual(yield* server.settled, { company: 100 })
    yield* server.rewind
    assert.deepStrictEqual(yield* server.settled, { company: 100 })
  }),
)

describe("in a cluster", { tags: ["PostgreSQL"] }, () => {
  it.live("a move between two networks of one chain sets unread payments aside, whichever server makes its calls", () =>
    Effect.gen(function* () {
      const { storage } = yield* onNewPostgres
      const { start, launch, pay } = yield* makeExchange({ monitors, second: {}, storage })
      const member = Effect.map(Effect.promise(freePort), (port) => ({
        address: `127.0.0.1:${port}`,
        secret: "a secret of the tests, long enough to be accepted",
      }))
      const one = yield* start({ cluster: yield* member })
      const other = yield* launch({ cluster: yield* member })
      pay(BOB, 100)
      yield* Effect.all([other.remove("customers", BOB), one.add("company", BOB)])
      pay(BOB, 1)
      assert.deepStrictEqual(yield* one.settled, { company: 1, setAside: IN_DOUBT })
    }),
  )
})

it.live("two networks that share a list both keep a removed address's waiting deposit", () =>
  Effect.gen(function* () {
    const sharing = [depositsTo("customers"), { ...depositsTo("customers"), id: "copy", network: "second" }]
    const { start, pay } = yield* makeExchange({ monitors: sharing, second: { confirmations: 5 } })
    const server = yield* start()
    pay(BOB, 100)
    yield* server.remove("customers", BOB)
    pay(BOB, 7)
    assert.deepStrictEqual(yield* server.settled, {
      customers: 100,
      copy: 100,
      setAside: ["copy 7 former_recipient", "customers 7 former_recipient"],
    })
  }),
)

it.live("an address that leaves a list of one chain still counts in the unread blocks of another", () =>
  Effect.gen(function* () {
    const other = new SimulatedChain({ chainId: 10 }).mine(10)
    const { start, pay } = yield* makeExchange({ monitors, second: { chain: other, chainId: 10 } })
    const server = yield* start()
    pay(BOB, 100)
    other.mine(1, [transfer(USDC, STRANGER, BOB, 7)])
    yield* Effect.all([server.remove("customers", BOB), server.add("company", BOB)])
    assert.deepStrictEqual(yield* server.settled, { customers: 100, company: 7 })
  }),
)
