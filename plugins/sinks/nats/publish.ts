import { jetstream, jetstreamManager, type PubAck } from "@nats-io/jetstream"
import { errors, headers } from "@nats-io/transport-node"
import { BoundedMap } from "../../../core/base/bounded-map.ts"
import { Transient } from "../../../core/plugin/index.ts"
import type { BrokerMessage } from "../../shared/broker/message.ts"
import type { Client } from "./connect.ts"
import { causeOf } from "./errors.ts"

export const DELIVERY_ID = "Blockwatcher-Delivery-Id"

/** How long a publish waits for its acknowledgement. It ends before the attempt does, to give a better reason. */
const ACK_MS = 9_000
/** The time limit for reading a stored message back. It leaves the time to publish again. */
const READ_MS = 4_000

/**
 * How many stored messages are remembered. They are several batches, because those messages of a batch that follow a
 * refused one are sent again.
 */
const REMEMBERED = 8_192

/** Publishes a message, and resolves once the subject holds it. */
export type Store = (message: BrokerMessage) => Promise<void>

/**
 * Publishes to one subject, over any number of connections. JetStream deduplicates over a whole stream, so the answer
 * "duplicate" can mean that another sink has stored the same delivery on another subject.
 */
export class Publisher {
  readonly #subject: string
  #warn: ((stream: string) => void) | null
  /** By delivery id: the sequence numbers of the last messages that this sink has stored. */
  readonly #stored = new BoundedMap<string, number>(REMEMBERED)

  /** @param warn is called for the first message that needs a second id */
  constructor(subject: string, warn: (stream: string) => void) {
    this.#warn = warn
    this.#subject = subject
  }

  over(client: Client): Store {
    const subject = this.#subject
    const streams = jetstream(client, { timeout: ACK_MS })
    const manager = jetstreamManager(client, { checkAPI: false, timeout: READ_MS })
    /**
     * Whether this user may read stored messages. After a refusal none is read, because the server logs each as an
     * error.
     */
    let mayRead = true

    const publish = async ({ id, body }: BrokerMessage, msgID: string): Promise<PubAck> => {
      const own = headers()
      own.set(DELIVERY_ID, id)
      const ack = await streams.publish(subject, Buffer.from(body), { msgID, headers: own })
      if (ack.seq > 0) return ack
      // A plain subscriber can answer too, and a cluster answers a duplicate that it has yet to store with sequence 0.
      throw new Transient({
        reason: `the answer from ${subject} has no sequence number; check that a stream stores it`,
      })
    }

    /**
     * Whether the acknowledged message is on this sink's subject. False if that cannot be told, as when a work queue
     * has deleted the message, since a repeat is better than a loss.
     */
    const isOnSubject = async ({ stream, seq }: PubAck): Promise<boolean> => {
      try {
        return mayRead && (await (await manager).streams.getMessage(stream, { seq }))?.subject === subject
      } catch (error) {
        if (causeOf(error, errors.PermissionViolationError)) mayRead = false
        return false
      }
    }

    return async (message) => {
      const { id } = message
      const ack = await publish(message, id)
      if (!ack.duplicate) return void this.#stored.set(id, ack.seq)
      if (this.#stored.get(id) === ack.seq || (await isOnSubject(ack))) return
      await publish(message, `${id}@${subject}`)
      this.#warn?.(ack.stream)
      this.#warn = null
    }
  }
}
