/* A request whose TLS handshake fails has not left, so even a payout without a key may be sent again. */
import { once } from "node:events"
import { createServer as createHttpsServer } from "node:https"
import { type AddressInfo, createServer, type Server } from "node:net"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Provider } from "../../../../core/actions/define/provider.ts"
import { makeCertificate, makeCertificateFor, trust } from "../../../support/destinations/email.ts"

const payAt = Effect.fnUntraced(function* (server: Server) {
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close()))
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`
  const { call } = Provider.post({ name: "pay", repeat: "never", url })
  return (yield* Effect.flip(call({ amount: 5 }, { key: "the-key", headers: {} })))._tag
})

it.live("a certificate that is not trusted, or is for another name, means that nothing was done", () =>
  Effect.gen(function* () {
    assert.strictEqual(yield* payAt(createHttpsServer(yield* makeCertificate)), "NothingDone")
    const ofOther = yield* makeCertificateFor("DNS:other.invalid")
    yield* trust(ofOther.cert)
    assert.strictEqual(yield* payAt(createHttpsServer(ofOther)), "NothingDone")
  }),
)

it.live("so does a handshake that is cut off or garbled", () =>
  Effect.gen(function* () {
    assert.strictEqual(yield* payAt(createServer((socket) => socket.resetAndDestroy())), "NothingDone")
    assert.strictEqual(
      yield* payAt(createServer((socket) => socket.resume().end("HTTP/1.1 400\r\n\r\n"))),
      "NothingDone",
    )
  }),
)

it.live("a connection that breaks after the handshake leaves the outcome unknown", () =>
  Effect.gen(function* () {
    const certificate = yield* makeCertificate
    yield* trust(certificate.cert)
    assert.strictEqual(yield* payAt(createHttpsServer(certificate, ({ socket }) => socket.destroy())), "ProviderFailed")
  }),
)
