import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Context, Effect, Layer } from "effect"
import { callExtension, Egress, ExtensionPlugin, type ExtensionTools, Secrets } from "../../../core/plugin/index.ts"
import { checkPlugin } from "../../../core/plugin/loader/check.ts"
import { respond, startReceiver } from "../../support/receiver.ts"

const KEY = "k3y/of+the-price-service"
const LIMITS = { timeoutMs: 60_000, maxRequests: 8 }
const plugin = ExtensionPlugin.make({
  name: "f",
  extends: "s",
  signature: "f()",
  secrets: { key: "env:KEY" },
  content: null,
})

const environment = ConfigProvider.layer(ConfigProvider.fromUnknown({ KEY }))
const withServices = Effect.provide(
  Layer.provideMerge(Layer.merge(Egress.layer({ loopback: true, allow: [] }), Secrets.layer), [
    NodeFileSystem.layer,
    environment,
  ]),
)

type Body = (tools: ExtensionTools<"key">) => unknown
const call = (body: Body) => callExtension(plugin, LIMITS, body)
const reasonOf = (body: Body) => Effect.map(Effect.flip(call(body)), ({ reason }) => reason)
const redirect = (status: number, location: string) => respond(status, { headers: { location } })

describe("the call of an extension", () => {
  it.live("takes a value, a promise or an Effect, and masks secrets in results and failures", () =>
    Effect.gen(function* () {
      for (const body of [() => 1n, async () => 1n, () => Effect.sync(() => 1n)])
        assert.deepEqual(yield* call(body), { value: 1n, usedWeb: false })
      assert.deepEqual((yield* call(({ secrets }) => [{ a: secrets.key, b: 2n }])).value, [{ a: "***", b: 2n }])
      for (const fail of [
        Effect.fail,
        Effect.die,
        (text: string) => Promise.reject(new Error(text)),
        (text: string) => assert.fail(text),
      ])
        assert.equal(yield* reasonOf(({ secrets }) => fail(`bad ${encodeURIComponent(secrets.key)}`)), "bad ***")
      assert.include(yield* reasonOf(async () => void (await Effect.sync(() => 1))), "awaited an Effect")
    }).pipe(withServices),
  )

  it.live("names a secret that is missing, and refuses one that is no reference", () =>
    Effect.gen(function* () {
      const failure = yield* Effect.flip(callExtension({ ...plugin, secrets: { key: "env:UNSET" } }, LIMITS, () => 1))
      assert.include(failure.reason, "UNSET is not set")
      assert.deepEqual(checkPlugin({ ...plugin, secrets: { key: KEY } }, "it"), {
        reason: "the extension plugin is incomplete: secrets.key must be a reference: env:NAME or file:PATH",
      })
    }).pipe(withServices),
  )

  it.live("gives up a hang, and ends the requests that a call leaves behind", () =>
    Effect.gen(function* () {
      const hung = callExtension(plugin, { ...LIMITS, timeoutMs: 5 }, () => new Promise(() => {}))
      assert.equal((yield* Effect.flip(hung)).kind, "timeout")
      const web = yield* startReceiver()
      web.always({ kind: "hang" })
      const { value } = yield* call(({ fetch, signal }) => {
        void fetch(web.origin)
        return Effect.as(
          web.waitUntil(({ length }) => length === 1),
          signal,
        )
      })
      assert.isTrue((value as AbortSignal).aborted)
      yield* web.waitUntilAbandoned(1)
    }).pipe(withServices),
  )

  it.live("follows redirects under the egress policy, and keeps headers and bodies from other origins", () =>
    Effect.gen(function* () {
      const [web, other] = [yield* startReceiver(), yield* startReceiver()]
      const post: Body = async ({ fetch, secrets }) =>
        (await fetch(`${web.origin}/a?b=1`, { method: "POST", headers: { "X-Key": secrets.key }, body: "q" })).json()
      web.next(
        redirect(307, "/moved"),
        redirect(302, other.origin),
        redirect(308, other.origin),
        redirect(302, other.origin),
      )
      other.always(respond(200, { body: "7" }))
      assert.deepEqual(yield* call(post), { value: 7, usedWeb: true })
      assert.deepEqual(
        [...web.requests, ...other.requests].map((one) => [
          one.method,
          one.path,
          one.headers["x-key"],
          String(one.body),
        ]),
        [
          ["POST", "/a?b=1", KEY, "q"],
          ["POST", "/moved", KEY, "q"],
          ["GET", "/", undefined, ""],
        ],
      )
      assert.include(yield* reasonOf(post), "redirects a request with a body")

      const open = yield* Egress
      const strict = Context.get(yield* Layer.build(Egress.layer({ loopback: false, allow: [] })), Egress)
      const onlyWeb = Egress.of({
        ...open,
        request: (one) => (one.url.origin === web.origin ? open : strict).request(one),
      })
      assert.include(yield* Effect.provideService(reasonOf(post), Egress, onlyWeb), "egress")
      assert.lengthOf(other.requests, 1)
    }).pipe(withServices),
  )

  it.live("bounds bodies, redirects and requests", () =>
    Effect.gen(function* () {
      const web = yield* startReceiver()
      web.next({ kind: "endless", status: 200 })
      web.always(redirect(302, "/"))
      assert.include(yield* reasonOf(({ fetch }) => fetch(web.origin)), "larger than 5000000 bytes")
      assert.include(yield* reasonOf(({ fetch }) => fetch(web.origin)), "more than 5 times")
      const loop: Body = async ({ fetch }) => {
        for (;;) await fetch(web.origin, { redirect: "manual" })
      }
      assert.include(yield* reasonOf(loop), "at most 8 web requests")
    }).pipe(withServices),
  )
})
