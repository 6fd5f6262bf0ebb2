import { once } from "node:events"
import { type IncomingMessage, type OutgoingHttpHeaders, request, type ServerResponse } from "node:http"
import { connect } from "node:net"
import { tmpdir } from "node:os"
import { text } from "node:stream/consumers"
import { gzipSync } from "node:zlib"
import { Effect } from "effect"
import { createClient } from "graphql-ws"
import { assert, describe, it, onTestFinished } from "vitest"
import { WebSocket } from "ws"
import { follow } from "../../../client/index.ts"
import { launchBrowser } from "../../support/browser.ts"
import { freePort } from "../../support/free-port.ts"
import { BIN, launchNode } from "../../support/process.ts"
import { transfer } from "../../support/scripted-network.ts"
import { PATIENCE_MS, waitUntil } from "../../support/wait.ts"
import { HEADERS, HOSTS, load, onExpressBehind, serve, startScripted, TOKEN } from "./hosts.ts"

const QUERY = JSON.stringify({ query: "{ networks { id } }" })
const ANSWER = { status: 200, body: `{"data":{"networks":[{"id":"test"}]}}` }
const OVERSIZED = JSON.stringify({ query: "{ __typename }", variables: { padding: "é".repeat(550_000) } })
const CHUNKED = { "transfer-encoding": "chunked" }

/** Posts with headers that `fetch` does not allow. */
const post = async (url: string, body: string | Buffer, headers: OutgoingHttpHeaders = {}) => {
  const sent = request(url, { method: "POST", headers: { ...HEADERS, ...headers } }).on("error", () => {})
  if (headers.expect !== undefined) await once(sent, "continue")
  const [response] = await once(sent.end(body), "response")
  return { status: response.statusCode, body: await text(response) }
}

const subscribe = (api: string, after: string, token = TOKEN) => {
  const connectionParams = { authorization: `Bearer ${token}` }
  const client = createClient({
    url: api.replace("http", "ws"),
    webSocketImpl: WebSocket,
    connectionParams,
    retryAttempts: 0,
  })
  const query = `subscription { feed(after: "${after}", checkpoints: false) { position ... on MatchEmitted { match { event } } } }`
  const results = client.iterate<any>({ query })
  return {
    next: async () => (await results.next()).value.data.feed,
    closeCode: () => results.next().catch(({ code }) => code),
  }
}

