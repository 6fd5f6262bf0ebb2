/* What the former definition of an edited or deleted monitor reads, and what it waits for. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Latch } from "effect"
import { evmFunction } from "../../../../../../plugins/sources/evm-rpc/index.ts"
import { addressOf } from "../../../../../../server/devnet/simulated/transfer.ts"
import { created, CREATED, FACTORY } from "../../../../../support/factory.ts"
import { waitForCheckpoint } from "../../../../../support/network.ts"
import { waitFor } from "../../../../../support/wait.ts"
import { addresses, ALICE, DAI, depositsTo, listFile, makeExchange, transfersTo, USDC } from "../exchange.ts"

const DROPPED = { setAside: ["customers 100 no_longer_selected"] }

const disabled = { ...depositsTo("customers"), enabled: false }

const tokensOf = (factory: string) => ({
  address: { factory: { address: factory, event: CREATED, param: "pool", start: 1 } },
})

describe("a monitor that is disabled and then deleted", () => {
  it.live.each([0, 20, 1500])("sets aside the deposit that was unread, %i blocks later", (blocks) =>
    Effect.gen(function* () {
      const { start, pay, chain } = yield* makeExchange()
      const server = yield* start()
      pay(ALICE, 7)
      yield* server.settled
      pay(ALICE, 100)
      yield* server.putMonitor(disabled)
      chain.mine(blocks)
      yield* server.caughtUp
      yield* server.deleteMonitor("customers")
      assert.deepStrictEqual(yield* server.settled, { customers: 7, ...DROPPED })
    }),
  )

  it.live("does not read all the time for which it was disabled", () =>
    Effect.gen(function* () {
      const { start, pay, chain } = yield* makeExchange()
      const server = yield* start()
      yield* server.putMonitor(disabled)
      chain.mine(1500)
      pay(ALICE, 5000)
      yield* server.settled
      yield* server.deleteMonitor("customers")
      assert.deepStrictEqual(yield* server.settled, {})
    }),
  )
})

it.live(
  "a token that is dropped while its monitor is disabled has its deposit set aside, and a backfill brings the others",
  () =>
    Effect.gen(function* () {
      const both = depositsTo("customers", [USDC, DAI])
      const { start, pay } = yield* makeExchange({ monitors: [both] })
      const server = yield* start()
      pay(ALICE, 100, { token: DAI })
      pay(ALICE, 7)
      yield* server.putMonitor({ ...both, enabled: false })
      yield* server.settled
      yield* server.putMonitor(disabled)
      assert.deepStrictEqual(yield* server.settled, DROPPED)
      yield* server.putMonitor(depositsTo("customers"))
      yield* server.backfill()
      assert.deepStrictEqual(yield* server.settled, { customers: 7, ...DROPPED })
    }),
)

it.live.each(["deleted", "edited"])(
  "a deposit that waits for a slow read is set aside if its monitor is %s",
  (change) =>
    Effect.gen(function* () {
      const answers = yield* Latch.make()
      const slow = evmFunction({
        signature: "function slow() returns (uint256)",
        run: () => Effect.as(answers.await, 1n),
      })
      const waiting = (token: number) =>
        transfersTo("customers", { address: addresses(token), reads: { n: { plugin: "slow" } } })
      const { start, pay, chain } = yield* makeExchange({
        plugins: [slow],
        monitors: [waiting(DAI), depositsTo("company")],
      })
      const server = yield* start()
      const block = pay(ALICE, 100, { token: DAI })
      chain.mine(10)
      yield* waitFor(
        "the network has passed it",
        server.stored.pipeline("eth"),
        (state) => state!.committed!.primary > block,
      )
      yield* change === "deleted" ? server.deleteMonitor("customers") : server.putMonitor(waiting(USDC))
      yield* answers.open
      assert.deepStrictEqual(yield* server.settled, DROPPED)
    }),
)

it.live(
  "a rewind after the deletion of a monitor and its list is a fault, because its payments cannot be found again",
  () =>
    Effect.gen(function* () {
      const { start, pay } = yield* makeExchange({
        lists: { brokers: [ALICE] },
        monitors: [depositsTo("brokers"), depositsTo("company")],
      })
      const server = yield* start()
      pay(ALICE, 100)
      yield* server.settled
      yield* Effect.all([server.deleteMonitor("brokers"), server.settled, server.deleteList("brokers"), server.rewind])
      yield* waitFor("the fault appears", server.faults, (all) =>
        all.some(({ cause, text }) => cause === "edit_unread" && text.includes('list "brokers" is deleted')),
      )
    }),
)

describe("a waiting payment in the token of a factory", () => {
  const editWhileItWaits = Effect.fnUntraced(function* (edited: object) {
    const monitors = [transfersTo("customers", tokensOf(FACTORY))]
    const ledger = { kind: "webhook", confirmations: 6 } as const
    const { start, pay, chain } = yield* makeExchange({ ledger, confirmations: 0, monitors })
    const server = yield* start()
    chain.mine(1, [created(DAI)])
    pay(ALICE, 100, { token: DAI })
    yield* server.untilInFeed({ customers: 100 })
    yield* server.putMonitor(edited)
    return yield* server.settled
  })

  it.live("is credited after an edit that keeps the factory", () =>
    Effect.gen(function* () {
      const edited = { ...transfersTo("customers", tokensOf(FACTORY)), predicate: "args.value > 1" }
      assert.deepStrictEqual(yield* editWhileItWaits(edited), { customers: 100 })
    }),
  )

  it.live("is set aside after an edit that replaces the factory", () =>
    Effect.gen(function* () {
      assert.deepStrictEqual(yield* editWhileItWaits(transfersTo("customers", tokensOf(addressOf(77)))), DROPPED)
    }),
  )
})

it.live("a deleted monitor leaves a payment to a slower network's monitor that has another kind of selector", () =>
  Effect.gen(function* () {
    const monitors = [
      depositsTo("customers", [DAI]),
      { ...transfersTo("customers", tokensOf(FACTORY)), id: "slow", network: "second" },
    ]
    const { start, pay, chain } = yield* makeExchange({ monitors, second: { confirmations: 20 } })
    chain.mine(20).mine(1, [created(DAI)])
    const server = yield* start()
    pay(ALICE, 100, { token: DAI })
    yield* server.deleteMonitor("customers")
    yield* waitForCheckpoint(server.runtime, "eth", chain.mine(10).head.number - 3)
    assert.deepStrictEqual(yield* server.settled, { slow: 100 })
  }),
)

it.live("a deploy that drops a monitor together with its list sets the unread deposit aside", () =>
  Effect.gen(function* () {
    const { start, pay } = yield* makeExchange()
    const first = yield* start({
      lists: { brokers: [ALICE], customers: [] },
      monitors: [{ ...depositsTo("brokers"), id: "customers" }],
    })
    pay(ALICE, 100)
    yield* first.stop
    const server = yield* start({ lists: { customers: [] }, monitors: [depositsTo("company")], prune: true })
    assert.include((yield* Effect.flip(server.deleteList("brokers"))).message, "is still needed")
    assert.deepStrictEqual(yield* server.settled, DROPPED)
    yield* server.deleteList("brokers")
  }),
)

it.live.each([true, false])("pruning a monitor keeps its list, if enabled is %s", (enabled) =>
  Effect.gen(function* () {
    const { start, pay } = yield* makeExchange({ monitors: [depositsTo("company")] })
    const server = yield* start()
    const monitor = { ...depositsTo("brokers"), id: "customers" }
    yield* Effect.all([
      server.putList({ id: "brokers", values: addresses(ALICE) }),
      server.putMonitor(monitor),
      server.settled,
    ])
    pay(ALICE, 100)
    yield* server.putMonitor({ ...monitor, enabled })
    const { warnings } = yield* server.applySeeds([listFile("other")], { prune: true, pruneLists: true })
    assert.match(warnings.join("\n"), /prune again once.*brokers/)
    assert.deepStrictEqual(yield* server.settled, DROPPED)
  }),
)

it.live("blocks that no node serves to a former definition are a fault, until they are dismissed", () =>
  Effect.gen(function* () {
    const { start, pay, chain, node } = yield* makeExchange({ monitors: [depositsTo("customers", [USDC])] })
    const server = yield* start()
    const block = pay(ALICE, 100)
    yield* server.putMonitor(disabled)
    yield* server.settled
    const firstKept = chain.head.number - 3
    node.fault = (method, [filter]) =>
      method === "eth_getLogs" && Number(filter.fromBlock) < firstKept
        ? { error: { code: 4444, message: "pruned history unavailable" } }
        : undefined
    yield* server.deleteMonitor("customers")
    const ofEdit = Effect.map(server.faults, (all) =>
      all.filter(({ code, cause }) => [code, cause].includes("edit_unread")),
    )
    const [fault] = yield* waitFor("the fault appears", ofEdit, ({ length }) => length > 0)
    const [, from, to] = JSON.stringify(fault)
      .match(/blocks (\d+) to (\d+)/)!
      .map(Number)
    assert.isTrue(from! <= block && block <= to!)
    assert.isFalse(yield* server.dismissSkippedBlocks("customers", { from: block, to: block }))
    assert.isTrue(yield* server.dismissSkippedBlocks("customers", { from: from!, to: to! }))
    yield* waitFor("the fault ends", ofEdit, ({ length }) => length === 0)
    yield* server.deleteNetwork("eth")
  }),
)
