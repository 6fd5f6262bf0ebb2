import { once } from "node:events"
import { createSecureServer } from "node:http2"
import { type AddressInfo, createServer } from "node:net"
import { gzipSync } from "node:zlib"
import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { ask, follow } from "../../../server/cli/client/ask.ts"
import { operation } from "../../../server/cli/client/operation.ts"
import { makeCertificate, trust } from "../../support/destinations/email.ts"
import { listen } from "../../support/listen.ts"

const PROBE = operation("{ __typename }")
const ANSWER = JSON.stringify({ data: { __typename: "Query" } })

const reasonAt = (url: string) => Effect.map(Effect.flip(ask({ url, token: null }, PROBE, {})), ({ reason }) => reason)

/** Answers each request with these bytes, and closes the connection. */
const answering = Effect.fnUntraced(function* (bytes: string) {
  const server = createServer((socket) => socket.on("error", () => {}).once("data", () => socket.end(bytes)))
  yield* Effect.acquireRelease(
    Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening")),
    () => Effect.sync(() => server.close()),
  )
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
})

it.live.each([
  ["", "other side closed"],
  ["HTTP/1.1 200 OK\r\ncontent-length: 100\r\n\r\n{", "other side closed"],
  ["HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 100\r\n\r\n{", "Response body length does not match"],
  ["HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: other\r\n\r\n", "bad upgrade"],
  ["SSH-2.0-OpenSSH\r\n", "Response does not match the HTTP/1.1 protocol"],
] as const)("a command says why %j is no answer", ([bytes, cause]) =>
  Effect.gen(function* () {
    const url = yield* answering(bytes)
    assert.include(yield* reasonAt(url), `no answer from ${url}: ${cause}`)
  }),
)

it.live("a command follows no redirect, and sends neither a login of its URL nor a wish for compression", () =>
  Effect.gen(function* () {
    const seen: Array<unknown> = []
    const url = yield* listen(({ url, headers }, response) => {
      seen.push([url, headers.authorization, headers["accept-encoding"]])
      response.writeHead(307, { location: "/elsewhere", "content-encoding": "gzip" }).end(gzipSync(ANSWER))
    })
    assert.include(yield* reasonAt(url.replace("//", "//alice:pw@")), "returned HTTP 307 without a GraphQL response")
    assert.deepStrictEqual(seen, [["/", undefined, undefined]])
  }),
)

it.live("a subscription yields a result before its response ends, and fails when the connection is lost", () =>
  Effect.gen(function* () {
    let hangUp: (() => void) | undefined
    const url = yield* listen((request, response) => {
      hangUp = () => request.socket.end()
      response.writeHead(200, { "content-type": "text/event-stream" }).write(`event: next\ndata: ${ANSWER}\n\n`)
    })
    const results = follow({ url, token: null }, PROBE, {})
    const { reason } = yield* Effect.flip(Stream.runForEach(results, () => Effect.sync(hangUp!)))
    assert.strictEqual(reason, `the connection to ${url} was lost: other side closed`)
  }),
)

it.live("a command reaches a gateway that speaks only HTTP/2, once its authority is trusted", () =>
  Effect.gen(function* () {
    const { key, cert } = yield* makeCertificate
    const server = createSecureServer({ key, cert }, (_, response) => response.end(ANSWER))
    yield* Effect.acquireRelease(
      Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening")),
      () => Effect.sync(() => server.close()),
    )
    const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
    assert.include(yield* reasonAt(url), "self-signed certificate")
    yield* trust(cert)
    assert.deepStrictEqual(yield* ask({ url, token: null }, PROBE, {}), { __typename: "Query" })
  }),
)
