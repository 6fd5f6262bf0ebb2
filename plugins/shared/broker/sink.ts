import { Effect, Fiber, type Scope } from "effect"
import type { DeliveryError, Egress, Sink } from "../../../core/plugin/index.ts"
import { checkBy } from "../destination/client.ts"
import { type Broker, makeConnections } from "./connection.ts"
import { batchOf, type BrokerMessage, messageOf } from "./message.ts"

/** Enough to pass over a server that hangs, and then to wait for an answer. */
const TIMEOUT_MS = 20_000

/** The most messages in flight for a network. */
const MAX_BATCH = 1_024

/**
 * The sink for a broker. It has no `ready`, so core counts all that it offers as possibly sent, and retracts it after a
 * reorganisation. That covers a message that was stored after one that was refused.
 */
export const brokerSink = Effect.fnUntraced(function* (
  broker: Broker,
): Effect.fn.Return<Sink, never, Egress | Scope.Scope> {
  const connections = yield* makeConnections(broker)
  const scope = yield* Effect.scope
  /** The batches whose attempt was interrupted, as by a reorganisation. */
  const abandoned = new Set<Fiber.Fiber<number, DeliveryError>>()
  /** What follows a refused message is sent again, so the batches to a full queue start small. */
  let limit = MAX_BATCH

  const publish = Effect.fnUntraced(function* (messages: ReadonlyArray<BrokerMessage>) {
    // A retraction must not overtake a match that is still on its way.
    if (abandoned.size > 0) yield* Fiber.awaitAll([...abandoned])
    const send = yield* connections.publisher
    const sending = yield* Effect.forkIn(send(messages), scope)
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

  const deliver = (...delivery: Parameters<typeof messageOf>) => Effect.asVoid(publish([messageOf(...delivery)]))

  return {
    timeoutMs: TIMEOUT_MS,
    deliver,
    reset: deliver,
    deliverMany: (backlog) => Effect.suspend(() => publish(batchOf(backlog, limit))),
    check: checkBy(connections.check),
  }
})
