import { assert, it } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Latch, Layer, Schema, Scope, Stream } from "effect"
import { isAfter, type Match, receive } from "../../../../client/index.ts"
import {
  Action,
  Actions,
  Blockwatcher,
  EventType,
  faults,
  Feed,
  layerPostgres,
  Provider,
} from "../../../../core/index.ts"
import { endOf } from "../../../../core/model/cursor.ts"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { addressOf, transfer, TRANSFER } from "../../../../server/devnet/simulated/transfer.ts"
import { codeBlocks } from "../../../support/code-blocks.ts"
import { freePort } from "../../../support/free-port.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { postgres } from "../../../support/postgres.ts"
import { BIN, launchNode, temporaryFolder, writeFiles } from "../../../support/process.ts"
import { startReceiver } from "../../../support/receiver.ts"
import { networkNow, resourcesOf, type Runtime } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"
import { SECRET } from "../../runtime/cluster/harness.ts"
import { makeWire } from "../../runtime/cluster/wire.ts"
import { pgbouncer } from "./pgbouncer.ts"
import { proxy } from "./proxy.ts"

const SIGNING_SECRET = `whsec_${Buffer.alloc(32, 7).toString("base64")}`
const [ALICE, BOB] = [3, 4]

/** Each block pays both customers. A fork pays other amounts. */
const paying = (amount: number) => (block: number) => [ALICE, BOB].map((to) => transfer(1, 2, to, amount + block))

/** A primary with a replica, and a ledger of the customers in a list, at first only Alice. The login is no superuser, and uses `SET ROLE`. */
const makeReplicatedLedger = Effect.gen(function* () {
  const primary = yield* postgres
  const admin = (statement: string, server = primary) => Effect.promise(() => server.execute("postgres", statement))
  yield* admin(`create role owner; grant create on schema public to owner;
    create role app login in role owner; alter role app set role owner`)
  const url = primary.url("postgres").replace("//postgres:", "//app:")
  const replica = yield* Effect.acquireRelease(
    Effect.promise(() => primary.replica()),
    (server) => Effect.promise(() => server.close()),
  )
  const chain = new SimulatedChain().mine(5, paying(100))
  const node = yield* simulatedNode(chain)
  const receiver = yield* startReceiver()

  const folder = yield* temporaryFolder
  yield* writeFiles(folder, { secret: SIGNING_SECRET })

  const store = new Map<string, string>()
  const ledger = new Map<string, Match>()
  let read = 0
  const credited = Effect.promise(async () => {
    for (const request of receiver.requests.slice(read)) {
      read++
      for (const change of await receive(request, { secrets: SIGNING_SECRET, store, holds: () => false })) {
        if (change.type === "apply") ledger.set(change.match.id, change.match)
        else if (change.type === "revert") ledger.delete(change.matchId)
        else for (const [id, { cursor }] of ledger) if (isAfter(cursor, change.after)) ledger.delete(id)
      }
    }
    return Array.from(ledger.values(), ({ event }) => `${Number(event.args.to)} ${event.args.value}`).toSorted()
  })

  const config = { chain_id: 1, urls: [node.url], confirmations: 0, start: 1, poll_interval_ms: 50 }
  const selector = { kind: "event", address: [addressOf(1)], event: TRANSFER, args: { to: { list: "customers" } } }
  const resources = {
    lists: [{ id: "customers", values: [addressOf(ALICE)] }],
    networks: [{ id: "net", module: "evm-rpc", config }],
    monitors: [{ id: "deposits", network: "net", selector, sinks: ["ledger"] }],
    sinks: [
      {
        id: "ledger",
        module: "webhook",
        resets: true,
        config: { url: receiver.origin, signing_secrets: [`file:${folder}/secret`] },
      },
    ],
  }

  /** The replica gets all that is committed now, and nothing more. */
  const cutReplica = Effect.gen(function* () {
    const [{ lsn }] = (yield* admin("select pg_current_wal_flush_lsn() as lsn")) as [{ lsn: string }]
    const replayed = admin(`select 1 where pg_last_wal_replay_lsn() >= '${lsn}'`, replica)
    yield* waitFor("the replica has caught up", replayed, ({ length }) => length > 0)
    yield* Effect.promise(() => replica.stop())
  })

  return {
    primary,
    url,
    chain,
    cutReplica,
    failOver: Effect.promise(() => primary.stop().then(() => replica.replace(primary))),
    start: Effect.fnUntraced(function* (database = url, isInCluster = false) {
      const scope = yield* Scope.fork(yield* Effect.scope)
      const cluster = isInCluster
        ? { address: `127.0.0.1:${yield* Effect.promise(freePort)}`, secret: SECRET }
        : undefined
      const options = { storage: layerPostgres({ url: database }), plugins: [evmRpc, webhook], resources, cluster }
      const runtime = yield* Layer.buildWithScope(Blockwatcher.layer(options), scope)
      return { runtime, stop: Scope.close(scope, Exit.void) }
    }),
    /** Waits until the ledger has Alice's payments, Bob's from a block on, and nothing else. */
    settled: Effect.fnUntraced(function* (runtime: Runtime, bobFrom = Infinity) {
      const expected = chain
        .canonicalLogs(1)
        .filter(({ block, log }) => Number(log.topics[2]) === ALICE || block >= bobFrom)
        .map(({ log }) => `${Number(log.topics[2])} ${Number(log.data)}`)
        .toSorted()
      yield* waitFor(`the ledger is ${expected.join()}`, credited, (held) => held.join() === expected.join())
      yield* waitForCheckpoint(runtime, "net", chain.head.number)
    }),
    /** The delivery ids of the resets. */
    resets: () =>
      new Set(
        receiver.requests.flatMap(({ body, headers }) => (body.includes('"reset"') ? [headers["webhook-id"]] : [])),
      ).size,
  }
})

