import { JetStreamApiError } from "@nats-io/jetstream"
import { errors } from "@nats-io/transport-node"
import { type DeliveryError, errorText, excerpt, TooLarge, Transient } from "../../../core/plugin/index.ts"
import { type Address, formatAddress } from "../../shared/broker/settings.ts"
import { socketFailure } from "../../shared/broker/socket.ts"
import { blocked } from "../../shared/destination/client.ts"

/** Finds the error of a type among an error and its causes, because the client wraps most errors. */
export const causeOf = <E>(error: unknown, type: new (...args: never) => E): E | undefined =>
  error instanceof type ? error : error instanceof Error ? causeOf(error.cause, type) : undefined

/** The start of an error's text. It masks no secrets, because core does. */
const errorExcerpt = (error: unknown) => excerpt(errorText(error), { secrets: [], limit: 300, keep: "start" })

export const connectFailure = (address: Address, error: unknown): Transient => {
  if (error instanceof Transient) return error
  const at = formatAddress(address)
  const text = errorExcerpt(error)
  if (error instanceof errors.AuthorizationError || error instanceof errors.UserAuthenticationExpiredError) {
    return blocked(`${at} refused the login (${text})`, "set a valid username and password, token or credentials")
  }
  if (text.includes("does not support 'tls'")) {
    return blocked(`${at} offers no TLS`, "turn it on there, or write nats:// and remove tls")
  }
  if (text.includes("unexpected response")) {
    return blocked(`${at} is not the client port of a NATS server`, "correct urls")
  }
  if (text.includes("undefined error")) {
    return new Transient({ reason: `${at} closed the connection at once; if this recurs, check that NATS runs there` })
  }
  return socketFailure(address, { ...(error as Error), name: "Error", message: text })
}

/** The `err_code` of a message above the stream's `max_msg_size`. */
const ABOVE_MAX_SIZE = 10_054

const NO_CAPACITY = /maximum (?:messages|bytes)|resource|insufficient/

const noStream = (subject: string): Transient =>
  blocked(
    `no stream stores the subject ${subject}`,
    `turn on JetStream and create one, as with "nats stream add", or correct subject`,
  )

/** Whether a message is certainly not stored, and no longer on its way. */
export const isRefusal = (error: unknown): boolean =>
  [JetStreamApiError, errors.NoRespondersError, errors.PermissionViolationError, errors.InvalidArgumentError].some(
    (type) => causeOf<Error>(error, type) !== undefined,
  )

export const publishFailure = (address: Address, subject: string, error: unknown): DeliveryError => {
  if (error instanceof Transient) return error
  const at = formatAddress(address)
  const text = errorExcerpt(error)
  if (causeOf(error, errors.NoRespondersError)) return noStream(subject)
  if (causeOf(error, errors.PermissionViolationError)) {
    return blocked(`${at}: ${text}`, `allow this user to publish to ${subject} and to subscribe to _INBOX.>`)
  }
  if (error instanceof errors.TimeoutError) {
    return new Transient({
      reason: `${at} did not confirm the message in time; if this recurs, check that a stream stores ${subject} and acknowledges`,
    })
  }
  if (text.includes("max_payload")) {
    return new TooLarge({ reason: `the message is larger than ${at} allows; raise its max_payload` })
  }
  if (!(error instanceof JetStreamApiError)) return new Transient({ reason: `${at}: ${text}` })
  if (error.code === ABOVE_MAX_SIZE) {
    return new TooLarge({
      reason: `the message is larger than the stream of ${subject} allows; raise its max_msg_size`,
    })
  }
  if (NO_CAPACITY.test(text)) {
    return new Transient({
      reason: `the stream of ${subject} is full (${text}); let its consumers catch up, or raise its limits`,
    })
  }
  const reason = `the stream of ${subject} refused the message: ${text}`
  return error.status >= 500 ? new Transient({ reason }) : blocked(reason, "check the stream's settings")
}
