import type { ChannelModel, ConfirmChannel, Message } from "amqplib"
import type { BrokerMessage } from "../../shared/broker/message.ts"

/** The exchange and the routing key with which a message is published. */
export interface AmqpRoute {
  /** The exchange's name. It is empty for the default exchange, which routes to the queue that the key names. */
  readonly exchange: string
  readonly routingKey: string
}

/** Why the broker has not stored a message, besides an error that closed the channel. */
export type Refusal = "nacked" | "returned" | "lost"

export interface Channel {
  /** Publishes a message. `answer` is called once, with null if all queues of the message have stored it. */
  readonly publish: (message: BrokerMessage, answer: (failure: Refusal | Error | null) => void) => void
  /** Looks for the exchange, or for the queue if that is the default exchange. Rejects if it is missing. */
  readonly findTarget: () => Promise<unknown>
}

/** Opens a channel with publisher confirms. The broker closes it at the first error. */
export const openChannel = async (
  model: ChannelModel,
  { exchange, routingKey }: AmqpRoute,
  onClose: () => void,
): Promise<Channel> => {
  const channel: ConfirmChannel = await model.createConfirmChannel()
  let closedBy: Error | "lost" | null = null
  channel.on("error", (error) => (closedBy = error))
  // Before the client's own listener, which fails the unconfirmed messages.
  channel.prependListener("close", () => {
    closedBy ??= "lost"
    onClose()
  })

  /**
   * How often each id was returned as unroutable. Such a message is then confirmed like a stored one, and one id can be
   * in flight twice.
   */
  const returned = new Map<string, number>()
  channel.on("return", ({ properties: { messageId } }: Message) => {
    returned.set(messageId, (returned.get(messageId) ?? 0) + 1)
  })
  const takeReturn = (id: string): boolean => {
    const count = returned.get(id) ?? 0
    if (count > 1) returned.set(id, count - 1)
    else returned.delete(id)
    return count > 0
  }

  return {
    publish: ({ id, body, type, network }, answer) => {
      if (closedBy !== null) return answer(closedBy)
      const options = {
        messageId: id,
        type,
        contentType: "application/json",
        headers: { network },
        persistent: true,
        mandatory: true,
      }
      channel.publish(exchange, routingKey, Buffer.from(body), options, (error) => {
        if (takeReturn(id)) answer("returned")
        else answer(error === null ? null : (closedBy ?? "nacked"))
      })
    },
    findTarget: () => (exchange === "" ? channel.checkQueue(routingKey) : channel.checkExchange(exchange)),
  }
}
