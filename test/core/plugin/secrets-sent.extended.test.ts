import { once } from "node:events"
import type { AddressInfo } from "node:net"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { WebSocketServer } from "ws"
import { Provider } from "../../../core/actions/define/provider.ts"
import { excerpt, secretsOf, type Sent } from "../../../core/plugin/index.ts"
import webhook from "../../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import httpJson from "../../../plugins/sources/http-json/index.ts"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER } from "../../../server/devnet/simulated/transfer.ts"
import { aMatch, makeSink, matchDelivery, pluginServices } from "../../plugins/sinks/sink.ts"
import { respond, startReceiver } from "../../support/receiver.ts"
import { networkNow, resourcesOf, startRuntime } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"

const KEY = "sk_4eC39HqLyjWDarjtT1zdp7dc"
const PASSWORD = 'p@s/w"é+7'
const BASIC = Buffer.from(`alice:${PASSWORD}`).toString("base64")

const withLogin = (origin: string) => origin.replace("//", `//alice:${encodeURIComponent(PASSWORD)}@`)

const show = (sent: Sent, text: string) => excerpt(text, { secrets: secretsOf(sent), limit: 200, keep: "start" })

describe("what was sent", () => {
  it.each<readonly [Sent, string]>([
    [{ values: { authorization: `Bearer ${KEY}` } }, KEY],
    [{ values: { authorization: "SSWS k3y" } }, "k3y"],
    [{ values: { authorization: 'Token token="hunter2", v=1' } }, "hunter2"],
    [{ values: { cookie: "theme=dark; session=hunter2" } }, "hunter2"],
    [{ values: { "x-anything": "sunshine" } }, "sunshine"],
    [{ values: { PIN: "1234" } }, "1234"],
    [{ values: { HOOK: `https://example.org/hooks/${KEY}` } }, KEY],
    [{ values: { DB: "sqlserver://db;user=sa;password=hunter2" } }, "hunter2"],
    [{ secrets: ["postgres://me:pw@db.internal/x"] }, "db.internal"],
    [{ url: new URL("https://example.org/bot12:hunter2/send") }, "hunter2"],
    [{ url: new URL("https://example.org/?key=a%2Fb") }, "a/b"],
    [{ url: new URL("https://example.org/?hunter2") }, "hunter2"],
    ...[{ values: { authorization: `Basic ${BASIC}` } }, { url: new URL(withLogin("https://example.org")) }].flatMap(
      (sent) => [BASIC, "alice", PASSWORD, `alice:${PASSWORD}`].map((quoted) => [sent, quoted] as const),
    ),
  ])("is masked in any escaping: %j, quoted as %s", (sent, quoted) => {
    const json = (text: string) => JSON.stringify(text).slice(1, -1)
    const hex = (unit: string) => unit.charCodeAt(0).toString(16).padStart(4, "0")
    for (const form of [
      quoted,
      encodeURIComponent(quoted),
      encodeURIComponent(quoted).replaceAll(/%../g, (escape) => escape.toLowerCase()),
      encodeURIComponent(encodeURIComponent(quoted)),
      json(quoted).replaceAll("/", "\\/"),
      json(json(quoted)),
      quoted.replaceAll(/\W/g, (unit) => `\\u${hex(unit)}`),
      quoted.replaceAll(/\W/g, (unit) => (unit === '"' ? "&quot;" : `&#x${hex(unit)};`)),
    ]) {
      assert.strictEqual(show(sent, `refused (${form}), sorry`), "refused (***), sorry", form)
    }
  })

  it("is masked where the other side cuts it", () => {
    const sent = { secrets: [KEY, "correct-horse-battery-staple"] }
    assert.strictEqual(show(sent, `${KEY.slice(0, 8)}… …${KEY.slice(-9)} correct-horse-batt…`), "***… …*** ***…")
  })

  it("leaves ordinary text readable", () => {
    const url = new URL("https://eth:wrong-password-7@example.org/v1/rpc?api_key=hunter2&verbose=true")
    const values = { authorization: `Bearer ${KEY}`, "x-format": "application/json", USE_AUTH: "true", RETRIES: "3" }
    const text = "example.org v1 rpc eth_call method: api_key, password or Bearer token; application/json true 3 times"
    assert.strictEqual(show({ url, values }, text), text)
  })
})

