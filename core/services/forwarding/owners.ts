import { Clock, Context, Effect, Result, Schema } from "effect"
import { openOperation } from "../../definitions/audit/operation.ts"
import { describeTarget } from "../../runtime/cluster/cluster.ts"
import { Unreachable } from "../../runtime/cluster/error.ts"
import type { Conflict } from "../../definitions/error.ts"
import { NotOwner, type StorageError } from "../../storage/error.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { Forwarder, SEARCH_EVERY_MS } from "./forwarder.ts"
import { findOwner, type OwnerOperation } from "./operations.ts"

/** How long a request waits for an owner. That covers the take-over after a crash, but not a whole lease. */
const OWNER_WAIT_MS = 10_000

export type OwnerError = NotOwner | Conflict | StorageError

const notSent = (network: string, reason: string) =>
  new Unreachable({ target: describeTarget({ ownerOf: network }), sent: false, reason })

const outcomeUnknown = (network: string, what: string) =>
  new NotOwner({ network, reason: `${what}; check its effect before you repeat it`, outcomeUnknown: true })

export const makeOwners = Effect.gen(function* () {
  const engine = yield* Engine
  const forwarder = yield* Forwarder

  const roleIn = (network: string): Effect.Effect<"owner" | "moving" | "faulty" | "standby"> =>
    Effect.matchEffect(engine.supervisor(network), {
      // This server may still be starting. If no other runs the network, the local service says why it does not.
      onFailure: () =>
        Effect.map(forwarder.others, (others) =>
          engine.catalog.networks.has(network) && others.some(({ networks }) => networks.includes(network))
            ? ("standby" as const)
            : ("owner" as const),
        ),
      onSuccess: (supervisor) =>
        Effect.match(supervisor.ownership, {
          onSuccess: () => (supervisor.isMoving() ? "moving" : "owner"),
          onFailure: ({ _tag }) => {
            // A claim in progress is worth a wait. If a fault prevents it, the local service names the fault.
            const isFine = supervisor.activity().conditions.every(({ code }) => code === "network_idle")
            return _tag === "NotOwner" || isFine ? "standby" : "faulty"
          },
        }),
    })

  const ask = forwarder.serve(findOwner, (network) =>
    Effect.map(roleIn(network), (role) => ({ server: forwarder.address, isMoving: role === "moving" })),
  )

  /** Finds an owner that answers. A request that was sent to a frozen one could not be repeated at the next. */
  const locate = Effect.fnUntraced(function* (network: string) {
    const role = yield* roleIn(network)
    return yield* ask(role === "owner" ? { server: forwarder.address } : { ownerOf: network }, network).pipe(
      Effect.catchTag("Unreachable", ({ reason }) => notSent(network, reason)),
    )
  })

  /** Calls `send` with the owner's address, and again for as long as the request certainly was not carried out. */
  const untilSent = Effect.fnUntraced(function* <A, E>(
    network: string,
    send: (server: string) => Effect.Effect<A, E | Unreachable>,
  ): Effect.fn.Return<A, E | OwnerError> {
    // The row of the audit log is written first, because this server may stop before the answer comes.
    yield* (yield* openOperation)?.begin ?? Effect.void
    let waitingSince = yield* Clock.currentTimeMillis
    const attempt = Effect.gen(function* () {
      // The network may be new, or may have been deleted during the wait.
      yield* engine.sync
      const { server, isMoving } = yield* locate(network)
      if (!isMoving) return yield* send(server)
      // The drain timeout limits a move.
      waitingSince = yield* Clock.currentTimeMillis
      return yield* notSent(network, "the network is moving")
    })
    while (true) {
      const result = yield* Effect.result(attempt)
      if (Result.isSuccess(result)) return result.success
      const error = result.failure
      if (!(error instanceof Unreachable)) return yield* Effect.fail(error)
      if (error.sent) return yield* outcomeUnknown(network, error.message)
      if ((yield* Clock.currentTimeMillis) - waitingSince > OWNER_WAIT_MS) {
        return yield* new NotOwner({ network, reason: `${error.message}; nothing was changed, try again` })
      }
      yield* Effect.sleep(SEARCH_EVERY_MS)
    }
  })

  return {
    /**
     * Returns a function that runs `local` on the owner of a network. Only the caller looks for the owner, and a server
     * never passes a request on, so there are no loops.
     */
    serve: <I, A, E>(
      operation: OwnerOperation<I, A, E>,
      local: (network: string, input: I) => Effect.Effect<NoInfer<A>, NoInfer<E> | OwnerError>,
    ): ((network: string, input: I) => Effect.Effect<A, E | OwnerError>) => {
      const lost = (network: string) =>
        operation.isAtomic
          ? notSent(network, "the network has moved")
          : outcomeUnknown(network, `server ${forwarder.address} lost network "${network}" during the request`)
      const call = forwarder.serve(
        {
          ...operation,
          input: Schema.Tuple([Schema.String, operation.input]),
          error: Schema.Union([operation.error, NotOwner]),
        },
        Effect.fnUntraced(function* ([network, input]) {
          yield* engine.sync
          const role = yield* roleIn(network)
          if (role === "moving" || role === "standby") return yield* notSent(network, "the network is moving")
          return yield* Effect.mapError(local(network, input), (error) =>
            error instanceof NotOwner ? lost(network) : error,
          )
        }),
      )
      return (network, input) => untilSent<A, E | OwnerError>(network, (server) => call({ server }, [network, input]))
    },
  }
})

/** Requests to the owner of a network, wherever that is. */
export class Owners extends Context.Service<Owners, Effect.Success<typeof makeOwners>>()("blockwatcher/Owners") {}
