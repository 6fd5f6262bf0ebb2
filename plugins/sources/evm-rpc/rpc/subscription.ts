import { Effect, Metric, Schema, type Scope } from "effect"
import { type Egress, excerpt, isTextTooDeep, type OpenSocket } from "../../../../core/plugin/index.ts"
import { addressOf, type Endpoint, waitAfter } from "../../../shared/json-rpc/index.ts"
import { readObject } from "../wire/values.ts"

export interface SubscriptionListener<Notification> {
  /** What is announced, for log messages: "new blocks". */
  readonly what: string
  /** The fallback while the connection is lost, for log messages. */
  readonly otherwise: string
  /** Alternative parameters of `eth_subscribe`, tried in order. */
  readonly subscriptions: ReadonlyArray<ReadonlyArray<unknown>>
  /** A longer message ends the connection. */
  readonly maxBytes: number
  /** The most queued messages. More end the connection. */
  readonly maxWaiting: number
  /** Parses a notification. If this throws `MalformedAnswer`, the notification is ignored. */
  readonly read: (result: unknown) => Notification
  readonly receive: (notification: Notification) => Effect.Effect<void>
  /** Called when a connection is open and subscribed. */
  readonly opened: () => void
  /** Called when a connection ends or cannot be opened. `reason` contains no secret. */
  readonly closed: (reason: string) => void
  /** Completes when the open connection has proved to work. */
  readonly proof: Effect.Effect<void>
  /** Completes when the open connection is found to omit notifications. */
  readonly silence: Effect.Effect<void>
}

/** The connection ended or could not be opened. `reason` may contain secrets. */
class SocketLost extends Schema.TaggedError<SocketLost>()("SocketLost", {
  cause: Schema.Literals(["refused", "ended", "silent"]),
  reason: Schema.String,
}) {}

const OPEN_MS = 10_000
const IDLE_MS = 30_000
const MAX_REASON = 400

const losses = Metric.counter("blockwatcher_rpc_socket_losses_total", {
  description: "Connections to ws_url that were lost, by cause: refused, ended, silent",
  incremental: true,
})

const isOpen = Metric.gauge("blockwatcher_rpc_socket_open", {
  description: "1 while ws_url is open, 0 while the network relies on polling alone",
})

/** Parses a message; undefined if it is malformed or irrelevant. */
const readMessage = <A>(text: string, read: (message: Readonly<Record<string, unknown>>) => A): A | undefined => {
  if (isTextTooDeep(text)) return undefined
  try {
    return read(readObject(JSON.parse(text), "a message"))
  } catch {
    return undefined // A bad message must not stop the run.
  }
}

interface Answer {
  readonly result: unknown
  readonly error: unknown
}

/** Sends a call and waits for its answer, ignoring other messages. */
const ask = Effect.fnUntraced(function* (
  socket: OpenSocket,
  id: number,
  method: string,
  params: ReadonlyArray<unknown>,
) {
  yield* socket.send(JSON.stringify({ jsonrpc: "2.0", id, method, params }))
  for (;;) {
    const answer = readMessage(yield* socket.receive, (message): Answer | undefined =>
      message["id"] === id ? { result: message["result"], error: message["error"] } : undefined,
    )
    if (answer === undefined) continue
    if (answer.result !== undefined && answer.result !== null) return answer.result
    return yield* new SocketLost({
      cause: "refused",
      reason: `${method}: ${JSON.stringify(answer.error ?? "an answer without a result")}`,
    })
  }
})

/** Subscribes with the first parameters that the node accepts. */
const subscribe = (
  socket: OpenSocket,
  variants: ReadonlyArray<ReadonlyArray<unknown>>,
  id = 2,
): ReturnType<typeof ask> =>
  ask(socket, id, "eth_subscribe", variants[0]!).pipe(
    Effect.catchIf(
      ({ _tag }) => _tag === "SocketLost" && variants.length > 1,
      () => subscribe(socket, variants.slice(1), id + 1),
    ),
  )

