/* What an operator can do with a payment that is set aside, and what a reorg, a rewind or a backfill then does to it. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { endOf } from "../../../../../../core/model/cursor.ts"
import { addressOf } from "../../../../../../server/devnet/simulated/transfer.ts"
import { waitFor, waitUntil } from "../../../../../support/wait.ts"
import { onNewPostgres } from "../../../../storage/backup/databases.ts"
import {
  ALICE,
  BOB,
  CAROL,
  DAI,
  depositsTo,
  makeExchange,
  type Options,
  timedChain,
  transfersTo,
  USDC,
  WALLET,
} from "../exchange.ts"
import { LEDGER_KINDS } from "../ledgers.ts"

const LATE = { setAside: ["customers 100 former_recipient"] }
const DROPPED = { setAside: ["customers 100 no_longer_selected"] }

/** An exchange that has set aside a payment of 100 to Bob's former address. */
const withLatePayment = Effect.fnUntraced(function* (options: Options = {}) {
  const exchange = yield* makeExchange(options)
  const server = yield* exchange.start()
  yield* server.remove("customers", BOB)
  const block = exchange.pay(BOB, 100)
  assert.deepStrictEqual(yield* server.settled, LATE)
  return { ...exchange, server, block }
})

const SETUPS = [
  ...LEDGER_KINDS.map((kind) => ({ kind, database: "SQLite" })),
  { kind: "action", database: "PostgreSQL" },
] as const

for (const { kind, database } of SETUPS)
  describe(`for a ledger of the kind ${kind} on ${database}, a payment that is`, { tags: [database] }, () => {
    const options = Effect.gen(function* () {
      return { ledger: { kind }, ...(database === "PostgreSQL" && { storage: (yield* onNewPostgres).storage }) }
    })

    it.live(
      "set aside stays so after a restart, a rewind and a backfill, follows a reorg, and goes with its block",
      () =>
        Effect.gen(function* () {
          const { server: first, start, reorg, block, ledger } = yield* withLatePayment(yield* options)
          yield* first.stop
          const server = yield* start()
          yield* server.rewind
          assert.deepStrictEqual(yield* server.settled, LATE)
          yield* server.backfill()
          assert.deepStrictEqual(yield* server.settled, LATE)
          reorg(block, { [block]: block + 1 })
          assert.deepStrictEqual(yield* server.settled, LATE)
          assert.deepStrictEqual(
            (yield* server.letters).map(({ cursor }) => cursor.primary),
            [block + 1],
          )
          reorg(block)
          assert.deepStrictEqual(yield* server.settled, {})
          assert.deepStrictEqual(ledger.entries, [])
          yield* server.untilFaults([])
        }),
    )

    it.live("sent is reverted by a rewind or a reorg, and credited again for as long as it is on the chain", () =>
      Effect.gen(function* () {
        const { server, reorg, block, ledger } = yield* withLatePayment(yield* options)
        const { id } = yield* server.letterOf(100)
        yield* server.deadLetters.replay(id)
        assert.strictEqual((yield* Effect.flip(server.deadLetters.replay(id)))._tag, "NotFound")
        yield* server.backfill()
        assert.deepStrictEqual(yield* server.settled, { customers: 100 })
        assert.deepStrictEqual(ledger.entries, [100])
        yield* server.rewind
        assert.deepStrictEqual(yield* server.settled, { customers: 100 })
        reorg(block, { [block]: block + 1 })
        assert.deepStrictEqual(yield* server.settled, { customers: 100 })
        assert.deepStrictEqual(yield* server.inFeed, { customers: 100 })
        reorg(block)
        assert.deepStrictEqual(yield* server.settled, {})
        assert.deepStrictEqual(yield* server.inFeed, {})
        assert.strictEqual(
          ledger.entries.reduce((sum, amount) => sum + amount),
          0,
        )
      }),
    )

    it.live("discarded never returns, also if its address is listed again", () =>
      Effect.gen(function* () {
        const { server, reorg, block, ledger } = yield* withLatePayment(yield* options)
        yield* server.discard(100)
        reorg(block, { [block]: block + 1 })
        assert.deepStrictEqual(yield* server.settled, {})
        yield* server.add("customers", BOB)
        yield* server.backfill()
        assert.deepStrictEqual(yield* server.settled, {})
        yield* server.rewind
        assert.deepStrictEqual(yield* server.settled, {})
        assert.deepStrictEqual(yield* server.inFeed, {})
        assert.deepStrictEqual(ledger.entries, [])
      }),
    )
  })

