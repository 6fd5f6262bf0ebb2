import { Effect, type Scope } from "effect"
import type { Egress, Transient } from "../../../core/plugin/index.ts"
import { type Connection, countStored } from "../../shared/broker/connection.ts"
import type { BrokerMessage } from "../../shared/broker/message.ts"
import type { Endpoint } from "../../shared/broker/settings.ts"
import { connectSocket } from "../../shared/broker/socket.ts"
import { type Channel, openChannel, type AmqpRoute } from "./channel.ts"
import { logIn } from "./client.ts"
import { type Failure, failuresOf, loginFailure, sizeLimitOf } from "./errors.ts"

/**
 * Publishes on one channel, because a broker keeps the order only within one. During an alarm, the broker stops reading,
 * and later stores what was sent. So the connection is kept: on another, a retraction could overtake its match.
 */
export const connect = Effect.fnUntraced(function* (
  endpoint: Endpoint,
  target: AmqpRoute,
): Effect.fn.Return<Connection, Transient, Egress | Scope.Scope> {
  const socket = yield* connectSocket(endpoint)
  const model = yield* Effect.mapError(logIn(socket, endpoint), (error) => loginFailure(endpoint, error))
  const failures = failuresOf(endpoint, target)

  let isOpen = true
  let alarm: Transient | null = null
  /** For each unconfirmed message, the function that ends the wait for it. */
  const waiting = new Set<(failure: Transient) => void>()
  model.on("close", () => (isOpen = false))
  model.on("unblocked", () => (alarm = null))
  model.on("blocked", (reason) => {
    alarm = failures.alarm(reason)
    for (const fail of waiting) fail(alarm)
  })

  let current: Promise<Channel> | null = null
  const channel = Effect.tryPromise({
    try: () => (current ??= openChannel(model, target, () => (current = null))),
    catch: (error) => {
      isOpen = false
      return failures.of(error as Error)
    },
  })

  const send = (channel: Channel, message: BrokerMessage, unanswered: (message: BrokerMessage) => void) =>
    new Promise<void>((resolve, reject) => {
      waiting.add(reject)
      channel.publish(message, (failure) => {
        waiting.delete(reject)
        if (failure === "lost") unanswered(message)
        if (failure === null) resolve()
        else reject(failure)
      })
    })

  const publish: Connection["publish"] = Effect.fnUntraced(function* (messages, unanswered) {
    if (alarm !== null) return yield* alarm
    const open = yield* channel
    const answers = messages.map((message) => send(open, message, unanswered))
    const first = messages[0]!
    return yield* countStored(answers, (failure) => failures.of(failure as Failure)).pipe(
      // A message that is too large closes the channel, and takes the unconfirmed ones of all networks with it.
      Effect.catch((error) => {
        const limit = sizeLimitOf(error)
        if (limit === null) return Effect.fail(error)
        const bytes = Buffer.byteLength(first.body)
        return bytes > limit ? Effect.fail(failures.tooLarge(bytes, limit)) : publish([first], unanswered)
      }),
    )
  })

  const check = Effect.flatMap(channel, ({ findTarget }) =>
    Effect.tryPromise({ try: findTarget, catch: (error) => failures.of(error as Error) }),
  ).pipe(Effect.as("only a delivery shows whether the user may write, and whether a queue is bound"))

  return { publish, isOpen: () => isOpen, check }
})
