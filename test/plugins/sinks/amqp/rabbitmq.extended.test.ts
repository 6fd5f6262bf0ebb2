import { randomUUID } from "node:crypto"
import { once } from "node:events"
import { type AddressInfo, createServer } from "node:net"
import { join } from "node:path"
import { assert, describe, layer } from "@effect/vitest"
import { connect, type Channel, type GetMessage } from "amqplib"
import { Context, Effect, Fiber, Layer } from "effect"
import { Deliveries, matchOf } from "../../../../core/plugin/conformance/deliveries.ts"
import { type Sink, sinkConformance, type Waiting } from "../../../../core/plugin/index.ts"
import amqp from "../../../../plugins/sinks/amqp/index.ts"
import { startRabbitmq } from "../../../support/brokers/rabbitmq-server.ts"
import { startStallingPath } from "../../../support/brokers/stalling-path.ts"
import { survivesFaults } from "../../../support/brokers/story.ts"
import { makeCertificate, makeClientCertificate } from "../../../support/destinations/email.ts"
import { freePort } from "../../../support/free-port.ts"
import { temporaryFolder, writeFiles } from "../../../support/process.ts"
import { startReceiver } from "../../../support/receiver.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { makeSink, pluginServices } from "../sink.ts"

const PASSWORD = "s3cret/Pä@ss%41"
const MAX_BYTES = 100_000
const SHOP = "shop/eu"

const permits = (user: string, vhost: string, write = ".*") => ({ user, vhost, configure: ".*", write, read: ".*" })

const start = Effect.gen(function* () {
  const folder = yield* temporaryFolder
  const own = yield* makeCertificate
  const client = yield* makeClientCertificate(own)
  yield* writeFiles(folder, own)
  const tlsPort = yield* Effect.promise(freePort)
  const rabbit = yield* startRabbitmq({
    settings: {
      max_message_size: MAX_BYTES,
      "listeners.ssl.1": `127.0.0.1:${tlsPort}`,
      "ssl_options.certfile": join(folder, "cert"),
      "ssl_options.keyfile": join(folder, "key"),
      "ssl_options.cacertfile": join(folder, "cert"),
      "ssl_options.verify": "verify_peer",
      "ssl_options.fail_if_no_peer_cert": "false",
    },
    definitions: {
      users: ["watcher", "reader", "CN=client"].map((name) => ({ name, password: PASSWORD, tags: [] })),
      vhosts: [{ name: "/" }, { name: SHOP }],
      permissions: [
        permits("watcher", "/"),
        permits("watcher", SHOP),
        permits("reader", "/", "^$"),
        permits("CN=client", "/"),
      ],
    },
  })
  const address = `127.0.0.1:${rabbit.port}`

  /** Uses a channel of the client alone. */
  const ask = <A>(use: (channel: Channel) => Promise<A>, vhost = "/") =>
    Effect.promise(async () => {
      const login = { username: "watcher", password: PASSWORD }
      const model = await connect({ hostname: "127.0.0.1", port: rabbit.port, vhost, ...login })
      return use(await model.createChannel()).finally(() => model.close())
    })

  /** Declares a queue, and binds it to a new exchange of the same name. */
  const declare = Effect.fnUntraced(function* (args: object = {}, vhost?: string) {
    const name = randomUUID()
    yield* ask(async (channel) => {
      await channel.assertExchange(name, "direct")
      await channel.assertQueue(name, { arguments: args })
      await channel.bindQueue(name, name, "deposits")
    }, vhost)
    const take = ask(async (channel) => {
      const messages: Array<GetMessage> = []
      for (let message; (message = await channel.get(name, { noAck: true }));) messages.push(message)
      return messages
    }, vhost)
    const target = { exchange: name, routing_key: "deposits" }
    return {
      name,
      target,
      config: { urls: [`amqp://${address}`], username: "watcher", password: PASSWORD, ...target },
      take,
      takeIds: Effect.map(take, (messages) => messages.map(({ properties }): string => properties.messageId)),
    }
  })
  return { ...rabbit, address, tlsPort, own, client, ask, declare }
})

