/* Which changes of lists and monitors set a payment aside, and which do not. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { startReceiver } from "../../../../../support/receiver.ts"
import { addresses, ALICE, BOB, DAI, depositsTo, makeExchange, transfersTo, USDC, WALLET } from "../exchange.ts"

const LATE = { setAside: ["customers 100 former_recipient"] }
const DROPPED = { setAside: ["customers 100 no_longer_selected"] }

const startChat = Effect.map(startReceiver(), ({ origin, requests }) => ({
  sinks: [{ id: "chat", module: "slack", config: { url: origin } }],
  requests,
}))

describe("a payment to a removed address that another monitor selects", () => {
  const lists = { company: [BOB] }
  const monitorsWith = (...sinks: ReadonlyArray<string>) => [
    depositsTo("customers"),
    { ...depositsTo("company"), sinks },
  ]
  const payLate = Effect.fnUntraced(function* (options: Parameters<typeof makeExchange>[0]) {
    const { start, pay, other } = yield* makeExchange({ lists, ...options })
    const server = yield* start()
    yield* server.settled
    yield* server.remove("customers", BOB)
    pay(BOB, 100)
    return { outcome: yield* server.settled, inFeed: yield* server.inFeed, other: other?.balances() }
  })

  it.live("is not set aside if that delivers it to another ledger", () =>
    Effect.gen(function* () {
      const { outcome, other } = yield* payLate({ other: { kind: "webhook" }, monitors: monitorsWith("other") })
      assert.deepStrictEqual([outcome, other], [{}, { company: 100 }])
    }),
  )

  it.live("is not set aside if the feed is the ledger of both", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual((yield* payLate({ ledger: { kind: "feed" } })).outcome, { company: 100 })
    }),
  )

  it.live.each(["a chat", "the feed"])("is set aside if that only tells %s", (whom) =>
    Effect.gen(function* () {
      const { sinks, requests } = yield* startChat
      const { outcome, inFeed } = yield* payLate({
        sinks,
        monitors: whom === "a chat" ? monitorsWith("chat") : monitorsWith(),
      })
      assert.deepStrictEqual([outcome, inFeed], [LATE, { company: 100 }])
      assert.lengthOf(requests, whom === "a chat" ? 1 : 0)
    }),
  )
})

describe("a chat", () => {
  it.live("beside a ledger hears of a deposit before a removal, and gets no dead letter for a later one", () =>
    Effect.gen(function* () {
      const { sinks, requests } = yield* startChat
      const monitors = [{ ...depositsTo("customers"), sinks: ["ledgers", "chat"] }]
      const { start, pay } = yield* makeExchange({ sinks, monitors })
      const server = yield* start()
      pay(BOB, 7)
      yield* server.remove("customers", BOB)
      pay(BOB, 100)
      assert.deepStrictEqual(yield* server.settled, { customers: 7, ...LATE })
      assert.deepStrictEqual(
        (yield* server.letters).map(({ sink }) => sink),
        ["ledgers"],
      )
      assert.lengthOf(requests, 1)
    }),
  )

  it.live("still hears of an unread deposit after a removal during a pause", () =>
    Effect.gen(function* () {
      const { sinks, requests } = yield* startChat
      const monitors = [{ ...depositsTo("customers"), sinks: ["ledgers", "chat"] }]
      const { start, pay } = yield* makeExchange({ sinks, monitors })
      const server = yield* start()
      yield* server.pauseNetwork("eth")
      pay(BOB, 100)
      yield* server.remove("customers", BOB)
      yield* server.resumeNetwork("eth")
      assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 100 list_change_unsure"] })
      assert.lengthOf(requests, 1)
    }),
  )

  it.live.each([
    ["leaves the feed as the ledger", {}, LATE],
    ["behind a gate sets nothing aside", { gate: { type: "threshold", count: 2, window: "1h" } }, {}],
  ] as const)("as a monitor's only sink %s", ([, keys, expected]) =>
    Effect.gen(function* () {
      const { sinks, requests } = yield* startChat
      const monitors = [{ ...depositsTo("customers"), sinks: ["chat"], ...keys }]
      const { start, pay } = yield* makeExchange({ sinks, monitors })
      const server = yield* start()
      yield* server.remove("customers", BOB)
      pay(BOB, 100)
      assert.deepStrictEqual(yield* server.settled, expected)
      for (const { sink } of yield* server.letters) assert.strictEqual(sink, "(feed)")
      assert.lengthOf(requests, 0)
    }),
  )
})

describe("a removal with afterHead sets nothing aside:", () => {
  it.live.each([true, false])("%s, also in a rewind", (afterHead) =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      pay(BOB, 100)
      pay(ALICE, 10, { from: WALLET })
      yield* server.changeList("customers", { remove: addresses(BOB), afterHead })
      yield* server.changeList("own", { remove: addresses(WALLET), afterHead })
      pay(BOB, 5000)
      pay(ALICE, 1, { from: WALLET })
      assert.deepStrictEqual(yield* server.settled, { customers: afterHead ? 101 : 11 })
      if (!afterHead) return
      yield* server.rewind
      assert.deepStrictEqual(yield* server.settled, { customers: 101 })
    }),
  )

  it.live.each([true, false])("%s, for a value that has already left", (afterHead) =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      yield* Effect.all([server.remove("customers", BOB), server.remove("own", WALLET)])
      yield* server.settled
      yield* server.changeList("customers", { remove: addresses(BOB), afterHead })
      yield* server.changeList("own", { remove: addresses(WALLET), afterHead })
      pay(BOB, 5000)
      pay(ALICE, 7, { from: WALLET })
      assert.deepStrictEqual(yield* server.settled, { customers: 7 })
    }),
  )

  it.live.each([true, false])("%s, for a token", (afterHead) =>
    Effect.gen(function* () {
      const monitors = [transfersTo("customers", { address: { list: "tokens" } })]
      const { start, pay } = yield* makeExchange({ monitors, lists: { tokens: [USDC, DAI] } })
      const server = yield* start()
      pay(ALICE, 100, { token: DAI })
      yield* server.changeList("tokens", { remove: addresses(DAI), afterHead })
      pay(ALICE, 5000, { token: DAI })
      const expected = afterHead ? { customers: 100 } : {}
      assert.deepStrictEqual(yield* server.settled, expected)
      yield* server.rewind
      assert.deepStrictEqual(yield* server.settled, expected)
    }),
  )
})

describe("moveTo without afterHead", () => {
  it.live("divides the payments at the head", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      pay(BOB, 100)
      yield* server.changeList("customers", { remove: addresses(BOB), moveTo: "company" })
      pay(BOB, 7)
      assert.deepStrictEqual(yield* server.settled, { customers: 100, company: 7 })
    }),
  )

  it.live("sets the unread ones aside for both monitors during a pause, and a discard leaves the other side", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      yield* server.pauseNetwork("eth")
      pay(BOB, 100)
      yield* server.changeList("customers", { remove: addresses(BOB), moveTo: "company" })
      yield* server.resumeNetwork("eth")
      const setAside = ["company 100 list_change_unsure", "customers 100 list_change_unsure"]
      assert.deepStrictEqual(yield* server.settled, { setAside })
      yield* server.discard(100, "company")
      pay(BOB, 7)
      assert.deepStrictEqual(yield* server.settled, { company: 7, setAside: setAside.slice(1) })
      yield* server.send(100, "customers")
      assert.deepStrictEqual(yield* server.settled, { customers: 100, company: 7 })
    }),
  )

  it.live("into a list without a ledger sets later payments aside", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange({ lists: { retired: [] } })
      const server = yield* start()
      pay(BOB, 7)
      yield* server.changeList("customers", { remove: addresses(BOB), moveTo: "retired" })
      pay(BOB, 100)
      assert.deepStrictEqual(yield* server.settled, { customers: 7, ...LATE })
    }),
  )
})

const WAITS = {
  "are unread": {},
  "wait for their ledger's confirmations": { confirmations: 0, ledger: { kind: "action", confirmations: 6 } },
} as const

describe.each(Object.keys(WAITS) as Array<keyof typeof WAITS>)("while deposits %s,", (wait) => {
  /** Starts an exchange at which 100 DAI and 7 USDC wait. */
  const setUp = Effect.fnUntraced(function* (...others: ReadonlyArray<object>) {
    const monitor = depositsTo("customers", [USDC, DAI])
    const exchange = yield* makeExchange({ ...WAITS[wait], monitors: [monitor, ...others] })
    const server = yield* exchange.start()
    exchange.pay(ALICE, 100, { token: DAI })
    exchange.pay(ALICE, 7)
    if (wait !== "are unread") yield* server.untilInFeed({ customers: 107 })
    return { ...exchange, server, monitor }
  })
  const credited = ({ entries }: { readonly entries: ReadonlyArray<number> }) => entries.toSorted((a, b) => a - b)

  it.live("a minimum that rises sets the smaller one aside", () =>
    Effect.gen(function* () {
      const { server, monitor } = yield* setUp()
      yield* server.putMonitor({ ...monitor, predicate: `${monitor.predicate} && payment.amount >= 50` })
      assert.deepStrictEqual(yield* server.settled, { customers: 100, setAside: ["customers 7 no_longer_selected"] })
    }),
  )

  it.live("a deploy that drops a token sets its deposit aside", () =>
    Effect.gen(function* () {
      const { server, start } = yield* setUp()
      yield* server.stop
      assert.deepStrictEqual(yield* (yield* start({ monitors: [depositsTo("customers")] })).settled, {
        customers: 7,
        ...DROPPED,
      })
    }),
  )

  it.live("an edit sets a deposit aside also if the program restarts before it is confirmed", () =>
    Effect.gen(function* () {
      const { server, start } = yield* setUp()
      yield* server.putMonitor(depositsTo("customers"))
      yield* server.stop
      assert.deepStrictEqual(yield* (yield* start({ monitors: [depositsTo("customers")] })).settled, {
        customers: 7,
        ...DROPPED,
      })
    }),
  )

  it.live("two edits in a row set aside what each drops", () =>
    Effect.gen(function* () {
      const { server } = yield* setUp()
      yield* server.putMonitor(depositsTo("customers"))
      yield* server.putMonitor(depositsTo("customers", [902]))
      assert.deepStrictEqual(yield* server.settled, {
        setAside: [...DROPPED.setAside, "customers 7 no_longer_selected"],
      })
    }),
  )

  it.live("adding a token sets nothing aside", () =>
    Effect.gen(function* () {
      const { server } = yield* setUp()
      yield* server.putMonitor(depositsTo("customers", [USDC, DAI, 902]))
      assert.deepStrictEqual(yield* server.settled, { customers: 107 })
    }),
  )

  it.live("an edit that is undone at once sets nothing aside", () =>
    Effect.gen(function* () {
      const { server, monitor } = yield* setUp()
      yield* Effect.all([server.putMonitor(depositsTo("customers")), server.putMonitor(monitor)])
      assert.deepStrictEqual(yield* server.settled, { customers: 107 })
    }),
  )

  it.live("the removal of their address sets nothing aside", () =>
    Effect.gen(function* () {
      const { server } = yield* setUp()
      yield* server.remove("customers", ALICE)
      assert.deepStrictEqual(yield* server.settled, { customers: 107 })
    }),
  )

  it.live("a rename of their monitor credits each once", () =>
    Effect.gen(function* () {
      const { server: first, start, monitor, ledger } = yield* setUp()
      yield* first.stop
      const server = yield* start({ monitors: [{ ...monitor, id: "renamed" }] })
      if (wait === "are unread") yield* server.deleteMonitor("customers")
      assert.notProperty(yield* server.settled, "setAside")
      assert.deepStrictEqual(credited(ledger), [7, 100])
    }),
  )

  it.live("a release that hands a token to another monitor of the ledger credits each once", () =>
    Effect.gen(function* () {
      const second = (...tokens: ReadonlyArray<number>) => ({ ...depositsTo("customers", tokens), id: "second" })
      const { server: first, start, ledger } = yield* setUp(second(902))
      yield* first.stop
      const server = yield* start({ monitors: [depositsTo("customers"), second(902, DAI)] })
      assert.notProperty(yield* server.settled, "setAside")
      assert.deepStrictEqual(credited(ledger), [7, 100])
    }),
  )
})

