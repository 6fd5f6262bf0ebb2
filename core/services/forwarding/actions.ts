import { Effect, FiberMap, Queue, RcMap, Stream } from "effect"
import { Actions } from "../../actions/actions.ts"
import type { DeliveryChange } from "../../actions/views.ts"
import { takeActionChanges } from "./operations.ts"
import { Peers } from "./peers.ts"

/** As for local changes, a slow reader misses the oldest. */
const BUFFER = { capacity: 1_024, strategy: "sliding" } as const

/** How long changes are buffered for a server that has stopped asking. */
const READER_EXPIRY = "10 seconds"

/** How often to look for new members, and to ask again after a failure. */
const CONNECT_EVERY = "1 second"

/** `Actions` whose `changes` include those of all servers. Its other methods need only the database. */
export const forwardActions = Effect.gen(function* () {
  const local = yield* Actions
  const peers = yield* Peers

  const readers = yield* RcMap.make({
    lookup: (_reader: string) => Stream.toQueue(local.changes, BUFFER),
    idleTimeToLive: READER_EXPIRY,
  })
  const take = peers.serve(takeActionChanges, (reader) =>
    RcMap.get(readers, reader).pipe(
      Effect.flatMap(Queue.takeAll),
      // The changes end only when this server stops.
      Effect.catch(() => Effect.interrupt),
      Effect.scoped,
    ),
  )

  const followOthers = Effect.fnUntraced(function* (
    emit: (changes: Iterable<DeliveryChange>) => Effect.Effect<unknown>,
  ) {
    const reader = crypto.randomUUID()
    const followers = yield* FiberMap.make<string>()
    while (true) {
      for (const server of yield* peers.reachable) {
        const follow = take({ server }, reader).pipe(Effect.flatMap(emit), Effect.forever, Effect.ignore)
        yield* FiberMap.run(followers, server, follow, { onlyIfMissing: true })
      }
      yield* Effect.sleep(CONNECT_EVERY)
    }
  })

  // Shared, so that other servers are asked once for all subscribers, and not at all without one.
  const remote = yield* Stream.callback<DeliveryChange>(
    (queue) => followOthers((changes) => Queue.offerAll(queue, changes)),
    { bufferSize: BUFFER.capacity },
  ).pipe(Stream.share(BUFFER))

  return Actions.of({ ...local, changes: Stream.merge(local.changes, remote, { haltStrategy: "left" }) })
})
