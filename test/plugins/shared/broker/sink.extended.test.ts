import { readFileSync } from "node:fs"
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Schema } from "effect"
import { TestClock } from "effect/testing"
import { Deliveries, firingOf, matchOf, resolving } from "../../../../core/plugin/conformance/deliveries.ts"
import { Transient, type Waiting } from "../../../../core/plugin/index.ts"
import { type Connection, countStored } from "../../../../plugins/shared/broker/connection.ts"
import { brokerPlugin } from "../../../../plugins/shared/broker/plugin.ts"
import { brokerSink } from "../../../../plugins/shared/broker/sink.ts"
import amqp from "../../../../plugins/sinks/amqp/index.ts"
import kafka from "../../../../plugins/sinks/kafka/index.ts"
import nats from "../../../../plugins/sinks/nats/index.ts"
import { makeSink, pluginServices } from "../../sinks/sink.ts"

const deliveries = new Deliveries()
const match = (letter: string) => deliveries.match(matchOf(letter))
const retraction = (letter: string) => deliveries.retraction(matchOf(letter))

/** A sink whose connections answer as `publish` does. Its log has each connection, and each batch with short ids. */
const sinkOn = Effect.fnUntraced(function* (publish: Connection["publish"], hosts: ReadonlyArray<string> = ["one"]) {
  const log: Array<string> = []
  const sink = yield* brokerSink({
    endpoints: () => hosts.map((host) => ({ host, port: 1, tls: null, login: null, path: "" })),
    open: Effect.fnUntraced(function* ({ host }) {
      log.push(`open ${host}`)
      yield* Effect.addFinalizer(() => Effect.sync(() => log.push(`close ${host}`)))
      if (host === "hangs") return yield* Effect.never
      return {
        isOpen: () => true,
        check: Effect.void,
        publish: (messages, unanswered) => {
          log.push(messages.map(({ id }) => id.slice(63)).join(" "))
          return publish(messages, unanswered)
        },
      } satisfies Connection
    }),
  })
  const drain = Effect.fnUntraced(function* (backlog: ReadonlyArray<Waiting>) {
    for (let next = 0; next < backlog.length;) {
      next += yield* Effect.orElseSucceed(sink.deliverMany!(backlog.slice(next)), () => 0)
    }
  })
  return { sink, log, drain }
})

const storesAll: Connection["publish"] = ({ length }) => Effect.succeed(length)

it.layer(pluginServices())("a broker's sink", (it) => {
  it.effect("never has matches and retractions in flight together, nor two changes of an alert", () =>
    Effect.gen(function* () {
      const { log, drain } = yield* sinkOn(storesAll)
      const firing = firingOf("d")
      const alert = [firing, resolving("e", firing)].map((one) => deliveries.match(one))
      yield* drain([match("a"), match("b"), retraction("b"), retraction("a"), match("c"), ...alert, match("f")])
      assert.deepStrictEqual(log, ["open one", "a b", "b-r a-r", "c d", "e f"])
    }),
  )

  it.effect("counts only what precedes a refusal, and then starts with small batches", () =>
    Effect.gen(function* () {
      let refusals = 2
      const { log, drain } = yield* sinkOn((messages) =>
        countStored(
          messages.map(async ({ id }) => assert.isFalse(id.startsWith("b") && refusals-- > 0)),
          () => new Transient({ reason: "full" }),
        ),
      )
      yield* drain([..."abcdefgh"].map(match))
      assert.deepStrictEqual(log.slice(1), ["a b c d e f g h", "b", "b", "c d", "e f g h"])
    }),
  )

  it.effect("lets no retraction overtake the match of an interrupted attempt", () =>
    Effect.gen(function* () {
      const stored = yield* Deferred.make<number>()
      const { log, drain } = yield* sinkOn(() => Deferred.await(stored))
      const first = yield* Effect.forkChild(drain([match("a")]))
      yield* TestClock.adjust(1)
      yield* Fiber.interrupt(first)
      const second = yield* Effect.forkChild(drain([retraction("a")]))
      yield* TestClock.adjust(1_000)
      assert.deepStrictEqual(log, ["open one", "a"])
      yield* Deferred.succeed(stored, 1)
      yield* Fiber.join(second)
      assert.deepStrictEqual(log, ["open one", "a", "a-r"])
    }),
  )

  it.effect("passes over a server that hangs, and replaces a connection that does not answer", () =>
    Effect.gen(function* () {
      let calls = 0
      const { log, drain } = yield* sinkOn(
        () => (calls++ === 0 ? Effect.never : Effect.succeed(1)),
        ["hangs", "a", "b"],
      )
      const draining = yield* Effect.forkChild(drain([match("c")]))
      yield* TestClock.adjust(15_000)
      yield* Fiber.join(draining)
      assert.deepStrictEqual(log, ["open hangs", "close hangs", "open a", "c", "close a", "open b", "c"])
    }),
  )
})

describe("a broker's plugin", () => {
  const refusalAfter = (failure: Error, client: Record<string, string> = { "a-client": "2.1" }) => {
    const load = () => Promise.reject(failure)
    const plugin = brokerPlugin({ name: "bus", config: Schema.Struct({}), client, load })
    return Effect.flip(makeSink(plugin, {})).pipe(Effect.provide(pluginServices()))
  }

  it.effect("says how to install its client", () =>
    Effect.gen(function* () {
      const missing = new Error("Cannot find package 'a-client' imported from sink.js")
      const { reason } = yield* refusalAfter(Object.assign(missing, { code: "ERR_MODULE_NOT_FOUND" }))
      assert.include(reason, 'the client of bus is not installed; run "npm install a-client@2.1"')
    }),
  )

  it.effect("says which version it needs if the client lacks something", () =>
    Effect.gen(function* () {
      const { reason } = yield* refusalAfter(new Error("Cannot find module './lib/a.js'\nRequire stack:\n- index.js"))
      assert.match(reason, /has another version.*lib\/a\.js'\); run "npm install a-client@2\.1"/)
    }),
  )

  it.effect("refuses another version of its client before it loads it", () =>
    Effect.gen(function* () {
      const { reason } = yield* refusalAfter(new Error("loaded"), { amqplib: "0.10" })
      assert.match(reason, /has another version \(amqplib 2\.4\.\d+\); run "npm install amqplib@0\.10"/)
    }),
  )

  it.effect("accepts the tested version of each client", () =>
    Effect.all([
      makeSink(amqp, { urls: ["127.0.0.1"], routing_key: "matches" }),
      makeSink(kafka, { urls: ["127.0.0.1"], topic: "matches" }),
      makeSink(nats, { urls: ["127.0.0.1"], subject: "matches" }),
    ]).pipe(Effect.provide(pluginServices())),
  )

  it("lets a program have any version of a client, and names the tested one in the manual", () => {
    const read = (path: string) => readFileSync(new URL(`../../../../${path}`, import.meta.url), "utf8")
    const { devDependencies, peerDependencies, peerDependenciesMeta } = JSON.parse(read("package.json"))
    for (const name of Object.keys(peerDependenciesMeta)) {
      assert.strictEqual(peerDependencies[name], "*")
      assert.include(read("docs/reference/sinks.md"), ` ${name}@${devDependencies[name].replace(/\.\d+$/, "")}`)
    }
  })
})