describe.each(Object.entries(HOSTS))("on %s,", (_, host) => {
  it("the API, health and metrics are served beside the program's routes and WebSockets", async () => {
    const { origin, base, api } = await serve(host, (await startScripted()).runtime)
    for (const headers of [{}, CHUNKED, { origin }, { expect: "100-continue" }])
      assert.deepEqual(await post(api, QUERY, headers), ANSWER)
    assert.strictEqual(await (await fetch(`${api}?query={networks{id}}`, { headers: HEADERS })).text(), ANSWER.body)
    for (const path of ["healthz", "metrics"])
      assert.include(await (await fetch(`${base}/${path}`, { headers: HEADERS })).text(), '"test"')
    assert.include((await post(`${base}/nothing`, QUERY)).body, "GraphQL is at /ops/bw/graphql")
    assert.notInclude((await post(`${base}x/graphql`, QUERY)).body, "GraphQL is at")
    assert.strictEqual((await fetch(base, { redirect: "manual" })).headers.get("location"), "bw/")

    assert.strictEqual((await post(`${origin}/own`, QUERY, { authorization: "" })).body, QUERY)
    const own = new WebSocket(`${origin}/echo`).on("open", () => own.send("hello"))
    assert.strictEqual(String((await once(own, "message"))[0]), "hello")
    own.close()
  })

  it("a missing token, a foreign origin and an oversized body are refused", async () => {
    const { runtime } = await startScripted()
    const { base, api } = await serve(host, runtime)
    for (const path of ["graphql", "healthz", "readyz", "servingz", "metrics"])
      assert.strictEqual((await fetch(`${base}/${path}`)).status, 401, path)
    assert.strictEqual((await post(base, QUERY, { authorization: "" })).status, 401)
    assert.strictEqual(await subscribe(api, "0", "wrong").closeCode(), 4403)

    const listing = await serve(host, runtime, { allowedOrigins: ["https://friend.example"] })
    assert.deepEqual(await post(listing.api, QUERY, { origin: "https://friend.example" }), ANSWER)
    const foreign = { origin: "https://foreign.example" }
    for (const url of [api, listing.api]) {
      assert.match((await post(url, QUERY, foreign)).body, /allowedOrigins.*FORBIDDEN/)
      assert.match(String(await once(new WebSocket(url, foreign), "error")), /403/)
    }

    assert.deepEqual(await post(api, OVERSIZED, { "blockwatcher-upload": "1" }), {
      status: 200,
      body: `{"data":{"__typename":"Query"}}`,
    })
    for (const headers of [{}, CHUNKED]) assert.strictEqual((await post(api, OVERSIZED, headers)).status, 413)
  })

  it("open subscriptions do not hold up a stop, and resume after it", async () => {
    const { feed, runtime } = await startScripted()
    const port = await freePort()
    const { base, api, stop } = await serve(host, runtime, { port })
    const ending = new AbortController()
    onTestFinished(() => ending.abort())
    const changes = follow({ url: base, token: TOKEN, after: "0", signal: ending.signal, onRetry: () => {} })
    const socket = subscribe(api, "0")
    feed.append([transfer(1)])
    const { position } = await socket.next()
    assert.nestedPropertyVal((await changes.next()).value, "match.event.args.value", "1")

    await Effect.runPromise(Effect.timeout(Effect.promise(stop), "5 seconds"))
    assert.strictEqual(await socket.closeCode(), 1001)

    feed.append([transfer(2)])
    await serve(host, runtime, { port })
    for (const item of [(await changes.next()).value, await subscribe(api, position).next()])
      assert.nestedPropertyVal(item, "match.event.args.value", "2")
  })

  it("Chromium uses the console and GraphiQL", { timeout: PATIENCE_MS }, async () => {
    const { feed, runtime } = await startScripted()
    const { base, api } = await serve(host, runtime)
    const page = await (await runtime.run(launchBrowser)).context.newPage()
    page.setDefaultTimeout(PATIENCE_MS)
    const requested: Array<string> = []
    page.on("request", (one) => requested.push(one.url()))

    await page.goto(`${base}#/matches`)
    await page.getByLabel("API token").fill(TOKEN)
    await page.keyboard.press("Enter")
    await page.getByRole("heading", { name: "Matches", exact: true }).waitFor()
    feed.append([transfer(424_242)])
    await page.locator('a[href*="#/matches/"]').first().waitFor()

    await page.evaluate(`localStorage.setItem("graphiql:authorization", "Bearer ${TOKEN}")`)
    const query = `subscription { feed(after: "0", checkpoints: false) { ... on MatchEmitted { match { event } } } }`
    await page.goto(`${api}?query=${encodeURIComponent(query)}`)
    await page.locator(".graphiql-query-editor", { hasText: "MatchEmitted" }).waitFor()
    await page.locator(".graphiql-execute-button").click()
    await page.locator(".result-window", { hasText: "424242" }).waitFor()
    assert.isEmpty(requested.filter((url) => url.startsWith("http") && !url.startsWith(base)))
    await page.close()
  })
})

it.each(["json", "raw", "text"])("the limit holds behind express.%s()", async (parser) => {
  const host = onExpressBehind(load("express")[parser]({ limit: "10mb", type: "*/*" }))
  const { api } = await serve(host, (await startScripted()).runtime)
  assert.deepEqual(await post(api, QUERY, CHUNKED), ANSWER)
  assert.strictEqual((await post(api, OVERSIZED, CHUNKED)).status, 413)
  assert.strictEqual((await post(api, gzipSync(OVERSIZED), { "content-encoding": "gzip" })).status, 413)
  for (const body of ["", "{}", "[]", "[".repeat(50_000) + "]".repeat(50_000)])
    assert.strictEqual((await post(api, body)).status, 400)
})

