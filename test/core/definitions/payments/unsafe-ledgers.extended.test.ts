/* A change that would let a ledger credit too early, or miss payments, is refused. What is stored runs on under a fault. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Action, faults, Match } from "../../../../core/index.ts"
import nats from "../../../../plugins/sinks/nats/index.ts"
import { evmDeposits } from "../../../../plugins/sources/evm-rpc/index.ts"
import { databaseFile } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"
import { sql } from "../../storage/backup/databases.ts"
import { PLUGINS, scenario, tokenDeposits, USDC } from "./support.ts"

const BASE = { chain_id: 8453 }
const TOO_EARLY = /while a reorg can still drop them.*confirmations: "finalized" on network "eth"/
const GATE = { type: "max_once", window: "1h" }

/** The message with which a change is refused, or null if it is accepted. */
const refusalOf = <R>(change: Effect.Effect<unknown, { readonly message: string }, R>) =>
  Effect.match(change, { onSuccess: () => null, onFailure: ({ message }) => message })

const credit = (name: string, keys: { readonly confirmations?: number | "finalized" } = {}) =>
  Action.whileStanding({
    name,
    on: evmDeposits({ network: "eth", list: "customers", tokens: [USDC], coin: false }),
    apply: () => Effect.void,
    revert: () => Effect.void,
    ...keys,
  })

/** Waits until a running program has recorded its actions, as every start does in the background. */
const untilRecorded = (path: string) =>
  waitFor(
    "the actions are recorded",
    Effect.sync(() => sql(path, "select 1 from blockwatcher_known_actions where action = 'credit'")),
    ({ length }) => length > 0,
  )

/** Puts a network on Base behind the checks' back, as an earlier release could store it. */
const moveToBase = (path: string) =>
  sql(path, "update networks set definition = json_set(definition, '$.config.chain_id', 8453) returning id")

