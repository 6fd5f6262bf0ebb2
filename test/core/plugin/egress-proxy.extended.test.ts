import dns from "node:dns/promises"
import { once } from "node:events"
import { createServer } from "node:http"
import { createServer as createTlsServer } from "node:https"
import { afterEach, assert, beforeEach, describe, it, vi } from "@effect/vitest"
import { Effect, type Scope } from "effect"
import { WebSocketServer } from "ws"
import { Egress, type HttpFailure } from "../../../core/plugin/egress.ts"
import email from "../../../plugins/sinks/email/index.ts"
import webhook from "../../../plugins/sinks/webhook/index.ts"
import { aMatch, makeSink, matchDelivery, pluginServices } from "../../plugins/sinks/sink.ts"
import { makeCertificate, makeCertificateFor, startSmtp, trust } from "../../support/destinations/email.ts"
import { freePort } from "../../support/free-port.ts"
import { listen, PROXY_PASSWORD, startHttpProxy } from "../../support/http-proxy.ts"
import { respond, startReceiver } from "../../support/receiver.ts"

const test = (name: string, body: () => Effect.gen.Return<void, unknown, Scope.Scope>) =>
  it.live(name, () => Effect.gen(body))

const under = (...settings: Parameters<typeof pluginServices>) => Effect.provide(pluginServices(...settings))

const get = (url: string, timeoutMs = 30_000) =>
  Egress.use(({ request }) =>
    request({ method: "GET", url: new URL(url), headers: {}, timeoutMs, maxBytes: 10_000, overflow: "fail" }),
  )

const open = (url: string, timeoutMs = 30_000) =>
  Egress.use(({ openSocket }) =>
    openSocket({ url: new URL(url), headers: {}, timeoutMs, maxBytes: 10_000, idleMs: 60_000 }),
  )

/** How each kind of connection fails. */
const failuresAt = (host: string, port: number, timeoutMs = 30_000) => {
  const attempts: ReadonlyArray<Effect.Effect<unknown, HttpFailure, Egress | Scope.Scope>> = [
    ...["http", "https"].map((scheme) => get(`${scheme}://${host}:${port}/key`, timeoutMs)),
    ...["ws", "wss"].map((scheme) => open(`${scheme}://${host}:${port}/key`, timeoutMs)),
    Egress.connect({ host, port, timeoutMs }),
  ]
  return Effect.forEach(attempts, (attempt) => Effect.flip(attempt))
}

const PUBLIC_ONLY = { loopback: false, allow: [] }

