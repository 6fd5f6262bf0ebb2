import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Latch, Layer, Schema } from "effect"
import { layerPostgres, Storage, Transient } from "../../../../core/index.ts"
import { ServerCount, SinkPlugin } from "../../../../core/plugin/index.ts"
import { HeldLease, instant } from "../../../../core/flow/ownership/held-lease.ts"
import { allFaults } from "../../../../core/services/health/faults/faults.ts"
import { ThisProcessOnly } from "../../../../core/services/health/health.ts"
import { isForeign } from "../../../../core/storage/backup/tables.ts"
import { lockPresence, revokeIfAbsent } from "../../../../core/storage/cluster/leases.ts"
import { makeHolder } from "../../../../core/storage/holder.ts"
import { drawRounds, playRounds } from "../../../simulation/cluster/rounds.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { FAR_FUTURE } from "../../../support/routing.ts"
import { startRuntime } from "../../../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { choices, isSoak, seed } from "../../../support/seed.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { makeHarness, SECRET, type TestServer } from "./harness.ts"

const postgres = postgresServer()

const refusal = <A>(request: Effect.Effect<A, Error>) => Effect.map(Effect.flip(request), ({ message }) => message)

/** A stall of the machine makes servers doubt their database session for a moment. */
const patiently = <A, E>(request: Effect.Effect<A, E>) => Effect.retry(Effect.delay(request, 20), { times: 100 })

const lists = (server: TestServer, expected: ReadonlyArray<TestServer>) =>
  waitUntil(
    "it lists the servers with their networks",
    Effect.map(Effect.orDie(server.cluster.servers), (servers) => {
      const wanted = expected.map(({ address, owned }) => `${address} ${owned()}`).toSorted()
      return servers.map(({ address, networks }) => `${address} ${networks}`).join() === wanted.join()
    }),
  )

