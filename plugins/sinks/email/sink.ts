import { hash } from "node:crypto"
import { Effect, FiberSet, Schema } from "effect"
import type { SendMailOptions } from "nodemailer"
import { blocked, checkBy } from "../../shared/destination/client.ts"
import { makeRate } from "../../shared/destination/rate.ts"
import { channelSink, type Post } from "../../shared/destination/sink.ts"
import type { Config } from "./config.ts"
import { mailOf } from "./mail.ts"
import { makeOutbox } from "./outbox.ts"
import { resolveConfig } from "./settings.ts"
import type { Refusal } from "./smtp.ts"

/** The rate of mails. Providers differ, and this is the limit of Microsoft 365, which is among the lowest. */
const LIMIT = { requests: 30, windowMs: 60_000, burst: 10 }

/** The waits before a mail is offered again to a recipient that was deferred, as by greylisting. */
const RESEND_AFTER = ["1 minute", "5 minutes", "15 minutes"] as const
const MAX_RESENDING = 100

const TO_ADVICE = "correct or remove that address in to"

const giveUp = ({ reason }: Refusal) => Effect.logError(`${reason}; ${TO_ADVICE}`)

const reportUnsent = ({ reason }: Refusal) =>
  Effect.logError(`${reason}; the sink has stopped, so forward the mail to that address yourself`)

/** A sent mail, as its receipt holds it. */
const Thread = Schema.Struct({ id: Schema.String })
type Thread = typeof Thread.Type

export const make = Effect.fnUntraced(function* (config: Config) {
  const { server, from, to } = yield* resolveConfig(config)
  const rate = yield* makeRate([LIMIT])
  const outbox = yield* makeOutbox(server, rate)
  const resending = yield* FiberSet.make()

  /**
   * Offers a mail again to a recipient that was deferred. The others have the mail, so the delivery has succeeded, and
   * one full mailbox holds up no later alert.
   */
  const resend = Effect.fnUntraced(
    function* (mail: SendMailOptions, refusal: Refusal) {
      yield* Effect.logWarning(`${refusal.reason}; it is offered again later`)
      const again = outbox.send({ ...mail, envelope: { from: from.address, to: [refusal.address] } })
      for (const wait of RESEND_AFTER) {
        if (yield* Effect.isSuccess(Effect.delay(again, wait))) return
      }
      yield* giveUp(refusal)
    },
    (attempts, _mail, refusal) => Effect.onInterrupt(attempts, () => reportUnsent(refusal)),
  )

  const post = Effect.fnUntraced(function* ({ key, card, plain, parent, item }: Post<Thread>) {
    const { subject, text, html } = mailOf(card)
    // Mailboxes drop a second mail with the same id, so only a repeat may have it.
    const messageId = `<${hash("sha256", JSON.stringify([key, from, to, text, plain])).slice(0, 32)}@${server.domain}>`
    const mail: SendMailOptions = {
      from,
      to,
      messageId,
      subject,
      text,
      headers: { "Auto-Submitted": "auto-generated" },
      ...(!plain && { html }),
      ...(parent !== null && { inReplyTo: parent.id, references: parent.id }),
    }
    const refusals = yield* outbox.send(mail)
    for (const refusal of refusals) {
      const isResent = refusal.isTemporary && (yield* FiberSet.size(resending)) < MAX_RESENDING
      yield* isResent ? FiberSet.run(resending, resend(mail, refusal)) : giveUp(refusal)
    }
    // A test is not repeated, and must show a mistyped address.
    const reasons = refusals.filter(({ isTemporary }) => !isTemporary).map(({ reason }) => reason)
    if (item?.message.test && reasons.length > 0) return yield* blocked(reasons.join(". "), TO_ADVICE)
    return { id: messageId }
  })

  return channelSink({
    rate,
    address: to.map(({ address }) => address).join(),
    id: Thread,
    post,
    check: checkBy(outbox.verify({ from, to })),
  })
})
