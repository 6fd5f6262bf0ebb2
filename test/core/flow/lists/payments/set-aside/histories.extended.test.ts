/* Histories in which a payment used to vanish or reach the wrong ledger, for each kind of ledger. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { waitUntil } from "../../../../../support/wait.ts"
import {
  addresses,
  ALICE,
  BOB,
  CAROL,
  DAI,
  depositsTo,
  makeExchange,
  STRANGER,
  timedChain,
  transfersTo,
  USDC,
  WALLET,
} from "../exchange.ts"
import { LEDGER_KINDS } from "../ledgers.ts"

describe.each([...LEDGER_KINDS, "follow"] as const)("for a ledger of the kind %s,", (kind) => {
  const ledger = { kind }

  it.live("a payment to a removed address waits outside the feed, under a fault, until it is sent", () =>
    Effect.gen(function* () {
      const exchange = yield* makeExchange({ ledger })
      const server = yield* exchange.start()
      exchange.pay(BOB, 7)
      yield* server.remove("customers", BOB)
      yield* server.settled
      exchange.pay(BOB, 100)
      assert.deepStrictEqual(yield* server.settled, { customers: 7, setAside: ["customers 100 former_recipient"] })
      assert.deepStrictEqual(yield* server.inFeed, { customers: 7 })
      const [letter, ...others] = yield* server.letters
      const { payment } = JSON.parse(letter!.payload!).event
      assert.deepStrictEqual(others, [])
      assert.strictEqual(
        letter!.sink,
        { action: "actions", webhook: "ledgers", feed: "(feed)", follow: "(feed)" }[kind],
      )
      assert.deepStrictEqual(letter!.setAside, { code: "former_recipient", paymentId: payment.id })
      assert.include(letter!.reason, `set aside: former_recipient: payment ${payment.id}`)
      assert.deepStrictEqual([payment.from, payment.to], addresses(STRANGER, BOB))
      assert.isTrue(letter!.replayable)
      yield* server.untilFaults(["former_recipient"])

      assert.isTrue((yield* server.send(100)).delivered)
      assert.deepStrictEqual(yield* server.settled, { customers: 107 })
      assert.deepStrictEqual(yield* server.inFeed, { customers: 107 })
      assert.deepStrictEqual(exchange.ledger.entries, [7, 100])
      yield* server.untilFaults([])
    }),
  )

  it.live("a deposit that a reorg moves past its address's removal is set aside", () =>
    Effect.gen(function* () {
      const { start, pay, reorg } = yield* makeExchange({ ledger })
      const server = yield* start()
      const block = pay(BOB, 100)
      yield* server.remove("customers", BOB)
      reorg(block, { [block]: block + 1 })
      assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 100 former_recipient"] })
    }),
  )

  it.live(
    "a deposit is set aside if a reorg puts it at the height of its address's addition, which is then removed",
    () =>
      Effect.gen(function* () {
        const { start, pay, reorg } = yield* makeExchange({ ledger })
        const server = yield* start()
        yield* server.add("customers", CAROL)
        const block = pay(CAROL, 100)
        reorg(block - 1, { [block]: block - 1 })
        yield* server.remove("customers", CAROL)
        assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 100 list_change_unsure"] })
        yield* server.untilFaults(["list_change_unsure"])
        yield* server.send(100)
        assert.deepStrictEqual(yield* server.settled, { customers: 100 })
      }),
  )

  it.live.each(["between the two calls", "after both calls"])(
    "a mistyped address gets no stranger's payment that a node two minutes behind shows %s",
    (when) =>
      Effect.gen(function* () {
        const { chain, mineLater } = timedChain(120)
        const { start, pay, node } = yield* makeExchange({ ledger, chain })
        const server = yield* start()
        node.chain = chain.fork()
        pay(CAROL, 5000)
        const withPayment = chain.fork()
        chain.mine(5)
        yield* server.add("customers", CAROL)
        if (when === "between the two calls") node.chain = withPayment
        yield* server.remove("customers", CAROL)
        mineLater()
        node.chain = chain
        assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 5000 list_change_unsure"] })
        yield* server.discard(5000)
        assert.deepStrictEqual(yield* server.settled, {})
      }),
  )

  it.live("a move beside a node that is two minutes behind sets the blocks in doubt aside, and one side is sent", () =>
    Effect.gen(function* () {
      const { chain, mineLater } = timedChain(120)
      const { start, pay, node } = yield* makeExchange({ ledger, chain })
      const server = yield* start()
      node.chain = chain.fork()
      pay(BOB, 100)
      yield* Effect.all([server.remove("customers", BOB), server.add("company", BOB)])
      mineLater()
      pay(BOB, 7)
      node.chain = chain
      const setAside = ["company 100", "company 7", "customers 100", "customers 7"].map(
        (one) => `${one} list_change_unsure`,
      )
      assert.deepStrictEqual(yield* server.settled, { setAside })
      yield* Effect.all([server.send(100, "customers"), server.send(7, "company")])
      pay(BOB, 1)
      assert.deepStrictEqual(yield* server.settled, { customers: 100, company: 8 })
      yield* server.rewind
      assert.deepStrictEqual(yield* server.settled, { customers: 100, company: 8 })
    }),
  )

  it.live("a payment from a former own wallet or deposit address is set aside", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange({ ledger })
      const server = yield* start()
      pay(ALICE, 1, { from: WALLET })
      pay(ALICE, 2, { from: BOB })
      yield* Effect.all([server.remove("own", WALLET), server.remove("customers", BOB)])
      pay(ALICE, 5000, { from: WALLET })
      pay(ALICE, 100, { from: BOB })
      const setAside = ["customers 100 former_sender", "customers 5000 former_sender"]
      assert.deepStrictEqual(yield* server.settled, { setAside })
      yield* server.untilFaults(["former_sender"])
      yield* Effect.all([server.send(100), server.discard(5000)])
      assert.deepStrictEqual(yield* server.settled, { customers: 100 })
    }),
  )

  it.live("a deposit whose token is dropped while it is unread is set aside, unlike a later one", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange({ ledger, monitors: [depositsTo("customers", [USDC, DAI])] })
      const server = yield* start()
      pay(ALICE, 100, { token: DAI })
      pay(ALICE, 7)
      yield* server.putMonitor(depositsTo("customers"))
      pay(ALICE, 5000, { token: DAI })
      assert.deepStrictEqual(yield* server.settled, { customers: 7, setAside: ["customers 100 no_longer_selected"] })
      yield* server.untilFaults(["no_longer_selected"])
      yield* server.send(100)
      assert.deepStrictEqual(yield* server.settled, { customers: 107 })
      assert.deepStrictEqual(yield* server.inFeed, { customers: 107 })
    }),
  )

  it.live("a deposit whose monitor is deleted while it is unread keeps its network, until it is sent", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange({ ledger, monitors: [depositsTo("customers")] })
      const server = yield* start()
      const refusal = Effect.map(Effect.flip(server.deleteNetwork("eth")), ({ message }) => message)
      pay(ALICE, 100)
      yield* server.deleteMonitor("customers")
      assert.include(yield* refusal, "discard")
      pay(ALICE, 5000)
      assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 100 no_longer_selected"] })
      assert.include(yield* refusal, "discard")
      yield* server.send(100)
      assert.deepStrictEqual(yield* server.settled, { customers: 100 })
      yield* server.deleteNetwork("eth")
    }),
  )

  it.live("an exploited token that leaves its list is set aside, and a backfill does not send it", () =>
    Effect.gen(function* () {
      const monitors = [transfersTo("customers", { address: { list: "tokens" } })]
      const { start, pay } = yield* makeExchange({ ledger, monitors, lists: { tokens: [USDC, DAI] } })
      const server = yield* start()
      pay(CAROL, 4000, { token: DAI })
      yield* server.settled
      pay(ALICE, 5000, { token: DAI })
      pay(ALICE, 7)
      yield* server.remove("tokens", DAI)
      assert.deepStrictEqual(yield* server.settled, { customers: 7, setAside: ["customers 5000 no_longer_selected"] })
      yield* server.add("customers", CAROL)
      yield* server.backfill()
      const setAside = ["customers 4000 no_longer_selected", "customers 5000 no_longer_selected"]
      assert.deepStrictEqual(yield* server.settled, { customers: 7, setAside })
    }),
  )
})

describe.each(["action", "webhook"] as const)(
  "while a ledger of the kind %s waits for its own confirmations,",
  (kind) => {
    const ledger = { kind, confirmations: 6 }

    it.live.each(["monitor", "list"])(
      "a token that leaves its %s is set aside, and a discard ends it in the feed",
      (place) =>
        Effect.gen(function* () {
          const byList = transfersTo("customers", { address: { list: "tokens" } })
          const monitors = [place === "list" ? byList : depositsTo("customers", [USDC, DAI])]
          const exchange = yield* makeExchange({ ledger, confirmations: 0, monitors, lists: { tokens: [USDC, DAI] } })
          const server = yield* exchange.start()
          exchange.pay(ALICE, 5000, { token: DAI })
          exchange.pay(ALICE, 7)
          yield* server.untilInFeed({ customers: 5007 })
          yield* place === "list" ? server.remove("tokens", DAI) : server.putMonitor(depositsTo("customers"))
          assert.deepStrictEqual(yield* server.settled, {
            customers: 7,
            setAside: ["customers 5000 no_longer_selected"],
          })
          assert.strictEqual((yield* server.letterOf(5000)).sink, kind === "action" ? "actions/ledgers" : "ledgers")
          assert.deepStrictEqual(yield* server.inFeed, { customers: 5007 })
          yield* server.discard(5000)
          assert.deepStrictEqual(yield* server.settled, { customers: 7 })
          assert.deepStrictEqual(yield* server.inFeed, { customers: 7 })
          assert.deepStrictEqual(exchange.ledger.entries, [7])
        }),
    )

    it.live("its monitor can be deleted, and the deposit is set aside until it is sent", () =>
      Effect.gen(function* () {
        const exchange = yield* makeExchange({ ledger, confirmations: 0 })
        const server = yield* exchange.start()
        exchange.pay(ALICE, 100)
        yield* server.untilInFeed({ customers: 100 })
        yield* server.deleteMonitor("customers")
        assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 100 no_longer_selected"] })
        yield* server.send(100)
        assert.deepStrictEqual(yield* server.settled, { customers: 100 })
        assert.deepStrictEqual(exchange.ledger.entries, [100])
      }),
    )

    it.live("a late payment that is sent still waits for them", () =>
      Effect.gen(function* () {
        const exchange = yield* makeExchange({ ledger, confirmations: 0 })
        const server = yield* exchange.start()
        yield* server.remove("customers", BOB)
        exchange.pay(ALICE, 7)
        exchange.chain.mine(2)
        exchange.pay(BOB, 100)
        yield* server.caughtUp
        yield* server.send(100)
        exchange.chain.mine(3)
        yield* waitUntil("the earlier deposit is credited", () => exchange.ledger.entries.length > 0)
        assert.deepStrictEqual(exchange.ledger.entries, [7])
        assert.deepStrictEqual(yield* server.settled, { customers: 107 })
      }),
    )
  },
)
