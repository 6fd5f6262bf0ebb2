import type { IncomingMessage } from "node:http"
import { Effect } from "effect"
import { DEPRECATED_GRAPHQL_WS_PROTOCOL, GRAPHQL_TRANSPORT_WS_PROTOCOL } from "graphql-ws"

const OLDER = `speaks the older subscriptions-transport-ws (subprotocol ${DEPRECATED_GRAPHQL_WS_PROTOCOL})`
const UNKNOWN = "offers no subprotocol that this server knows"

/**
 * Returns a function that logs why a WebSocket client's subprotocol is refused. Such clients reconnect for ever, so each
 * of the two reasons is logged once. The line quotes nothing that the client has sent.
 */
export const makeSubprotocolWarning = (): ((request: IncomingMessage) => Effect.Effect<void>) => {
  const logged = new Set<string>()
  return ({ headers, socket }) => {
    const offered = (headers["sec-websocket-protocol"] ?? "").split(",").map((name) => name.trim())
    const reason = offered.includes(DEPRECATED_GRAPHQL_WS_PROTOCOL) ? OLDER : UNKNOWN
    if (logged.has(reason)) return Effect.void
    logged.add(reason)
    return Effect.logWarning(
      `a WebSocket client at ${socket.remoteAddress ?? "an unknown address"} is refused, because it ${reason}; ` +
        `use the subprotocol ${GRAPHQL_TRANSPORT_WS_PROTOCOL}, as the npm package graphql-ws does. ` +
        "Further such clients are not logged",
    )
  }
}