/** Opens the connection and subscribes, if the node serves the right chain. */
const open = Effect.fnUntraced(function* <Notification>(
  egress: Egress["Service"],
  endpoint: Endpoint,
  chainId: number,
  { maxBytes, maxWaiting, subscriptions }: SubscriptionListener<Notification>,
): Effect.fn.Return<OpenSocket, SocketLost, Scope.Scope> {
  const opening = Effect.gen(function* () {
    const { url, headers } = addressOf(endpoint)
    const socket = yield* egress.openSocket({
      url,
      headers,
      timeoutMs: OPEN_MS,
      maxBytes,
      maxWaiting,
      idleMs: IDLE_MS,
    })
    const served = yield* ask(socket, 1, "eth_chainId", [])
    if (Number(served) !== chainId)
      return yield* new SocketLost({
        cause: "refused",
        reason: `the node serves chain ${Number(served)}, but chain_id is ${chainId}; correct ws_url`,
      })
    yield* subscribe(socket, subscriptions)
    return socket
  })
  return yield* opening.pipe(
    Effect.catchTag("HttpFailure", ({ reason }) => Effect.fail(new SocketLost({ cause: "refused", reason }))),
    Effect.timeoutOrElse({
      duration: 2 * OPEN_MS,
      orElse: () => Effect.fail(new SocketLost({ cause: "refused", reason: "the node does not answer" })),
    }),
  )
})

/**
 * Keeps a subscription open for `listener` and reconnects with backoff. Never ends. A loss is logged once, and so is
 * the recovery, when the new connection has proved to work.
 */
export const followSubscription = Effect.fnUntraced(function* <Notification>(
  egress: Egress["Service"],
  endpoint: Endpoint,
  chainId: number,
  listener: SubscriptionListener<Notification>,
): Effect.fn.Return<never> {
  const { label, secrets } = endpoint
  const { what } = listener
  const attributes = { node: label }
  const openGauge = Metric.withAttributes(isOpen, attributes)
  let isLost = false
  let failures = 0

  const receive = (text: string): Effect.Effect<void> => {
    const notification = readMessage(text, ({ method, params }) =>
      method === "eth_subscription" ? listener.read(readObject(params, "the parameters")["result"]) : undefined,
    )
    return notification === undefined ? Effect.void : listener.receive(notification)
  }

  const noteReturn = Effect.gen(function* () {
    yield* listener.proof
    failures = 0
    if (isLost) yield* Effect.logInfo(`ws_url ${label} announces ${what} again`)
    isLost = false
  })

  /** Connects, and listens until the connection is lost. */
  const listen = Effect.gen(function* () {
    const socket = yield* open(egress, endpoint, chainId, listener)
    listener.opened()
    yield* Metric.update(openGauge, 1)
    const receiving = Effect.forever(Effect.flatMap(socket.receive, receive)).pipe(
      Effect.mapError(({ reason }) => new SocketLost({ cause: "ended", reason })),
    )
    const silence = Effect.andThen(
      listener.silence,
      Effect.fail(new SocketLost({ cause: "silent", reason: `it is open, but announced none of the last ${what}` })),
    )
    return yield* Effect.raceAllFirst([receiving, silence, Effect.andThen(noteReturn, Effect.never)])
  }).pipe(Effect.scoped, Effect.ensuring(Metric.update(openGauge, 0)))

  for (;;) {
    const { cause, reason } = yield* Effect.flip(listen)
    const shown = excerpt(reason, { secrets, limit: MAX_REASON, keep: "start" })
    listener.closed(`ws_url ${label} is lost: ${shown}`)
    yield* Metric.update(Metric.withAttributes(losses, { ...attributes, cause }), 1)
    if (!isLost) yield* Effect.logWarning(`ws_url ${label} is lost: ${shown}; ${listener.otherwise}`)
    isLost = true
    failures++
    yield* Effect.sleep(waitAfter(failures))
  }
})
