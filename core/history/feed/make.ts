import { Effect, Stream, Struct } from "effect"
import type { StorageError } from "../../storage/error.ts"
import { generationsOf } from "../../storage/generation.ts"
import { type MatchReference, Storage } from "../../storage/storage.ts"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { type Conflict, InvalidPosition } from "../../definitions/error.ts"
import { acknowledge, acknowledgementsOf, type AskedMatch } from "./acknowledge.ts"
import { checkpointPull } from "./checkpoints.ts"
import { Confinement, confinementOf, visibleTo } from "./confinement.ts"
import { makeFilterWatch } from "./filter-watch.ts"
import { firingMonitors, firingOf } from "./firing.ts"
import { matchesPage } from "./matches-page.ts"
import { FeedHub } from "./hub.ts"
import type {
  AcknowledgeRequest,
  AlertsRequest,
  FeedListener,
  FeedRequest,
  MatchesRequest,
  MatchFilter,
  MatchRetracted,
} from "./item.ts"
import { LiveLog } from "./live-log.ts"
import { deliveriesOf, findMatch, matchesInPrimary, silencesOf } from "./lookups.ts"
import { markedFor, ofAnotherMonitor } from "./monitor-mark.ts"
import { alertsPage } from "./open-alerts.ts"
import { type ItemFilter, itemFilter } from "./item-filter.ts"
import { aheadOf, decodePosition, encodePosition, newestOf, OLDEST } from "./position.ts"
import { oldestOf, stalenessWithResets, withNarrowWaivers, withWaiversOfPaging } from "./staleness.ts"
import { matchHistory } from "./match-history.ts"
import { runPoller, runReader } from "./reader.ts"
import { RecentPages } from "./recent-pages.ts"
import { RecentTokens } from "./recent-tokens.ts"
import { countBySeverity, type MatchCountsRequest } from "./match-counts.ts"
import { countRoutine, type FindSink, isRoutine } from "./routine.ts"
import { type AlertMatch, isFiring, lastUpdatesOf, resolutionsOf } from "./resolutions.ts"
import { type FindSubject, Subjects } from "./subjects.ts"
import { type Acceptance, Subscription } from "./subscription.ts"
import { makeUnacknowledged } from "./unacknowledged.ts"
import { matchView } from "./view.ts"

/** The capacity of the live log and the size of a page from storage, in items. */
export interface FeedLimits {
  readonly log: number
  readonly page: number
}

export const defaultLimits: FeedLimits = { log: 4096, page: 256 }

/** This process's copy of the resources, and the way to bring it up to date. */
export interface Definitions {
  readonly catalog: Catalog
  readonly sync: Effect.Effect<void, Conflict | StorageError>
  readonly subjects?: FindSubject
  readonly findSink?: FindSink
}

