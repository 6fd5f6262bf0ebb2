import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { endOf } from "../../../../../core/index.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { freePort } from "../../../../support/free-port.ts"
import { waitForCheckpoint, waitForNetwork } from "../../../../support/network.ts"
import { waitFor, waitUntil } from "../../../../support/wait.ts"
import { onNewPostgres } from "../../../storage/backup/databases.ts"
import {
  addresses,
  ALICE,
  BOB,
  CAROL,
  DAI,
  depositsTo,
  listFile,
  makeExchange,
  type Server,
  timedChain,
  transfersTo,
  USDC,
  WALLET,
} from "./exchange.ts"

const LATE = ["customers 7 former_recipient"]

describe("a removed deposit address keeps its waiting deposit, and a later one is set aside,", () => {
  const routes: Record<string, (server: Server) => Effect.Effect<unknown, unknown>> = {
    changeList: ({ remove }) => remove("customers", BOB),
    putList: ({ putList }) => putList({ id: "customers", values: addresses(ALICE) }),
    "a seed file": ({ seeds }) => seeds.apply([listFile("customers", ALICE)]),
    apply: ({ applySeeds }) => applySeeds([listFile("customers", ALICE)]),
  }
  it.live.each(Object.keys(routes))("through %s", (route) =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      pay(BOB, 100)
      yield* routes[route]!(server)
      pay(BOB, 7)
      assert.deepStrictEqual(yield* server.settled, { customers: 100, setAside: LATE })
    }),
  )

  it.live("through `resources`, in a deploy that leaves blocks unread without confirmations", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange({ confirmations: 0 })
      yield* (yield* start()).stop
      pay(BOB, 100)
      const server = yield* start({ lists: { customers: [ALICE] } })
      pay(BOB, 7)
      assert.deepStrictEqual(yield* server.settled, { customers: 100, setAside: LATE })
    }),
  )

  it.live.each(["payment.to", "args.to"])("if the predicate tests %s", (field) =>
    Effect.gen(function* () {
      const monitor = { ...transfersTo("", { args: {} }), predicate: `${field} in list('customers')` }
      const { start, pay } = yield* makeExchange({ monitors: [monitor] })
      const server = yield* start()
      pay(BOB, 100)
      yield* server.remove("customers", BOB)
      pay(BOB, 7)
      assert.deepStrictEqual(yield* server.settled, { customers: 100, setAside: LATE })
    }),
  )

  it.live("also after a restart, a rewind and a backfill", () =>
    Effect.gen(function* () {
      const { start, pay, balances } = yield* makeExchange()
      const first = yield* start()
      pay(BOB, 100)
      yield* first.remove("customers", BOB)
      yield* first.stop
      pay(BOB, 7)
      const server = yield* start()
      assert.deepStrictEqual(yield* server.settled, { customers: 100, setAside: LATE })
      yield* server.pauseNetwork("eth")
      yield* server.rewindNetwork("eth", endOf(5))
      yield* server.resumeNetwork("eth")
      assert.deepStrictEqual(yield* server.settled, { customers: 100, setAside: LATE })
      pay(CAROL, 1)
      yield* server.settled
      yield* server.add("customers", CAROL)
      yield* server.backfillMonitor("customers", { from: 1, sinks: ["ledgers"] })
      yield* waitUntil("the backfill reaches Carol", () => balances()["customers"] !== 100)
      assert.deepStrictEqual(yield* server.settled, { customers: 101, setAside: LATE })
    }),
  )
})

describe("in a cluster", { tags: ["PostgreSQL"] }, () => {
  it.live("a removal leaves mined blocks alone, also if another server owns the network", () =>
    Effect.gen(function* () {
      const { start, launch, pay } = yield* makeExchange({ storage: (yield* onNewPostgres).storage })
      const member = Effect.map(Effect.promise(freePort), (port) => ({
        address: `127.0.0.1:${port}`,
        secret: "a secret of the tests, long enough to be accepted",
      }))
      const owner = yield* start({ cluster: yield* member })
      const other = yield* launch({ cluster: yield* member })
      pay(BOB, 100)
      // Whichever of the two owns the network, the other one makes a change.
      yield* other.remove("customers", BOB)
      pay(BOB, 7)
      pay(ALICE, 1000)
      yield* owner.remove("customers", ALICE)
      pay(ALICE, 7)
      assert.deepStrictEqual(yield* owner.settled, { customers: 1100, setAside: [...LATE, ...LATE] })
    }),
  )
})