const lossesAt = (runtime: Runtime) =>
  Effect.map(Effect.provideContext(faults, runtime), (all) => all.filter(({ cause }) => cause === "commits_lost"))

const addBob = (runtime: Runtime, since?: Date) =>
  resourcesOf(runtime)
    .changeList("customers", { add: [addressOf(BOB)], ...(since && { since }) })
    .pipe(Effect.retry({ while: (error) => error._tag === "StorageError" }))

it.live.each(["directly", "through PgBouncer"])(
  "a promoted replica that lacks three blocks and a change of a list is treated as a restore, %s",
  (way) =>
    Effect.gen(function* () {
      const { chain, cutReplica, failOver, primary, resets, settled, start, url } = yield* makeReplicatedLedger
      const pooled = pgbouncer(primary, ["pool_mode = session", "server_login_retry = 1"])
      const { runtime } = yield* start(way === "directly" ? url : yield* pooled)
      yield* settled(runtime)
      const feed = yield* Context.get(runtime, Feed).open({ kinds: ["MatchEmitted"], after: "0" })
      const subscriber = yield* Effect.forkScoped(Effect.flip(Stream.runDrain(feed)))
      yield* cutReplica
      const cutAt = Date.now()
      yield* addBob(runtime)
      chain.mine(3, paying(100))
      yield* settled(runtime, 6)

      yield* Effect.promise(() => primary.stop())
      chain.reorg(2, { length: 3, logs: paying(200) })
      yield* failOver
      yield* settled(runtime)
      assert.strictEqual(resets(), 1)
      const stale = yield* Fiber.join(subscriber)
      assert.deepStrictEqual(stale._tag === "StalePosition" && stale.resets?.map(({ after }) => after), [endOf(5)])
      const [fault, ...others] = yield* lossesAt(runtime)
      assert.deepStrictEqual([fault?.severity, others], ["critical", []])
      assert.match(fault!.text, /definitions and lists/)
      const since = Date.parse(/\d{4}-\S+Z/.exec(fault!.text)![0])
      assert.isTrue(since <= cutAt && since > cutAt - 600_000)

      yield* addBob(runtime, new Date(0))
      yield* settled(runtime, 1)
    }),
)

