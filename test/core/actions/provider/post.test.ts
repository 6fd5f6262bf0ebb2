import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Redacted, Schema } from "effect"
import { Provider } from "../../../../core/actions/define/provider.ts"
import { type Answer, respond, startReceiver } from "../../../support/receiver.ts"

const OPTIONS = { key: "the-key", headers: { traceparent: "the-trace" } }
const SECRET = "sk_test_123456"
const Amount = Schema.Struct({ amount: Schema.BigInt })

const bank = Effect.map(startReceiver(), (receiver) => {
  const pay = Provider.post({
    name: "pay",
    repeat: "keyed",
    url: `${receiver.origin}/pay`,
    input: Amount,
    output: Amount,
    headers: { Authorization: Redacted.make(`Bearer ${SECRET}`) },
    needsNewKey: ({ body }) => body === "try again",
  })
  const answering = (answer: Answer) => {
    receiver.next(answer)
    return pay.call({ amount: 5n }, OPTIONS)
  }
  return { receiver, pay, answering }
})

describe("Provider.post", () => {
  it.live("sends JSON with the key and the trace, and decodes the response", () =>
    Effect.gen(function* () {
      const { receiver, answering } = yield* bank
      assert.deepStrictEqual(yield* answering(respond(201, { body: '{"amount":"7"}' })), { amount: 7n })
      const { headers, body } = receiver.requests[0]!
      assert.strictEqual(`${body}`, '{"amount":"5"}')
      assert.include(headers, {
        "idempotency-key": "the-key",
        traceparent: "the-trace",
        authorization: `Bearer ${SECRET}`,
        "content-type": "application/json",
      })
    }),
  )

  it.live("needs no schemas, and adapts to a provider's key header and refusals", () =>
    Effect.gen(function* () {
      const receiver = yield* startReceiver()
      const { call } = Provider.post({
        name: "pay",
        repeat: "keyed",
        url: receiver.origin,
        keyHeader: "Request-Id",
        isRefusal: ({ status }) => status === 404,
      })
      receiver.next(respond(204), respond(404))
      assert.isNull(yield* call({ to: "a" }, OPTIONS))
      assert.strictEqual(receiver.requests[0]!.headers["request-id"], "the-key")
      assert.strictEqual((yield* Effect.flip(call({}, OPTIONS)))._tag, "ProviderRefused")
    }),
  )

  it.live("tells refusals, requests without effect and unknown outcomes apart", () =>
    Effect.gen(function* () {
      const { pay, answering } = yield* bank
      const cases: ReadonlyArray<readonly [Answer, string, string]> = [
        [respond(402, { body: '{"code":"funds"}' }), "ProviderRefused", 'HTTP 402: {"code":"funds"}'],
        [respond(422, { body: '{"paid":false}' }), "ProviderRefused", '{"paid":false}'],
        [respond(401, { body: `bad key ${SECRET}` }), "NothingDone", "bad key ***"],
        [respond(429), "NothingDone", "HTTP 429"],
        [respond(400, { body: '{"error":{"code":"rate_limit"}}' }), "NothingDone", "HTTP 400"],
        [respond(400, { body: '{"error":{"type":"idempotency_error"}}' }), "ProviderFailed", "HTTP 400"],
        [respond(422, { body: '{"errorType":"idempotency_error"}' }), "ProviderFailed", "HTTP 422"],
        [respond(499), "ProviderFailed", "HTTP 499"],
        [respond(409), "ProviderFailed", "HTTP 409"],
        [respond(500), "ProviderFailed", "HTTP 500"],
        [respond(500, { body: "try again" }), "ProviderFailed", "try again"],
        [respond(307, { headers: { location: "/other" } }), "ProviderFailed", "HTTP 307"],
        [respond(200, { body: "{}" }), "ProviderFailed", "body.amount: is missing"],
        [{ kind: "reset" }, "ProviderFailed", "fetch failed: "],
        [{ kind: "endless", status: 200 }, "ProviderFailed", "longer than"],
      ]
      for (const [answer, tag, text] of cases) {
        const error = yield* Effect.flip(answering(answer))
        assert.include(error.message, text)
        assert.deepStrictEqual([error._tag, pay.needsNewKey!(error)], [tag, text === "try again"], text)
      }
    }),
  )

  it.live("closes the connection when it is interrupted", () =>
    Effect.gen(function* () {
      const { receiver, answering } = yield* bank
      const call = yield* Effect.forkChild(answering({ kind: "hang" }))
      yield* receiver.waitUntil((requests) => requests.length === 1, 60_000)
      yield* Fiber.interrupt(call)
      yield* receiver.waitUntilAbandoned(1, 60_000)
    }),
  )

  it("lists all problems of a definition without its secrets", () => {
    const headers = { authorization: `${SECRET}\nx` }
    assert.throws(
      () =>
        Provider.post({
          name: "pay",
          url: `https://me:${SECRET}@bank.example`,
          repeat: "never",
          keyLastsMs: 0,
          headers,
        }),
      /^(?!.*sk_test).*keyLastsMs: must be.*keyLastsMs: applies only.*url: must.*headers\.authorization: must/s,
    )
  })
})