it("an upgrade that no other listener can take is served as an ordinary request", async () => {
  const { origin, api } = await serve(onExpressBehind(load("express").json()), (await startScripted()).runtime)
  const offer = { connection: "Upgrade", upgrade: "h2c" }
  assert.strictEqual((await post(`${origin}/own`, QUERY, offer)).body, QUERY)
  assert.deepEqual(await post(api, QUERY, offer), ANSWER)
  assert.deepEqual(await post(api, QUERY, { ...offer, expect: "100-continue" }), ANSWER)
  assert.match(String(await once(new WebSocket(`${origin}/nothing`), "error")), /404/)
})

it("a client that resets such a request in the middle of its body does not end the program", async () => {
  const { api } = await serve(onExpressBehind(load("express").json()), (await startScripted()).runtime)
  const { hostname, port, pathname } = new URL(api)
  for (const protocol of ["h2c", "websocket"]) {
    const client = connect(Number(port), hostname)
    const headers = `Host: ${hostname}\r\nConnection: Upgrade\r\nUpgrade: ${protocol}\r\nContent-Length: 100`
    client.write(`POST ${pathname} HTTP/1.1\r\n${headers}\r\n\r\n{`)
    await once(client, "data")
    client.resetAndDestroy()
  }
  assert.deepEqual(await post(api, QUERY), ANSWER)
})

/** Starts Express with a route /open that never ends, and connects to it. `opened` has that route's response. */
const connectToOpenRoute = async () => {
  const { promise: opened, resolve } = Promise.withResolvers<ServerResponse>()
  const host = onExpressBehind((request: IncomingMessage, response: ServerResponse, next: () => void) => {
    if (request.url !== "/open") return next()
    request.resume()
    response.write("open")
    resolve(response)
  })
  const { api } = await serve(host, (await startScripted()).runtime)
  const { hostname, port } = new URL(api)
  return { api, opened, client: connect(Number(port), hostname).on("error", () => {}) }
}

const OFFER = "Host: localhost\r\nConnection: Upgrade\r\nUpgrade: h2c\r\n"

it("such a request behind an unfinished response ends its connection, and not the program", async () => {
  const { api, client } = await connectToOpenRoute()
  client.write(`GET /open HTTP/1.1\r\nHost: localhost\r\n\r\nGET /own HTTP/1.1\r\n${OFFER}\r\n`)
  await new Promise((resolve) => client.resume().once("close", resolve))
  assert.deepEqual(await post(api, QUERY), ANSWER)
})

it.each([
  ["without a body", `GET /open HTTP/1.1\r\n${OFFER}\r\n`, ""],
  ["with a body", `POST /open HTTP/1.1\r\n${OFFER}Content-Length: 2\r\n\r\n{`, "}"],
])("the response to such a request %s closes when its client leaves", async (_, start, rest) => {
  const { opened, client } = await connectToOpenRoute()
  client.resume().write(start)
  const response = await opened
  client.end(rest)
  await once(response, "close", { signal: AbortSignal.timeout(10000) })
  assert.isFalse(response.writableEnded)
})

it("the commands work against the path", { timeout: PATIENCE_MS }, async () => {
  const { feed, runtime } = await startScripted()
  const { base } = await serve(HOSTS.Express, runtime)
  feed.append([transfer(424_242)])
  for (const [expected, ...args] of [
    ["ledger", "status"],
    ["424242", "tail", "--json", "--last", "1"],
  ] as const) {
    const env = { BLOCKWATCHER_API_TOKEN: TOKEN }
    const { output, hasEnded } = await runtime.run(launchNode([BIN, ...args, "--url", base], { cwd: tmpdir(), env }))
    await runtime.run(waitUntil("it has answered", () => hasEnded() || output.stdout.includes(expected)))
    assert.include(output.stdout, expected, output.stderr)
  }
})