it.live("lost definitions alone are noticed and dropped, and the fault ends when it says", () =>
  Effect.gen(function* () {
    const { chain, cutReplica, failOver, primary, settled, start } = yield* makeReplicatedLedger
    const { runtime } = yield* start()
    const resources = resourcesOf(runtime)
    yield* settled(runtime)
    yield* resources.pauseNetwork("net")
    yield* waitFor("it is paused", networkNow(runtime, "net"), ({ state }) => state === "PAUSED")
    yield* cutReplica
    yield* addBob(runtime)
    yield* resources.putNetwork({ id: "lost", module: "evm-rpc", config: { chain_id: 1, url: "http://127.0.0.1:1" } })
    yield* failOver
    const [fault] = yield* waitFor("it is a fault", lossesAt(runtime), ({ length }) => length > 0)
    assert.closeTo(Date.parse(/ends at (\S+)/.exec(fault!.text)![1]!), Date.now() + 86_400_000, 600_000)
    const networks = Effect.orElseSucceed(resources.networks, () => [])
    yield* waitFor("the lost network is gone", networks, (all) => all.map(({ id }) => id).join() === "net")
    yield* Effect.retry(resources.resumeNetwork("net"), { while: ({ _tag }) => _tag !== "NotFound" })
    chain.mine(1, paying(100))
    yield* settled(runtime)
    const aDayLater = "update counters set value = value - 86400000 where name = 'commits lost shown until'"
    yield* Effect.promise(() => primary.execute("postgres", aDayLater))
    yield* waitFor("the fault has ended", lossesAt(runtime), ({ length }) => length === 0)
  }),
)

it.live("a payout whose record alone was lost is parked, and not made again", () =>
  Effect.gen(function* () {
    const { cutReplica, failOver, primary, url } = yield* makeReplicatedLedger
    const Withdrawal = EventType.make({ name: "withdrawal", version: 1, schema: Schema.Null })
    const [isRunning, mayPay] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    let payouts = 0
    const call = () => Effect.sync(() => ++payouts)
    const pay = Provider.operation({
      name: "pay",
      repeat: "never",
      input: Schema.Null,
      output: Schema.Int,
      refusal: Schema.Never,
      call,
    })
    const action = Action.make({
      name: "pay",
      on: Withdrawal,
      calls: { pay },
      run: ({ calls }) => isRunning.open.pipe(Effect.andThen(mayPay.await), Effect.andThen(calls.pay(null))),
    })
    const layer = Blockwatcher.layer({ storage: layerPostgres({ url }), plugins: [], actions: [action] })
    const actions = Context.get(yield* Layer.build(layer), Actions)
    const until = (state: "succeeded" | "parked") =>
      waitFor(
        state,
        Effect.option(actions.list({ state })),
        (page) => page._tag === "Some" && page.value.deliveries.length > 0,
      )
    yield* actions.emit(Withdrawal, null)
    yield* isRunning.await
    yield* cutReplica
    yield* mayPay.open
    yield* until("succeeded")
    yield* failOver
    yield* Effect.promise(() =>
      primary.execute("postgres", "update blockwatcher_action_deliveries set lease_until = 0"),
    )
    yield* until("parked")
    assert.strictEqual(payouts, 1)
  }),
)

it.live("a lost rollback is repeated, and the fault outlasts a restart", () =>
  Effect.gen(function* () {
    const { chain, cutReplica, failOver, settled, start } = yield* makeReplicatedLedger
    const { runtime, stop } = yield* start()
    yield* settled(runtime)
    yield* cutReplica
    const first = chain.reorg(2, { length: 3, logs: paying(200) })
    yield* settled(runtime)
    yield* resourcesOf(runtime).pauseNetwork("net")
    // The replica knows only this fork, and not that it was retracted.
    chain.restore(first)
    chain.mine(2, paying(100))
    yield* failOver
    yield* settled(runtime)
    yield* stop
    assert.lengthOf(yield* lossesAt((yield* start()).runtime), 1)
  }),
)

