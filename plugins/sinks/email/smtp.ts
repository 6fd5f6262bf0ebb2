import { Readable } from "node:stream"
import { Effect } from "effect"
import type { NodemailerError, SendMailOptions } from "nodemailer"
import MailComposer from "nodemailer/lib/mail-composer"
import SMTPConnection, {
  type SMTPConnectionCustomAuthContext,
  type SMTPConnectionSendInfo,
} from "nodemailer/lib/smtp-connection"
import XOAuth2 from "nodemailer/lib/xoauth2"
import { type DeliveryError, Egress, excerpt, Transient } from "../../../core/plugin/index.ts"
import { Unconfirmed } from "../../shared/destination/client.ts"
import { failureOf } from "./errors.ts"
import { makeTokens } from "./oauth2.ts"
import type { Server } from "./settings.ts"

const CONNECT_MS = 7_000

/** A recipient that the server refused, while it accepted the mail for others. */
export interface Refusal {
  readonly address: string
  readonly isTemporary: boolean
  readonly reason: string
}

/** Talks to an SMTP server, on a new connection each time. The caller limits how long that takes. */
export const makeSmtp = Effect.fnUntraced(function* (server: Server) {
  const { host, port, isTls, login } = server
  const egress = yield* Egress
  const tokens = server.oauth2 === null ? null : yield* makeTokens(server.oauth2)

  const connect = Egress.connect({ host, port, timeoutMs: CONNECT_MS }).pipe(
    Effect.provideService(Egress, egress),
    Effect.mapError(({ kind, reason }) => new Transient({ reason, blocked: kind === "denied" })),
    Effect.map(
      (connection) =>
        new SMTPConnection({
          host,
          port,
          connection,
          name: server.greeting,
          secure: isTls,
          requireTLS: server.needsStartTls,
          // A local relay often has a self-signed certificate, and clear text would do for it.
          ...(server.isLoopback && !isTls && { tls: { rejectUnauthorized: false } }),
        }),
    ),
  )

  const credentials = Effect.gen(function* () {
    if (login === null || tokens === null) return { auth: login && { ...login }, secrets: server.secrets }
    const accessToken = yield* tokens.get
    const oauth2 = new XOAuth2({ user: login.user, accessToken })
    return {
      auth: { user: login.user, oauth2 },
      secrets: [...server.secrets, accessToken, oauth2.buildXOAuth2Token(accessToken)],
    }
  })

  /** Opens a connection and logs in. */
  const open = Effect.gen(function* () {
    const { auth, secrets } = yield* credentials
    const reasonOf = (text: string) =>
      `SMTP server ${host}:${port}: ${excerpt(text, { secrets, limit: 300, keep: "start" })}`
    const fail = (error: NodemailerError) => Effect.fail(failureOf(error, reasonOf(error.message), server))
    const connection = yield* connect
    yield* Effect.addFinalizer(() => Effect.sync(() => connection.close()))
    let failStep: ((error: NodemailerError) => void) | undefined
    connection.on("error", (error) => failStep?.(error))

    const step = <A>(begin: (done: (error?: NodemailerError | null, result?: A) => void) => void) =>
      Effect.callback<A, DeliveryError>((resume) => {
        failStep = (error) => resume(fail(error))
        begin((error, result) => resume(error ? fail(error) : Effect.succeed(result!)))
      })

    yield* step((done) => connection.connect(done))
    if (auth !== null && connection.allowsAuth) {
      yield* Effect.tapError(
        step((done) => connection.login(auth, done)),
        () => tokens?.forget ?? Effect.void,
      )
    }
    return { connection, step, fail, reasonOf }
  })

  /**
   * Sends a mail, and succeeds if one recipient is accepted. After `onText`, the server may have the mail without
   * having said so.
   */
  const send = Effect.fnUntraced(function* (mail: SendMailOptions, onText: () => void) {
    const message = new MailComposer(mail).compile()
    const bytes = yield* Effect.promise(() => message.build())
    const { connection, step, reasonOf } = yield* open
    let hasText = false
    const text = new Readable({
      read() {
        hasText = true
        onText()
        this.push(bytes)
        this.push(null)
      },
    })
    const { rejectedErrors = [] } = yield* Effect.mapError(
      step<SMTPConnectionSendInfo>((done) => connection.send(message.getEnvelope(), text, done)),
      (failure) =>
        hasText && failure._tag === "Transient" && !failure.blocked
          ? new Unconfirmed({ reason: failure.reason })
          : failure,
    )
    return rejectedErrors.map(({ recipient = "", responseCode = 0, response }): Refusal => ({
      address: recipient,
      isTemporary: responseCode < 500,
      reason: `${recipient} did not get the mail: ${reasonOf(response ?? "refused")}`,
    }))
  }, Effect.scoped)

  /** Checks the login, the sender and the recipients, by going as far as a mail would before its text. */
  const verify = Effect.fnUntraced(function* (addresses: Pick<SendMailOptions, "from" | "to">) {
    const { from, to } = new MailComposer(addresses).compile().getEnvelope()
    const { connection, step, fail } = yield* open
    // nodemailer lets only a custom login send single commands.
    const session = yield* step<SMTPConnectionCustomAuthContext>((done) => {
      connection.customAuth.set("ENVELOPE", (context) => done(null, context))
      connection.login({ method: "ENVELOPE" }, (error) => done(error))
    })
    const ask = Effect.fnUntraced(function* (command: string, address: string, option = "") {
      const { status, response } = yield* step<{ status: number; response: string }>((done) =>
        session.sendCommand(`${command}:<${address}>${option}`, done),
      )
      if (status >= 200 && status < 300) return
      return yield* fail(
        Object.assign(new Error(`${address} was refused: ${response}`), { command, responseCode: status }),
      )
    })
    const isUtf8 = /\P{ASCII}/u.test([from, ...to].join()) && session.extensions.includes("SMTPUTF8")
    yield* ask("MAIL FROM", from || "", isUtf8 ? " SMTPUTF8" : "")
    for (const address of to) yield* ask("RCPT TO", address)
    connection.quit()
  }, Effect.scoped)

  return { send, verify }
})