describe("the payments in the blocks in doubt at a removal are set aside", () => {
  it.live("if the network is paused", () =>
    Effect.gen(function* () {
      const { chain, mineLater } = timedChain()
      const { start, pay } = yield* makeExchange({ chain })
      const server = yield* start()
      yield* server.pauseNetwork("eth")
      pay(BOB, 100)
      pay(CAROL, 5000)
      yield* server.remove("customers", BOB)
      yield* server.add("customers", CAROL)
      yield* server.remove("customers", CAROL)
      mineLater()
      pay(BOB, 7)
      yield* server.resumeNetwork("eth")
      assert.deepStrictEqual(yield* server.settled, {
        setAside: [
          "customers 100 list_change_unsure",
          "customers 5000 list_change_unsure",
          "customers 7 list_change_unsure",
        ],
      })
    }),
  )

  it.live("if its node is down", () =>
    Effect.gen(function* () {
      const { chain, mineLater } = timedChain()
      const { start, pay, node } = yield* makeExchange({ chain, confirmations: 0 })
      const server = yield* start()
      node.fault = () => ({ error: { code: -32603, message: "down" } })
      pay(BOB, 100)
      yield* server.remove("customers", BOB)
      mineLater()
      pay(BOB, 7)
      node.fault = () => undefined
      assert.deepStrictEqual(yield* server.settled, {
        setAside: ["customers 100 list_change_unsure", "customers 7 list_change_unsure"],
      })
    }),
  )

  it.live("if its node comes back without the blocks that it has missed", () =>
    Effect.gen(function* () {
      const { chain, mineLater } = timedChain()
      const { start, pay, node } = yield* makeExchange({ chain, confirmations: 0 })
      const server = yield* start()
      node.fault = () => ({ error: { code: -32603, message: "down" } })
      node.chain = chain.mine(1).fork()
      pay(BOB, 100)
      yield* server.remove("customers", BOB)
      node.fault = () => undefined
      yield* waitForCheckpoint(server.runtime, "eth", node.chain.head.number)
      node.chain = chain
      mineLater()
      chain.mine(1)
      yield* server.caughtUp
      pay(BOB, 7)
      assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 100 list_change_unsure", ...LATE] })
    }),
  )

  it.live("if its node answers, but has long had no new block", () =>
    Effect.gen(function* () {
      const now = Math.floor(Date.now() / 1000)
      let laterTime: number | undefined
      const chain = new SimulatedChain({ timestampOf: (block) => laterTime ?? now - 540 + 12 * (block - 100) }).mine(
        100,
      )
      const { start, pay, node } = yield* makeExchange({ chain, confirmations: 0 })
      node.chain = chain.fork()
      const server = yield* start()
      yield* waitForNetwork(server.runtime, "the silence is noticed", ({ error }) => error !== null, "eth")
      pay(BOB, 100)
      yield* server.remove("customers", BOB)
      node.chain = chain
      laterTime = Math.ceil(Date.now() / 1000) + 1
      chain.mine(1)
      yield* server.caughtUp
      pay(BOB, 7)
      assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 100 list_change_unsure", ...LATE] })
    }),
  )

  it.live("if its node gets each block minutes after it was mined", () =>
    Effect.gen(function* () {
      const { chain, mineLater } = timedChain(180)
      const { start, pay, node } = yield* makeExchange({ chain, confirmations: 0 })
      const server = yield* start()
      node.chain = chain.mine(1).fork()
      pay(BOB, 100)
      yield* waitForCheckpoint(server.runtime, "eth", node.chain.head.number)
      yield* server.remove("customers", BOB)
      node.chain = chain
      mineLater()
      chain.mine(1)
      yield* server.caughtUp
      pay(BOB, 7)
      assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 100 list_change_unsure", ...LATE] })
    }),
  )

  it.live("if its node lacks blocks, and at first fails to tell the time of its newest", () =>
    Effect.gen(function* () {
      const { chain, mineLater } = timedChain(180)
      const { start, pay, node } = yield* makeExchange({ chain, confirmations: 0 })
      const server = yield* start()
      node.chain = chain.mine(1).fork()
      pay(BOB, 100)
      yield* waitForCheckpoint(server.runtime, "eth", node.chain.head.number)
      node.fault = (method, [block]) =>
        method === "eth_getBlockByNumber" && block !== "latest" ? { result: null } : undefined
      yield* server.remove("customers", BOB)
      node.fault = () => undefined
      node.chain = chain
      mineLater()
      chain.mine(1)
      yield* server.caughtUp
      pay(BOB, 7)
      assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 100 list_change_unsure", ...LATE] })
    }),
  )

  it.live("but no longer once its node has caught up", () =>
    Effect.gen(function* () {
      const { chain, mineLater } = timedChain()
      const { start, pay } = yield* makeExchange({ chain, confirmations: 0 })
      const server = yield* start()
      yield* server.add("customers", CAROL)
      mineLater()
      pay(BOB, 100)
      yield* server.caughtUp
      yield* server.remove("customers", BOB)
      pay(BOB, 7)
      assert.deepStrictEqual(yield* server.settled, { customers: 100, setAside: LATE })
    }),
  )

  it.live("if a deploy adds an address by mistake, and it is removed at once", () =>
    Effect.gen(function* () {
      const { chain, mineLater } = timedChain()
      const { start, pay } = yield* makeExchange({ chain, confirmations: 6 })
      yield* (yield* start()).stop
      pay(CAROL, 5000)
      mineLater()
      chain.mine(1)
      const server = yield* start({ lists: { customers: [ALICE, BOB, CAROL] } })
      yield* server.remove("customers", CAROL)
      assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 5000 list_change_unsure"] })
    }),
  )

  it.live("if the network is paused, and the chain's times are made up", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      yield* server.pauseNetwork("eth")
      yield* server.add("customers", CAROL)
      pay(CAROL, 100)
      yield* server.remove("customers", CAROL)
      yield* server.resumeNetwork("eth")
      assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 100 list_change_unsure"] })
    }),
  )
})

