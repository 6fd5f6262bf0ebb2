/* A ledger behind a webhook gets its payments once it is back, without an operator and without a safe option. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Layer, Scope } from "effect"
import { Blockwatcher, endOf, faults, Transient } from "../../../../core/index.ts"
import { SinkPlugin } from "../../../../core/plugin/index.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer as tokenTransfer } from "../../../../server/devnet/simulated/transfer.ts"
import { lettersIn, lettersOf, waitForLetters } from "../../../support/dead-letters.ts"
import { freePort } from "../../../support/free-port.ts"
import { releaseNetworks, releaseNewDatabase } from "../../../support/hold.ts"
import { fast } from "../../../support/host-sinks.ts"
import { waitForEnd, waitForNetwork } from "../../../support/network.ts"
import { type Answer, respond, startReceiver } from "../../../support/receiver.ts"
import { resourcesOf } from "../../../support/runtime.ts"
import { allTransfers, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { SECRET } from "../../runtime/cluster/harness.ts"
import { backUp, newPath, onNewPostgres, onSqlite } from "../../storage/backup/databases.ts"

const DATABASES = { SQLite: Effect.map(newPath, onSqlite), PostgreSQL: onNewPostgres }

const alarm = (value: number) => ({ name: "Alarm", value: BigInt(value) })

/** A source whose transfers are payments, and whose alarms are not. */
const sourceOf = (feed: ScriptedFeed): ReturnType<typeof scriptedSource> => {
  const source = scriptedSource(feed)
  const payments = (name: string) => (name === "Transfer" ? { paymentId: "block.hash" } : {})
  return { ...source, describe: (selector) => ({ ...source.describe(selector), ...payments(selector.name) }) }
}

/** A webhook's receiver that books what it accepts. It sees each request as `+100` for a match or `-100` for its retraction. */
const startLedger = Effect.gen(function* () {
  const receiver = yield* startReceiver()
  const values = new Map<string, number>()
  const credits = new Map<string, number>()
  const ledger = {
    url: receiver.origin,
    requests: [] as Array<string>,
    answer: (_request: string): number | Answer => 200,
    balance: () => credits.values().reduce((sum, value) => sum + value, 0),
    waitForBalance: (balance: number) =>
      waitFor(`the balance is ${balance}`, Effect.sync(ledger.balance), (now) => now === balance, 60_000),
    count: (request: string) => ledger.requests.filter((one) => one === request).length,
  }
  receiver.always(({ body }) => {
    const { type, id, match_id, event } = JSON.parse(body.toString())
    if (type === "match") values.set(id, Number(event.args.value))
    const request = type === "match" ? `+${values.get(id)}` : `-${values.get(match_id)}`
    ledger.requests.push(request)
    const answer = ledger.answer(request)
    if (answer === 200 && type === "match") credits.set(id, values.get(id)!)
    if (answer === 200 && type === "retracted") credits.delete(match_id)
    return typeof answer === "number" ? respond(answer) : answer
  })
  return ledger
})

interface Setup {
  readonly on?: keyof typeof DATABASES
  readonly sink?: object
  readonly plugins?: ReadonlyArray<SinkPlugin>
  readonly isCluster?: boolean
}

/** The monitors `all` (payments) and `alarms` send to the ledger. Its retries are quick, which only shortens the tests. */
const setUp = Effect.fnUntraced(function* ({ on = "SQLite", sink = {}, plugins = [], isCluster = false }: Setup = {}) {
  const database = yield* DATABASES[on]
  const feed = new ScriptedFeed()
  const ledger = yield* startLedger
  const resources = {
    networks: [{ id: "test", module: "scripted", config: {} }],
    sinks: [{ id: "ledger", module: "webhook", config: { url: ledger.url }, retry: fast, ...sink }],
    monitors: [allTransfers(["ledger"]), allTransfers(["ledger"], { id: "alarms", selector: { name: "Alarm" } })],
  }
  const start = Effect.gen(function* () {
    const scope = yield* Scope.fork(yield* Effect.scope)
    const storage = Layer.fresh(database.storage)
    const cluster = isCluster ? { address: `127.0.0.1:${yield* Effect.promise(freePort)}`, secret: SECRET } : undefined
    const layer = Blockwatcher.layer({ storage, plugins: [sourceOf(feed), webhook, ...plugins], resources, cluster })
    const runtime = yield* Layer.buildWithScope(layer, scope)
    /** Lets a new payment fail once, and waits until it is sent again. Earlier dead letters have had their turn by then. */
    const afterRound = Effect.fnUntraced(function* (value: number) {
      const request = `+${value}`
      ledger.answer = (one) => (one === request && ledger.count(request) === 1 ? 404 : 200)
      feed.append([transfer(value)])
      yield* waitUntil("the payment is sent again", () => ledger.count(request) === 2, 60_000)
    })
    const stop = Scope.close(scope, Exit.void)
    return { runtime, resources: resourcesOf(runtime), letters: lettersIn(runtime), afterRound, stop }
  })
  return { database, feed, ledger, start, ...(yield* start) }
})

