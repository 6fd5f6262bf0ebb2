import { assert, layer } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Scope } from "effect"
import { addressOf } from "../../../server/devnet/simulated/transfer.ts"
import { checkpointOf } from "../../support/network.ts"
import { type Answer, respond } from "../../support/receiver.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"
import { followOverSse, followOverWebSocket } from "../follow.ts"
import { isSoak, seed } from "../../support/seed.ts"
import { PUT_SINK, transfers } from "../pipeline.ts"
import type { Takeover } from "./audit.ts"
import { deliveryFaults } from "./checks.ts"
import { deploy, type Member, monitorOf, PUT_MONITOR, SENDER } from "./deployment.ts"
import { playRounds, randomRounds, type Round } from "./rounds.ts"

const SERVERS = isSoak ? 4 : 3

const MOVE = `mutation ($id: ID!, $to: String!) { moveNetwork(id: $id, to: $to) { id } }`
const DRAIN = `mutation ($address: String!, $draining: Boolean) {
  drainServer(address: $address, draining: $draining) { networks draining } }`
const REPLAY = `mutation ($id: ID!) { replayDeadLetter(id: $id) { delivered deadLetter { reason } } }`
const LETTERS = `{ deadLetters(network: "a") { totalCount edges { node { id whyNot } } } }`

/** `owner` runs the network `a`, `other` runs `b`, and `idle` runs nothing. */
const setUp = Effect.gen(function* () {
  const deployment = yield* deploy(SERVERS)
  const { chain, receiver, servers } = deployment
  const [owner, other, idle] = servers as [Member, Member, Member]
  /** The receiver's answers by the first part of the path. */
  const answers: Record<string, Answer> = {}
  receiver.always(({ path }) => answers[path.split("/")[1]!] ?? respond(200, { afterMs: 20 }))
  const connected = Effect.forEach(servers, (server) =>
    server.until("{ servers { reachable } }", (data) => data.servers.filter(isReachable).length === SERVERS),
  )
  yield* connected
  yield* owner.ask(DRAIN, { address: idle.address })
  chain.mine(4, transfers())
  for (const [id, { address }] of Object.entries({ a: owner, b: other })) {
    yield* deployment.watch(id)
    yield* idle.ask(MOVE, { id, to: address })
  }
  const caughtUp = (server = idle) =>
    server.until("{ networks { state error checkpoint { cursor { primary secondary } } } }", ({ networks }) =>
      networks.every((network: any) => network.state === "RUNNING" && checkpointOf(network) >= chain.head.number),
    )
  yield* caughtUp()
  const sentTo = (path: string) => receiver.requests.filter((request) => request.path === path)
  return { ...deployment, owner, other, idle, answers, connected, caughtUp, sentTo }
})

const isReachable = ({ reachable }: { reachable: boolean }) => reachable

type Cluster = Effect.Success<typeof setUp>

/** The first test starts the servers, and the others share them. */
class Shared extends Context.Service<Shared, { readonly cluster: Effect.Effect<Cluster, unknown> }>()("Shared") {}

const shared = Effect.gen(function* () {
  return { cluster: yield* Effect.cached(Scope.provide(setUp, yield* Effect.scope)) }
})

const inCluster =
  <Eff extends Effect.Effect<unknown, unknown, any>>(body: (cluster: Cluster) => Generator<Eff, void, never>) =>
  () =>
    Effect.flatMap(
      Shared.use(({ cluster }) => cluster),
      (cluster) => Effect.gen(() => body(cluster)).pipe(Effect.onError(() => Effect.sync(cluster.printLogs))),
    )

const get = (server: Member, path: string) =>
  Effect.promise(async () => (await fetch(new URL(path, server.url))).text())

const round = (fault: Round["fault"], lasts: Round["lasts"], cut: Round["cut"] = "silent"): Round => ({
  fault,
  lasts,
  cut,
  keepsAddress: false,
  restMs: 500,
})

const lanes = isSoak
  ? Array.from({ length: SERVERS }, (_, lane) => randomRounds(lane, 200 / SERVERS))
  : [
      [round("freeze", "lease")],
      [round("cut database", 1_000, "reset"), round("cut peers", 2_000)],
      [round("kill", 500), round("leave", 0)],
    ]