describe("unread blocks", () => {
  it.live("credit no transfer of an own wallet that is retired, and set its later ones aside", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      const block = pay(ALICE, 5000, { from: WALLET })
      yield* server.remove("own", WALLET)
      pay(ALICE, 7, { from: WALLET })
      assert.deepStrictEqual(yield* server.settled, { setAside: ["customers 7 former_sender"] })
      assert.deepInclude((yield* server.explain("customers", { block }))[0], { verdict: "PREDICATE_FALSE" })
    }),
  )

  it.live("set aside what came earlier to an address that is added by mistake and removed at once", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      pay(CAROL, 5000)
      yield* server.add("customers", CAROL)
      pay(CAROL, 7)
      yield* server.remove("customers", CAROL)
      assert.deepStrictEqual(yield* server.settled, { customers: 7, setAside: ["customers 5000 list_change_unsure"] })
    }),
  )

  it.live("count an address or an own wallet that is added late, also from a pool or the own wallets", () =>
    Effect.gen(function* () {
      const [pooled, newWallet] = [20, 21]
      const { start, pay } = yield* makeExchange({ confirmations: 6, lists: { pool: [pooled] } })
      const server = yield* start()
      pay(CAROL, 1)
      pay(pooled, 10)
      pay(WALLET, 100)
      pay(ALICE, 5000, { from: newWallet })
      yield* server.remove("pool", pooled)
      yield* server.remove("own", WALLET)
      yield* server.changeList("customers", { add: addresses(CAROL, pooled, WALLET) })
      yield* server.add("own", newWallet)
      assert.deepStrictEqual(yield* server.settled, { customers: 111 })
    }),
  )

  it.live("credit once if a removal is undone at once", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      pay(BOB, 100)
      yield* server.remove("customers", BOB)
      pay(BOB, 10)
      yield* server.add("customers", BOB)
      assert.deepStrictEqual(yield* server.settled, { customers: 110 })
    }),
  )

  it.live("are explained with the removed address", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      const block = pay(BOB, 100)
      yield* server.remove("customers", BOB)
      yield* server.settled
      assert.match((yield* server.explain("customers", { block }))[0]!.text, /^It matched\. Delivered/)
    }),
  )

  it.live("count for a removed address in the preview of a rewind", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange({ monitors: [depositsTo("customers")] })
      const server = yield* start()
      pay(BOB, 100)
      yield* server.remove("customers", BOB)
      yield* server.settled
      yield* server.putMonitor({ ...depositsTo("customers"), id: "newer" })
      yield* server.settled
      const { warnings } = yield* server.previewRewind("eth", endOf(5))
      assert.deepInclude(
        warnings.find(({ monitor }) => monitor === "newer"),
        { matches: 1 },
      )
    }),
  )
})

