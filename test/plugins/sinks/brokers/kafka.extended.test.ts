import { once } from "node:events"
import { createServer } from "node:http"
import { type AddressInfo, connect, createServer as createTcpServer, type Server } from "node:net"
import { pipeline } from "node:stream"
import { afterAll, assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Layer, Scope } from "effect"
import { TestClock } from "effect/testing"
import { type DeliveryError, type Sink, sinkConformance, type Waiting } from "../../../../core/plugin/index.ts"
import kafka from "../../../../plugins/sinks/kafka/index.ts"
import type { Behaviour } from "../../../support/brokers/kafka-proxy.ts"
import { startMockCluster, startTopic } from "../../../support/brokers/kafka.ts"
import { makeCertificate } from "../../../support/destinations/email.ts"
import { waitUntil } from "../../../support/wait.ts"
import { aMatch, makeSink, matchDelivery, pluginServices, retractedDelivery } from "../sink.ts"

const PASSWORD = "p@ss,w0rd=7Kq2mV"
const LOGIN = { username: "writer", password: "env:PASSWORD" }
const services = pluginServices({ PASSWORD })
const account = { mechanism: "PLAIN", user: "writer", password: PASSWORD } as const

const match = (id: string, network = "devnet", padding = ""): Waiting => {
  const [event, delivery] = matchDelivery({ ...aMatch(id, { padding }), network })
  return { event, delivery }
}

const retraction = (id: string, network = "devnet"): Waiting => {
  const [event, delivery] = retractedDelivery(id)
  return { event, delivery: { ...delivery, network } }
}

const deliver = (sink: Sink, { event, delivery }: Waiting = match("a")) => sink.deliver(event, delivery)

const deliverAll = Effect.fnUntraced(function* (sink: Sink, backlog: ReadonlyArray<Waiting>) {
  for (let done = 0; done < backlog.length;) done += yield* sink.deliverMany!(backlog.slice(done))
})

const idsOf = (records: ReadonlyArray<{ readonly id: string }>) => records.map(({ id }) => id)

const failsAs = (attempt: Effect.Effect<unknown, DeliveryError>, kind: string, reason: RegExp) =>
  Effect.map(Effect.flip(attempt), (error) => {
    assert.match(error.reason, reason)
    assert.notInclude(error.reason, PASSWORD)
    assert.strictEqual(error._tag === "Transient" && error.blocked ? "blocked" : error._tag, kind)
  })

/** Listens for the scope, and returns the address. */
const listen = (server: Server, host: string) =>
  Effect.acquireRelease(
    Effect.promise(() => once(server.listen(0, host), "listening")),
    () => Effect.sync(() => server.close()),
  ).pipe(Effect.map(() => `${host}:${(server.address() as AddressInfo).port}`))