describe("on PostgreSQL", { tags: ["PostgreSQL"] }, () => {
  it.live("an edit sets aside both the unread and the waiting payments of its token", () =>
    Effect.gen(function* () {
      const { start, pay, chain, ledger } = yield* makeExchange({
        storage: (yield* onNewPostgres).storage,
        ledger: { kind: "webhook", confirmations: 10 },
        monitors: [depositsTo("customers", [USDC, DAI])],
      })
      const server = yield* start()
      pay(ALICE, 100, { token: DAI })
      pay(ALICE, 200, { token: DAI })
      chain.mine(3)
      yield* server.untilInFeed({ customers: 300 })
      pay(ALICE, 10, { token: DAI })
      pay(ALICE, 20, { token: DAI })
      yield* server.putMonitor(depositsTo("customers"))
      assert.deepStrictEqual(yield* server.settled, {
        setAside: [10, 100, 20, 200].map((one) => `customers ${one} no_longer_selected`),
      })
      yield* Effect.all([server.send(100), server.send(10), server.discard(200), server.discard(20)])
      assert.deepStrictEqual(yield* server.settled, { customers: 110 })
      assert.deepStrictEqual(yield* server.inFeed, { customers: 110 })
      assert.sameMembers(ledger.entries, [10, 100])
    }),
  )
})

describe("a replay", () => {
  it.live("of all sends none, however they are selected", () =>
    Effect.gen(function* () {
      const { server, ledger } = yield* withLatePayment()
      const [group] = yield* server.deadLetters.groups()
      for (const selection of [
        {},
        { network: "eth" },
        { sink: "ledgers" },
        { monitor: "customers" },
        { group: group!.id },
      ])
        for (const options of [{}, { sendUnjudged: true }])
          assert.include(yield* server.deadLetters.replayAll(selection, 1000, null, options), {
            delivered: 0,
            skipped: 1,
          })
      assert.deepStrictEqual(yield* server.settled, LATE)
      assert.deepStrictEqual(ledger.entries, [])
    }),
  )

  it.live("that is automatic sends none", () =>
    Effect.gen(function* () {
      const { server, pay, chain, ledger } = yield* withLatePayment({ ledger: { kind: "webhook" } })
      ledger.refusals.push(404)
      pay(ALICE, 7)
      chain.mine(3)
      yield* waitUntil("the refused deposit is sent again", () => ledger.entries.length > 0, 60_000)
      yield* waitFor("its dead letter goes", server.letters, ({ length }) => length <= 1)
      assert.deepStrictEqual(yield* server.settled, { customers: 7, ...LATE })
    }),
  )

  it.live("by a payment's ID or recipient sends only those", () =>
    Effect.gen(function* () {
      const { server, pay } = yield* withLatePayment()
      yield* Effect.all([server.add("customers", 0xabc), server.settled, server.remove("customers", 0xabc)])
      pay(BOB, 20)
      pay(0xabc, 1)
      pay(0xabc, 2)
      yield* server.settled
      const { paymentId } = (yield* server.letterOf(20)).setAside!
      assert.include(yield* server.deadLetters.replayAll({}, 1000, null, { paymentId }), { delivered: 1 })
      const recipient = addressOf(0xabc).replace("abc", "ABC")
      assert.include(yield* server.deadLetters.replayAll({}, 1000, null, { recipient }), { delivered: 2 })
      assert.deepStrictEqual(yield* server.settled, { customers: 23, ...LATE })
    }),
  )

  it.live("by recipient leaves out what a former wallet has sent to that address", () =>
    Effect.gen(function* () {
      const { server, pay } = yield* withLatePayment()
      yield* server.remove("own", WALLET)
      pay(BOB, 5000, { from: WALLET })
      yield* server.settled
      const counts = yield* server.deadLetters.replayAll({}, 1000, null, { recipient: addressOf(BOB) })
      assert.include(counts, { delivered: 1, skipped: 1 })
      assert.deepStrictEqual(yield* server.settled, { customers: 100, setAside: ["customers 5000 former_sender"] })
    }),
  )

  it.live.each(["customers", "company"])("needs the ID once the address is listed again, in %s", (list) =>
    Effect.gen(function* () {
      const { server } = yield* withLatePayment()
      yield* server.add(list, BOB)
      const counts = yield* server.deadLetters.replayAll({}, 1000, null, { recipient: addressOf(BOB) })
      assert.include(counts, { delivered: 0, skipped: 1 })
      assert.match(JSON.stringify(counts.whySkipped), /listed again/)
      assert.deepStrictEqual(yield* server.settled, LATE)
      yield* server.send(100)
      assert.deepStrictEqual(yield* server.settled, { customers: 100 })
    }),
  )

  it.live("sends the payment of a move only by its ID, and to the chosen monitor", () =>
    Effect.gen(function* () {
      const { chain, mineLater } = timedChain(120)
      const { start, pay, node, ledger } = yield* makeExchange({ chain })
      const server = yield* start()
      node.chain = chain.fork()
      pay(BOB, 100)
      yield* Effect.all([server.remove("customers", BOB), server.add("company", BOB)])
      mineLater()
      node.chain = chain
      yield* server.settled
      const { paymentId } = (yield* server.letterOf(100)).setAside!
      yield* server.deadLetters.replayAll({}, 1000, null, { recipient: addressOf(BOB) })
      yield* server.settled
      assert.deepStrictEqual(ledger.entries, [])
      yield* server.deadLetters.replayAll({ monitor: "company" }, 1000, null, { paymentId })
      assert.deepStrictEqual(yield* server.settled, { company: 100 })
    }),
  )
})

