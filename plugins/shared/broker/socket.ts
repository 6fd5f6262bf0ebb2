import { isIP, type Socket } from "node:net"
import { connect, type TLSSocket } from "node:tls"
import { Effect, type Scope } from "effect"
import { Egress, Transient } from "../../../core/plugin/index.ts"
import { blocked } from "../destination/client.ts"
import { type Address, type Certificates, formatAddress } from "./settings.ts"

const CONNECT_MS = 4_000

/**
 * Gives a socket a listener for errors. Without one, an error between two users of the socket would end the process.
 */
const ignoreErrors = <S extends Socket>(socket: S): S => socket.on("error", () => {})

/** Opens a TCP connection that the egress policy allows. It ends with the scope. */
export const connectTcp = ({ host, port }: Address): Effect.Effect<Socket, Transient, Egress | Scope.Scope> =>
  Egress.connect({ host, port, timeoutMs: CONNECT_MS }).pipe(
    Effect.map((socket) => ignoreErrors(socket).setNoDelay(true)),
    Effect.mapError(({ kind, reason }) => new Transient({ reason, blocked: kind === "denied" })),
  )

const tlsAdviceOf = (code: string): string | undefined => {
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") return "connect by a name that is on the server's certificate"
  if (/ALERT.*(?:CERTIFICATE|UNKNOWN_CA)/.test(code)) return "set tls.cert and tls.key to a certificate that it accepts"
  if (code === "CERT_HAS_EXPIRED") return "renew the server's certificate"
  if (/CERT|UNABLE_TO_VERIFY/.test(code)) return "set tls.ca to the authority that signed the server's certificate"
  return /WRONG_VERSION_NUMBER|PACKET_LENGTH/.test(code)
    ? "this port has no TLS, so use another or turn TLS off"
    : undefined
}

/** Describes the error of a socket. With TLS 1.3, a refusal of the client's certificate comes after the handshake. */
export const socketFailure = (address: Address, { code = "", message }: NodeJS.ErrnoException): Transient => {
  const advice = tlsAdviceOf(code)
  return advice === undefined
    ? new Transient({ reason: `${formatAddress(address)}: ${message}` })
    : blocked(`${formatAddress(address)}: TLS failed with ${code}`, advice)
}

/** Starts TLS on a connection, and verifies the server's certificate. */
export const startTls = (
  socket: Socket,
  address: Address,
  certificates: Certificates,
): Effect.Effect<TLSSocket, Transient> =>
  Effect.callback((resume) => {
    const { host } = address
    const secure = ignoreErrors(
      connect({ socket, host, ...(isIP(host) === 0 && { servername: host }), ...certificates }),
    )
    secure.once("secureConnect", () => resume(Effect.succeed(secure)))
    secure.once("error", (error) => resume(Effect.fail(socketFailure(address, error))))
  })

/** `connectTcp`, and then TLS at once, unless `tls` is null. */
export const connectSocket = (
  address: Address & { readonly tls: Certificates | null },
): Effect.Effect<Socket, Transient, Egress | Scope.Scope> =>
  Effect.flatMap(connectTcp(address), (socket) =>
    address.tls === null ? Effect.succeed(socket) : startTls(socket, address, address.tls),
  )
