/*
 * A server may take minutes to confirm a mail that it delivers. An attempt must be short, because a network's lease covers it.
 * So the conversation outlasts the attempt, and the next attempt waits for it instead of sending the mail again.
 */
import { Effect, Fiber, FiberSet } from "effect"
import type { SendMailOptions } from "nodemailer"
import { BoundedMap } from "../../../core/base/bounded-map.ts"
import type { DeliveryError } from "../../../core/plugin/index.ts"
import { Unconfirmed } from "../../shared/destination/client.ts"
import type { Rate } from "../../shared/destination/rate.ts"
import { TIMEOUT_MS } from "../../shared/destination/sink.ts"
import type { Server } from "./settings.ts"
import { makeSmtp, type Refusal } from "./smtp.ts"

/** How long one attempt waits for the conversation. It ends before the attempt's own limit. */
const WAIT_MS = TIMEOUT_MS - 1_000
/** The time limit of a conversation until it sends the text. Before that, starting again repeats nothing. */
const UNTIL_TEXT_MS = 60_000
/**
 * The time limit of a conversation that has sent the text, counted from its start. It is half of what RFC 5321 advises
 * for the confirmation, because later alarms wait behind a dead connection.
 */
const UNTIL_CONFIRMED_MS = 300_000
/**
 * The most conversations that are kept. No attempt comes back for a test message, or for a delivery that was given up.
 */
const MAX_KEPT = 100

interface Conversation {
  readonly fiber: Fiber.Fiber<ReadonlyArray<Refusal>, DeliveryError>
  readonly silence: () => Unconfirmed
}

export const makeOutbox = Effect.fnUntraced(function* (server: Server, rate: Rate) {
  const smtp = yield* makeSmtp(server)
  const fibers = yield* FiberSet.make()
  const conversations = new BoundedMap<string, Conversation>(MAX_KEPT)

  const silenceOf = (hasText: boolean) => {
    const what = hasText
      ? "it has the mail, but has not confirmed it yet"
      : `no answer within ${WAIT_MS} ms${server.isTls ? "" : "; if this port expects TLS, write smtps://"}`
    return new Unconfirmed({ reason: `SMTP server ${server.host}:${server.port}: ${what}` })
  }

  const begin = Effect.fnUntraced(function* (key: string, mail: SendMailOptions) {
    let hasText = false
    const silence = () => silenceOf(hasText)
    const deadline = Effect.gen(function* () {
      yield* Effect.sleep(UNTIL_TEXT_MS)
      if (hasText) yield* Effect.sleep(UNTIL_CONFIRMED_MS - UNTIL_TEXT_MS)
      return yield* silence()
    })
    const talk = rate.spend(smtp.send(mail, () => void (hasText = true)))
    const conversation: Conversation = { fiber: yield* FiberSet.run(fibers, Effect.raceFirst(talk, deadline)), silence }
    conversations.set(key, conversation)
    return conversation
  })

  /**
   * Sends a mail, or waits for the conversation that an earlier attempt began. Succeeds if one recipient is accepted.
   */
  const send = Effect.fnUntraced(function* (mail: SendMailOptions) {
    const key = JSON.stringify([mail.messageId, mail.envelope])
    const { fiber, silence } = conversations.get(key) ?? (yield* begin(key, mail))
    const outcome = yield* Effect.timeoutOrElse(Fiber.await(fiber), { duration: WAIT_MS, orElse: silence })
    conversations.delete(key)
    return yield* outcome
  })

  const verify: typeof smtp.verify = (addresses) =>
    Effect.timeoutOrElse(smtp.verify(addresses), { duration: WAIT_MS, orElse: () => silenceOf(false) })

  return { send, verify }
})