describe("the kafka sink", async () => {
  const scope = Scope.makeUnsafe()
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))
  const shared = <A>(effect: Effect.Effect<A, never, Scope.Scope>) => Effect.runPromise(Scope.provide(effect, scope))
  const cluster = await shared(startMockCluster)

  const start = Effect.fnUntraced(function* (behaviour: Behaviour = {}, config: object = {}) {
    const topic = yield* startTopic(cluster, behaviour)
    return { ...topic, sink: yield* makeSink(kafka, { ...topic.config, ...config }) }
  })
  type Services = Effect.Services<ReturnType<typeof start>>
  const test = (name: string, body: () => Generator<Effect.Effect<unknown, unknown, Services>, void, never>) =>
    it.live(name, () => Effect.provide(Effect.gen(body), services))

  const configOf = async (behaviour: Behaviour) => ({
    ...(await shared(startTopic(cluster, { account, ...behaviour }))).config,
    ...LOGIN,
  })
  const config = await configOf({})
  const checks = sinkConformance({
    plugin: kafka,
    environment: services,
    config,
    refusedConfigs: [
      { ...config, urls: [] },
      { ...config, urls: ["http://127.0.0.1"] },
      { ...config, topic: "two words" },
      { ...config, password: "env:NONE" },
      { ...config, sasl_mechanism: "GSSAPI" },
      { urls: config.urls, topic: "a", sasl_mechanism: "PLAIN" },
    ],
    failures: [
      { name: "a wrong login", config: { ...config, username: "other" }, expected: "Transient" },
      { name: "a size limit", config: await configOf({ onProduce: () => "MESSAGE_TOO_LARGE" }), expected: "TooLarge" },
      { name: "validation", config: await configOf({ onProduce: () => "INVALID_RECORD" }), expected: "Permanent" },
    ],
    stalled: await configOf({ onProduce: () => "stall" }),
    secrets: [PASSWORD],
  })
  for (const check of checks) it.live(check.name, () => check.effect)

  test("keeps each network in order in the partition that other producers give its name", function* () {
    const sink = yield* makeSink(kafka, { urls: [cluster.urls[0]], topic: "direct" })
    const networks = ["mainnet", "base", "arbitrum", "optimism", "solana"]
    const backlogOf = (net: string) => [match("a", net, "é✓"), match("b", net), retraction("a", net), match("c", net)]
    yield* Effect.forEach(networks, (network) => deliverAll(sink, backlogOf(network)), { concurrency: "unbounded" })
    for (const network of networks) yield* cluster.produce("direct", network)

    const records = yield* cluster.consume("direct")
    for (const network of networks) {
      const own = records.filter((record) => record.network === network || record.key === network)
      assert.deepStrictEqual(
        own.slice(0, -1).map(({ id, type, body }) => [id, type, body]),
        backlogOf(network).map(({ event, delivery }) => [delivery.id, event.type, delivery.body]),
      )
      assert.strictEqual(new Set(own.map(({ partition }) => partition)).size, 1)
    }
    assert.isAbove(new Set(records.map(({ partition }) => partition)).size, 1)
  })

  test("loses only duplicates when the topic is compacted", function* () {
    const { sink, consume } = yield* start()
    yield* deliverAll(sink, [match("a"), match("a"), match("b"), retraction("b"), match("c")])
    const lastOfEachKey = new Map((yield* consume).map((record) => [record.key, record]))
    assert.deepStrictEqual(idsOf([...lastOfEachKey.values()]), ["a", "b", "b-r", "c"])
  })

  test("sends many in one batch with acks all, within the default size limit", function* () {
    const { sink, seen, consume } = yield* start()
    const backlog = Array.from({ length: 300 }, (_, i) => match(`m${i}`, "devnet", "é".repeat(2_500)))
    yield* deliverAll(sink, backlog)
    assert.deepStrictEqual(
      seen.batches.map(({ acks, bytes }) => [acks, bytes <= 1_000_000]),
      [
        [-1, true],
        [-1, true],
      ],
    )
    assert.deepStrictEqual(idsOf(yield* consume), idsOf(backlog.map(({ delivery }) => delivery)))
  })

  test("learns a lower size limit, and refuses only the message that exceeds it alone", function* () {
    const { sink, seen, consume } = yield* start({
      onProduce: ({ bytes }) => (bytes > 10_000 ? "MESSAGE_TOO_LARGE" : undefined),
    })
    const backlog = Array.from({ length: 200 }, (_, i) => match(`m${i}`))
    yield* deliverAll(sink, backlog)
    assert.isAtMost(seen.batches.filter(({ bytes }) => bytes > 10_000).length, 3)
    const large = match("large", "devnet", "x".repeat(10_000))
    assert.strictEqual(yield* sink.deliverMany!([match("small"), large]), 1)
    yield* failsAs(sink.deliverMany!([large, match("next")]), "TooLarge", /raise the topic's max.message.bytes/)
    assert.deepStrictEqual(idsOf(yield* consume), [...idsOf(backlog.map(({ delivery }) => delivery)), "small"])
  })

  it.effect("stores matches that got no answer before their retraction, so that their late copies are duplicates", () =>
    Effect.gen(function* () {
      const { sink, seen, behaviour, release, consume } = yield* start({ onProduce: () => "stall" })
      const attempt = yield* Effect.forkChild(sink.deliverMany!([match("a"), match("b")]))
      yield* TestClock.withLive(waitUntil("the batch is on its way", () => seen.batches.length === 1))
      yield* TestClock.adjust(10_000)
      yield* failsAs(Fiber.join(attempt), "Transient", /no answer/)

      behaviour.onProduce = () => "NOT_ENOUGH_REPLICAS"
      yield* failsAs(deliver(sink, retraction("b")), "Transient", /too few replicas/)
      delete behaviour.onProduce
      yield* deliverAll(sink, [retraction("b"), retraction("a")])
      yield* release
      assert.deepStrictEqual(idsOf(yield* consume), ["a", "b", "b-r", "a-r", "a", "b"])
    }).pipe(Effect.provide(services)),
  )

  test("sends a retry only once after a lost connection", function* () {
    const topic = yield* start({ onProduce: () => "stall" })
    const backlog = [match("a"), match("b"), match("c")]
    const attempt = yield* Effect.forkChild(topic.sink.deliverMany!(backlog))
    yield* waitUntil("the batch is on its way", () => topic.seen.batches.length === 1)
    yield* topic.kill
    yield* failsAs(Fiber.join(attempt), "Transient", /closed|ECONNRESET/)
    delete topic.behaviour.onProduce
    yield* topic.start
    yield* deliverAll(topic.sink, [...backlog, retraction("c")])
    assert.deepStrictEqual(idsOf(yield* topic.consume), ["a", "b", "c", "c-r"])
  })

  const FAULTS: ReadonlyArray<readonly [name: string, Behaviour, kind: string, reason: RegExp]> = [
    ["an unknown topic", { topicError: "UNKNOWN_TOPIC_OR_PARTITION" }, "blocked", /does not exist; create it/],
    ["a forbidden topic", { topicError: "TOPIC_AUTHORIZATION_FAILED" }, "blocked", /allow this user to write/],
    ["too few replicas", { onProduce: () => "NOT_ENOUGH_REPLICAS" }, "Transient", /min.insync.replicas/],
    ["a changed leader", { leader: (id) => (id % 3) + 1 }, "Transient", /leader has changed/],
    ["no leader", { leader: () => -1 }, "Transient", /has no leader/],
    ["a missing login", { account }, "Transient", /whether this port needs TLS or a login/],
  ]
  for (const [name, fault, kind, reason] of FAULTS) {
    test(`reports ${name}, and delivers once that is over`, function* () {
      const { sink, behaviour, consume } = yield* start({ ...fault })
      yield* failsAs(deliver(sink), kind, reason)
      for (const key of Object.keys(fault)) delete behaviour[key as "account"]
      yield* deliver(sink)
      assert.deepStrictEqual(idsOf(yield* consume), ["a"])
    })
  }

  test("delivers while other partitions have no leader", function* () {
    const { sink, behaviour, consume, config } = yield* start()
    yield* deliver(sink)
    const own = (yield* consume)[0]!.partition
    behaviour.leader = (id, partition) => (partition === own ? id : -1)
    yield* deliver(yield* makeSink(kafka, config), match("b"))
    assert.deepStrictEqual(idsOf(yield* consume), ["a", "b"])
  })

  test("finds the cluster through the brokers that it named", function* () {
    const { sink, cut } = yield* start({ leader: () => 2 })
    assert.strictEqual((yield* sink.check!).result, "GOOD")
    yield* cut([0])
    assert.strictEqual((yield* sink.check!).result, "GOOD")
  })

  for (const mechanism of ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"] as const) {
    test(`logs in with ${mechanism}, and reports a wrong password`, function* () {
      const { sink, behaviour, consume } = yield* start(
        { account: { ...account, mechanism, password: "other" } },
        { ...LOGIN, sasl_mechanism: mechanism },
      )
      yield* failsAs(deliver(sink), "blocked", /was refused; correct username, password/)
      assert.strictEqual((yield* sink.check!).result, "REFUSED")
      behaviour.account = { ...account, mechanism }
      yield* deliver(sink)
      assert.deepStrictEqual(idsOf(yield* consume), ["a"])
    })
  }

  test("names the mechanism that the broker offers, or that it takes no login", function* () {
    const { sink, behaviour } = yield* start({ account: { ...account, mechanism: "SCRAM-SHA-512" } }, LOGIN)
    yield* failsAs(deliver(sink), "blocked", /does not offer PLAIN; set sasl_mechanism to SCRAM-SHA-512$/)
    delete behaviour.account
    yield* failsAs(deliver(sink), "blocked", /takes no login/)
  })

  it.effect("renews a login before it expires", () =>
    Effect.gen(function* () {
      const { sink, seen } = yield* start({ account, loginMs: 50_000 }, LOGIN)
      yield* deliver(sink)
      const { logins, connections } = seen
      yield* deliver(sink)
      assert.strictEqual(seen.logins, logins)
      yield* TestClock.adjust(45_000)
      yield* deliver(sink)
      assert.deepStrictEqual([seen.logins, seen.connections], [logins + 1, connections])
    }).pipe(Effect.provide(services)),
  )

  test("uses TLS with every broker, and verifies each certificate", function* () {
    const [{ key, cert }, other] = [yield* makeCertificate, yield* makeCertificate]
    const tls = { key, cert, ca: cert, requestCert: true }
    const { sink, config, behaviour, consume } = yield* start({ tls }, { tls: { ca: cert, cert, key } })
    yield* deliver(sink)
    assert.strictEqual((yield* sink.check!).result, "GOOD")
    const withTls = (tls: unknown) => makeSink(kafka, { ...config, tls })
    for (const lineBreak of ["", " ", "\\n", "\r\n"]) {
      const pasted = (pem: string) => pem.replaceAll("\n", lineBreak)
      const same = yield* withTls({ ca: pasted(other.cert + cert), cert: pasted(cert), key: pasted(key) })
      assert.strictEqual((yield* same.check!).result, "GOOD")
    }
    yield* failsAs(deliver(yield* withTls(true)), "blocked", /set tls.ca/)
    yield* failsAs(deliver(yield* withTls({ ca: cert })), "blocked", /set tls.cert and tls.key/)
    assert.match((yield* Effect.flip(deliver(yield* withTls(false)))).reason, /needs TLS/)
    behaviour.advertisedHost = "localhost"
    yield* failsAs(
      deliver(yield* withTls({ ca: cert, cert, key })),
      "blocked",
      /^localhost:.*ALTNAME.*advertised.listeners/,
    )
    assert.deepStrictEqual(idsOf(yield* consume), ["a"])
  })

  test("obeys the egress policy for urls, and for the brokers that the cluster names", function* () {
    const { config, ports, seen } = yield* startTopic(cluster)
    // The policy allows only a second loopback address, where a relay leads to the first broker.
    const relay = yield* listen(
      createTcpServer((socket) => pipeline(socket, connect(ports[0]!, "127.0.0.1"), socket, () => {})),
      "127.0.0.2",
    )
    const strict = yield* Layer.build(pluginServices({}, { loopback: false, allow: ["127.0.0.2/32"] }))
    const sinkAt = (url: string) => Effect.provide(makeSink(kafka, { ...config, urls: [url] }), strict)

    yield* failsAs(deliver(yield* sinkAt(config.urls[0]!)), "blocked", /egress policy does not allow 127.0.0.1/)
    assert.strictEqual(seen.connections, 0)
    const sink = yield* sinkAt(relay)
    yield* failsAs(deliver(sink), "blocked", /egress policy does not allow 127.0.0.1.*advertised.listeners/)
    assert.strictEqual(seen.connections, 1)
    assert.strictEqual((yield* sink.check!).result, "REFUSED")
    assert.deepStrictEqual([seen.connections, seen.batches], [2, []])
  })

  test("says so if the port is not Kafka's", function* () {
    const sink = yield* makeSink(kafka, { urls: [yield* listen(createServer(), "127.0.0.1")], topic: "a" })
    yield* failsAs(deliver(sink), "blocked", /not in Kafka's protocol; correct the port/)
  })
})