/** The port of a server that never answers. */
const startSilentServer = Effect.gen(function* () {
  const server = createServer((socket) => socket.on("error", () => {}).resume())
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
  return (server.address() as AddressInfo).port
})

class Rabbit extends Context.Service<Rabbit, Effect.Success<typeof start>>()("test/Rabbit") {}

const deliveries = new Deliveries()
const match = (id: string, padding = 0) =>
  deliveries.match({ ...matchOf("a"), id, event: { text: "x".repeat(padding) } })
const retraction = (id: string) => deliveries.retraction({ ...matchOf("a"), id })
const deliver = (sink: Sink, { event, delivery }: Waiting) => sink.deliver(event, delivery)

const deliverAll = Effect.fnUntraced(function* (sink: Sink, backlog: ReadonlyArray<Waiting>) {
  let attempts = 0
  for (let sent = 0; sent < backlog.length; attempts++) sent += yield* sink.deliverMany!(backlog.slice(sent))
  return attempts
})

const isBlocked = Effect.fnUntraced(function* (sink: Sink, reason: RegExp, waiting = match("a")) {
  const error = yield* Effect.flip(deliver(sink, waiting))
  assert.match(error.reason, reason)
  assert.deepInclude(error, { _tag: "Transient", blocked: true })
})

const services = Layer.merge(Layer.effect(Rabbit, start), pluginServices({ AMQP_PASSWORD: PASSWORD }))

