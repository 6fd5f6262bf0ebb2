import { Effect, Exit, Scope, Semaphore } from "effect"
import { type DeliveryError, Egress, Transient } from "../../../core/plugin/index.ts"
import type { BrokerMessage } from "./message.ts"
import { type Endpoint, formatAddress } from "./settings.ts"

export interface Connection {
  /**
   * Sends messages of one network in order, without waiting in between, and then waits for the answers to all. Returns how
   * many of the first the broker has stored, and fails if that is none: see `countStored`. Several calls may overlap. The
   * client must not send anything again by itself later, because it could then follow its retraction.
   *
   * @param unanswered takes each message that got no answer, and so may still be on its way
   */
  readonly publish: (
    messages: ReadonlyArray<BrokerMessage>,
    unanswered: (message: BrokerMessage) => void,
  ) => Effect.Effect<number, DeliveryError>
  /** Whether the connection can still be used. Once this is false, it is closed and replaced. */
  readonly isOpen: () => boolean
  /** Verifies the target without publishing. May return what it could not verify. */
  readonly check: Effect.Effect<string | void, DeliveryError>
}

export interface Broker {
  /** The servers to try in turn. */
  readonly endpoints: () => ReadonlyArray<Endpoint>
  /** Connects and logs in. The connection ends with the scope, which must close promptly. */
  readonly open: (endpoint: Endpoint) => Effect.Effect<Connection, Transient, Egress | Scope.Scope>
}

/**
 * Waits for the broker's answer to each message, and returns how many of the first it has stored. Fails if that is
 * none.
 */
export const countStored = (
  answers: ReadonlyArray<Promise<unknown>>,
  failureOf: (error: unknown) => DeliveryError,
): Effect.Effect<number, DeliveryError> =>
  Effect.suspend(() => {
    // At once, so that no rejection is left unhandled.
    const settled = Promise.allSettled(answers)
    return Effect.flatMap(
      Effect.promise(() => settled),
      (results) => {
        if (results[0]!.status === "rejected") return Effect.fail(failureOf(results[0]!.reason))
        const failed = results.findIndex(({ status }) => status === "rejected")
        return Effect.succeed(failed === -1 ? results.length : failed)
      },
    )
  })

const OPEN_MS = 5_000
const ANSWER_MS = 10_000

export interface Connections {
  /** Returns the `publish` of the sink's connection, which it opens if there is none. */
  readonly publisher: Effect.Effect<Connection["publish"], Transient>
  /** Checks on a connection of its own, because the login of an open one may have been revoked. */
  readonly check: Connection["check"]
}

interface Opened {
  readonly endpoint: Endpoint
  readonly connection: Connection
  readonly scope: Scope.Closeable
}

const close = ({ scope }: Opened) => Scope.close(scope, Exit.void)

const within = (ms: number, endpoint: Endpoint, what: string) =>
  Effect.timeoutOrElse({
    duration: ms,
    orElse: () => Effect.fail(new Transient({ reason: `${formatAddress(endpoint)}: ${what} within ${ms} ms` })),
  })

/** Keeps one connection to a broker. It is opened on demand, so core's retries pace the attempts to connect. */
export const makeConnections = Effect.fnUntraced(function* (
  broker: Broker,
): Effect.fn.Return<Connections, never, Egress | Scope.Scope> {
  const egress = yield* Egress
  const sinkScope = yield* Effect.scope
  const opening = yield* Semaphore.make(1)
  let current: Opened | null = null
  /** Where the next search begins, so that servers which hang cannot use up the time of every attempt. */
  let next = 0

  const openAt = Effect.fnUntraced(function* (endpoint: Endpoint, parent: Scope.Scope) {
    const scope = yield* Scope.fork(parent)
    const connection = yield* broker.open(endpoint).pipe(
      Scope.provide(scope),
      Effect.provideService(Egress, egress),
      within(OPEN_MS, endpoint, "no connection and login"),
      Effect.onError(() => Scope.close(scope, Exit.void)),
    )
    return { endpoint, connection, scope } satisfies Opened
  })

  const openAny = Effect.fnUntraced(function* (parent: Scope.Scope) {
    const endpoints = broker.endpoints()
    const first = next % endpoints.length
    const failures: Array<Transient> = []
    for (let i = 0; i < endpoints.length; i++) {
      const place = (first + i) % endpoints.length
      next = place + 1
      const result = yield* Effect.result(openAt(endpoints[place]!, parent))
      if (result._tag === "Success") return result.success
      failures[place] = result.failure
    }
    return yield* new Transient({
      reason: failures.map(({ reason }) => reason).join(". "),
      blocked: failures.every(({ blocked }) => blocked === true),
    })
  })

  const publishOn =
    (opened: Opened): Connection["publish"] =>
    (messages, unanswered) =>
      Effect.suspend(() => opened.connection.publish(messages, unanswered)).pipe(
        // A server that is gone may never close its side.
        Effect.onInterrupt(() => {
          messages.forEach(unanswered)
          if (current === opened) current = null
          return close(opened)
        }),
        within(ANSWER_MS, opened.endpoint, "no answer"),
      )

  const publisher = Effect.gen(function* () {
    if (current?.connection.isOpen() !== true) {
      if (current !== null) yield* close(current)
      current = yield* openAny(sinkScope)
    }
    return publishOn(current)
  })

  return {
    publisher: opening.withPermit(publisher),
    check: Effect.scopedWith((scope) =>
      Effect.flatMap(openAny(scope), ({ connection, endpoint }) =>
        connection.check.pipe(within(OPEN_MS, endpoint, "no answer")),
      ),
    ),
  }
})
