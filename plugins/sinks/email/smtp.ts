import { Effect } from "effect"
import { createTransport, type NodemailerError, type SendMailOptions, type SMTPTransportOptions } from "nodemailer"
import { type DeliveryError, Egress, excerpt, Permanent, TooLarge, Transient } from "../../../core/plugin/index.ts"
import { blocked } from "../../shared/destination/client.ts"
import { TIMEOUT_MS } from "../../shared/destination/sink.ts"
import { CLEAR_TEXT, type Server } from "./settings.ts"

/** Ends before the attempt does, to give a better reason. */
const TALK_MS = TIMEOUT_MS - 1_000

/** Providers refuse a sender or a used-up quota only after the text, as if the mail were at fault. */
const ABOUT_ACCOUNT = /\b5\.4\.5\b|quota|sending limit|not verified|unverified|send ?as|sender|from address/i

/** A recipient that the server refused, while it accepted the mail for others. */
export interface Refusal {
  readonly address: string
  readonly isTemporary: boolean
  readonly reason: string
}

const adviceOf = ({ code, command, responseCode, message }: NodemailerError): string | null => {
  if (responseCode !== undefined && responseCode < 500) return null
  if (/certificate|altnames/i.test(message)) {
    return "put the name on the server's certificate into url, and a private authority into NODE_EXTRA_CA_CERTS"
  }
  if (/wrong version number|packet length too long/i.test(message)) return "write smtp:// for a port without TLS"
  if (command === "STARTTLS" && responseCode !== undefined) {
    return `use smtps://, or add ${CLEAR_TEXT} to url to send the login unencrypted`
  }
  if (code === "EAUTH" || responseCode === 530) return "correct the user and password in url"
  if (responseCode === undefined || responseCode === 552) return null
  if (command === "MAIL FROM") return "set from to an address that this account may send as"
  if (command === "RCPT TO") return "correct the addresses in to, and check that this account may send to them"
  if (command !== "DATA") return "check url, and that the server accepts mail from this host"
  return ABOUT_ACCOUNT.test(message) ? "check the account's quota, and that it may send as from" : null
}

/** Talks to an SMTP server, on a new connection each time. */
export const makeSmtp = Effect.fnUntraced(function* (server: Server) {
  const { host, port, isTls, login, secrets } = server
  const egress = yield* Egress
  const reasonOf = (text: string) =>
    `SMTP server ${host}:${port}: ${excerpt(text, { secrets, limit: 300, keep: "start" })}`

  const failureOf = (error: NodemailerError): DeliveryError => {
    const reason = reasonOf(error.message)
    const advice = adviceOf(error)
    if (advice !== null) return blocked(reason, advice)
    if (error.responseCode === undefined) return new Transient({ reason })
    if (error.responseCode < 500 || error.command === "RCPT TO") {
      return new Transient({
        reason: `${reason}; the mail is sent again later. If this recurs, check the account's limits`,
      })
    }
    return error.responseCode === 552 ? new TooLarge({ reason }) : new Permanent({ reason })
  }

  const open = Egress.connect({ host, port, timeoutMs: TALK_MS / 2 }).pipe(
    Effect.provideService(Egress, egress),
    Effect.mapError(({ kind, reason }) => new Transient({ reason, blocked: kind === "denied" })),
    Effect.map((connection) =>
      createTransport({
        host,
        port,
        connection,
        secure: isTls,
        requireTLS: server.needsStartTls,
        // A local relay often has a self-signed certificate, and clear text would do for it.
        ...(server.isLoopback && !isTls && { tls: { rejectUnauthorized: false } }),
        ...(login !== null && { auth: login }),
      } satisfies SMTPTransportOptions),
    ),
  )

  const talk = <A>(conversation: (transport: Effect.Success<typeof open>) => Promise<A>) =>
    open.pipe(
      Effect.flatMap((transport) =>
        Effect.tryPromise({
          try: () => conversation(transport),
          catch: (error) => failureOf(error as NodemailerError),
        }),
      ),
      Effect.scoped,
      Effect.timeoutOrElse({
        duration: TALK_MS,
        orElse: () => {
          const hint = isTls ? "" : "; if this port expects TLS, write smtps://"
          return new Transient({ reason: `${reasonOf(`no answer within ${TALK_MS} ms`)}${hint}` })
        },
      }),
    )

  return {
    /** Checks TLS and the login. */
    verify: Effect.asVoid(talk((transport) => transport.verify())),
    /** Succeeds if one recipient is accepted. */
    send: (mail: SendMailOptions) =>
      Effect.map(
        talk((transport) => transport.sendMail(mail)),
        ({ rejectedErrors }) =>
          (rejectedErrors ?? []).map(({ recipient = "", responseCode = 0, response }: NodemailerError): Refusal => ({
            address: recipient,
            isTemporary: responseCode < 500,
            reason: `${recipient} did not get the mail: ${reasonOf(response ?? "refused")}`,
          })),
      ),
  }
})