describe("a ledger without confirmations of its own", () => {
  it.live(
    "is refused unless its chain is local, or its network waits for a tag, or for 12 blocks of Ethereum",
    scenario(function* ({ start, sound, eth }) {
      const { resources } = yield* start({ resources: sound })
      const refusalOn = (config: object) => refusalOf(resources.putNetwork(eth(config), { validateOnly: true }))
      for (const config of [BASE, { ...BASE, confirmations: 5000 }, { chain_id: 987_654_321 }, { confirmations: 11 }])
        assert.match((yield* refusalOn(config)) ?? "", TOO_EARLY, JSON.stringify(config))
      const tags = ["safe", "finalized"].map((confirmations) => ({ ...BASE, confirmations }))
      for (const config of [...tags, { confirmations: 12 }, { chain_id: 31337, confirmations: 0 }])
        assert.isNull(yield* refusalOn(config), JSON.stringify(config))
    }),
  )

  it.live(
    "is refused whether a monitor, a sink, a route or a backfill brings it about, but a log or an alarm is not",
    scenario(function* ({ start, sound, eth, ledger }) {
      const sinks = [
        { ...ledger, confirmations: "finalized" },
        { ...ledger, id: "hasty" },
        { id: "log", module: "log", config: {} },
      ]
      const { resources } = yield* start({ resources: { ...sound, networks: [eth(BASE)], sinks } })
      const toBoth = { sinks: ["ledger", "hasty"] }
      for (const change of [
        resources.putSink(ledger),
        resources.putMonitor(tokenDeposits({}, toBoth)),
        resources.putMonitor(tokenDeposits({}, { ...toBoth, enabled: false })),
        resources.putRoute({ id: "all", match: {}, sinks: ["hasty"] }),
        resources.backfillMonitor("deposits", { from: 1, sinks: ["hasty"] }),
      ])
        assert.match((yield* refusalOf(change)) ?? "", TOO_EARLY)

      yield* resources.putMonitor(tokenDeposits({ include: [] }, { id: "alarm", sinks: ["hasty"] }))
      yield* resources.putMonitor(tokenDeposits({}, { sinks: ["ledger", "log"] }))
      for (const confirmations of [0, 30, { eth: "safe" }]) yield* resources.putSink({ ...ledger, confirmations })
    }),
  )

  it.live(
    "is refused if it reads the feed, unless the network states a wait",
    scenario(function* ({ start, sound, eth }) {
      const { confirmations: _, ...byDefault } = eth(BASE).config
      const networks = [{ ...eth(), config: byDefault }]
      const { resources } = yield* start({ resources: { ...sound, networks, monitors: [] } })
      const toFeed = resources.putMonitor(tokenDeposits({}, { sinks: [] }))
      assert.match((yield* refusalOf(toFeed)) ?? "", TOO_EARLY)
      yield* resources.putNetwork(eth({ ...BASE, confirmations: 0 }))
      assert.match((yield* refusalOf(toFeed)) ?? "", TOO_EARLY)
      yield* resources.putNetwork(eth({ ...BASE, confirmations: 12 }))
      yield* toFeed
    }),
  )

  it.live(
    "fails each start of the release that adds such an action, or that takes an action's confirmations away",
    scenario(function* ({ start, eth, customers }) {
      const path = yield* databaseFile
      const resources = { networks: [eth(BASE)], lists: [customers] }
      const refusalWith = (...actions: ReadonlyArray<ReturnType<typeof credit>>) =>
        refusalOf(
          Effect.scoped(Effect.andThen(start({ path, resources, actions }, { reads: true }), untilRecorded(path))),
        )
      const careful = credit("credit", { confirmations: "finalized" })
      assert.match((yield* refusalWith(credit("credit"))) ?? "", TOO_EARLY)
      assert.isNull(yield* refusalWith(careful))
      for (let attempt = 0; attempt < 2; attempt++) {
        assert.include(yield* refusalWith(careful, credit("second")), 'action "second"')
        assert.include(yield* refusalWith(credit("credit")), 'action "credit"')
      }
      // A network's owner would otherwise take the refused confirmations from there.
      const announced = sql(path, "select type from blockwatcher_known_actions where type like '%\"confirmations\":0%'")
      assert.isEmpty(announced)
      assert.isNull(yield* refusalWith(careful))
    }),
  )

  it.live(
    "is refused if one service watches the chain and another credits, whichever of them brings it about",
    scenario(function* ({ start, eth, customers }) {
      const path = yield* databaseFile
      const monitors = [tokenDeposits({}, { id: "eth-customers-tokens", sinks: ["actions"] })]
      const resources = { networks: [eth(BASE)], lists: [customers], monitors }
      const web = yield* start({ path, service: "web", resources })
      const on = Match.of("eth-customers-tokens", Schema.Unknown)
      const actions = [Action.make({ name: "credit", on, run: () => Effect.void })]
      const startWorker = start({ path, service: "worker", actions }, { reads: true })
      assert.match((yield* refusalOf(Effect.scoped(startWorker))) ?? "", TOO_EARLY)

      yield* web.resources.putNetwork(eth({ ...BASE, confirmations: "finalized" }))
      yield* startWorker
      assert.match((yield* refusalOf(web.resources.putNetwork(eth(BASE)))) ?? "", TOO_EARLY)
    }),
  )

  it.live(
    "that is stored can be declared again and edited, under a fault that ends with the fix",
    scenario(function* ({ start, sound, eth, ledger, logged }) {
      const path = yield* databaseFile
      const actions = [credit("credit")]
      yield* Effect.scoped(
        Effect.andThen(start({ path, resources: sound, actions }, { reads: true }), untilRecorded(path)),
      )
      assert.lengthOf(moveToBase(path), 1)

      const program = { path, resources: { ...sound, networks: [eth(BASE)] }, actions }
      yield* Effect.scoped(start(program, { reads: true }))
      assert.lengthOf(logged(TOO_EARLY), 2, "a program without a server learns of it from its log")

      const { runtime, resources } = yield* start(program)
      const flaws = Effect.map(Effect.provideContext(faults, runtime), (all) =>
        all.filter(({ cause }) => cause === "ledger_unsafe").map(({ text }) => text),
      )
      assert.lengthOf(yield* flaws, 2)
      for (const text of yield* flaws) assert.match(text, TOO_EARLY)
      yield* resources.putMonitor(tokenDeposits({}, { predicate: "payment.amount > 5" }))
      yield* resources.putSink({ ...ledger, concurrency: 2 })
      yield* resources.putNetwork(eth({ ...BASE, confirmations: 20 }))
      for (const enabled of [false, true]) yield* resources.updateMonitor({ id: "deposits", enabled })
      assert.match((yield* refusalOf(resources.putMonitor(tokenDeposits({}, { id: "new" })))) ?? "", TOO_EARLY)

      yield* resources.putNetwork(eth({ ...BASE, confirmations: "finalized" }))
      assert.isEmpty(yield* flaws)
    }),
  )
})

it.live(
  "a gate is refused on a monitor whose payments reach a ledger, but not if only people read them",
  scenario(function* ({ start, sound, ledger }) {
    const sinks = [ledger, { id: "log", module: "log", config: {} }]
    const { resources } = yield* start({ resources: { ...sound, sinks } })
    for (const gate of [GATE, { type: "threshold", count: 5, window: "1h" }])
      assert.match((yield* refusalOf(resources.putMonitor(tokenDeposits({}, { gate })))) ?? "", /gate.*sink "ledger"/)
    yield* resources.putMonitor(tokenDeposits({}, { id: "notice", gate: GATE, sinks: ["log"] }))
    assert.include(yield* refusalOf(resources.putRoute({ id: "all", match: {}, sinks: ["ledger"] })), "the gate")
  }),
)

it.live(
  "digests of payments are refused for a broker, but not for a webhook, whose headers describe each match",
  scenario(function* ({ start, sound, ledger }) {
    const aggregate = { windowMs: 1000, maxBatch: 10 }
    const broker = { id: "broker", module: "nats", config: { urls: ["nats://127.0.0.1:1"], subject: "deposits" } }
    const { resources } = yield* start({ plugins: [...PLUGINS, nats], resources: sound })
    yield* resources.putSink({ ...ledger, aggregate })
    yield* resources.putSink({ ...broker, aggregate })
    const toBroker = resources.putMonitor(tokenDeposits({}, { sinks: ["broker"] }))
    assert.include(yield* refusalOf(toBroker), "Remove aggregate from the sink")
    yield* Effect.andThen(resources.putSink(broker), toBroker)
    assert.include(yield* refusalOf(resources.putSink({ ...broker, aggregate })), "Remove aggregate from the sink")
  }),
)
