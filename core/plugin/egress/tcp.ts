import type { Socket } from "node:net"
import type { buildConnector } from "undici"
import { Effect, type Scope } from "effect"
import { failureOf } from "./dial.ts"
import { HttpFailure, withoutBrackets } from "./http.ts"

/** A TCP connection to open. */
export interface TcpRequest {
  /** A name or an IP address. An IPv6 address may be in brackets, as in a URL. */
  readonly host: string
  readonly port: number
  /** The time limit in ms for resolving the name and connecting together. No step lasts longer than 10 s. */
  readonly timeoutMs: number
}

/** Opens TCP connections over `connect`. Each is destroyed with its scope. */
export const tcpOpener =
  (connect: buildConnector.connector) =>
  ({ host, port, timeoutMs }: TcpRequest): Effect.Effect<Socket, HttpFailure, Scope.Scope> => {
    const target = `${host}:${port}`
    const hostname = withoutBrackets(host)
    // Node would take an empty host for localhost, and undici port 0 for 80.
    if (hostname === "" || !Number.isInteger(port) || port < 1 || port > 65_535) {
      return Effect.fail(new HttpFailure({ kind: "denied", reason: `${target}: not a host and a port` }))
    }
    return Effect.gen(function* () {
      const ended = yield* Effect.abortSignal
      return yield* Effect.callback<Socket, HttpFailure>((resume, abandoned) => {
        connect({ protocol: "http:", hostname, port: String(port) }, (error, socket) => {
          if (error !== null) return resume(Effect.fail(failureOf(target, error)))
          if (abandoned.aborted || ended.aborted) socket.destroy()
          else ended.addEventListener("abort", () => socket.destroy())
          resume(Effect.succeed(socket))
        })
      })
    }).pipe(
      Effect.timeoutOrElse({
        duration: timeoutMs,
        orElse: () => new HttpFailure({ kind: "timeout", reason: `${target}: no connection within ${timeoutMs} ms` }),
      }),
    )
  }