const ALICE = 3
const TO_BOB = tokenTransfer(1, 2, 4, 1)

const toClosedAccounts = (count: number) =>
  Array.from({ length: count }, (_, i) => tokenTransfer(1, 2, 100 + i, 100 + i))

/** A chain whose first block has these payments. Unlike the scripted source, it tells who was paid. */
const setUpChain = Effect.fnUntraced(function* (payments: ReadonlyArray<typeof TO_BOB>, retry?: object) {
  const chain = new SimulatedChain().mine(1, payments)
  const { url } = yield* simulatedNode(chain)
  const config = { chain_id: chain.chainId, url, confirmations: 0, start: 1, poll_interval_ms: 100 }
  const selector = { kind: "event", address: addressOf(1), event: TRANSFER, include: ["payment"] }
  const ledger = yield* startLedger
  const resources = {
    networks: [{ id: "test", module: "evm-rpc", config }],
    sinks: [{ id: "ledger", module: "webhook", confirmations: 0, config: { url: ledger.url }, retry }],
    monitors: [allTransfers(["ledger"], { selector })],
  }
  const { storage } = yield* DATABASES.SQLite
  const layer = Blockwatcher.layer({ storage: Layer.fresh(storage), plugins: [evmRpc, webhook], resources })
  let isNew = true
  const start = Effect.tap(Layer.build(layer), (runtime) => {
    const release = isNew ? releaseNewDatabase(runtime) : Effect.void
    isNew = false
    return release
  })
  return { chain, ledger, start }
})

/**
 * Lets all payments fail with a status, and returns the growing list of the times at which they are sent again. The
 * runtime restarts in between, because on a busy machine a round could begin before the last delivery has failed.
 */
const timesOfReplays = Effect.fnUntraced(function* (
  { ledger, start }: Omit<Effect.Success<ReturnType<typeof setUpChain>>, "chain">,
  payments: number,
  status: number,
) {
  ledger.answer = () => status
  yield* Effect.scoped(Effect.flatMap(start, (runtime) => waitForLetters(runtime, payments)))
  const times: Array<number> = []
  ledger.answer = () => {
    times.push(Date.now())
    return status
  }
  yield* start
  return times
})

