/* Payments about which several changes decide together. The small simulation has found each of these histories. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { endOf } from "../../../../../core/index.ts"
import { addressOf, TRANSFER } from "../../../../../server/devnet/simulated/transfer.ts"
import { CREATED, FACTORY } from "../../../../support/factory.ts"
import { waitFor, waitUntil } from "../../../../support/wait.ts"
import { BOB, DAI, depositsTo, makeExchange, type Server, USDC } from "./exchange.ts"

const untilLetters = (server: Server, count: number) =>
  waitFor(`${count} dead letters`, server.letters, ({ length }) => length === count)

const rename = (server: Server, list: string) =>
  Effect.andThen(server.putMonitor({ ...depositsTo(list), id: "renamed" }), server.deleteMonitor(list))

it.live.each(["company", "renamed"])(
  "a backfill of %s leaves a payment from before a move to the old list",
  (monitor) =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      pay(BOB, 100)
      yield* server.settled
      yield* server.remove("customers", BOB)
      yield* server.add("company", BOB)
      pay(BOB, 1)
      yield* server.settled
      if (monitor === "renamed") yield* rename(server, "company")
      yield* server.settled
      yield* server.backfill(monitor)
      assert.deepStrictEqual(yield* server.settled, { customers: 100, company: 1 })
    }),
)

it.live("a move during a pause casts no doubt on a block that was read before it", () =>
  Effect.gen(function* () {
    const { start, pay } = yield* makeExchange()
    const server = yield* start()
    const block = pay(BOB, 100)
    yield* server.settled
    yield* server.pauseNetwork("eth")
    yield* server.add("company", BOB)
    yield* server.remove("customers", BOB)
    yield* server.rewindNetwork("eth", endOf(block - 1))
    yield* server.resumeNetwork("eth")
    assert.deepStrictEqual(yield* server.settled, { customers: 100 })
    assert.deepStrictEqual(yield* server.letters, [])
  }),
)

it.live("a deposit from before a removal needs no operator if the address joins another list during a pause", () =>
  Effect.gen(function* () {
    const { start, pay } = yield* makeExchange()
    const server = yield* start()
    pay(BOB, 100)
    yield* server.remove("customers", BOB)
    yield* server.pauseNetwork("eth")
    yield* server.add("company", BOB)
    yield* server.resumeNetwork("eth")
    assert.deepStrictEqual(yield* server.settled, { customers: 100 })
    assert.deepStrictEqual(yield* server.letters, [])
  }),
)

it.live("a monitor of a factory's tokens does not release a dropped token that waits for a ledger", () =>
  Effect.gen(function* () {
    const address = { factory: { address: FACTORY, event: CREATED, param: "pool", start: 1 } }
    const selector = {
      kind: "event",
      address,
      event: TRANSFER,
      args: { to: { list: "customers" } },
      include: ["payment"],
    }
    const monitors = [
      depositsTo("customers", [USDC, DAI]),
      { id: "pools", network: "eth", selector, sinks: ["ledgers"] },
    ]
    const { start, pay, chain, balances } = yield* makeExchange({
      confirmations: 0,
      ledger: { kind: "function", confirmations: 5 },
      monitors,
    })
    const server = yield* start()
    pay(BOB, 5000, { token: DAI })
    pay(BOB, 7)
    yield* server.caughtUp
    yield* server.putMonitor(depositsTo("customers"))
    chain.mine(5)
    yield* waitUntil("the other deposit", () => (balances()["customers"] ?? 0) % 10 === 7)
    assert.deepStrictEqual(balances(), { customers: 7 })
    assert.include((yield* untilLetters(server, 1))[0]!.payload!.toLowerCase(), addressOf(DAI))
  }),
)

it.live("a late payment is set aside only for the last list of its recipient, and credited once", () =>
  Effect.gen(function* () {
    const { start, pay } = yield* makeExchange()
    const server = yield* start()
    yield* server.remove("customers", BOB)
    yield* server.add("company", BOB)
    yield* server.remove("company", BOB)
    pay(BOB, 100)
    assert.deepStrictEqual(yield* server.settled, { setAside: ["company 100 former_recipient"] })
    yield* server.send(100, "company")
    assert.deepStrictEqual(yield* server.settled, { company: 100 })
  }),
)

it.live("a late payment that was sent is not set aside for a list that its recipient joins afterwards", () =>
  Effect.gen(function* () {
    const { start, pay } = yield* makeExchange()
    const server = yield* start()
    yield* server.remove("customers", BOB)
    pay(BOB, 100)
    yield* server.settled
    yield* server.send(100)
    yield* server.add("company", BOB)
    yield* server.backfill("company")
    assert.deepStrictEqual(yield* server.settled, { customers: 100 })
  }),
)

it.live("a rename sets a late payment aside only once, and not again after it is sent", () =>
  Effect.gen(function* () {
    const { start, pay } = yield* makeExchange()
    const server = yield* start()
    yield* server.remove("customers", BOB)
    pay(BOB, 100)
    yield* rename(server, "customers")
    yield* server.settled
    const letters = yield* server.letters
    assert.deepStrictEqual(
      letters.map(({ monitor, setAside }) => [monitor, setAside?.code]),
      [["renamed", "former_recipient"]],
    )
    yield* server.deadLetters.replay(letters[0]!.id)
    yield* server.add("customers", BOB)
    yield* server.putMonitor({ ...depositsTo("customers"), id: "third" })
    yield* server.settled
    yield* server.backfill("third")
    yield* server.settled
    assert.deepStrictEqual(yield* server.letters, [])
  }),
)

/** Sets a late payment aside, and then deletes its monitor. */
const outliveMonitor = Effect.fnUntraced(function* (confirmations = 0) {
  const exchange = yield* makeExchange({ ledger: { kind: "function", confirmations } })
  const server = yield* exchange.start()
  yield* server.remove("customers", BOB)
  const block = exchange.pay(BOB, 100)
  yield* server.settled
  const [letter] = yield* untilLetters(server, 1)
  yield* server.deleteMonitor("customers")
  return { ...exchange, server, block, letter: letter! }
})

it.live("a payment that is set aside outlives its monitor and a rewind", () =>
  Effect.gen(function* () {
    const { server, block, letter } = yield* outliveMonitor()
    yield* server.rewindNetwork("eth", endOf(block - 1))
    yield* server.settled
    const letters = yield* server.letters
    assert.deepStrictEqual(
      letters.map(({ setAside, replayable }) => [setAside, replayable]),
      [[letter.setAside, true]],
    )
  }),
)

it.live("a dead letter names a payment that was sent, if a rewind reverts it after its monitor is deleted", () =>
  Effect.gen(function* () {
    const { server, block, letter } = yield* outliveMonitor()
    yield* server.deadLetters.replay(letter.id)
    assert.deepStrictEqual(yield* server.settled, { customers: 100 })
    yield* server.rewindNetwork("eth", endOf(block - 1))
    assert.notProperty(yield* server.settled, "customers")
    assert.include((yield* server.letters)[0]?.reason, letter.setAside!.paymentId)
  }),
)

it.live("a payment that is sent reaches a ledger with confirmations that has no monitor any more", () =>
  Effect.gen(function* () {
    const { server, start, chain, balances, letter } = yield* outliveMonitor(6)
    yield* server.deleteMonitor("company")
    yield* server.stop
    const restarted = yield* start({ monitors: [{ ...depositsTo("company"), sinks: [] }] })
    yield* restarted.deadLetters.replay(letter.id)
    chain.mine(6)
    yield* waitUntil("the credit", () => balances()["customers"] === 100)
  }),
)