layer(Layer.effect(Shared, shared), { excludeTestServices: true })("a cluster of real servers", (it) => {
  it.effect(
    "shows the owners' state on a server that owns nothing, except in its metrics",
    inCluster(function* ({ owner, other, idle }) {
      const networksOf = (data: any, { address }: Member) =>
        data.servers.find((server: any) => server.address === address).networks
      yield* idle.until(
        "{ servers { address networks load since } }",
        (data) => [owner, other, idle].map((server) => networksOf(data, server)).join(";") === "a;b;",
      )
      yield* idle.until("{ networks { state error lag head { primary } } }", ({ networks }) =>
        networks.every(({ error, lag, head }: any) => error === null && lag === "0" && head.primary === "4"),
      )
      yield* waitFor("the health check shows the owners' state", get(idle, "/readyz"), (body) =>
        JSON.parse(body).networks.every(({ state }: any) => state === "RUNNING"),
      )
      assert.include(yield* get(idle, "/metrics"), 'blockwatcher_network_state{network="a",state="STANDBY"} 1')

      const test = `query ($input: MonitorInput!) { testMonitor(input: $input, block: "2") { id event } }`
      const input = monitorOf("tested", "a", [])
      assert.deepStrictEqual(yield* idle.ask(test, { input }), yield* owner.ask(test, { input }))
    }),
  )

  it.effect(
    "shows the errors of monitors and sinks that only other servers have",
    inCluster(function* ({ idle, chain, sinkOf }) {
      const event = "event Transfer(address indexed from, address indexed to, uint256 indexed id)"
      yield* idle.ask(PUT_MONITOR, {
        input: { ...monitorOf("wrong", "a", []), selector: { kind: "event", event, address: addressOf(1) } },
      })
      yield* idle.ask(PUT_SINK, { input: sinkOf("local", { [SENDER]: `env:ONLY_${idle.name}` }) })
      chain.mine(1, transfers())
      const { sink } = yield* idle.until(
        `{ monitor(id: "wrong") { error } sink(id: "local") { state error } }`,
        (data) => data.monitor.error !== null && data.sink.state === "FAILED",
      )
      assert.match(sink.error, /^on server 127\.0\.0\.1:\d+: .*ONLY_/)
      yield* idle.ask(`mutation { deleteMonitor(id: "wrong") deleteSink(id: "local") }`)
    }),
  )

  it.effect(
    "pauses, rewinds, resumes, rechecks and streams through a server that owns nothing",
    inCluster(function* (cluster) {
      const { idle, chain, caughtUp } = cluster
      yield* caughtUp()
      const feed = yield* followOverWebSocket<any>(
        idle.url,
        `subscription { feed(network: "a", after: "0") { __typename } }`,
      )
      const checkpoints = yield* followOverSse<any>(
        idle.url,
        `subscription { checkpoints(network: "a") { cursor { primary } } }`,
      )
      const count = (type: string) => feed.items.filter(({ __typename }) => __typename === type).length
      yield* feed.waitFor("the stored matches", () => count("MatchEmitted") === chain.canonicalLogs(1).length)

      yield* idle.ask(`mutation { pauseNetwork(id: "a") { state } }`)
      yield* idle.until(`{ network(id: "a") { state } }`, ({ network }) => network.state === "PAUSED")
      yield* idle.ask(`mutation { rewindNetwork(id: "a", to: { primary: "2" }) { state } }`)
      const rewound = chain.canonicalLogs(3).length
      yield* feed.waitFor("the retractions", () => count("MatchRetracted") === rewound)
      chain.mine(1, transfers())
      yield* idle.ask(`mutation { resumeNetwork(id: "a") { state } }`)
      yield* feed.waitFor("the matches", () => count("MatchEmitted") === chain.canonicalLogs(1).length + rewound)
      yield* checkpoints.waitFor("the checkpoint", (items) => items.at(-1)?.cursor.primary === `${chain.head.number}`)
      yield* caughtUp()
      assert.deepStrictEqual(deliveryFaults(cluster, "a"), [])

      const { recheckNetwork } = yield* idle.ask(`mutation { recheckNetwork(id: "a", last: 2) { checked found } }`)
      assert.deepStrictEqual([Number(recheckNetwork.checked), recheckNetwork.found], [2, 0])
    }),
  )

  it.effect(
    "returns the owner's errors",
    inCluster(function* ({ idle, owner }) {
      for (const [code, operation] of [
        ["CONFLICT", `mutation { rewindNetwork(id: "a", to: { primary: "999" }) { id } }`],
        ["CONFLICT", `mutation { deleteNetwork(id: "a") }`],
        ["INVALID", `mutation { recheckNetwork(id: "a", last: 0) { found } }`],
        ["NOT_FOUND", `mutation { pauseNetwork(id: "unknown") { id } }`],
        ["NOT_FOUND", `mutation { discardDeadLetters(network: "a", sink: "unknown") }`],
        ["INVALID_POSITION", `{ deadLetters(network: "a", after: "?") { totalCount } }`],
      ] as const) {
        const error = yield* idle.errorOf(operation)
        assert.strictEqual(error?.extensions?.["code"], code, operation)
        assert.deepStrictEqual(error, yield* owner.errorOf(operation))
      }
    }),
  )

  it.effect(
    "has puts and list changes in effect when they return",
    inCluster(function* ({ idle, owner, chain, sinkOf, caughtUp, sentTo }) {
      yield* idle.ask(PUT_SINK, { input: sinkOf("listed") })
      yield* idle.ask(`mutation { putList(input: { id: "wallets", values: [] }) { id } }`)
      const input = { ...monitorOf("listed", "a", ["listed"]), predicate: `args.to in list("wallets")` }
      yield* idle.ask(PUT_MONITOR, { input })
      assert.isNotNull((yield* owner.ask(`{ monitor(id: "listed") { id } }`)).monitor)
      yield* idle.ask(`mutation { changeList(id: "wallets", add: ["${addressOf(3)}"]) { id } }`)
      chain.mine(1, transfers())
      yield* caughtUp()
      yield* idle.ask(`mutation { pauseNetwork(id: "a") { id } }`)
      chain.mine(1, transfers())
      yield* idle.ask(`mutation { changeList(id: "wallets", remove: ["${addressOf(3)}"], afterHead: true) { id } }`)
      chain.mine(1, transfers())
      yield* idle.ask(`mutation { resumeNetwork(id: "a") { id } }`)
      yield* caughtUp()
      const blocks = sentTo("/listed").map(({ body }) => Number(JSON.parse(body.toString()).event.block.number))
      assert.includeMembers(blocks, [chain.head.number - 2, chain.head.number - 1])
      assert.notInclude(blocks, chain.head.number)
      yield* idle.ask(`mutation {
        deleteMonitor(id: "listed", discard: true) deleteList(id: "wallets") deleteSink(id: "listed", discard: true) }`)
      assert.isNull((yield* owner.ask(`{ sink(id: "listed") { id } }`)).sink)
    }),
  )

  it.effect(
    "replays and discards through a server that owns nothing, and deletes a sink that two owners use",
    inCluster(function* ({ idle, owner, chain, answers, sinkOf, connected, caughtUp, sentTo }) {
      answers["dead"] = respond(400)
      yield* idle.ask(PUT_SINK, { input: sinkOf("dead") })
      for (const id of ["a", "b"]) yield* idle.ask(PUT_MONITOR, { input: monitorOf(`dead-${id}`, id, ["dead"]) })
      chain.mine(3, transfers())
      yield* caughtUp()
      const ids = (yield* idle.ask(LETTERS)).deadLetters.edges.map(({ node }: any) => node.id)
      assert.lengthOf(ids, 6)
      assert.include((yield* idle.ask(REPLAY, { id: ids[0] })).replayDeadLetter.deadLetter.reason, "400")

      answers["dead"] = respond(503)
      const replay = yield* Effect.forkChild(idle.errorOf(REPLAY, { id: ids[0] }))
      yield* idle.until(LETTERS, ({ deadLetters }) => deadLetters.edges[0].node.whyNot === "CONFLICT")
      yield* Effect.scoped(owner.fromPeers.cut("reset"))
      assert.deepStrictEqual((yield* Fiber.join(replay))?.extensions, { code: "NOT_OWNER", outcomeUnknown: true })

      answers["dead"] = respond(200)
      yield* connected
      yield* idle.until(LETTERS, ({ deadLetters }) => deadLetters.totalCount === 5)
      assert.isTrue((yield* idle.ask(REPLAY, { id: ids[1] })).replayDeadLetter.delivered)
      assert.strictEqual(sentTo("/dead").at(-1)!.headers[SENDER], owner.name)
      assert.deepStrictEqual(
        yield* idle.ask(`mutation {
          discardDeadLetter(id: "${ids[2]}")
          replayDeadLetters(network: "a", first: 2) { delivered }
          offerRetractions(network: "a", sink: "dead")
          discardDeadLetters(network: "a") }`),
        { discardDeadLetter: true, replayDeadLetters: { delivered: 2 }, offerRetractions: 0, discardDeadLetters: 1 },
      )

      answers["dead"] = respond(503)
      const before = sentTo("/dead").length
      chain.mine(1, transfers())
      const senders = () =>
        new Set(
          sentTo("/dead")
            .slice(before)
            .map(({ headers }) => headers[SENDER]),
        )
      yield* waitUntil("both owners wait for the sink", () => senders().size === 2)
      for (const id of ["a", "b"]) yield* idle.ask(PUT_MONITOR, { input: monitorOf(`dead-${id}`, id, []) })
      assert.strictEqual((yield* idle.errorOf(`mutation { deleteSink(id: "dead") }`))?.extensions?.["code"], "CONFLICT")
      yield* idle.ask(`mutation { deleteSink(id: "dead", discard: true) }`)
      yield* caughtUp()
      yield* idle.ask(`mutation { a: deleteMonitor(id: "dead-a") b: deleteMonitor(id: "dead-b") }`)
    }),
  )

  it.effect(
    "runs actions on every server, and streams their changes from any",
    inCluster(function* ({ idle, servers, chain, answers, sentTo }) {
      answers["action"] = respond(503)
      const changes = yield* followOverWebSocket(
        idle.url,
        "subscription { actionDeliveryChanges(state: SUCCEEDED) { id: deliveryId } }",
      )
      yield* idle.ask(PUT_MONITOR, { input: monitorOf("acted", "a", ["actions"]) })
      chain.mine(3, transfers())
      yield* waitUntil("every server runs one", () => servers.every(({ name }) => sentTo(`/action/${name}`).length > 1))
      answers["action"] = respond(200)
      yield* changes.waitFor("all have succeeded", (items) => items.length === 6)
      yield* idle.ask(`mutation { deleteMonitor(id: "acted", discard: true) }`)
    }),
  )

  it.effect(
    "answers requests while their network moves, and deletes another server's network",
    inCluster(function* ({ idle, owner, other, servers }) {
      const moves = Effect.forEach([owner, other], ({ address }) => idle.ask(MOVE, { id: "b", to: address }))
      const request = idle.ask(`mutation { resumeNetwork(id: "b") { id } replayDeadLetters(network: "b") { failed } }`)
      yield* Effect.raceFirst(moves, Effect.forever(Effect.delay(request, 20)))

      yield* idle.ask(`mutation { deleteMonitor(id: "b", discard: true) deleteNetwork(id: "b", discard: true) }`)
      for (const server of servers)
        assert.deepStrictEqual((yield* server.ask("{ networks { id } }")).networks, [{ id: "a" }])
    }),
  )

  it.effect(
    `delivers the chain in order, with one writer per network, through ${lanes.flat().length} rounds of faults (seed ${seed})`,
    inCluster(function* (cluster) {
      const { idle, servers, chain, sql, watch, caughtUp } = cluster
      const networks = (isSoak ? "acdefg" : "acd").split("")
      yield* idle.ask(DRAIN, { address: idle.address, draining: false })
      yield* Effect.forEach(networks.slice(1), watch)
      // The deletions above have discarded rows from outside their owners, as they may.
      yield* sql("truncate audit_writes")

      const { thaws, killedAt } = yield* playRounds(cluster, lanes)
      chain.mine(1, transfers())
      for (const server of servers) if (!server.hasEnded()) yield* caughtUp(server)

      assert.deepStrictEqual(
        networks.flatMap((network) => deliveryFaults(cluster, network, thaws)),
        [],
      )
      // The test's own write shows that the triggers work.
      yield* sql("update pipelines set checkpoint_at = checkpoint_at + 1 where network = 'a'")
      assert.deepStrictEqual(yield* sql("select server, network, relation from audit_writes"), [
        { server: "postgres", network: "a", relation: "pipelines" },
      ])
      const takeovers = yield* sql<Takeover>("select * from audit_takeovers")
      const early = takeovers.filter(({ lease_left_ms: left }) => left > 0)
      assert.deepStrictEqual(
        early.filter(({ previous, at }) => at < (killedAt.get(previous) ?? Infinity)),
        [],
      )
      assert.isAbove(takeovers.length, early.length, "a fault has outlasted a lease")
      const claims = yield* sql("select epoch from audit_claims")
      console.info(
        `${chain.head.number} blocks, ${cluster.receiver.requests.length} requests, ${claims.length} claims: ` +
          `${early.length} after a kill, ${takeovers.length - early.length} after a lease`,
      )
    }),
    isSoak ? 1_800_000 : 300_000,
  )
})