describeEachDatabase("a payment's dead letter on %s", (on) => {
  it.live("is sent again after used-up retries, 401, 403, 404 or 405, and also after a restart", () =>
    Effect.gen(function* () {
      const { feed, ledger, runtime, stop, start } = yield* setUp({ on })
      const statuses = [503, 429, 401, 403, 404, 405]
      ledger.answer = Number
      feed.append(...statuses.map((status) => [transfer(status)]))
      yield* waitForLetters(runtime, statuses.length)
      yield* stop
      ledger.answer = () => 200
      const restarted = yield* start
      yield* ledger.waitForBalance(statuses.reduce((sum, value) => sum + value))
      yield* waitForLetters(restarted.runtime, 0)
    }),
  )

  it.live("is sent again if it is a refused retraction", () =>
    Effect.gen(function* () {
      const { feed, ledger, runtime } = yield* setUp({ on, sink: { buffer: "DURABLE" } })
      feed.append([transfer(100)])
      yield* ledger.waitForBalance(100)
      ledger.answer = () => (ledger.count("-100") === 1 ? 404 : 200)
      feed.fork(0, "other", [])
      yield* ledger.waitForBalance(0)
      yield* waitForLetters(runtime, 0)
    }),
  )

  it.live("stays after 400 or 422, a discard or a reorg, and so does that of an alarm", () =>
    Effect.gen(function* () {
      const { feed, ledger, runtime, letters, afterRound } = yield* setUp({ on })
      // The payment of 5 is refused for good only when it is sent again.
      const statuses: Record<string, number> = { "+400": 400, "+422": 422, "+5": 422 }
      ledger.answer = (request) => (request === "+5" && ledger.count("+5") === 1 ? 404 : (statuses[request] ?? 404))
      feed.append([transfer(5)], [transfer(400)], [transfer(422)], [transfer(10)], [alarm(20)], [transfer(30)])
      yield* waitForLetters(runtime, 6)
      yield* letters.discard((yield* lettersOf(runtime))[3]!.id)
      feed.fork(5, "other", [])
      yield* waitForLetters(runtime, 6)
      yield* waitUntil("it is refused for good", () => ledger.count("+5") === 2, 60_000)
      yield* afterRound(1)
      assert.strictEqual(ledger.balance(), 1)
    }),
  )

  it.live.each(["an upgrade", "a restore"])("is left to the operator after %s, even if a replay then fails", (event) =>
    Effect.gen(function* () {
      const { database, feed, ledger, runtime, stop, start } = yield* setUp({ on })
      ledger.answer = () => 503
      feed.append([transfer(100)])
      yield* waitForLetters(runtime, 1)
      yield* stop
      if (event === "an upgrade") yield* database.makeOld("0028-unconfirmed")
      else yield* restore(database, yield* backUp(database), "new-generation")
      const next = yield* start
      if (event === "a restore") yield* releaseNetworks(next.runtime)
      const [letter] = yield* lettersOf(next.runtime)
      assert.isFalse((yield* next.letters.replay(letter!.id)).delivered)
      yield* next.afterRound(1)
      assert.strictEqual(ledger.balance(), 1)
    }),
  )

  it.live("is still sent again after a restore that keeps the current deliveries", () =>
    Effect.gen(function* () {
      const { database, feed, ledger, runtime, stop, start } = yield* setUp({ on })
      feed.append([])
      yield* waitForEnd(runtime, 1)
      const backup = yield* backUp(database)
      ledger.answer = () => 404
      feed.append([transfer(100)])
      yield* waitForLetters(runtime, 1)
      yield* stop
      yield* restore(database, backup, "auto")
      const next = yield* start
      yield* next.afterRound(1)
      assert.strictEqual(ledger.balance(), 101)
    }),
  )

  it.live("has a fault that asks for a replay only if it is not sent again", () =>
    Effect.gen(function* () {
      const { feed, ledger, runtime } = yield* setUp({ on })
      ledger.answer = Number
      feed.append([transfer(404)], [transfer(422)])
      yield* waitForLetters(runtime, 2)
      const found = (yield* Effect.provide(faults, runtime)).filter(({ cause }) => cause === "dead_letters")
      const remedyOf = (status: number) => found.find(({ text }) => text.includes(`HTTP ${status}`))!.remedy
      assert.include(remedyOf(404), "automatically")
      assert.include(remedyOf(422), "dead-letters replay")
    }),
  )
})

