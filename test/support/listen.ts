import { once } from "node:events"
import { createServer, type RequestListener } from "node:http"
import type { AddressInfo } from "node:net"
import { Effect } from "effect"

/** Serves requests for the scope on a free port, and returns the URL. */
export const listen = Effect.fnUntraced(function* (handle: RequestListener) {
  const server = createServer({ keepAliveTimeout: 0 }, handle)
  yield* Effect.acquireRelease(
    Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening")),
    () => Effect.sync(() => server.close().closeAllConnections()),
  )
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
})
