import { Effect, Fiber, type Scope } from "effect"
import type { DeliveryError, Egress, Sink } from "../../../core/plugin/index.ts"
import { checkBy } from "../destination/client.ts"
import { type Broker, type Connection, makeConnections } from "./connection.ts"
import { batchOf, type BrokerMessage, messageOf } from "./message.ts"

/*
 * Only the messages before the first refusal count as delivered. The others are sent again, or retracted after a
 * reorg. Messages that got no answer are remembered in memory only, until a restart or a change of the sink.
 */

/** The time limit of one attempt. It is enough to pass over a server that hangs, and then to wait for an answer. */
const TIMEOUT_MS = 20_000

/** The most messages in flight for a network. */
const MAX_BATCH = 1_024

/** By id: the messages of a network that were sent, got no answer, and have not been stored since. */
type Unanswered = Map<string, BrokerMessage>

/**
 * The sink for a broker. It has no `ready`, so core counts all that it offers as possibly sent, and retracts it after a
 * reorg. That covers a message that was stored after one that was refused.
 */
export const brokerSink = Effect.fnUntraced(function* (
  broker: Broker,
): Effect.fn.Return<Sink, never, Egress | Scope.Scope> {
  const connections = yield* makeConnections(broker)
  const scope = yield* Effect.scope
  /** The batches whose attempt was interrupted, as by a reorg. */
  const abandoned = new Set<Fiber.Fiber<number, DeliveryError>>()
  /**
   * The current size of a batch. What follows a refused message is sent again, so the batches to a full queue start
   * small.
   */
  let limit = MAX_BATCH
  const unansweredByNetwork = new Map<string, Unanswered>()

  const store = Effect.fnUntraced(function* (
    send: Connection["publish"],
    messages: ReadonlyArray<BrokerMessage>,
    unanswered: Unanswered,
  ) {
    const sending = yield* send(messages, (message) => unanswered.set(message.id, message)).pipe(
      Effect.tap((stored) => Effect.sync(() => messages.slice(0, stored).forEach(({ id }) => unanswered.delete(id)))),
      Effect.forkIn(scope),
    )
    return yield* Fiber.join(sending).pipe(
      Effect.onInterrupt(() =>
        Effect.sync(() => {
          abandoned.add(sending)
          sending.addObserver(() => abandoned.delete(sending))
        }),
      ),
      Effect.onExit((exit) =>
        Effect.sync(() => {
          const stored = exit._tag === "Success" ? exit.value : 0
          limit = stored === messages.length ? Math.min(limit + stored, MAX_BATCH) : Math.max(stored, 1)
        }),
      ),
    )
  })

  /**
   * Publishes a batch, after it has published again the network's earlier messages that got no answer. Such a message
   * can still arrive later, even behind its retraction. Once it is stored, the late copy is a duplicate, which the
   * broker or its consumers drop.
   */
  const publish = Effect.fnUntraced(function* (messages: ReadonlyArray<BrokerMessage>) {
    if (abandoned.size > 0) yield* Fiber.awaitAll([...abandoned])
    const send = yield* connections.publisher
    const { id, network } = messages[0]!
    const unanswered: Unanswered = unansweredByNetwork.get(network) ?? new Map()
    unansweredByNetwork.set(network, unanswered)
    // A retry of the same messages needs nothing before it.
    while (unanswered.size > 0 && !unanswered.has(id)) {
      const earlier = [...unanswered.values().take(limit)]
      // What the broker refuses now, it also refuses when it arrives late.
      yield* store(send, earlier, unanswered).pipe(
        Effect.catchTag(["TooLarge", "Permanent"], () => Effect.sync(() => unanswered.delete(earlier[0]!.id))),
      )
    }
    return yield* store(send, messages, unanswered)
  })

  const deliver = (...delivery: Parameters<typeof messageOf>) => Effect.asVoid(publish([messageOf(...delivery)]))

  return {
    timeoutMs: TIMEOUT_MS,
    deliver,
    reset: deliver,
    deliverMany: (backlog) => Effect.suspend(() => publish(batchOf(backlog, limit))),
    check: checkBy(connections.check),
  }
})