describe.concurrent("a cluster", () => {
  it.live("tells sinks how many servers there are, and shows on each that a sink is blocked on one", () =>
    Effect.gen(function* () {
      const { start, feed, mine, spreadOver } = yield* makeHarness(postgres.server, 2)
      const counts: Array<() => number> = []
      const blocked = SinkPlugin.make({
        name: "blocked",
        config: Schema.Struct({}),
        make: () =>
          Effect.map(ServerCount, (count) => {
            counts.push(count)
            return { timeoutMs: 1_000, deliver: () => new Transient({ reason: "wrong token", blocked: true }) }
          }),
      })
      const plugins = [scriptedSource(feed), blocked]
      const [a, b] = [yield* start({ plugins }), yield* start({ plugins })]
      yield* spreadOver(a, b)
      const retry = { initialBackoffMs: 5, maxBackoffMs: 20 }
      yield* a.resources.putSink({ id: "chat", module: "blocked", config: {}, buffer: "DURABLE", retry })
      yield* a.resources.putMonitor({
        id: "m",
        network: b.owned()[0]!,
        selector: { name: "Transfer" },
        sinks: ["chat"],
      })
      mine(3)
      const error = Effect.map(Effect.orDie(a.resources.sinks), (all) => all.find(({ id }) => id === "chat")!.error)
      yield* waitFor("a shows it", error, (shown) => shown === `on server ${b.address}: wrong token`)
      yield* waitUntil("both count two", () => counts.every((count) => count() === 2))
      assert.deepStrictEqual(
        b.log.filter((line) => line.includes("wrong token")),
        ["sink chat cannot deliver: wrong token"],
      )
      const network = b.owned()[0]!
      yield* a.resources.putSink({
        id: "hook",
        module: "blocked",
        config: {},
        retry: { initialBackoffMs: 60_000, maxBackoffMs: 60_000 },
      })
      yield* a.resources.putMonitor({ id: "unrouted", network, selector: { name: "Transfer" } })
      yield* a.resources.putMonitor({ id: "holds", network, selector: { name: "Transfer" }, sinks: ["hook"] })
      mine(3)
      const { faults } = yield* waitFor(
        "a has the codes of b",
        Effect.provideContext(allFaults, a.runtime),
        (all) => all.isComplete && all.faults.some(({ sink }) => sink === "hook"),
      )
      assert.containSubset(faults, [
        { resource: "chat", cause: "sink_blocked" },
        { resource: network, cause: "network_held" },
        { resource: "unrouted", cause: "monitor_warning", network },
      ])
      yield* b.stop
      yield* waitUntil("one is left", () => counts[0]!() === 1)
    }),
  )

  it.live("has a route or silence in effect on every server when its change returns", () =>
    Effect.gen(function* () {
      const { start, mine, spreadOver, delivered } = yield* makeHarness(postgres.server, 2)
      const [a, b] = [yield* start(), yield* start()]
      yield* spreadOver(a, b)
      for (const id of ["net-0", "net-1"])
        yield* a.resources.putMonitor({ id, network: id, selector: { name: "Transfer" } })
      const route = yield* a.resources.putRoute({ id: "all", match: {}, sinks: ["receiver"] })
      const silence = yield* b.resources.putSilence({ id: "quiet", match: {}, until: FAR_FUTURE })
      assert.deepStrictEqual([yield* b.resources.routes, yield* a.resources.silences], [[route], [silence]])
      mine(3)
      yield* delivered
      yield* b.resources.deleteRoute("all")
      yield* a.resources.deleteSilence("quiet")
      for (const { warning } of yield* a.resources.monitors) assert.include(warning, "it reaches no sink")
      assert.isEmpty(yield* b.resources.silences)
    }),
  )

  it.live("spreads, moves and drains networks, and hands them over at a stop, without repeating a delivery", () =>
    Effect.gen(function* () {
      const { start, mine, spreadOver, delivered, violations, repeats, sql } = yield* makeHarness(postgres.server, 6)
      const a = yield* start()
      mine(3)
      const b = yield* start()
      const c = yield* start()
      yield* spreadOver(a, b, c)
      yield* lists(b, [a, b, c])

      mine(10)
      for (const id of ["net-0", "net-1", "net-2", "net-3"]) yield* patiently(b.cluster.moveNetwork(id, c.address))
      yield* waitUntil("the other networks make room", () => a.owned().length === 1 && b.owned().length === 1)
      assert.deepStrictEqual(c.owned(), ["net-0", "net-1", "net-2", "net-3"])
      assert.include(yield* refusal(a.cluster.moveNetwork("none", b.address)), 'network "none" does not exist')
      assert.include(yield* refusal(a.cluster.moveNetwork("net-0", "none")), b.address)

      mine(3)
      assert.isTrue((yield* patiently(a.cluster.drainServer(c.address, true))).draining)
      yield* spreadOver(a, b)
      assert.include(yield* refusal(a.cluster.moveNetwork("net-0", c.address)), "is drained")
      yield* patiently(a.cluster.drainServer(c.address, false))
      yield* spreadOver(a, b, c)
      yield* delivered
      assert.strictEqual(repeats(), 0)

      mine(3)
      yield* a.stop
      yield* spreadOver(b, c)
      yield* lists(c, [b, c])
      yield* delivered
      assert.deepStrictEqual(violations, [])
      const tables = yield* sql("select tablename from pg_tables where schemaname = 'public'")
      assert.deepStrictEqual(tables.map(({ tablename }) => String(tablename)).filter(isForeign), [])
    }),
  )

  it.live("forwards requests from a server that is starting, and leaves no alert on a network's previous owner", () =>
    Effect.gen(function* () {
      const { start, mine, feed, spreadOver } = yield* makeHarness(postgres.server, 1)
      const stall: ScriptedFeed["run"] = () => (run) =>
        run.interests.pipe(
          Effect.flatMap((interests) => run.emit(feed.batch(1, 1, interests, run.resume.cursor))),
          Effect.andThen(run.trouble("its node is down")),
          Effect.andThen(Effect.never),
        )
      mine(1)
      const plugins = [scriptedSource(Object.assign(new ScriptedFeed(), { run: stall }))]
      const a = yield* start({ plugins, reachesReceiver: false })
      const onA = Effect.gen(function* () {
        const [network] = yield* Effect.provideService(a.resources.networks, ThisProcessOnly, true)
        const hasSinkAlert = (yield* a.metrics).some(({ attributes }) => attributes?.["cause"]?.startsWith("sink_"))
        return { ...network!, hasSinkAlert }
      }).pipe(Effect.orDie)
      yield* waitUntil(
        "it has both alerts",
        Effect.map(onA, ({ error, hasSinkAlert }) => error !== null && hasSinkAlert),
      )

      const started = yield* Latch.make()
      const b = yield* start({ startAfter: started.await })
      yield* lists(b, [a, b])
      yield* b.resources.resumeNetwork("net-0")

      yield* started.open
      yield* patiently(a.cluster.drainServer(a.address, true))
      yield* spreadOver(b)
      mine(2)
      yield* waitUntil(
        "it follows the checkpoint without an alert",
        Effect.map(
          onA,
          ({ checkpoint, error, hasSinkAlert }) => checkpoint?.cursor.primary === 3 && error === null && !hasSinkAlert,
        ),
      )
    }),
  )

  it.live("keeps networks off servers that lack their plugin or on which their source fails", () =>
    Effect.gen(function* () {
      const { start, mine, spreadOver, delivered } = yield* makeHarness(postgres.server, 2)
      const refusing = new ScriptedFeed()
      refusing.refusal = "its secret is not set"
      yield* start({ plugins: [scriptedSource(refusing)] })
      const bare = yield* start({ plugins: [] })
      const able = yield* start()
      mine(1)
      yield* Effect.andThen(spreadOver(able), delivered)
      yield* waitUntil(
        "a move is refused",
        Effect.match(able.cluster.moveNetwork("net-0", bare.address), {
          onSuccess: () => false,
          onFailure: ({ message }) => message.includes('no source plugin is named "scripted"'),
        }),
      )
    }),
  )

  it.live("takes networks over from a process outside it, even if its servers cannot talk to each other", () =>
    Effect.gen(function* () {
      const { start, mine, spreadOver, delivered, violations, sql } = yield* makeHarness(postgres.server, 2)
      const outsider = yield* start({ secret: null })
      yield* spreadOver(outsider)
      const a = yield* start()
      const b = yield* start({ secret: `another ${SECRET}` })
      for (const server of [a, b]) yield* server.logs("set the same BLOCKWATCHER_CLUSTER_SECRET")
      assert.notInclude([...a.log, ...b.log].join(), SECRET)
      assert.include(yield* refusal(a.cluster.moveNetwork("net-0", a.address)), "not in the cluster")
      yield* outsider.stop
      mine(1)
      yield* delivered

      // The lease of a process on this host that has exited: this pid, but another start time.
      const exited = makeHolder().split(" ").with(4, "1").join(" ")
      yield* sql(
        `update pipelines set epoch = epoch + 1, lease_owner = '${exited}', lease_until = lease_until + ${process.platform === "linux" ? 3_600_000 : 0}`,
      )
      mine(1)
      yield* delivered
      assert.deepStrictEqual(violations, [])
    }),
  )

  it.live("ends leases early only if both address and session are gone, and their owner sends nothing afterwards", () =>
    Effect.gen(function* () {
      // These leases would last two hours.
      const { start, mine, spreadOver, delivered, violations } = yield* makeHarness(postgres.server, 3, 3_600_000)
      const survivor = yield* start()
      const [noAddress, noSession] = yield* Effect.all([start(), start()])
      yield* spreadOver(survivor, noAddress, noSession)
      yield* lists(survivor, [survivor, noAddress, noSession])
      noSession.database.set("reset")
      noAddress.link.close()
      yield* survivor.logs(`${noAddress.address} has left`)
      mine(2)
      const kept = noSession.owned()

      // It is still alive, so the verdict is wrong.
      noAddress.database.set("reset")
      yield* waitUntil("its network is taken over", () => noAddress.owned().length === 0)
      assert.deepStrictEqual(noSession.owned(), kept)
      for (const { database } of [noAddress, noSession]) database.set("open")
      mine(2)
      yield* delivered
      yield* noAddress.logs("another process took over the network")
      assert.deepStrictEqual(violations, [])
    }),
  )

  it.live("cannot end the leases of a server that has its session", () =>
    Effect.gen(function* () {
      const url = yield* postgres.database
      const storage = Context.get(yield* Layer.build(layerPostgres({ url })), Storage)
      const [own, other] = yield* Effect.all([storage.cluster!.session, storage.cluster!.session])
      for (const holder of ["present", "absent"])
        yield* storage.claim(holder, { holder, ms: 3_600_000, isGone: () => false })
      yield* lockPresence(own.sql, "present")
      assert.strictEqual(yield* revokeIfAbsent(other.sql, "present", Effect.succeed(true)), 0)
      assert.strictEqual(yield* revokeIfAbsent(other.sql, "absent", Effect.succeed(true)), 1)
    }),
  )

  it("does not let a server send under a lease from before it lost its session", () => {
    let session: object | null = {}
    const lease = new HeldLease(3_600_000, instant(), { session: () => session, confirmed: Effect.never })
    assert.isTrue(lease.covers(1))
    for (session of [null, {}]) assert.isFalse(lease.covers(1))
  })

  // Leases run in real time, so a soak run shares its 200 rounds among several clusters.
  for (const stream of isSoak ? [1, 2, 3, 4] : [1]) {
    it.live(
      `delivers the chain from one owner at a time through rounds of faults (seed ${seed}, cluster ${stream})`,
      () =>
        Effect.gen(function* () {
          const harness = yield* makeHarness(postgres.server, isSoak ? 4 : 2)
          const random = choices(stream)
          yield* isSoak
            ? playRounds(harness, random, drawRounds(random, 50), 0.25)
            : playRounds(harness, random, ["Freeze", "CutLinks", "CutDatabase", "Kill"], 0)
          assert.deepStrictEqual(harness.violations, [])
        }),
      900_000,
    )
  }

  it.live("is refused on SQLite", () =>
    Effect.gen(function* () {
      const error = yield* Effect.flip(startRuntime({ cluster: { address: "127.0.0.1:4100", secret: SECRET } }))
      assert.include(error.message, "PostgreSQL")
    }),
  )
})