describe("an answer that quotes the request leaks nothing", () => {
  /** The padding moves a secret to where the text is cut. */
  const quote = (padding: number) =>
    `refused: ${"·".repeat(padding)} ${KEY}, ${BASIC}, ${encodeURIComponent(PASSWORD)}, ${PASSWORD}`

  const assertMasked = (text: string) => {
    assert.match(text, /refused: ·* \*\*\*/)
    for (const secret of [KEY, BASIC, PASSWORD, encodeURIComponent(PASSWORD)])
      assert.notInclude(text, secret.slice(0, 4))
  }

  it.live("of a webhook", () =>
    Effect.gen(function* () {
      const receiver = yield* startReceiver()
      const config = { url: withLogin(receiver.origin), headers: { "x-api-key": `Bearer ${KEY}` } }
      const sink = yield* makeSink(webhook, config)
      for (const padding of [0, 175]) {
        receiver.next(respond(401, { body: JSON.stringify({ error: quote(padding) }) }))
        assertMasked((yield* Effect.flip(sink.deliver(...matchDelivery(aMatch("m"))))).reason)
      }
    }).pipe(Effect.provide(pluginServices())),
  )

  it.live("of Provider.post, whose actions still see the provider's codes", () =>
    Effect.gen(function* () {
      const receiver = yield* startReceiver()
      const { call } = Provider.post({
        name: "pay",
        repeat: "keyed",
        url: `${receiver.origin}/charges/${KEY}`,
        headers: { authorization: `Basic ${BASIC}` },
      })
      receiver.next(respond(402, { body: JSON.stringify({ code: "charges_disabled", error: quote(0) }) }))
      const error = yield* Effect.flip(call({}, { key: "k", headers: {} }))
      assertMasked(`${error.message} ${JSON.stringify(error)}`)
      assert.nestedPropertyVal(error, "body.code", "charges_disabled")
    }),
  )

  const monitor = { id: "m", network: "net", sinks: [] }
  const transfers = { ...monitor, selector: { kind: "event", address: [addressOf(1)], event: TRANSFER } }

  /** The network's error and the log, once they hold `awaited`. */
  const shownBy = Effect.fnUntraced(function* (module: string, config: object, watching: object, awaited: RegExp) {
    const lines: Array<string> = []
    const logger = Logger.map(Logger.formatSimple, (line) => void lines.push(line))
    const runtime = yield* startRuntime({ plugins: [evmRpc, httpJson] }).pipe(Effect.provide(Logger.layer([logger])))
    yield* resourcesOf(runtime).putNetwork({ id: "net", module, config })
    yield* resourcesOf(runtime).putMonitor(watching)
    const shown = Effect.map(networkNow(runtime, "net"), ({ error }) => [error, ...lines].join("\n"))
    return yield* waitFor(`${awaited} is shown`, shown, (text) => awaited.test(text))
  })

  it.live.each([
    respond(401, { body: quote(0) }),
    respond(401, { body: quote(92) }),
    respond(200, { body: quote(92) }),
    respond(200, { body: JSON.stringify({ id: null, error: { code: -32_000, message: quote(0) } }) }),
  ])("of a node (%#)", (answer) =>
    Effect.gen(function* () {
      const receiver = yield* startReceiver()
      receiver.always(answer)
      const config = { chain_id: 1, url: `${withLogin(receiver.origin)}/v2/${KEY}` }
      assertMasked(yield* shownBy("evm-rpc", config, transfers, /refused/))
    }),
  )

  it.live("of a node that answers with it as a result, which is cut", () =>
    Effect.gen(function* () {
      const receiver = yield* startReceiver()
      const result = `refused:  ${KEY} ${"·".repeat(35)} ${KEY}`
      receiver.always(({ body }) => respond(200, { body: JSON.stringify({ id: JSON.parse(`${body}`).id, result }) }))
      assertMasked(yield* shownBy("evm-rpc", { chain_id: 1, url: `${receiver.origin}/${KEY}` }, transfers, /refused/))
    }),
  )

  it.live("of a web service, whose answers are not quoted at all", () =>
    Effect.gen(function* () {
      const receiver = yield* startReceiver()
      receiver.always(respond(401, { body: quote(0) }))
      const config = { url: `${withLogin(receiver.origin)}/?key=${KEY}` }
      const watching = { ...monitor, selector: { fields: { price: "int" } } }
      assert.notMatch(yield* shownBy("http-json", config, watching, /HTTP 401/), /refused|alice|sk_4/)
    }),
  )

  it.live("of a node's WebSocket", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(new SimulatedChain().mine(1))
      const server = yield* Effect.acquireRelease(
        Effect.sync(() => new WebSocketServer({ host: "127.0.0.1", port: 0 })),
        (opened) => Effect.sync(() => opened.close()),
      )
      server.on("connection", (socket) =>
        socket.on("message", () => socket.send(JSON.stringify({ id: 1, error: { message: quote(0) } }))),
      )
      yield* Effect.promise(() => once(server, "listening"))
      const origin = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`
      const config = { chain_id: 1, url: node.url, ws_url: `${withLogin(origin)}/?key=${KEY}` }
      assertMasked(yield* shownBy("evm-rpc", config, transfers, /refused/))
    }),
  )
})
