import { Array, Effect } from "effect"
import type { Connection } from "../../shared/broker/connection.ts"
import type { BrokerMessage } from "../../shared/broker/message.ts"
import type { Cluster } from "./cluster.ts"

/**
 * The most bytes of a batch at first. Kafka's `max.message.bytes` applies to a whole batch, and is a little more than
 * this by default.
 */
const BATCH_BYTES = 1_000_000
/** The bytes that a record takes for its framing, its type, and the names of its headers. */
const RECORD_BYTES = 50

const sizeOf = ({ id, network, body }: BrokerMessage): number =>
  RECORD_BYTES + 2 * id.length + network.length + Buffer.byteLength(body)

/** Publishes in batches that the topic accepts. */
export const publisherOf = (cluster: Cluster): Connection["publish"] => {
  let batchBytes = BATCH_BYTES

  const publish: Connection["publish"] = (messages, unanswered) => {
    let bytes = 0
    const batch = Array.takeWhile(messages, (message, i) => (bytes += sizeOf(message)) <= batchBytes || i === 0)
    return cluster
      .produce(batch, () => batch.forEach(unanswered))
      .pipe(
        Effect.as(batch.length),
        Effect.catchTag("TooLarge", (failure) => {
          if (batch.length === 1) return Effect.fail(failure)
          batchBytes = batch.reduce((sum, message) => sum + sizeOf(message), 0) / 2
          return publish(batch, unanswered)
        }),
      )
  }

  return publish
}
