/* Runs a lane for each network of a Stream, and gives their steps one position. */
import { Context, Effect, FiberMap, Latch, Predicate, Queue, Scope, Stream } from "effect"
import type { DefinitionInvalid } from "../actions/error.ts"
import { type InvalidPosition, type NotFound, StalePosition } from "../definitions/error.ts"
import { type Cursor, endOf, nextOf, startOf } from "../model/cursor.ts"
import type { StorageError } from "../storage/error.ts"
import { Storage } from "../storage/storage.ts"
import type { SharedFeed } from "../history/feed/feed-reader.ts"
import type { Announcements } from "../history/feed/hub.ts"
import type { MissingHistory } from "../history/feed/missing-history.ts"
import { keepPresence } from "../history/feed/presence.ts"
import { Lane, type Step } from "./lane.ts"
import { Chains } from "./monitors.ts"
import { type FollowRequest, type Plan, planOf } from "./plan.ts"
import { type Place, type Position, writePosition } from "./position.ts"
import { makeRanking, untilNewest } from "./releases.ts"
import { makeReport } from "./report.ts"
import { hasStarted, runLane } from "./run-lane.ts"
import { makeTyping } from "./typed-match.ts"

export type FollowError = NotFound | MissingHistory | InvalidPosition | StalePosition | DefinitionInvalid | StorageError

/** A step with what the Stream as a whole adds. */
export interface Followed extends Omit<Step, "isCurrent" | "before" | "after"> {
  /** The places before and after the items. They are null if the network has left the Stream. */
  readonly before: Place | null
  readonly after: Place | null
  /** Whether the reader has then caught up with every chain. */
  readonly isLive: boolean
  /** The last cursor of this network that the reader had when the Stream began. Null if that is unknown. */
  readonly hadUpTo: Cursor | null
  /** The position with this place in the step's network. */
  readonly positionAt: (place: Place | null) => string
}

/** Starts the lanes of a Stream. It is null if the Stream reads the feed alone. */
export type Follow = (request: FollowRequest) => Effect.Effect<Stream.Stream<Followed, FollowError> | null, FollowError>

type AnyStep = Omit<Step, "before" | "after"> & Pick<Followed, "before" | "after">

/** The cursor before every block. */
const EVERYTHING: Cursor = endOf(-1)

/** A position with another place in one network. A null place removes the network. */
const withPlace = (base: Position, network: string, place: Place | null): Position => {
  const places = new Map(base.places)
  if (place === null) places.delete(network)
  else places.set(network, place)
  return { ...base, places, left: base.left.filter((other) => other !== network) }
}

/** The place before a lane's first block. It waits until the network has fixed its start. */
const firstPlace = Effect.fnUntraced(function* (
  network: string,
  { from, revisions }: Pick<Place, "from" | "revisions">,
  announcements: Announcements,
) {
  const storage = yield* Storage
  while (true) {
    const changed = announcements.changed.next
    const snapshot = yield* storage.networkSnapshot(network, [], -1)
    if (hasStarted(snapshot)) {
      const at = typeof from === "number" ? startOf(from) : from === "now" ? snapshot.committed : snapshot.start
      const feed = new Map([[network, from === "now" ? snapshot.feedPosition : snapshot.deletedAt]])
      const ofFeed = { at, anchor: null, isUnsure: false, wentBackAt: 0, feed }
      return {
        from,
        revisions,
        first: nextOf(at),
        ...ofFeed,
        scanned: at,
        scanAnchor: null,
        isScanning: false,
      } satisfies Place
    }
    yield* Effect.timeoutOption(changed, "100 millis")
  }
})