it.live.each(["action", "webhook"] as const)(
  "a monitor that is replaced while its deposit waits for a ledger of the kind %s credits it once",
  (kind) =>
    Effect.gen(function* () {
      const { start, pay, ledger } = yield* makeExchange({ confirmations: 0, ledger: { kind, confirmations: 6 } })
      const first = yield* start()
      pay(ALICE, 100)
      yield* first.untilInFeed({ customers: 100 })
      yield* first.stop
      const server = yield* start({ monitors: [{ ...depositsTo("customers"), id: "renamed" }] })
      yield* server.deleteMonitor("customers")
      assert.notProperty(yield* server.settled, "setAside")
      assert.deepStrictEqual(ledger.entries, [100])
    }),
)

describe("a payment that is set aside outlives its monitor,", () => {
  it.live.each(["action", "webhook"] as const)(
    "and is sent to a ledger of the kind %s in a release without it",
    (kind) =>
      Effect.gen(function* () {
        const { start, pay, ledger } = yield* makeExchange({ ledger: { kind } })
        const first = yield* start()
        yield* first.remove("customers", BOB)
        pay(BOB, 100)
        yield* first.settled
        yield* first.deleteMonitor("customers")
        yield* first.stop
        const server = yield* start({ monitors: [depositsTo("company")] })
        assert.deepStrictEqual(yield* server.settled, LATE)
        yield* server.send(100)
        assert.deepStrictEqual(yield* server.settled, { customers: 100 })
        assert.deepStrictEqual(ledger.entries, [100])
      }),
  )

  it.live("and goes with its network only with discard", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange({ monitors: [depositsTo("customers")] })
      const server = yield* start()
      yield* server.remove("customers", BOB)
      pay(BOB, 100)
      yield* server.settled
      yield* server.deleteMonitor("customers")
      assert.deepStrictEqual(yield* server.settled, LATE)
      assert.strictEqual((yield* Effect.flip(server.deleteNetwork("eth")))._tag, "Conflict")
      yield* server.deleteNetwork("eth", { discard: true })
      assert.deepStrictEqual(yield* server.letters, [])
      yield* server.untilFaults([])
    }),
  )
})

it.live.each(["is paused", "has no node"])("an edit and a deletion go through while the network %s", (trouble) =>
  Effect.gen(function* () {
    const monitors = [depositsTo("customers", [USDC, DAI]), depositsTo("company")]
    const { start, pay, node } = yield* makeExchange({ monitors, lists: { customers: [ALICE], company: [BOB] } })
    const server = yield* start()
    if (trouble === "is paused") yield* server.pauseNetwork("eth")
    else node.fault = () => ({ error: { code: -32603, message: "down" } })
    pay(ALICE, 100, { token: DAI })
    pay(BOB, 7)
    yield* server.putMonitor(depositsTo("customers"))
    yield* server.deleteMonitor("company")
    node.fault = () => undefined
    if (trouble === "is paused") yield* server.resumeNetwork("eth")
    assert.deepStrictEqual(yield* server.settled, { setAside: ["company 7 no_longer_selected", ...DROPPED.setAside] })
  }),
)