describe("only an operator sends a payment that is set aside, and no", () => {
  it.live.each(["backfill", "rewind", "since"])("%s after its address is listed again", (repair) =>
    Effect.gen(function* () {
      const { server, ledger } = yield* withLatePayment()
      const since = repair === "since" ? { since: new Date(0) } : {}
      yield* server.changeList("customers", { add: [addressOf(BOB)], ...since })
      if (repair !== "since") yield* repair === "rewind" ? server.rewind : server.backfill()
      assert.deepStrictEqual(yield* server.settled, LATE)
      assert.deepStrictEqual(ledger.entries, [])
    }),
  )

  it.live("backfill of another monitor that lists its address", () =>
    Effect.gen(function* () {
      const { server } = yield* withLatePayment()
      yield* server.add("company", BOB)
      yield* server.backfill("company")
      assert.deepStrictEqual(yield* server.settled, { setAside: ["company 100 list_change_unsure", ...LATE.setAside] })
    }),
  )

  it.live("backfill that finds a retired wallet's transfer for the first time", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      yield* server.remove("own", WALLET)
      pay(CAROL, 5000, { from: WALLET })
      pay(CAROL, 7)
      assert.deepStrictEqual(yield* server.settled, {})
      yield* server.add("customers", CAROL)
      yield* server.backfill()
      assert.deepStrictEqual(yield* server.settled, { customers: 7, setAside: ["customers 5000 former_sender"] })
    }),
  )
})

describe("a decision covers all the ledgers of a monitor:", () => {
  const both = { ...depositsTo("customers", [USDC, DAI]), sinks: ["ledgers", "other"] }

  it.live.each(["send", "discard", "discardAll"] as const)("%s", (decision) =>
    Effect.gen(function* () {
      const options: Options = { ledger: { kind: "webhook" }, other: { kind: "action" }, monitors: [both] }
      const { server, ledger, other } = yield* withLatePayment(options)
      assert.sameMembers(
        (yield* server.letters).map(({ sink }) => sink),
        ["ledgers", "actions"],
      )
      yield* decision === "discardAll" ? server.deadLetters.discardAll({ sink: "actions" }) : server[decision](100)
      const entries = decision === "send" ? [100] : []
      assert.deepStrictEqual(yield* server.settled, decision === "send" ? { customers: 100 } : {})
      assert.deepStrictEqual([ledger.entries, other!.entries], [entries, entries])
    }),
  )

  it.live.each([
    ["send", "webhook", "action"],
    ["send", "action", "action"],
    ["discard", "webhook", "action"],
    ["discard", "action", "webhook"],
  ] as const)(
    "%s, if a ledger of the kind %s still waits for a payment that its other ledger, of the kind %s, has",
    ([decision, kind, otherKind]) =>
      Effect.gen(function* () {
        const { start, pay, ledger, other } = yield* makeExchange({
          confirmations: 0,
          ledger: { kind, confirmations: 6 },
          other: { kind: otherKind },
          monitors: [both],
        })
        const server = yield* start()
        pay(ALICE, 100, { token: DAI })
        yield* waitUntil("the other ledger has it", () => other!.entries.length > 0)
        yield* server.putMonitor({ ...depositsTo("customers"), sinks: both.sinks })
        assert.deepStrictEqual(yield* server.settled, DROPPED)
        assert.lengthOf(yield* server.letters, 1)
        assert.deepStrictEqual(other!.entries, [100])
        yield* server[decision](100)
        const expected = decision === "send" ? { customers: 100 } : {}
        assert.deepStrictEqual([yield* server.settled, yield* server.inFeed], [expected, expected])
        assert.deepStrictEqual(
          [ledger.entries, other!.entries],
          decision === "send" ? [[100], [100]] : [[], [100, -100]],
        )
      }),
  )
})

