import { hash } from "node:crypto"
import { Deferred, Effect, Option, PubSub, Queue, type Scope, Stream } from "effect"
import { backgroundJob } from "../../plugin/background-job.ts"
import { type Session, sessionOn } from "./connection.ts"
import { type QueryFailed, queryFailed } from "./error.ts"
import type { Opened } from "./open.ts"
import { clientOptions, startSession } from "./session.ts"

const KEPT = 1024
/** Positions published within this time are sent together. */
const GATHER = "20 millis"
/** How often an idle connection is checked. */
const PING = "3 seconds"

/** The channel of a schema's notifications. Channels belong to the whole database, and their names must be short. */
const channelOf = (schema: string): string =>
  schema === "public" ? "blockwatcher_feed" : `blockwatcher_feed_${hash("sha1", schema)}`

const notify = `SELECT pg_notify($1, $2)`

/** The newest position of a network's feed. */
interface FeedPosition {
  readonly network: string
  readonly position: number
}

/** Announces new feed positions between processes, over a dedicated connection. Notifications may be lost. */
export interface FeedNotifications {
  /** Notifies all processes, including this one. */
  readonly publish: (grown: FeedPosition) => void
  readonly positions: Stream.Stream<FeedPosition>
}

const write = ({ network, position }: FeedPosition): string => `${position} ${network}`

const read = (payload: string): FeedPosition => {
  const space = payload.indexOf(" ")
  return { position: Number(payload.slice(0, space)), network: payload.slice(space + 1) }
}

/**
 * Listens until the scope closes. Notifications are sent after the commit, because a transaction that notifies blocks
 * every other notifying transaction until it is on disk.
 */
export const makeFeedNotifications = Effect.fn("Storage.growth")(function* ({
  pool,
  schema,
}: Opened): Effect.fn.Return<FeedNotifications, never, Scope.Scope> {
  const channel = channelOf(schema)
  const hub = yield* PubSub.sliding<FeedPosition>(KEPT)
  const grown = yield* Queue.sliding<FeedPosition>(KEPT)

  const connect = Effect.gen(function* () {
    const lost = yield* Deferred.make<never, QueryFailed>()
    const lose = (cause: unknown) => Deferred.doneUnsafe(lost, Effect.fail(queryFailed(cause)))
    const client = yield* Effect.acquireRelease(
      Effect.sync(() => new pool.Client(clientOptions("rows"))),
      (made) => Effect.ignore(Effect.tryPromise(() => made.end())),
    )
    client.on("error", (error) => lose(error))
    client.on("end", () => lose(new Error("Connection terminated")))
    client.on("notification", ({ payload }) => {
      if (payload !== undefined) PubSub.publishUnsafe(hub, read(payload))
    })
    yield* Effect.tryPromise({
      try: async () => {
        await client.connect()
        await startSession(client)
      },
      catch: queryFailed,
    })
    return { session: sessionOn(client), lost: Deferred.await(lost) }
  })

  /** Sends the newest queued position of each network. */
  const send = Effect.fnUntraced(function* (session: Session) {
    const first = yield* Queue.take(grown).pipe(Effect.timeoutOption(PING))
    if (Option.isNone(first)) {
      yield* session.say("SELECT 1")
      return
    }
    yield* Effect.sleep(GATHER)
    const waiting = [first.value, ...(yield* Queue.clear(grown))]
    const newest = new Map(waiting.map((one) => [one.network, one]))
    for (const one of newest.values()) yield* session.run(notify, [channel, write(one)])
  })

  const listen = (working: Effect.Effect<void>) =>
    Effect.gen(function* () {
      const { session, lost } = yield* connect
      yield* session.say(`LISTEN ${channel}`)
      return yield* Effect.raceFirst(lost, Effect.forever(Effect.andThen(send(session), working)))
    }).pipe(
      Effect.scoped,
      // No fault: the feed is also polled, and not every pooler allows LISTEN.
      Effect.catch(({ reason }) => Effect.logDebug(`feed notifications from the database were interrupted: ${reason}`)),
    )
  yield* Effect.forkScoped(backgroundJob("listen for new feed items", listen, { after: "1 second" }))

  return {
    publish: (one) => void Queue.offerUnsafe(grown, one),
    positions: Stream.fromPubSub(hub),
  }
})