describe.concurrent("a payment that is sent again", () => {
  it.live("costs a receiver that is down one request in each round", () =>
    Effect.gen(function* () {
      const { feed, ledger } = yield* setUp()
      const repeatedAt: Array<number> = []
      ledger.answer = (request) => {
        if (ledger.count(request) > 1) repeatedAt.push(Date.now())
        return repeatedAt.length < 2 ? 404 : 200
      }
      feed.append(...[1, 2, 4, 8].map((value) => [transfer(value)]))
      yield* ledger.waitForBalance(15)
      assert.isAtLeast(repeatedAt[1]! - repeatedAt[0]!, 1_000)
    }),
  )

  it.live("does not delay Bob if the receiver always answers 404 for Alice", () =>
    Effect.gen(function* () {
      const { feed, ledger } = yield* setUp()
      ledger.answer = (request) => (request === "+100" || (request === "+2" && ledger.count("+2") === 1) ? 404 : 200)
      feed.append([transfer(100)], [transfer(1)], [transfer(2)])
      yield* ledger.waitForBalance(3)
    }),
  )

  it.live("waits for one of Alice's refused payments at most, however many she has", () =>
    Effect.gen(function* () {
      const ofAlice = [10, 20, 30].map((value) => tokenTransfer(1, 2, ALICE, value))
      const { ledger, start } = yield* setUpChain([...ofAlice, TO_BOB])
      ledger.answer = (request) => (request === "+1" && ledger.count("+1") > 1 ? 200 : 404)
      yield* start
      yield* ledger.waitForBalance(1)
      assert.deepStrictEqual(ledger.requests.slice(4, 6), ["+10", "+1"])
    }),
  )

  it.live("reaches Bob in the first round, behind 1,000 closed accounts and after a restart", () =>
    Effect.gen(function* () {
      const { ledger, start } = yield* setUpChain([...toClosedAccounts(1_000), TO_BOB])
      ledger.answer = () => 404
      yield* Effect.scoped(Effect.flatMap(start, (runtime) => waitForLetters(runtime, 1_001)))
      ledger.requests.length = 0
      ledger.answer = (request) => (request === "+1" ? 200 : 404)
      yield* start
      yield* ledger.waitForBalance(1)
      assert.strictEqual(ledger.requests.indexOf("+1"), 1)
    }),
  )

  it.live("asks about closed accounts less and less often", () =>
    Effect.gen(function* () {
      const { ledger, start } = yield* setUpChain(toClosedAccounts(40))
      const times = yield* timesOfReplays({ ledger, start }, 40, 404)
      // The first round asks about each, and the second round about one.
      yield* waitUntil("the third round has begun", () => times.length >= 42, 60_000)
      assert.isAtLeast(times[41]! - times[40]!, 1_000)
    }),
  )

  it.live("reaches Bob behind accounts that always get a 500, once the receiver has accepted another payment", () =>
    Effect.gen(function* () {
      const { ledger, chain, start } = yield* setUpChain([...toClosedAccounts(40), TO_BOB], { maxAttempts: 1 })
      ledger.answer = (request) => (request === "+2" || (request === "+1" && ledger.count("+1") > 1) ? 200 : 500)
      yield* start
      yield* waitUntil("the first round has failed", () => ledger.requests.length > 41, 60_000)
      chain.mine(1, [tokenTransfer(1, 2, ALICE, 2)])
      yield* ledger.waitForBalance(3)
    }),
  )

  it.live.each([503, 401])("costs a receiver that answers %s one request in each round, however many wait", (status) =>
    Effect.gen(function* () {
      const { ledger, start } = yield* setUpChain(toClosedAccounts(5), { maxAttempts: 1 })
      const times = yield* timesOfReplays({ ledger, start }, 5, status)
      yield* waitUntil("the second round has begun", () => times.length >= 2, 60_000)
      assert.isAtLeast(times[1]! - times[0]!, 1_000)
    }),
  )

  it.live(
    "is sent by the next owner in a cluster, unless any server has discarded it",
    () =>
      Effect.gen(function* () {
        const { feed, ledger, runtime, stop, start } = yield* setUp({ on: "PostgreSQL", isCluster: true })
        ledger.answer = () => 404
        feed.append([transfer(10)], [transfer(100)])
        yield* waitForLetters(runtime, 2)
        const other = yield* start
        const [first] = yield* lettersOf(other.runtime)
        yield* Effect.retry(Effect.delay(other.letters.discard(first!.id), 50), { times: 200 })
        yield* stop
        ledger.answer = () => 200
        yield* waitForLetters(other.runtime, 0)
        assert.strictEqual(ledger.balance(), 100)
      }),
    { tags: ["PostgreSQL"] },
  )

  it.live("is not sent after its monitor was deleted, even if that is created again", () =>
    Effect.gen(function* () {
      const { feed, ledger, runtime, resources, afterRound } = yield* setUp()
      ledger.answer = () => 404
      feed.append([transfer(100)])
      yield* waitForLetters(runtime, 1)
      yield* resources.deleteMonitor("all", { discard: true })
      yield* resources.putMonitor(allTransfers(["ledger"]))
      yield* afterRound(1)
      assert.strictEqual(ledger.balance(), 1)
    }),
  )

  it.live("waits for room in the throttle", () =>
    Effect.gen(function* () {
      const { feed, ledger } = yield* setUp({ sink: { throttle: { maxDeliveries: 2, windowMs: 2_000 } } })
      const start = Date.now()
      feed.append(...[1, 2, 4, 8, 16].map((value) => [transfer(value)]))
      yield* ledger.waitForBalance(31)
      assert.isAtLeast(Date.now() - start, 2 * 2_000, "five payments need three windows")
    }),
  )

  it.live.each(["an operator", "a 410"])("follows the resuming of a sink that %s has paused", (by) =>
    Effect.gen(function* () {
      const { feed, ledger, runtime, resources } = yield* setUp()
      feed.append([transfer(100)])
      yield* waitForEnd(runtime, 1)
      if (by === "an operator") yield* resources.pauseSink("ledger")
      else ledger.answer = () => 410
      feed.fork(0, "other", [transfer(1)], [transfer(2)])
      yield* waitForLetters(runtime, 3)
      ledger.answer = () => 200
      yield* resources.resumeSink("ledger")
      yield* ledger.waitForBalance(3)
    }),
  )

  it.live("is retracted if a pause cut its delivery short, and a reorg then dropped it", () =>
    Effect.gen(function* () {
      const { feed, ledger, runtime, resources } = yield* setUp()
      ledger.answer = (request) => (request === "+100" ? { kind: "hang" } : 200)
      feed.append([transfer(100)])
      yield* waitUntil("it is on its way", () => ledger.count("+100") === 1)
      yield* resources.pauseSink("ledger")
      feed.fork(0, "other", [transfer(1)], [transfer(2)])
      yield* waitForLetters(runtime, 4)
      yield* resources.resumeSink("ledger")
      yield* ledger.waitForBalance(3)
      yield* waitUntil("it is retracted", () => ledger.count("-100") === 1, 60_000)
      assert.strictEqual(ledger.count("+100"), 1)
    }),
  )

  it.live("waits while its monitor is disabled or its network is paused, unlike a retraction", () =>
    Effect.gen(function* () {
      const { feed, ledger, runtime, resources } = yield* setUp()
      feed.append([], [transfer(100)], [transfer(10)], [transfer(20)])
      ledger.answer = (request) => (request === "+10" || request === "+20" ? 200 : 404)
      yield* ledger.waitForBalance(30)
      feed.fork(2, "other", [], [])
      yield* waitForLetters(runtime, 3)

      yield* resources.putMonitor(allTransfers(["ledger"], { enabled: false }))
      ledger.answer = (request) => (request === "-20" ? 404 : 200)
      yield* ledger.waitForBalance(20)
      const refusals = ledger.count("-20")
      yield* waitUntil("another round has come", () => ledger.count("-20") > refusals, 60_000)
      assert.strictEqual(ledger.balance(), 20)

      yield* resources.pauseNetwork("test")
      yield* waitForNetwork(runtime, "it is paused", ({ state }) => state === "PAUSED")
      yield* resources.putMonitor(allTransfers(["ledger"]))
      ledger.answer = () => 200
      yield* ledger.waitForBalance(0)
      yield* waitForLetters(runtime, 1)

      yield* resources.resumeNetwork("test")
      yield* ledger.waitForBalance(100)
    }),
  )

  it.live("never goes to a chat", () =>
    Effect.gen(function* () {
      const posted: Array<string> = []
      const plugin = SinkPlugin.make({
        ...webhook,
        name: "chat",
        destination: true,
        make: () =>
          Effect.succeed({
            timeoutMs: 1_000,
            deliver: (_, { id }) => (posted.push(id), new Transient({ reason: "down" })),
          }),
      })
      const { ledger, runtime, resources, afterRound } = yield* setUp({ plugins: [plugin] })
      yield* resources.putSink({
        id: "chat",
        module: "chat",
        config: { url: ledger.url },
        buffer: "MEMORY",
        retry: fast,
      })
      yield* resources.putMonitor(allTransfers(["ledger", "chat"]))
      yield* afterRound(1)
      yield* afterRound(2)
      yield* waitForLetters(runtime, 2)
      assert.lengthOf(posted, 2 * fast.maxAttempts)
    }),
  )

  it.live("can be discarded during an attempt", () =>
    Effect.gen(function* () {
      const { feed, ledger, letters, afterRound } = yield* setUp()
      ledger.answer = () => (ledger.requests.length === 1 ? 404 : respond(404, { afterMs: 500 }))
      feed.append([transfer(100)])
      yield* waitUntil("it is sent again", () => ledger.count("+100") === 2, 60_000)
      assert.strictEqual(yield* letters.discardAll({ sink: "ledger" }), 1)
      yield* afterRound(1)
      assert.strictEqual(ledger.balance(), 1)
    }),
  )
})