describe("Egress behind a proxy", () => {
  /** A machine that knows only one name. */
  const lookup = vi.fn(async (name: string) => {
    if (name === "inside.test") return [{ address: "127.0.0.1", family: 4 }]
    throw Object.assign(new Error(), { code: "ENOTFOUND" })
  })
  beforeEach(() => void vi.spyOn(dns, "lookup").mockImplementation(lookup as never))
  afterEach(() => void vi.restoreAllMocks())

  for (const scheme of ["http", "https"]) {
    test(`reaches names that only a private ${scheme} proxy knows, by HTTP, WebSocket and SMTP`, function* () {
      const certificate = yield* makeCertificateFor("DNS:far.test,IP:127.0.0.1")
      yield* trust(certificate.cert)
      const proxy = yield* startHttpProxy(scheme === "https" ? certificate : undefined)
      const through = under(proxy.env, PUBLIC_ONLY)
      for (const s of ["", "s"]) {
        const server = s === "" ? createServer() : createTlsServer(certificate)
        server.on("request", ({ url, headers }, response) =>
          response.end([headers.host, url, headers.authorization, headers["proxy-authorization"]].join()),
        )
        new WebSocketServer({ server }).on("connection", (socket) => socket.send("hello"))
        const host = `far.test:${yield* listen(server)}`
        const { body } = yield* through(get(`http${s}://a:b@${host}/path?q=1`))
        assert.strictEqual(Buffer.from(body).toString(), `${host},/path?q=1,Basic ${btoa("a:b")},`)
        assert.strictEqual(yield* (yield* through(open(`ws${s}://${host}`))).receive, "hello")

        const smtp = yield* startSmtp({ ...certificate, secure: s === "s" })
        const config = { ...smtp.config, url: smtp.config.url.replace("127.0.0.1", "far.test") }
        assert.strictEqual((yield* (yield* through(makeSink(email, config))).check!).result, "GOOD")
        assert.deepStrictEqual(smtp.logins, [true])
        assert.deepStrictEqual(proxy.asked.splice(0), [
          s === "" ? `GET http://${host}/path?q=1` : `CONNECT ${host}`,
          `CONNECT ${host}`,
          `CONNECT far.test:${smtp.port}`,
        ])
      }
    })
  }

  test("verifies the certificate against the target's name, not the proxy's", function* () {
    const [certificate, proxy] = [yield* makeCertificate, yield* startHttpProxy()]
    yield* trust(certificate.cert)
    const port = yield* listen(createTlsServer(certificate))
    const { reason } = yield* get(`https://far.test:${port}`).pipe(Effect.flip, under(proxy.env))
    assert.include(reason, "the certificate is for another name")
  })

  test("keeps a greeting that arrives together with the proxy's answer", function* () {
    const port = yield* listen(createServer().on("connect", (_, socket) => socket.write("HTTP/1.0 200 OK\r\n\r\nhi")))
    const socket = yield* Egress.connect({ host: "far.test", port, timeoutMs: 30_000 }).pipe(
      under({ NODE_USE_ENV_PROXY: "1", HTTP_PROXY: `127.0.0.1:${port}` }),
    )
    assert.strictEqual(String(yield* Effect.promise(() => once(socket, "data"))), "hi")
  })

  test("checks the target against the policy before it asks the proxy", function* () {
    const [proxy, { port }] = [yield* startHttpProxy(), yield* startReceiver()]
    for (const host of ["127.0.0.1", "0x7f.1", "[::ffff:127.0.0.1]", "inside.test", "LOCALHOST.", "a.localhost"]) {
      for (const { kind } of yield* failuresAt(host, port).pipe(under(proxy.env, PUBLIC_ONLY))) {
        assert.strictEqual(kind, "denied", host)
      }
    }
    const odd = Egress.connect({ host: "far.test\r\nx: y", port, timeoutMs: 30_000 })
    assert.strictEqual((yield* odd.pipe(Effect.flip, under(proxy.env))).kind, "denied")
    assert.isEmpty(proxy.asked)
    assert.strictEqual((yield* get(`http://inside.test:${port}`).pipe(under(proxy.env))).status, 200)
  })

  test("does not wait for a resolver that hangs, and heeds its late answer", function* () {
    const [proxy, { port }] = [yield* startHttpProxy(), yield* startReceiver()]
    const late = Promise.withResolvers<Awaited<ReturnType<typeof lookup>>>()
    lookup.mockClear().mockReturnValueOnce(late.promise)
    const request = get(`http://slow.test:${port}`).pipe(under(proxy.env, PUBLIC_ONLY))
    for (const _ of [1, 2]) assert.strictEqual((yield* request).status, 200)
    assert.lengthOf(lookup.mock.calls, 1)
    late.resolve([{ address: "127.0.0.1", family: 4 }])
    yield* Effect.promise(() => new Promise(setImmediate))
    assert.propertyVal(yield* Effect.flip(request), "kind", "denied")
  })

  test("reads the variables as Node does", function* () {
    const [proxy, { origin, port }] = [yield* startHttpProxy(), yield* startReceiver()]
    const cases: ReadonlyArray<readonly [Record<string, string>, isProxied: boolean]> = [
      [{}, true],
      [{ NODE_USE_ENV_PROXY: "0" }, false],
      [{ NODE_USE_ENV_PROXY: "", NODE_OPTIONS: "--no-warnings --use-env-proxy" }, true],
      [{ NODE_OPTIONS: "--no-use-env-proxy" }, false],
      [{ HTTP_PROXY: "" }, false],
      [{ HTTP_PROXY: origin, http_proxy: ` ${proxy.url}/ ` }, true],
      [{ NO_PROXY: `other.test, 127.0.0.1:${port}` }, false],
      [{ NO_PROXY: "*", no_proxy: "other.test" }, true],
    ]
    for (const [env, isProxied] of cases) {
      yield* get(origin).pipe(under({ ...proxy.env, ...env }))
      assert.lengthOf(proxy.asked.splice(0), Number(isProxied), JSON.stringify(env))
    }
  })

  test("names a proxy that refuses, hangs or is down, without its login, and lets the sink retry", function* () {
    const [proxy, { port }] = [yield* startHttpProxy(), yield* startReceiver()]
    proxy.state.refusal = 403
    const at = (port: number) => proxy.url.replace(/\d+$/, String(port))
    const cases: ReadonlyArray<readonly [url: string, RegExp, timeoutMs?: number]> = [
      [proxy.url, /the proxy.* HTTP 403/],
      [proxy.origin, /the proxy answered HTTP 407.*user and password/],
      [at(yield* Effect.promise(freePort)), /the proxy.*connection refused/],
      [at(yield* listen(createServer().on("connection", (socket) => socket.destroy()))), /closed|reset/],
      [at(yield* listen(createServer().on("connect", () => {}))), /within 50 ms/, 50],
    ]
    for (const [url, expected, timeoutMs] of cases) {
      const through = under({ NODE_USE_ENV_PROXY: "1", HTTP_PROXY: url })
      for (const { reason } of yield* through(failuresAt("far.test", port, timeoutMs))) {
        assert.match(reason, expected)
        assert.include(reason, new URL(url).origin)
        assert.notMatch(reason, /pr0xy|Basic|\/key/)
      }
      if (timeoutMs !== undefined) continue
      const delivery = Effect.flatMap(makeSink(webhook, { url: `http://far.test:${port}` }), (sink) =>
        Effect.flip(sink.deliver(...matchDelivery(aMatch("a")))),
      )
      assert.strictEqual((yield* through(delivery))._tag, "Transient")
    }
  })

  test("tells a server's refusal from the proxy's own page", function* () {
    const [proxy, receiver] = [yield* startHttpProxy(), yield* startReceiver()]
    const request = get(`http://far.test:${receiver.port}`).pipe(under(proxy.env))
    receiver.next(respond(400), respond(403, { headers: { "content-type": "application/json" } }), respond(503))
    for (const status of [400, 403, 503]) assert.strictEqual((yield* request).status, status)
    for (const name of ["x-squid-error", "proxy-status"]) {
      receiver.next(respond(404, { headers: { [name]: "gate; error=dns_error" } }))
      assert.include((yield* Effect.flip(request)).message, "the proxy answered HTTP 404")
    }
  })

  test("does not go around a proxy whose URL is unusable, nor quote it", function* () {
    const { port } = yield* startReceiver()
    for (const start of ["socks5://me:pr0xy", `http://me:${PROXY_PASSWORD}`, "http://pr0xy:12#3"]) {
      const env = { NODE_USE_ENV_PROXY: "1", HTTP_PROXY: `${start}@127.0.0.1:${port}` }
      for (const { kind, reason } of yield* failuresAt("127.0.0.1", port).pipe(under(env))) {
        assert.match(`${kind} ${reason}`, /^transport .*HTTP_PROXY is not the URL of an HTTP proxy/)
        assert.notInclude(reason, "pr0xy")
      }
    }
  })

  test("mentions the switch when a connection fails while a proxy is set but not used", function* () {
    const proxy = yield* startHttpProxy()
    const failures = failuresAt("127.0.0.1", yield* Effect.promise(freePort))
    for (const { reason } of yield* failures.pipe(under({ https_proxy: proxy.url }))) {
      assert.match(reason, /refused.*https_proxy is set.*NODE_USE_ENV_PROXY=1$/)
    }
    for (const env of [{}, { HTTPS_PROXY: proxy.url, NO_PROXY: "127.0.0.1" }]) {
      for (const { reason } of yield* failures.pipe(under(env))) assert.notMatch(reason, /proxy/i)
    }
    assert.isEmpty(proxy.asked)
  })
})
