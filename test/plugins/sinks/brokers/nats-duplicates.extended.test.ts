import { assert, describe, it } from "@effect/vitest"
import { AckPolicy, jetstream, jetstreamManager, RetentionPolicy } from "@nats-io/jetstream"
import { Effect, Fiber, Logger } from "effect"
import { TestClock } from "effect/testing"
import { Deliveries, matchOf } from "../../../../core/plugin/conformance/deliveries.ts"
import type { Sink, Waiting } from "../../../../core/plugin/index.ts"
import nats from "../../../../plugins/sinks/nats/index.ts"
import { type NatsOptions, startNats, STREAM } from "../../../support/brokers/nats.ts"
import { startStallingPath } from "../../../support/brokers/stalling-path.ts"
import { waitUntil } from "../../../support/wait.ts"
import { makeSink, pluginServices } from "../sink.ts"

const deliveries = new Deliveries()
const match = (id: string) => deliveries.match({ ...matchOf("a"), id })
const retraction = (id: string) => deliveries.retraction({ ...matchOf("a"), id })

const IDS = Array.from({ length: 20 }, (_, i) => `m${i}`)
const BACKLOG = IDS.map(match)

const deliverAll = Effect.fnUntraced(function* (sink: Sink, backlog: ReadonlyArray<Waiting> = BACKLOG) {
  for (let sent = 0; sent < backlog.length;) sent += yield* sink.deliverMany!(backlog.slice(sent))
})

const USERS = `authorization { users: [
  { user: admin, password: secret }
  { user: narrow, password: secret, permissions: { publish: "chain.*" } }
] }`

const startStream = Effect.fnUntraced(function* (stream: NatsOptions["stream"] = {}) {
  const client = { user: "admin", pass: "secret" }
  const server = yield* startNats({ settings: USERS, client, stream: { subjects: ["chain.*"], ...stream } })
  return {
    sinkOf: (name: string, username = "admin") =>
      makeSink(nats, { ...server.config, subject: `chain.${name}`, username, password: "secret" }),
    /** Acknowledges the new messages of a subject, and returns a header of each. */
    take: (name: string, header = "Blockwatcher-Delivery-Id") =>
      server.use(async (client) => {
        const config = { durable_name: name, filter_subject: `chain.${name}`, ack_policy: AckPolicy.Explicit }
        const { num_pending } = await (await jetstreamManager(client)).consumers.add(STREAM, config)
        const consumer = await jetstream(client).consumers.get(STREAM, name)
        const values: Array<string> = []
        while (values.length < num_pending) {
          const message = (await consumer.next())!
          values.push(message.headers!.get(header))
          await message.ackAck()
        }
        return values
      }),
  }
})

describe("two nats sinks with different subjects of one stream", () => {
  it.live("each store every message once, also if they send it again after a restart", () =>
    Effect.gen(function* () {
      const { sinkOf, take } = yield* startStream()
      const run = (name: string) => Effect.flatMap(sinkOf(name), (sink) => deliverAll(sink))
      for (const _ of [1, 2]) yield* Effect.forEach(["a", "b"], run, { concurrency: 2 })
      const taken = [yield* take("a"), yield* take("b")]
      assert.lengthOf(taken.flat(), 40)
      for (const ids of taken) assert.sameMembers(ids, IDS)
    }).pipe(Effect.provide(pluginServices())),
  )

  it.live("keep the delivery id where it is free, and warn once, also without the permission to read", () => {
    const warnings: Array<string> = []
    const logger = Logger.layer([Logger.make(({ message }) => void warnings.push(String(message)))])
    return Effect.gen(function* () {
      const { sinkOf, take } = yield* startStream()
      const [a, b] = [yield* sinkOf("a", "narrow"), yield* sinkOf("b", "narrow")]
      for (const sink of [a, a, b, b]) yield* deliverAll(sink)
      assert.deepStrictEqual(yield* take("a", "Nats-Msg-Id"), IDS)
      assert.deepStrictEqual(
        yield* take("b", "Nats-Msg-Id"),
        IDS.map((id) => `${id}@chain.b`),
      )
      assert.lengthOf(warnings, 1)
      assert.match(warnings[0]!, /chain\.b.*Blockwatcher-Delivery-Id.*STREAM\.MSG\.GET\.MATCHES/)
    }).pipe(Effect.provide([pluginServices(), logger]))
  })

  it.live("lose nothing if a work queue has already deleted the other's messages", () =>
    Effect.gen(function* () {
      const { sinkOf, take } = yield* startStream({ retention: RetentionPolicy.Workqueue })
      yield* deliverAll(yield* sinkOf("a"))
      assert.lengthOf(yield* take("a"), 20)
      yield* deliverAll(yield* sinkOf("b"))
      assert.deepStrictEqual(yield* take("b"), IDS)
    }).pipe(Effect.provide(pluginServices())),
  )
})

describe("the nats sink on a path that stalls", () => {
  for (const ending of ["times out", "is cut"]) {
    it.effect(`stores a match before its retraction if the connection ${ending}`, () =>
      Effect.gen(function* () {
        const server = yield* TestClock.withLive(startNats())
        const path = yield* startStallingPath(server.port)
        const sink = yield* makeSink(nats, { ...server.config, urls: [path.address] })
        yield* deliverAll(sink, [match("a")])
        path.stall()
        const attempt = yield* Effect.forkChild(deliverAll(sink, [match("b"), match("c")]))
        yield* TestClock.withLive(waitUntil("the batch is on its way", () => path.holds(match("c").delivery.body)))
        if (ending === "is cut") path.cut()
        else yield* TestClock.adjust(10_000)
        yield* Effect.flip(Fiber.join(attempt))
        yield* deliverAll(sink, [retraction("c"), retraction("b")])
        yield* path.release
        const ids = (yield* server.consume).map(({ id }) => id)
        assert.deepStrictEqual(ids, ["a", "b", "c", "c-r", "b-r"])
      }).pipe(Effect.provide(pluginServices())),
    )
  }
})