describe("a removal applies at once", () => {
  it.live("with afterHead: false", () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange()
      const server = yield* start()
      pay(BOB, 100)
      pay(ALICE, 7, { from: WALLET })
      yield* server.changeList("customers", { remove: addresses(BOB), afterHead: false })
      yield* server.changeList("own", { remove: addresses(WALLET), afterHead: false })
      assert.deepStrictEqual(yield* server.settled, { customers: 7 })
    }),
  )

  it.live("on a network that has never caught up", () =>
    Effect.gen(function* () {
      const { launch, pay, chain, node } = yield* makeExchange()
      pay(BOB, 100)
      pay(ALICE, 7)
      chain.mine(5)
      node.fault = (method) => (method === "eth_getLogs" ? { error: { code: -32603, message: "down" } } : undefined)
      const server = yield* launch()
      yield* waitForNetwork(server.runtime, "the head is known", ({ head }) => head !== null, "eth")
      yield* server.remove("customers", BOB)
      node.fault = () => undefined
      assert.deepStrictEqual(yield* server.settled, { customers: 7, setAside: ["customers 100 list_change_unsure"] })
    }),
  )

  it.live("to a token, in a list or in the monitor, also in a rewind and a backfill", () =>
    Effect.gen(function* () {
      const byList = { ...transfersTo("customers", { address: { list: "tokens" } }), id: "by-list" }
      const monitors = [byList, depositsTo("customers", [USDC, DAI])]
      const { start, pay } = yield* makeExchange({ lists: { tokens: [USDC, DAI] }, monitors })
      const server = yield* start()
      pay(ALICE, 5000, { token: DAI })
      pay(ALICE, 7)
      yield* server.remove("tokens", DAI)
      yield* server.putMonitor(depositsTo("customers"))
      const setAside = ["by-list 5000 no_longer_selected", "customers 5000 no_longer_selected"]
      const expected = { customers: 7, "by-list": 7, setAside }
      assert.deepStrictEqual(yield* server.settled, expected)
      yield* server.rewindNetwork("eth", endOf(5))
      assert.deepStrictEqual(yield* server.settled, expected)
      yield* server.backfillMonitor("customers", { from: 1, sinks: ["ledgers"] })
      yield* waitFor("the backfill ends", Effect.orDie(server.stored.rereads(["eth"])), (jobs) =>
        jobs.every(({ state }) => state === "done"),
      )
      assert.deepStrictEqual(yield* server.settled, expected)
    }),
  )

  it.live("to an alarm, also if a payment monitor shares its list", () =>
    Effect.gen(function* () {
      const alarm = {
        ...transfersTo("customers", { include: [] }),
        id: "alarm",
        predicate: "!(args.from in list('own'))",
      }
      const { start, pay } = yield* makeExchange({ monitors: [alarm, depositsTo("customers")] })
      const server = yield* start()
      pay(ALICE, 5000, { from: WALLET })
      yield* server.remove("own", WALLET)
      assert.deepStrictEqual(yield* server.settled, { alarm: 5000 })
    }),
  )
})

it.live("a release that hands a token from one ledger to another credits once", () =>
  Effect.gen(function* () {
    const ledgers = (first: ReadonlyArray<number>, second: ReadonlyArray<number>) => ({
      monitors: [depositsTo("customers", first), { ...depositsTo("customers", second), id: "second" }],
    })
    const { start, pay } = yield* makeExchange()
    const first = yield* start(ledgers([USDC, DAI], [902]))
    pay(ALICE, 100, { token: DAI })
    yield* first.stop
    assert.deepStrictEqual(yield* (yield* start(ledgers([USDC], [902, DAI]))).settled, { second: 100 })
  }),
)