describe.concurrent("a payment's refused retraction", () => {
  it.live("holds up no deposit or alarm of a DURABLE sink, even if it later fails with 503", () =>
    Effect.gen(function* () {
      const { feed, ledger } = yield* setUp({ sink: { buffer: "DURABLE" } })
      feed.append([transfer(100)], [transfer(200)])
      yield* ledger.waitForBalance(300)
      ledger.answer = (request) => (request.startsWith("+") ? 200 : ledger.count(request) === 1 ? 404 : 503)
      feed.fork(1, "other", [transfer(1)], [alarm(2)])
      yield* ledger.waitForBalance(303)
      yield* waitUntil("it is sent again", () => ledger.count("-200") >= 2, 60_000)
      // Another dead retraction makes the sink look for those that must go first.
      feed.fork(2, "third", [transfer(4)], [alarm(8)])
      yield* ledger.waitForBalance(315)
    }),
  )

  it.live("is not delayed by 40 others that are always refused", () =>
    Effect.gen(function* () {
      const { feed, ledger } = yield* setUp()
      feed.append([transfer(1000)], [...Array.from({ length: 40 }, () => transfer(1)), transfer(100), transfer(1)])
      yield* ledger.waitForBalance(1141)
      ledger.answer = (request) => (request === "-1" || ledger.count(request) === 1 ? 404 : 200)
      feed.fork(1, "other", [], [])
      yield* ledger.waitForBalance(1041)
    }),
  )

  it.live("is not sent after a later life of its match", () =>
    Effect.gen(function* () {
      const { feed, ledger, runtime, resources, afterRound } = yield* setUp()
      feed.append([], [transfer(100)])
      yield* waitForEnd(runtime, 2)
      ledger.answer = (request) => (request === "-100" ? 404 : 200)
      yield* resources.rewindNetwork("test", endOf(1))
      yield* waitUntil("the match has returned", () => ledger.count("+100") === 2, 60_000)
      yield* afterRound(1)
      assert.strictEqual(ledger.balance(), 101)
    }),
  )

  it.live("is not overtaken by a later life of its match while it is on its way", () =>
    Effect.gen(function* () {
      const { feed, ledger, runtime, resources } = yield* setUp()
      feed.append([], [transfer(100)])
      yield* waitForEnd(runtime, 2)
      yield* resources.pauseNetwork("test")
      let answeredAt = Infinity
      let returnedAt = 0
      ledger.answer = (request) => {
        if (request === "+100") {
          returnedAt = Date.now()
          return 200
        }
        if (ledger.count("-100") === 1) return 404
        answeredAt = Date.now() + 1_000
        return respond(200, { afterMs: 1_000 })
      }
      yield* resources.rewindNetwork("test", endOf(1))
      yield* waitUntil("it is sent again", () => ledger.count("-100") === 2, 60_000)
      yield* resources.resumeNetwork("test")
      yield* waitUntil("the match has returned", () => ledger.count("+100") === 2, 60_000)
      yield* waitForLetters(runtime, 0)
      assert.isAtLeast(returnedAt, answeredAt - 5)
    }),
  )
})
