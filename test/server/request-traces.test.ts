import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Schema, Tracer } from "effect"
import { Action, Actions, Blockwatcher, EventType, layerSqlite, Provider } from "../../core/index.ts"
import { GraphqlServer } from "../../server/http.ts"
import { graphql } from "../support/graphql.ts"
import { startReceiver } from "../support/receiver.ts"

const [TRACE, SPAN] = ["a".repeat(32), "b".repeat(16)]
const [VALID, INVALID] = [`00-${TRACE}-${SPAN}-01`, `00-${TRACE}-short-01`]

const Ordered = EventType.make({ name: "ordered", version: 1, schema: Schema.String })

describe("a request's traceparent", () => {
  it.live("is continued by GraphQL and by emitted events, unless it is invalid", () =>
    Effect.gen(function* () {
      const bank = yield* startReceiver()
      const spans: Array<Tracer.Span> = []
      const tracer = Tracer.make({ span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1]! })
      const pay = Action.make({
        name: "pay",
        on: Ordered,
        calls: { pay: Provider.post({ name: "pay", url: bank.origin, repeat: "keyed" }) },
        run: ({ event, calls }) => calls.pay(event.payload),
      })
      const services = yield* GraphqlServer.layer({
        host: "127.0.0.1",
        port: 0,
        token: null,
        closeTimeoutMs: 100,
      }).pipe(
        Layer.provideMerge(Blockwatcher.layer({ storage: layerSqlite({ path: ":memory:" }), actions: [pay] })),
        Layer.provide(Layer.succeed(Tracer.Tracer, tracer)),
        Layer.build,
      )
      const { url } = Context.get(services, GraphqlServer)
      for (const [i, traceparent] of [VALID, INVALID].entries()) {
        yield* Effect.promise(() => graphql(url, "{ actions { counts { state } } }", {}, { traceparent }))
        const span = spans.findLast(({ name }) => name === "Actions.overview")!
        assert.strictEqual(span.traceId === TRACE, traceparent === VALID)

        yield* Context.get(services, Actions).emit(Ordered, "a", { traceparent })
        const requests = yield* bank.waitUntil((all) => all.length > i, 60_000)
        const [, trace, parent] = requests[i]!.headers["traceparent"]!.split("-")
        assert.strictEqual(trace === TRACE, traceparent === VALID)
        assert.notStrictEqual(parent, SPAN)
      }
    }),
  )
})
