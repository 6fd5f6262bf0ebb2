import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import ntfy from "../../../../plugins/sinks/ntfy/index.ts"
import { NTFY_PASSWORD, NTFY_TOPIC, startNtfy } from "../../../support/destinations/ntfy.ts"
import { respond, startReceiver } from "../../../support/receiver.ts"
import { FIRING, refusalOf, RESOLVED, RETRACTED, startDestination, type Told, TRANSACTION_URL } from "./driver.ts"

const start = Effect.gen(function* () {
  const service = yield* startNtfy()
  return { service, ...(yield* startDestination(ntfy, service.config)) }
})

describe("the ntfy sink", () => {
  it.live("notifies by severity, and replaces a notification with its correction, even without a receipt", () =>
    Effect.gen(function* () {
      const { service, deliver, receipts } = yield* start
      yield* deliver(["a", { severity: "critical" }])
      yield* deliver(["b:not a sequence id", FIRING])
      const [match, firing] = yield* service.shown
      assert.include(match, { title: "🔴 Large outflow", priority: 5, click: TRANSACTION_URL })
      assert.include(match?.message, "250,000 USDC from Treasury to 0x7099…79C8\nBlock: 19,000,000")
      assert.strictEqual(firing?.priority, 4)
      receipts.clear()
      yield* deliver(["a", { severity: "critical", ...RETRACTED }])
      yield* deliver(["b:not a sequence id", RESOLVED])
      assert.deepStrictEqual(
        (yield* service.shown).map(({ message, priority }) => [message.split("\n")[0], priority]),
        [
          [RETRACTED.text, 3],
          [RESOLVED.text, 3],
        ],
      )
    }),
  )

  it.live("combines 1,000 matches with the critical one first, and then their retractions", () =>
    Effect.gen(function* () {
      const { service, deliverAll } = yield* start
      const told = Array.from({ length: 1_000 }, (_, i): Told => [`key-${i}`])
      told[700] = ["key-700", { severity: "critical", monitor: "owner", title: "Owner changed" }]
      yield* deliverAll(told)
      yield* deliverAll(told.map(([key, message]) => [key, { ...message, ...RETRACTED }]))
      const published = yield* service.published
      assert.deepStrictEqual(
        published.map(({ title }) => title),
        ["🔴 1,000 matches", "↩️ 1,000 matches removed by a reorg"],
      )
      assert.match(published[0]!.message, /^Owner changed: 1 match/)
    }),
  )

  it.live("checks the login and the right to write without publishing, and says what to do", () =>
    Effect.gen(function* () {
      const { service, check } = yield* start
      const { url, token } = service.config
      assert.strictEqual((yield* check).result, "GOOD")
      const login = yield* startDestination(ntfy, { url: `${url.replace("//", `//sender:${NTFY_PASSWORD}@`)}/` })
      assert.strictEqual((yield* login.check).result, "GOOD")
      for (const [config, advice] of [
        [{ url, token: `${token.slice(0, -3)}bad` }, "a valid access token"],
        [{ url }, "who may write"],
        [{ url: `${service.origin}/another`, token }, "who may write"],
      ] as const) {
        const wrong = yield* startDestination(ntfy, config)
        const failure = yield* Effect.flip(wrong.deliver(["a"]))
        assert.include(failure, { _tag: "Transient", blocked: true })
        assert.include(failure.reason, advice)
        assert.deepStrictEqual(yield* wrong.check, { result: "REFUSED", reason: failure.reason })
      }
      assert.isEmpty(yield* service.published)
      assert.include(yield* refusalOf(ntfy, { url: service.origin }), "does not end with a topic")
    }),
  )

  it.live("waits when the server limits its rate", () =>
    Effect.gen(function* () {
      const service = yield* startNtfy({ "visitor-request-limit-burst": 1, "visitor-request-limit-replenish": "1h" })
      const { deliver } = yield* startDestination(ntfy, service.config)
      yield* deliver(["a"])
      assert.include(yield* Effect.flip(deliver(["b"])), { _tag: "RateLimited", retryAfterMs: 5_000 })
    }),
  )

  it.live("publishes to a server under a path, and takes no other page for success", () =>
    Effect.gen(function* () {
      const proxy = yield* startReceiver()
      const { deliver } = yield* startDestination(ntfy, { url: `${proxy.origin}/push/${NTFY_TOPIC}?auth=abc` })
      proxy.next(respond(200, { body: '{"id":"x"}' }), respond(200, { body: `Sign in to see ${NTFY_TOPIC}` }))
      yield* deliver(["a"])
      assert.strictEqual(proxy.requests[0]?.path, "/push/?auth=abc")
      assert.strictEqual(JSON.parse(String(proxy.requests[0]?.body)).topic, NTFY_TOPIC)
      assert.include((yield* Effect.flip(deliver(["b"]))).reason, "Sign in to see ***; check that url")
    }),
  )
})
