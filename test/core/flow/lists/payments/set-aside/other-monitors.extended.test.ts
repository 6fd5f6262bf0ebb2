/* What a rename, a deletion or a second monitor does to a payment that is set aside. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { addressOf } from "../../../../../../server/devnet/simulated/transfer.ts"
import { waitFor } from "../../../../../support/wait.ts"
import { ALICE, BOB, CAROL, DAI, depositsTo, makeExchange, type Server, USDC } from "../exchange.ts"

const USDT = 902

const rename = (server: Server, tokens?: ReadonlyArray<number>) =>
  Effect.andThen(
    server.putMonitor({ ...depositsTo("customers", tokens), id: "renamed" }),
    server.deleteMonitor("customers"),
  )

describe("after a rename of its monitor,", () => {
  it.live("an unread late payment is set aside once, and credited once", () =>
    Effect.gen(function* () {
      const { start, pay, ledger } = yield* makeExchange({ monitors: [depositsTo("customers")] })
      const server = yield* start()
      yield* server.remove("customers", BOB)
      pay(BOB, 100)
      yield* rename(server)
      assert.deepStrictEqual(yield* server.settled, { setAside: ["renamed 100 former_recipient"] })
      yield* server.deadLetters.replayAll({}, 100, null, { recipient: addressOf(BOB) })
      assert.deepStrictEqual(yield* server.settled, { renamed: 100 })
      assert.deepStrictEqual(ledger.entries, [100])
    }),
  )

  it.live("a discarded payment does not return in a rewind", () =>
    Effect.gen(function* () {
      const { start, pay, ledger } = yield* makeExchange({ monitors: [depositsTo("customers", [USDC, DAI])] })
      const server = yield* start()
      pay(ALICE, 5000, { token: DAI })
      yield* server.putMonitor(depositsTo("customers"))
      yield* server.settled
      yield* server.discard(5000)
      yield* rename(server, [USDC, DAI])
      yield* server.rewind
      assert.deepStrictEqual(yield* server.settled, {})
      assert.isEmpty(ledger.entries)
    }),
  )
})

it.live("a dropped token's payment is not left to a network that had read its block before it got the token", () =>
  Effect.gen(function* () {
    const onSecond = (...tokens: Array<number>) => ({
      ...depositsTo("customers", tokens),
      id: "other",
      network: "second",
    })
    const { start, pay } = yield* makeExchange({
      confirmations: 5,
      second: { confirmations: 1 },
      monitors: [depositsTo("customers", [USDC, DAI]), onSecond(USDT)],
    })
    const server = yield* start()
    pay(ALICE, 100, { token: DAI })
    pay(CAROL, 1)
    yield* server.caughtUp
    yield* server.putMonitor(depositsTo("customers"))
    yield* server.putMonitor(onSecond(USDT, DAI))
    assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 100 no_longer_selected"] })
  }),
)

it.live.each(["edited", "deleted"])(
  "a payment is set aside for both ledgers of one list, if one monitor is %s",
  (how) =>
    Effect.gen(function* () {
      const second = (...tokens: Array<number>) => ({
        ...depositsTo("customers", tokens),
        id: "second",
        sinks: ["other"],
      })
      const { start, pay } = yield* makeExchange({
        other: { kind: "webhook" },
        monitors: [depositsTo("customers", [USDC, DAI]), second(USDC, DAI)],
      })
      const server = yield* start()
      pay(ALICE, 100, { token: DAI })
      yield* server.putMonitor(depositsTo("customers"))
      yield* how === "edited" ? server.putMonitor(second(USDC)) : server.deleteMonitor("second")
      assert.deepStrictEqual(yield* server.settled, {
        setAside: ["customers 100 no_longer_selected", "second 100 no_longer_selected"],
      })
    }),
)

it.live("a replay for one recipient and one ledger sends nothing for another ledger's monitor", () =>
  Effect.gen(function* () {
    const monitors = [depositsTo("customers"), { ...depositsTo("customers", [DAI]), id: "second", sinks: ["other"] }]
    const { start, pay } = yield* makeExchange({ monitors, other: { kind: "function" } })
    const server = yield* start()
    yield* server.remove("customers", BOB)
    pay(BOB, 100)
    pay(BOB, 7, { token: DAI })
    yield* server.settled
    yield* server.deadLetters.replayAll({ sink: "ledgers" }, 100, null, { recipient: addressOf(BOB) })
    assert.deepStrictEqual(yield* server.settled, { customers: 100, setAside: ["second 7 former_recipient"] })
  }),
)

it.live("a rewind after a monitor's deletion keeps what was set aside, and names what was sent", () =>
  Effect.gen(function* () {
    const { start, pay, ledger } = yield* makeExchange()
    const server = yield* start()
    yield* server.remove("customers", BOB)
    pay(BOB, 100)
    pay(BOB, 7)
    yield* server.settled
    const paymentIds = (yield* server.letters).map(({ setAside }) => setAside!.paymentId)
    yield* server.send(100)
    yield* server.settled
    yield* server.deleteMonitor("customers")
    yield* server.rewind
    yield* server.settled
    assert.deepStrictEqual(ledger.entries, [100, -100])
    yield* waitFor("both payments have a dead letter", server.letters, (letters) =>
      paymentIds.every((id) => letters.some(({ setAside }) => setAside?.paymentId === id)),
    )
  }),
)

it.live("a rewind keeps the credit of a monitor that has always listed the recipient", () =>
  Effect.gen(function* () {
    const { start, pay } = yield* makeExchange({
      lists: { all: [ALICE, BOB] },
      monitors: [depositsTo("customers"), depositsTo("all")],
    })
    const server = yield* start()
    yield* server.pauseNetwork("eth")
    pay(BOB, 100)
    yield* server.remove("customers", BOB)
    yield* server.resumeNetwork("eth")
    assert.deepStrictEqual(yield* server.settled, { all: 100, setAside: ["customers 100 list_change_unsure"] })
    yield* server.send(100)
    assert.deepStrictEqual(yield* server.settled, { all: 100, customers: 100 })
    yield* server.rewind
    assert.deepStrictEqual(yield* server.settled, { all: 100, customers: 100 })
  }),
)

it.live("a waiting payment of a dropped token is set aside, although another ledger's monitor has the token", () =>
  Effect.gen(function* () {
    const { start, pay, other } = yield* makeExchange({
      confirmations: 0,
      ledger: { kind: "action", confirmations: 6 },
      other: { kind: "webhook" },
      monitors: [depositsTo("customers", [USDC, DAI]), { ...depositsTo("company", [DAI]), sinks: ["other"] }],
    })
    const server = yield* start()
    pay(ALICE, 100, { token: DAI })
    yield* server.untilInFeed({ customers: 100 })
    yield* server.putMonitor(depositsTo("customers"))
    assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 100 no_longer_selected"] })
    assert.deepStrictEqual(other!.balances(), {})
  }),
)

describe.each(["deleted", "disabled"])("after a move, and with the old list's monitor %s,", (change) => {
  const endOldMonitor = (server: Server) =>
    change === "deleted"
      ? server.deleteMonitor("customers")
      : server.putMonitor({ ...depositsTo("customers"), enabled: false })

  it.live("a backfill of the new list does not credit an earlier payment again", () =>
    Effect.gen(function* () {
      const monitors = [depositsTo("customers"), { ...depositsTo("company"), sinks: ["other"] }]
      const { start, pay, other } = yield* makeExchange({ monitors, other: { kind: "function" } })
      const server = yield* start()
      pay(BOB, 100)
      yield* server.settled
      yield* Effect.all([server.remove("customers", BOB), server.add("company", BOB), endOldMonitor(server)])
      pay(BOB, 7)
      yield* server.settled
      yield* server.backfillMonitor("company", { from: 1, sinks: ["other"] })
      assert.deepStrictEqual([yield* server.settled, other!.balances()], [{ customers: 100 }, { company: 7 }])
    }),
  )

  it.live("a backfill of the new list sets aside an earlier payment that the old one has not credited", () =>
    Effect.gen(function* () {
      const monitors = [depositsTo("customers"), depositsTo("company", [USDC, DAI])]
      const { start, pay } = yield* makeExchange({ monitors })
      const server = yield* start()
      pay(BOB, 100, { token: DAI })
      yield* server.settled
      yield* Effect.all([server.remove("customers", BOB), server.add("company", BOB), endOldMonitor(server)])
      yield* server.settled
      yield* server.backfill("company")
      assert.deepStrictEqual(yield* server.settled, { setAside: ["company 100 list_change_unsure"] })
    }),
  )
})

describe("a payment to an address that has moved is set aside only for its new list,", () => {
  const both = (...tokens: Array<number>) => [depositsTo("customers", tokens), depositsTo("company", tokens)]
  const startAfterMove = Effect.gen(function* () {
    const exchange = yield* makeExchange({ monitors: both(USDC, DAI) })
    const server = yield* exchange.start()
    yield* server.changeList("customers", { remove: [addressOf(BOB)], moveTo: "company" })
    yield* server.settled
    return { server, pay: exchange.pay }
  })

  it.live("once it has left that too", () =>
    Effect.gen(function* () {
      const { server, pay } = yield* startAfterMove
      yield* server.remove("company", BOB)
      pay(BOB, 100)
      assert.deepStrictEqual(yield* server.settled, { setAside: ["company 100 former_recipient"] })
      yield* server.discard(100, "company")
      yield* server.rewind
      assert.deepStrictEqual(yield* server.settled, {})
    }),
  )

  it.live("also after it has moved back", () =>
    Effect.gen(function* () {
      const { server, pay } = yield* startAfterMove
      yield* server.changeList("company", { remove: [addressOf(BOB)], moveTo: "customers" })
      yield* server.settled
      yield* server.remove("customers", BOB)
      pay(BOB, 100)
      assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 100 former_recipient"] })
    }),
  )

  it.live("if both monitors drop its token, and a discard then outlasts a rewind", () =>
    Effect.gen(function* () {
      const { server, pay } = yield* startAfterMove
      pay(BOB, 100, { token: DAI })
      yield* Effect.forEach(both(USDC), server.putMonitor)
      assert.deepStrictEqual(yield* server.settled, { setAside: ["company 100 no_longer_selected"] })
      yield* server.discard(100, "company")
      yield* server.rewind
      assert.deepStrictEqual(yield* server.settled, {})
    }),
  )
})

it.live("a move that adds first is divided, although the new list gets its monitor only afterwards", () =>
  Effect.gen(function* () {
    const { start, pay } = yield* makeExchange({ monitors: [depositsTo("customers")] })
    const server = yield* start()
    pay(BOB, 100)
    yield* Effect.all([server.add("company", BOB), server.remove("customers", BOB)])
    yield* server.putMonitor(depositsTo("company"))
    pay(BOB, 7)
    assert.deepStrictEqual(yield* server.settled, { customers: 100, company: 7 })
  }),
)