describe("after a rewind, a payment of a dropped token", () => {
  const byList = {
    monitors: [transfersTo("customers", { address: { list: "tokens" } })],
    lists: { tokens: [USDC, DAI] },
  }

  it.live.each(["an edit", "a deletion"])("that was sent after %s is reverted, and a fault names it", (change) =>
    Effect.gen(function* () {
      const { start, pay, ledger } = yield* makeExchange({
        monitors: [depositsTo("customers", [USDC, DAI]), depositsTo("company")],
      })
      const server = yield* start()
      pay(ALICE, 100, { token: DAI })
      yield* change === "an edit" ? server.putMonitor(depositsTo("customers")) : server.deleteMonitor("customers")
      assert.deepStrictEqual(yield* server.settled, DROPPED)
      const { paymentId } = (yield* server.letterOf(100)).setAside!
      yield* server.send(100)
      assert.deepStrictEqual(yield* server.settled, { customers: 100 })
      yield* server.rewind
      yield* server.settled
      assert.deepStrictEqual(ledger.entries, [100, -100])
      yield* waitFor("a fault names the payment", server.faults, (all) =>
        all.some(({ text }) => text.includes(paymentId)),
      )
    }),
  )

  it.live.each(["an edit", "a deletion"])("that was credited before %s is set aside", (change) =>
    Effect.gen(function* () {
      const { start, pay, ledger } = yield* makeExchange({
        monitors: [depositsTo("customers", [USDC, DAI]), depositsTo("company")],
      })
      const server = yield* start()
      pay(ALICE, 100, { token: DAI })
      yield* server.settled
      yield* change === "an edit" ? server.putMonitor(depositsTo("customers")) : server.deleteMonitor("customers")
      yield* server.settled
      const { warnings } = yield* server.previewRewind("eth", endOf(1))
      assert.match(
        warnings[0]!.text,
        /^monitor customers .* payments that no monitor selects any more will be set aside/,
      )
      assert.notInclude(warnings[0]!.text, "will not be sent again")
      yield* server.rewind
      assert.deepStrictEqual(yield* server.settled, DROPPED)
      yield* server.send(100)
      yield* server.settled
      assert.deepStrictEqual(ledger.entries, [100, -100, 100])
    }),
  )

  it.live("that was set aside by an edit is still set aside", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange({ monitors: [depositsTo("customers", [USDC, DAI])] })
      const server = yield* start()
      pay(ALICE, 100, { token: DAI })
      yield* server.putMonitor(depositsTo("customers"))
      assert.deepStrictEqual(yield* server.settled, DROPPED)
      yield* server.rewind
      assert.deepStrictEqual(yield* server.settled, DROPPED)
    }),
  )

  it.live("of a list is credited again if it was credited or sent before, and is otherwise set aside", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange(byList)
      const server = yield* start()
      pay(ALICE, 7, { token: DAI })
      pay(CAROL, 5000, { token: DAI })
      yield* server.settled
      pay(ALICE, 100, { token: DAI })
      yield* server.remove("tokens", DAI)
      assert.deepStrictEqual(yield* server.settled, { customers: 7, ...DROPPED })
      yield* server.send(100)
      yield* server.add("customers", CAROL)
      yield* server.rewind
      assert.deepStrictEqual(yield* server.settled, { customers: 107, setAside: ["customers 5000 no_longer_selected"] })
    }),
  )
})