describe("the amqp sink", () => {
  layer(services, { excludeTestServices: true })("with RabbitMQ", (it) => {
    it.effect("keeps the contract of sinks", () =>
      Effect.gen(function* () {
        const { config } = yield* (yield* Rabbit).declare()
        const stalled = yield* startSilentServer
        const checks = sinkConformance({
          plugin: amqp,
          environment: pluginServices(),
          config,
          refusedConfigs: [
            { urls: config.urls },
            { ...config, exchange: "", routing_key: "" },
            { ...config, routing_key: "é".repeat(128) },
            { ...config, urls: ["http://127.0.0.1"] },
          ],
          failures: [{ name: "a wrong password", config: { ...config, password: "wr0ngOne" }, expected: "Transient" }],
          stalled: { ...config, urls: [`amqp://127.0.0.1:${stalled}`] },
          secrets: [PASSWORD, "wr0ngOne"],
        })
        for (const { effect } of checks) yield* effect
      }),
    )

    for (const type of ["classic", "quorum"]) {
      it.effect(`stores a backlog in a ${type} queue, in order and in few attempts`, () =>
        Effect.gen(function* () {
          const queue = yield* (yield* Rabbit).declare({ "x-queue-type": type })
          const sink = yield* makeSink(amqp, { ...queue.config, password: "env:AMQP_PASSWORD" })
          const backlog = [...Array.from({ length: 200 }, (_, i) => match(`m${i}`)), retraction("m1"), retraction("m0")]
          assert.strictEqual(yield* deliverAll(sink, backlog), 2)
          const messages = yield* queue.take
          assert.deepStrictEqual(
            messages.map(({ properties, content }) => [properties.messageId, content.toString()]),
            backlog.map(({ delivery }) => [delivery.id, delivery.body]),
          )
          const { properties } = messages.at(-1)!
          assert.deepInclude(properties, { deliveryMode: 2, contentType: "application/json", type: "retracted" })
          assert.strictEqual(properties.headers!["network"], "conformance")
        }),
      )
    }

    it.effect("takes the login and the virtual host from a URL, passes over a dead server, and needs no exchange", () =>
      Effect.gen(function* () {
        const rabbit = yield* Rabbit
        const queue = yield* rabbit.declare({}, encodeURIComponent(SHOP))
        const urls = [`127.0.0.1:${yield* Effect.promise(freePort)}`, rabbit.address].map(
          (address) => `amqp://watcher:${encodeURIComponent(PASSWORD)}@${address}/${encodeURIComponent(SHOP)}`,
        )
        for (const exchange of [{}, { exchange: "" }, { exchange: "amq.default" }]) {
          yield* deliver(yield* makeSink(amqp, { urls, routing_key: queue.name, ...exchange }), match("a"))
        }
        assert.deepStrictEqual(yield* queue.takeIds, ["a", "a", "a"])
      }),
    )

    it.effect("says what to correct in a config that the broker refuses", () =>
      Effect.gen(function* () {
        const rabbit = yield* Rabbit
        const { config, target, takeIds } = yield* rabbit.declare()
        const cases = [
          [{ ...config, password: "wrong" }, /login was refused; correct the user and password/, "REFUSED"],
          [{ urls: config.urls, ...target }, /login was refused; set username and password/, "REFUSED"],
          [{ ...config, urls: [`${config.urls[0]}/other`] }, /virtual host "other" was refused; check/, "REFUSED"],
          [{ ...config, exchange: "other" }, /no exchange "other" in the virtual host "\/"; declare it/, "REFUSED"],
          [{ ...config, exchange: "" }, /no queue "deposits" .*; declare it/, "REFUSED"],
          [{ ...config, routing_key: "other" }, /routes the key "other" to no queue; bind/, "GOOD"],
          [{ ...config, username: "reader" }, /ACCESS_REFUSED.*; let the user write/, "GOOD"],
        ] as const
        for (const [wrong, reason, result] of cases) {
          const sink = yield* makeSink(amqp, wrong)
          yield* isBlocked(sink, reason)
          assert.strictEqual((yield* sink.check!).result, result, reason.source)
        }
        assert.deepStrictEqual(yield* takeIds, [])
      }),
    )

    it.effect("names the port when something else answers", () =>
      Effect.gen(function* () {
        const rabbit = yield* Rabbit
        const { config } = yield* rabbit.declare()
        for (const port of [rabbit.tlsPort, (yield* startReceiver()).port]) {
          const sink = yield* makeSink(amqp, { ...config, urls: [`amqp://127.0.0.1:${port}`] })
          assert.match((yield* Effect.flip(deliver(sink, match("a")))).reason, /the port of AMQP.*amqps:/)
        }
      }),
    )

    it.effect("delivers as soon as the exchange exists and routes to a queue", () =>
      Effect.gen(function* () {
        const rabbit = yield* Rabbit
        const queue = yield* rabbit.declare()
        const sink = yield* makeSink(amqp, { ...queue.config, exchange: "late" })
        yield* isBlocked(sink, /no exchange/)
        yield* rabbit.ask((channel) => channel.assertExchange("late", "fanout"))
        yield* Effect.all([isBlocked(sink, /to no queue/), isBlocked(sink, /to no queue/)], { concurrency: 2 })
        yield* rabbit.ask((channel) => channel.bindQueue(queue.name, "late", ""))
        yield* deliver(sink, match("a"))
        assert.deepStrictEqual(yield* queue.takeIds, ["a"])
      }),
    )

    it.effect("lets no retraction into a queue that has room for it, but not for its match", () =>
      Effect.gen(function* () {
        const queue = yield* (yield* Rabbit).declare({ "x-max-length-bytes": 1_000, "x-overflow": "reject-publish" })
        const sink = yield* makeSink(amqp, queue.config)
        const backlog = [match("a", 300), match("b", 700), match("c"), retraction("b")]
        assert.strictEqual(yield* sink.deliverMany!(backlog), 1)
        yield* isBlocked(sink, /full or unavailable; check that its consumers run/, backlog[1])
        assert.deepStrictEqual(yield* queue.takeIds, ["a", "c"])
        yield* deliverAll(sink, backlog.slice(1))
        assert.deepStrictEqual(yield* queue.takeIds, ["b", "c", "b-r"])
      }),
    )

    it.effect("blames a message that is too large, and not those in flight with it", () =>
      Effect.gen(function* () {
        const queue = yield* (yield* Rabbit).declare()
        const sink = yield* makeSink(amqp, queue.config)
        const large = match("large", MAX_BYTES)
        assert.strictEqual(yield* sink.deliverMany!([match("a"), large, match("b")]), 1)
        const [error] = yield* Effect.all([Effect.flip(deliver(sink, large)), deliver(sink, match("other"))], {
          concurrency: 2,
        })
        assert.strictEqual(error._tag, "TooLarge")
        assert.match(error.reason, /has 100\d{3} bytes, and the broker takes 100000; raise its max_message_size/)
        assert.deepStrictEqual([...new Set(yield* queue.takeIds)], ["a", "other"])
      }),
    )

    it.effect("reports an alarm at once, sends no more during it, and keeps the order after it", () =>
      Effect.gen(function* () {
        const rabbit = yield* Rabbit
        const queue = yield* rabbit.declare()
        const sink = yield* makeSink(amqp, queue.config)
        yield* Effect.gen(function* () {
          yield* rabbit.alarm
          const reason = /blocks publishers \(low on memory\); free memory/
          assert.match((yield* Effect.flip(sink.deliverMany!([match("a"), match("b"), match("c")]))).reason, reason)
          yield* isBlocked(sink, reason, match("never"))
        }).pipe(Effect.scoped)
        yield* waitFor("the alarm ends", Effect.isSuccess(deliver(sink, retraction("c"))), Boolean)
        assert.deepStrictEqual(yield* queue.takeIds, ["a", "b", "c", "c-r"])
      }),
    )

    for (const ending of ["times out", "is cut"]) {
      it.effect(`stores a match before its retraction if a stalled connection ${ending}`, () =>
        Effect.gen(function* () {
          const rabbit = yield* Rabbit
          const [queue, path] = [yield* rabbit.declare(), yield* startStallingPath(rabbit.port)]
          const sink = yield* makeSink(amqp, { ...queue.config, urls: [path.address] })
          yield* deliver(sink, match("a"))
          path.stall()
          const attempt = yield* Effect.forkChild(deliverAll(sink, [match("b"), match("c")]))
          yield* waitUntil("the batch is on its way", () => path.holds(match("c").delivery.body))
          if (ending === "is cut") path.cut()
          yield* Effect.flip(Fiber.join(attempt))
          yield* deliverAll(sink, [retraction("c"), retraction("b")])
          yield* path.release
          assert.deepStrictEqual([...new Set(yield* queue.takeIds)], ["a", "b", "c", "c-r", "b-r"])
        }),
      )
    }

    it.effect("verifies the server's certificate, and logs in with a password or its own", () =>
      Effect.gen(function* () {
        const rabbit = yield* Rabbit
        const queue = yield* rabbit.declare()
        const config = { ...queue.config, urls: [`amqps://127.0.0.1:${rabbit.tlsPort}`] }
        yield* isBlocked(yield* makeSink(amqp, config), /set tls\.ca/)
        yield* deliver(yield* makeSink(amqp, { ...config, tls: { ca: rabbit.own.cert } }), match("a"))
        const tls = { ca: rabbit.own.cert, ...rabbit.client }
        yield* deliver(yield* makeSink(amqp, { urls: config.urls, tls, ...queue.target }), match("b"))
        assert.deepStrictEqual(yield* queue.takeIds, ["a", "b"])
      }),
    )

    it.effect("obeys the egress policy", () =>
      Effect.gen(function* () {
        const queue = yield* (yield* Rabbit).declare()
        yield* makeSink(amqp, queue.config).pipe(
          Effect.flatMap((sink) => isBlocked(sink, /egress/i)),
          Effect.provide(pluginServices({}, { loopback: false, allow: [] })),
        )
        assert.deepStrictEqual(yield* queue.takeIds, [])
      }),
    )

    it.effect("leaves a consumer with the canonical chain after SIGKILLs, a full queue and reorgs", () =>
      Effect.gen(function* () {
        const rabbit = yield* Rabbit
        const queue = yield* rabbit.declare()
        const taken: Array<GetMessage> = []
        yield* survivesFaults({
          sink: { module: "amqp", config: queue.config },
          kill: rabbit.kill,
          start: rabbit.start,
          fill: Effect.fnUntraced(function* (capacity) {
            const { messageCount } = yield* rabbit.ask((channel) => channel.checkQueue(queue.name))
            yield* rabbit.limitQueue(queue.name, messageCount + (capacity ?? 1_000_000))
          }),
          consume: Effect.map(queue.take, (messages) => {
            taken.push(...messages)
            return taken.map(({ properties, content }) => ({ id: properties.messageId, body: content.toString() }))
          }),
        })
      }),
    )
  })
})
