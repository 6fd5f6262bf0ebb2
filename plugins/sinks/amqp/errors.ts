import { type DeliveryError, TooLarge, Transient } from "../../../core/plugin/index.ts"
import { type Endpoint, formatAddress } from "../../shared/broker/settings.ts"
import { socketFailure } from "../../shared/broker/socket.ts"
import { blocked } from "../../shared/destination/client.ts"
import type { Refusal, AmqpRoute } from "./channel.ts"
import { virtualHostOf } from "./client.ts"

const ACCESS_REFUSED = 403
const NOT_FOUND = 404

const loginAdviceOf = ({ login, tls }: Endpoint): string => {
  if (login !== null) return "correct the user and password"
  return tls?.cert === undefined
    ? "set username and password"
    : "set username and password, or enable rabbitmq_auth_mechanism_ssl and add the certificate's name as a user"
}

/** Explains a failed login. It goes by the error's message, because the client gives no codes for these errors. */
export const loginFailure = (endpoint: Endpoint, error: Error): Transient => {
  const at = formatAddress(endpoint)
  if (/ACCESS.REFUSED|SASL mechanism/.test(error.message)) {
    return blocked(`${at}: the login was refused`, loginAdviceOf(endpoint))
  }
  if (error.message.includes("Expected ConnectionOpenOk")) {
    return blocked(
      `${at}: the virtual host "${virtualHostOf(endpoint)}" was refused`,
      "check the URL's path, that the user has permissions there, and the broker's limit of connections",
    )
  }
  const failure = socketFailure(endpoint, error)
  if (failure.blocked) return failure
  const port = endpoint.tls === null ? "usually 5672, and write amqps:// if it has TLS" : "usually 5671"
  return new Transient({ reason: `${failure.reason}; if this recurs, check that this is the port of AMQP, ${port}` })
}

/** The broker's limit in bytes, if a larger message has closed the channel. */
export const sizeLimitOf = ({ reason }: DeliveryError): number | null => {
  const found = /larger than (?:configured )?max size (\d+)/.exec(reason)
  return found === null ? null : Number(found[1])
}

export type Failure = Refusal | Transient | Error

export interface Failures {
  readonly of: (failure: Failure) => DeliveryError
  readonly alarm: (reason: string) => Transient
  readonly tooLarge: (bytes: number, limit: number) => TooLarge
}

/** What can go wrong on an open connection. */
export const failuresOf = (endpoint: Endpoint, { exchange, routingKey }: AmqpRoute): Failures => {
  const at = formatAddress(endpoint)
  const where = `in the virtual host "${virtualHostOf(endpoint)}"`
  const noQueue = () =>
    blocked(`${at}: there is no queue "${routingKey}" ${where}`, "declare it, or correct routing_key")
  const unroutable = () =>
    blocked(
      `${at}: the exchange "${exchange}" routes the key "${routingKey}" to no queue`,
      "bind a durable queue to it, or correct routing_key",
    )
  return {
    of: (failure) => {
      if (failure instanceof Transient) return failure
      if (failure === "lost") return new Transient({ reason: `${at}: the connection ended before a confirmation` })
      if (failure === "returned") return exchange === "" ? noQueue() : unroutable()
      if (failure === "nacked") {
        return blocked(
          `${at}: a queue refused the message, so it is full or unavailable`,
          "check that its consumers run, or raise its max-length",
        )
      }
      const code = "code" in failure ? failure.code : null
      if (code === NOT_FOUND) {
        return exchange === ""
          ? noQueue()
          : blocked(`${at}: there is no exchange "${exchange}" ${where}`, "declare it, or correct exchange")
      }
      return code === ACCESS_REFUSED
        ? blocked(`${at}: ${failure.message}`, "let the user write to this exchange with this routing key")
        : new Transient({ reason: `${at}: ${failure.message}` })
    },
    alarm: (reason) =>
      blocked(`${at}: the broker blocks publishers (${reason})`, "free memory or disk space there, to end its alarm"),
    tooLarge: (bytes, limit) =>
      new TooLarge({
        reason: `${at}: the message has ${bytes} bytes, and the broker takes ${limit}; raise its max_message_size`,
      }),
  }
}