it.live("a lost answer, a restart of PostgreSQL and a failover that lost nothing cause no reset", () =>
  Effect.gen(function* () {
    const { chain, cutReplica, failOver, primary, resets, settled, start, url } = yield* makeReplicatedLedger
    const between = yield* proxy(url)
    const { runtime } = yield* start(between.url)
    const goesOn = Effect.suspend(() => (chain.mine(1, paying(100)), settled(runtime)))
    for (const cut of ["before", "after"] as const) {
      yield* goesOn
      between.cutNextCommit(cut, "FOR UPDATE")
      yield* goesOn
    }
    yield* Effect.promise(() => primary.stop().then(() => primary.resume()))
    yield* goesOn
    // From here on, only the lease is renewed.
    yield* resourcesOf(runtime).pauseNetwork("net")
    yield* waitFor("it is paused", networkNow(runtime, "net"), ({ state }) => state === "PAUSED")
    yield* cutReplica
    yield* failOver
    yield* Effect.retry(resourcesOf(runtime).resumeNetwork("net"), { while: (error) => error._tag === "StorageError" })
    yield* goesOn
    assert.deepStrictEqual([resets(), yield* lossesAt(runtime)], [0, []])
  }),
)

it.live("a cluster starts one generation, and all its servers forget the lost changes", () =>
  Effect.gen(function* () {
    const { chain, cutReplica, failOver, resets, settled, start, url } = yield* makeReplicatedLedger
    const servers = [yield* start(url, true), yield* start(url, true)]
    const [first, second] = servers.map(({ runtime }) => runtime) as [Runtime, Runtime]
    yield* settled(first)
    yield* cutReplica
    yield* addBob(second)
    yield* resourcesOf(second).putList({ id: "lost", values: [] })
    chain.mine(3, paying(100))
    yield* settled(first, 6)
    yield* failOver
    yield* settled(first)
    for (const runtime of [first, second]) {
      const lists = Effect.orElseSucceed(resourcesOf(runtime).lists, () => [])
      yield* waitFor("only Alice is listed", lists, (all) => all.map(({ count }) => count).join() === "1")
      assert.lengthOf(yield* lossesAt(runtime), 1)
    }
    yield* servers[0]!.stop
    chain.mine(1, paying(100))
    yield* settled(second)
    assert.strictEqual(resets(), 1)
  }),
)

it.live("a server that returns late also undoes what the lost commits delivered, although another has read on", () =>
  Effect.gen(function* () {
    const { chain, cutReplica, failOver, primary, settled, start, url } = yield* makeReplicatedLedger
    const wire = yield* makeWire(() => primary.port)
    const late = yield* start(url.replace(`:${primary.port}/`, `:${wire.port}/`))
    yield* settled(late.runtime)
    yield* cutReplica
    chain.mine(3, paying(100))
    yield* settled(late.runtime)
    wire.set("reset")
    chain.reorg(3, { length: 4, logs: paying(200) })
    yield* failOver
    yield* Effect.promise(() => primary.execute("postgres", "update pipelines set lease_until = 0"))
    const { runtime } = yield* start()
    yield* waitForCheckpoint(runtime, "net", chain.head.number)
    wire.set("open")
    yield* settled(runtime)
  }),
)

it.live("the manual's commands repair a failover that no server lived through", () =>
  Effect.gen(function* () {
    const { chain, cutReplica, failOver, settled, start, url } = yield* makeReplicatedLedger
    const { runtime, stop } = yield* start()
    yield* settled(runtime)
    yield* cutReplica
    chain.mine(3, paying(100))
    yield* settled(runtime)
    yield* stop
    chain.reorg(3, { length: 4, logs: paying(200) })
    yield* failOver
    const { code } = codeBlocks("sh").find((block) => block.code.includes("failover.backup"))!
    const cwd = yield* temporaryFolder
    for (const line of code.trim().split("\n")) {
      const command = yield* launchNode([BIN, ...line.split(" ").slice(1)], {
        cwd,
        env: { BLOCKWATCHER_DATABASE_URL: url },
      })
      assert.strictEqual(yield* command.ended, 0, command.output.stderr)
    }
    yield* settled((yield* start()).runtime)
  }),
)