/** Builds the feed; its shared reader runs in the scope. */
export const makeFeed = Effect.fnUntraced(function* (limits: FeedLimits, definitions: Definitions) {
  const { catalog, sync, subjects, findSink = () => undefined } = definitions
  const storage = yield* Storage
  const withStorage = Effect.provideService(Storage, storage)
  const withSubjects = Effect.provideService(Subjects, subjects ?? (yield* Subjects))
  const { announcements } = yield* FeedHub
  const log = new LiveLog(limits.log)
  const loadRevisions = catalog.monitors.revisions.load(storage)
  const shared = {
    withStorage,
    loadRevisions,
    log,
    pages: new RecentPages(),
    tokens: new RecentTokens(storage.databaseId),
  }
  const watchFilter = yield* makeFilterWatch(catalog, Effect.ignore(sync))
  const unacknowledged = makeUnacknowledged(catalog.monitors)
  let checkpointReaders = 0

  log.generation = generationsOf(storage).generation
  for (const { network, position } of yield* storage.feedEnds()) announcements.shown(network, position)
  log.skipTo(announcements.newest)
  yield* Effect.forkScoped(runReader(announcements, log, limits.page))
  yield* storage.feedGrowth.pipe(
    Stream.runForEach(({ network, position }) => Effect.sync(() => announcements.shown(network, position))),
    Effect.forkScoped,
  )
  yield* Effect.forkScoped(runPoller(announcements, () => log.subscribers + checkpointReaders > 0))

  /** Updates the definitions for a filter by severity, because another server may just have changed a severity. */
  const syncFor = ({ severity }: MatchFilter) =>
    severity === undefined
      ? Effect.void
      : Effect.andThen(
          Effect.catchTag(sync, "Conflict", () => Effect.void),
          loadRevisions,
        )

  /** Where a subscription begins, or why it cannot. */
  const startOf = Effect.fnUntraced(function* ({ after = null, positionsOf }: FeedRequest, filter: ItemFilter) {
    const states = visibleTo(filter.confinement, yield* storage.feedStates(filter.network))
    for (const { network, position } of states) announcements.shown(network, position)
    if (after === null || after === OLDEST) {
      const positions = markedFor(positionsOf, after === null ? newestOf(states) : oldestOf(states, filter))
      return { positions, token: encodePosition(filter, positions) }
    }
    const token = decodePosition(after, filter)
    if (token instanceof InvalidPosition) return yield* token
    const positions = markedFor(positionsOf, withNarrowWaivers(withWaiversOfPaging(token), states))
    const refusal =
      ofAnotherMonitor(positionsOf, token.positions) ??
      stalenessWithResets(positions, filter, states) ??
      aheadOf(positions, states)
    if (refusal !== null) return yield* refusal
    // Checkpoints repeat the position before them, also one from before 0.4.0.
    return { positions, token: encodePosition({ ...filter, database: token.database }, positions) }
  })

  const open = Effect.fn("Feed.open")(function* (request: FeedRequest, listener: FeedListener = {}) {
    const { kinds: wanted = ["MatchEmitted", "MatchRetracted"] } = request
    yield* syncFor(request)
    const kinds = [
      ...(wanted.includes("MatchEmitted") ? (["match"] as const) : []),
      ...(wanted.includes("MatchRetracted") ? (["retracted"] as const) : []),
    ]
    const confinement = confinementOf(request.confinedTo, catalog.monitors)
    const filter = {
      ...itemFilter({ ...request, database: storage.databaseId, confinement }, kinds, catalog.monitors),
      strict: request.strict !== false,
    }
    const accepted: Acceptance = {
      checkpointsAfter: wanted.includes("CheckpointAdvanced") ? announcements.version : null,
      ...(yield* startOf(request, filter)),
    }
    listener.onStart?.(accepted.token)
    return Stream.unwrap(
      Effect.acquireRelease(
        Effect.sync(() => {
          log.subscribers++
          const { pull } = new Subscription(shared, filter, accepted, limits.page)
          return Stream.fromPull(Effect.succeed(pull))
        }),
        () =>
          Effect.sync(() => {
            log.subscribers--
          }),
      ).pipe(Effect.tap(watchFilter(filter, listener))),
    )
  })

  const checkpoints = (network?: string, listener: FeedListener & Pick<FeedRequest, "confinedTo"> = {}) => {
    const confinement = confinementOf(listener.confinedTo, catalog.monitors)
    return Stream.unwrap(
      Effect.acquireRelease(
        Effect.sync(() => {
          checkpointReaders++
          return Stream.fromPull(Effect.succeed(withStorage(checkpointPull(announcements, network, confinement))))
        }),
        () =>
          Effect.sync(() => {
            checkpointReaders--
          }),
      ).pipe(Effect.tap(watchFilter({ network, confinement }, listener))),
    )
  }

  const retractedMatch = (item: MatchRetracted) =>
    Effect.map(
      storage.retractedMatch(item),
      (stored) => stored && { ...matchView(stored), ...Struct.pick(stored, ["emissionCursor"]) },
    )

  return {
    open,
    checkpoints,
    retractedMatch,
    networksOf: (monitors: ReadonlyArray<string>) =>
      Effect.sync(() => new Confinement(monitors, catalog.monitors).networks),
    matches: (request: MatchesRequest) =>
      withStorage(Effect.andThen(syncFor(request), withSubjects(matchesPage(request, catalog.monitors)))),
    history: (network?: string) => withStorage(matchHistory(network)),
    match: (id: string) => withStorage(findMatch(id)),
    matchesIn: (network: string, primary: number) => withStorage(matchesInPrimary(network, primary)),
    alerts: (request: AlertsRequest) => withStorage(alertsPage(request)),
    firing: (first?: number) => withStorage(firingMonitors(catalog.monitors, first)),
    firingOf: (monitors: ReadonlyArray<string>) => withStorage(firingOf(monitors)),
    isFiring: (match: AlertMatch) => withStorage(isFiring(match)),
    resolutions: (matches: ReadonlyArray<AlertMatch>) => withStorage(resolutionsOf(matches)),
    lastUpdates: (matches: ReadonlyArray<AlertMatch>) => withStorage(lastUpdatesOf(matches, catalog.monitors)),
    deliveries: (matches: ReadonlyArray<MatchReference>) => withStorage(deliveriesOf(matches)),
    acknowledge: (request: AcknowledgeRequest) =>
      withStorage(Effect.andThen(syncFor(request), withSubjects(acknowledge(request, catalog.monitors)))),
    acknowledgements: (matches: ReadonlyArray<AskedMatch>) => withStorage(acknowledgementsOf(matches)),
    unacknowledged: (first?: number) =>
      withStorage(Effect.andThen(syncFor({ severity: ["critical"] }), unacknowledged(first))),
    matchCountsBySeverity: (request: MatchCountsRequest) => countBySeverity(storage, catalog.monitors, request),
    routineMatchCounts: (request: MatchCountsRequest) => countRoutine(storage, catalog, findSink, request),
    isRoutine: (monitor: string) => Effect.sync(() => isRoutine(catalog, findSink, catalog.monitors.get(monitor))),
    silences: (monitor: string, key?: string, severity?: "critical") => silencesOf(catalog, monitor, key, severity),
  }
})
