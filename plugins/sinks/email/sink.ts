import { randomUUID } from "node:crypto"
import { domainToASCII } from "node:url"
import { Effect, FiberSet, Schema } from "effect"
import type { SendMailOptions } from "nodemailer"
import { blocked, checkBy } from "../../shared/destination/client.ts"
import { makeRate } from "../../shared/destination/rate.ts"
import { channelSink, type Post } from "../../shared/destination/sink.ts"
import { mailOf } from "./mail.ts"
import { type Config, resolveConfig } from "./settings.ts"
import { makeSmtp, type Refusal } from "./smtp.ts"

/** Providers differ. This is the limit of Microsoft 365, which is among the lowest. */
const LIMIT = { requests: 30, windowMs: 60_000, burst: 10 }

/** The waits before a mail is offered again to a recipient that was deferred, as by greylisting. */
const RESEND_AFTER = ["1 minute", "5 minutes", "15 minutes"] as const
const MAX_RESENDING = 100

const TO_ADVICE = "correct or remove that address in to"

const giveUp = ({ reason }: Refusal) => Effect.logError(`${reason}; ${TO_ADVICE}`)

/** Some clients keep a reply in its thread only if it has the same subject. */
const Thread = Schema.Struct({ id: Schema.String, subject: Schema.String })
type Thread = typeof Thread.Type

export const make = Effect.fnUntraced(function* (config: Config) {
  const { server, from, to } = yield* resolveConfig(config)
  const smtp = yield* makeSmtp(server)
  const rate = yield* makeRate([LIMIT])
  const resending = yield* FiberSet.make()
  const domain = domainToASCII(from.address.split("@")[1]!) || "blockwatcher"
  /** Those of the latest mail. */
  let refusals: ReadonlyArray<Refusal> = []

  /** The others have the mail, so the delivery has succeeded, and one full mailbox holds up no later alert. */
  const resend = Effect.fnUntraced(function* (mail: SendMailOptions, refusal: Refusal) {
    yield* Effect.logWarning(`${refusal.reason}; it is offered again later`)
    const again = rate.spend(smtp.send({ ...mail, envelope: { from: from.address, to: [refusal.address] } }))
    for (const wait of RESEND_AFTER) {
      if (yield* Effect.isSuccess(Effect.delay(again, wait))) return
    }
    yield* giveUp(refusal)
  })

  const failIfRefused = Effect.suspend(() => {
    const reasons = refusals.filter(({ isTemporary }) => !isTemporary).map(({ reason }) => reason)
    return reasons.length === 0 ? Effect.void : Effect.fail(blocked(reasons.join(". "), TO_ADVICE))
  })

  const post = Effect.fnUntraced(function* ({ card, plain, parent, item }: Post<Thread>) {
    const { subject, text, html } = mailOf(card)
    const messageId = `<${randomUUID()}@${domain}>`
    const mail: SendMailOptions = {
      from,
      to,
      messageId,
      subject,
      text,
      headers: { "Auto-Submitted": "auto-generated" },
      ...(!plain && { html }),
      ...(parent !== null && { subject: `Re: ${parent.subject}`, inReplyTo: parent.id, references: parent.id }),
    }
    refusals = yield* rate.spend(smtp.send(mail))
    for (const refusal of refusals) {
      const isResent = refusal.isTemporary && (yield* FiberSet.size(resending)) < MAX_RESENDING
      yield* isResent ? FiberSet.run(resending, resend(mail, refusal)) : giveUp(refusal)
    }
    // A test is not repeated, and must show a mistyped address.
    if (item?.message.test) yield* failIfRefused
    return { id: messageId, subject }
  })

  return channelSink({
    rate,
    address: to.map(({ address }) => address).join(),
    id: Thread,
    post,
    check: checkBy(Effect.andThen(smtp.verify, failIfRefused)),
  })
})
