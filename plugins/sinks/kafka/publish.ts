import { Array, Effect } from "effect"
import type { DeliveryError } from "../../../core/plugin/index.ts"
import type { Connection } from "../../shared/broker/connection.ts"
import type { BrokerMessage } from "../../shared/broker/message.ts"
import type { Cluster } from "./cluster.ts"

/** By network and id: the messages that were sent, got no answer, and have not been stored since. */
export type Unanswered = Map<string, Map<string, BrokerMessage>>

/** Kafka's `max.message.bytes` applies to a whole batch, and is a little more than this by default. */
const BATCH_BYTES = 1_000_000
/** Covers the framing of a record, its type, and the names of its headers. */
const RECORD_BYTES = 50

const sizeOf = ({ id, network, body }: BrokerMessage): number =>
  RECORD_BYTES + 2 * id.length + network.length + Buffer.byteLength(body)

/**
 * Publishes in batches that the topic accepts.
 *
 * A request without an answer can still arrive later, behind the retraction of its matches. So its messages are stored
 * before any others of their network. The late ones are then duplicates, which consumers drop.
 */
export const publisherOf = (cluster: Cluster, unanswered: Unanswered): Connection["publish"] => {
  let batchBytes = BATCH_BYTES

  /** Stores the first of the messages, and returns how many. */
  const store = (
    messages: ReadonlyArray<BrokerMessage>,
    inDoubt: Map<string, BrokerMessage>,
  ): Effect.Effect<number, DeliveryError> => {
    let bytes = 0
    const batch = Array.takeWhile(messages, (message, i) => (bytes += sizeOf(message)) <= batchBytes || i === 0)
    return cluster
      .produce(batch, () => batch.forEach((message) => inDoubt.set(message.id, message)))
      .pipe(
        Effect.map(() => {
          for (const { id } of batch) inDoubt.delete(id)
          return batch.length
        }),
        Effect.catchTag("TooLarge", (failure) => {
          if (batch.length === 1) return Effect.fail(failure)
          batchBytes = batch.reduce((sum, message) => sum + sizeOf(message), 0) / 2
          return store(batch, inDoubt)
        }),
      )
  }

  return Effect.fnUntraced(function* (messages) {
    const { id, network } = messages[0]!
    const inDoubt = unanswered.get(network) ?? new Map<string, BrokerMessage>()
    unanswered.set(network, inDoubt)
    // A retry of the same messages needs nothing before it.
    while (inDoubt.size > 0 && !inDoubt.has(id)) {
      // What the topic refuses now, it also refuses when it arrives late.
      yield* store([...inDoubt.values()], inDoubt).pipe(
        Effect.catchTag(["TooLarge", "Permanent"], () =>
          Effect.sync(() => inDoubt.delete(inDoubt.keys().next().value!)),
        ),
      )
    }
    return yield* store(messages, inDoubt)
  })
}