/** Returns the function that starts the lanes of this runtime's Streams. */
export const makeFollow = Effect.fnUntraced(function* (
  shared: SharedFeed,
  announcements: Announcements,
  sync: Effect.Effect<void>,
) {
  const storage = yield* Storage
  const chains = yield* Chains
  // Faults and logs belong to the runtime, wherever the Stream runs.
  const context = Context.omit(Scope.Scope)(yield* Effect.context<Storage | Chains>())
  const rankOf = yield* makeRanking

  /** Fails if a deleted network held items of these monitors that a lane had not read. */
  const requireNothingVanished = Effect.fnUntraced(function* ({ network, place, options }: Lane, oldest: () => string) {
    const isUnread = ({ monitor, position, ...of }: { network: string; monitor: string; position: number }) =>
      of.network === network && options.ids.includes(monitor) && position > (place.feed.get(network) ?? 0)
    if (place.isScanning || (yield* storage.deletedItems()).some(isUnread))
      return yield* new StalePosition({ oldest: oldest(), networks: [network] })
  })

  const stepsOf = (plan: Plan, { monitors, after, isTable }: FollowRequest) => {
    const ids = [...plan.revisions.keys()]
    const lanes = new Map<string, Lane>()
    /** The position after the last step that the reader has pulled. */
    let position: Position = plan.position
    /** The networks whose last such step was not current. */
    const behind = new Set(plan.from.keys())

    const write = (at: Position, ends: ReadonlyMap<string, number>) =>
      writePosition(storage.databaseId, plan.revisions, at, ends)

    const followed = ({ isCurrent, ...step }: AnyStep): Followed => {
      const { network } = step
      const base = position
      position = withPlace(base, network, step.after)
      if (isCurrent || step.after === null) behind.delete(network)
      else behind.add(network)
      const isLive =
        behind.size + position.left.length === 0 &&
        lanes.values().every((lane) => lane.network === network || lane.isCurrent)
      const ends = new Map(announcements.newest.entries().filter(([id]) => !plan.from.has(id)))
      const isNew = after === null || plan.own === null
      const hadUpTo = plan.position.places.get(network)?.at ?? (isNew ? EVERYTHING : null)
      return { ...step, isLive, hadUpTo, positionAt: (place) => write(withPlace(base, network, place), ends) }
    }

    const run = Effect.fnUntraced(function* (emit: (step: AnyStep) => Effect.Effect<unknown>) {
      const since = rankOf(plan)
      if (plan.change !== null && plan.own !== null) yield* untilNewest(plan, since)
      const identity = { lineage: plan.position.lineage, definitions: plan.definitions, since }
      yield* keepPresence(ids, identity, yield* makeReport(plan, lanes))
      yield* shared.log.subscribed

      // A rebuild empties nothing before every network has shown that it can be read.
      const unready = new Set(plan.change === "rebuild" ? plan.from.keys() : [])
      const allReady = Latch.makeUnsafe(unready.size === 0)
      const emitWhenReady = (step: Step) => {
        if (unready.delete(step.network) && unready.size === 0) allReady.openUnsafe()
        return Effect.andThen(allReady.await, emit(step))
      }

      const fibers = yield* FiberMap.make<string, void, FollowError>()
      const start = (network: string): Effect.Effect<void> =>
        FiberMap.run(fibers, network, followNetwork(network), { onlyIfMissing: true }).pipe(
          Effect.asVoid,
          Effect.provideContext(context),
        )

      const followNetwork = Effect.fnUntraced(function* (network: string) {
        const kept = plan.position.places.get(network)
        // A stored monitor has moved here, so the feed has all that it has matched.
        const hasMoved = plan.own === null && kept === undefined && (plan.change !== null || !plan.from.has(network))
        const from = hasMoved ? "beginning" : plan.from.get(network)!
        const revisions = isTable ? [] : [...new Set(plan.revisions.values())].filter(Predicate.isString)
        const place = kept ?? (yield* firstPlace(network, { from, revisions }, announcements))
        const own = plan.own?.filter((monitor) => monitor.network === network) ?? null
        // The reader may hold matches that its position does not describe, so its first step undoes everything.
        const startsClean = kept === undefined && own !== null && (isTable || after !== null)
        const options = {
          network,
          ids,
          own,
          isTable,
          typing: makeTyping(monitors, network, own),
          isDisabled: (id: string) => chains.catalog.monitors.get(id)?.stored.definition.enabled === false,
          journalDepth: () => chains.journalDepth(network),
          emit: emitWhenReady,
        }
        const trustsFeed = own === null && (hasMoved || kept?.isScanning === false)
        const lane = new Lane(options, { place, undo: startsClean ? EVERYTHING : null, trustsFeed })
        lanes.set(network, lane)
        const leavesFeed = own !== null && kept !== undefined && plan.change === "continue"
        const onNetwork = (other: string) => (own !== null || lanes.has(other) ? Effect.void : start(other))
        yield* runLane(lane, { shared, announcements, leavesFeed, onNetwork })
        yield* requireNothingVanished(lane, () => write(withPlace(position, network, null), new Map()))
        lanes.delete(network)
        yield* emit({ network, undo: null, items: [], before: null, after: null, isCurrent: true })
      })

      // The first step of a lane undoes its own network.
      const dropped = plan.position.left.filter((network) => !plan.from.has(network))
      const undoLeft = Effect.forEach(dropped, (network) =>
        emit({ network, undo: EVERYTHING, items: [], before: null, after: null, isCurrent: true }),
      )
      yield* Effect.forkScoped(Effect.andThen(allReady.await, undoLeft))
      yield* Effect.forEach(new Set([...plan.from.keys(), ...plan.position.places.keys()]), start)
      yield* FiberMap.join(fibers)
    })

    return Stream.callback<AnyStep, FollowError>(
      (queue) =>
        run((step) => Queue.offer(queue, step)).pipe(
          Effect.provideContext(context),
          Effect.catchCause((cause) => Queue.failCause(queue, cause)),
        ),
      { bufferSize: 1 },
    ).pipe(Stream.map(followed))
  }

  const follow: Follow = Effect.fnUntraced(
    function* (request) {
      // Another server may just have stored them.
      if (request.monitors.some(({ id }) => !chains.catalog.monitors.has(id))) yield* sync
      const plan = yield* planOf(request)
      return plan && stepsOf(plan, request)
    },
    Effect.provideService(Storage, storage),
    Effect.provideService(Chains, chains),
  )
  return follow
})
