import { Context, Effect, FiberMap, Queue, RcMap, Scope, Stream, Struct } from "effect"
import { Actions } from "../../actions/actions.ts"
import type { DeliveryChange } from "../../actions/operate/views.ts"
import { parseDeadLetterId } from "../../storage/dead-letter-id.ts"
import { Storage } from "../../storage/storage.ts"
import { acrossNetworks } from "../dead-letters/across-networks.ts"
import { type AllConditions, ownConditions } from "../health/conditions.ts"
import { DeadLetters } from "../dead-letters.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import type { Forwarded } from "../operation-table.ts"
import { Forwarder, makeForwarder, QUERY_WAIT_MS } from "./forwarder.ts"
import { takeActionChanges } from "./operations.ts"
import * as operations from "./operations.ts"
import { makeOwners, Owners } from "./owners.ts"
import { forwardResources } from "./resources.ts"
import { makeStatus, Status } from "./status.ts"

/** The buffer of changes for another server. As with local changes, a slow reader misses the oldest. */
const BUFFER = { capacity: 1_024, strategy: "sliding" } as const

/** How long changes are buffered for a server that has stopped asking. */
const READER_EXPIRY = "10 seconds"

/** How often to look for new members, and to ask again after a failure. */
const CONNECT_EVERY = "1 second"

/** `Actions` whose `changes` include those of all servers. Its other methods need only the database. */
const forwardActions = Effect.gen(function* () {
  const local = yield* Actions
  const forwarder = yield* Forwarder

  const readers = yield* RcMap.make({
    lookup: (_reader: string) => Stream.toQueue(local.changes, BUFFER),
    idleTimeToLive: READER_EXPIRY,
  })
  const take = forwarder.serve(takeActionChanges, (reader) =>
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
      for (const server of yield* forwarder.reachable) {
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

  const forwarded: Forwarded<"actions"> = { changes: Stream.merge(local.changes, remote, { haltStrategy: "left" }) }
  return Actions.of({ ...local, ...forwarded })
})

const REPLAY_OPTIONS = ["sendUnjudged", "recipient", "paymentId"] as const

/** `DeadLetters` for a whole cluster. */
const forwardDeadLetters = Effect.gen(function* () {
  const local = yield* DeadLetters
  const owners = yield* Owners

  const list = owners.serve(operations.deadLetters, (network, request) => local.list({ ...request, network }))
  const replay = owners.serve(operations.replayDeadLetter, (_, { id, ...options }) => local.replay(id, options))
  const replayHere = (network: string, input: typeof operations.replaySelection.input.Type) => {
    const selection = { ...Struct.omit(input, ["first", "after", ...REPLAY_OPTIONS]), network }
    return local.replayAll(selection, input.first, input.after, Struct.pick(input, REPLAY_OPTIONS))
  }
  const replaySelection = owners.serve(operations.replaySelection, replayHere)
  const discard = owners.serve(operations.discardDeadLetter, (_, id) => local.discard(id))
  const discardHere = (network: string, input: typeof operations.discardSelection.input.Type) =>
    local.discardAll({ ...Struct.omit(input, ["first", "until"]), network }, Struct.pick(input, ["first", "until"]))
  const discardSelection = owners.serve(operations.discardSelection, discardHere)

  const forwarded: Forwarded<"deadLetters"> = {
    ...acrossNetworks(local.networks, {
      replayAll: (selection, first, after, options) =>
        replaySelection(selection.network, { ...selection, ...options, first, after }),
      discardAll: (selection, limits) => discardSelection(selection.network, { ...selection, ...limits }),
    }),
    // Without the owner, only `whyNot` can be wrong: it misses the replays in progress.
    list: (request) =>
      request.network === undefined || request.group !== undefined
        ? local.list(request)
        : list(request.network, request).pipe(
            Effect.timeout(QUERY_WAIT_MS),
            Effect.catchTag(["TimeoutError", "NotOwner", "Conflict"], () => local.list(request)),
          ),
    replay: (id, { sendUnjudged = false } = {}) => {
      const key = parseDeadLetterId(id)
      return key === null ? local.replay(id) : replay(key.network, { id, sendUnjudged })
    },
    discard: (id) => {
      const key = parseDeadLetterId(id)
      return key === null ? local.discard(id) : discard(key.network, id)
    },
    offerRetractions: owners.serve(operations.offerRetractions, local.offerRetractions),
  }
  return DeadLetters.of({ ...local, ...forwarded })
})

/**
 * Wraps the services of this process, so that they answer for every network of the cluster. `Feed` needs no wrapper,
 * because it reads the database.
 */
export const forwardServices = Effect.fnUntraced(
  function* (conditions: Effect.Effect<AllConditions>) {
    const services = (yield* forwardResources).pipe(
      Context.add(DeadLetters, yield* forwardDeadLetters),
      Context.add(Actions, yield* forwardActions),
    )
    // Other servers must get answers for as long as this one owns networks.
    yield* Scope.provide((yield* Forwarder).listen, (yield* Engine).scope)
    const status = yield* Status
    const health = status.health(
      Effect.provideContext(ownConditions, Context.pick(Engine, Storage)(yield* Effect.context<Engine | Storage>())),
    )
    return { services, status: { health, troubles: status.troubles, conditions: status.conditions(conditions) } }
  },
  Effect.provideServiceEffect(Owners, makeOwners),
  Effect.provideServiceEffect(Status, makeStatus),
  Effect.provideServiceEffect(Forwarder, makeForwarder),
)
