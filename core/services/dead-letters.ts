import { Context, Effect, Fiber, Layer } from "effect"
import { byDefinition } from "../delivery/attempt-policy.ts"
import type { NotOwner, StorageError } from "../storage/error.ts"
import {
  type DeadLetterFilter,
  type DeadLetterRow,
  type LetterFilter,
  type NoReplay,
  noReplay,
} from "../storage/dead-letter.ts"
import { Storage } from "../storage/storage.ts"
import { deadLetterCursor, deadLetterId, parseDeadLetterCursor, parseDeadLetterId } from "../storage/dead-letter-id.ts"
import { Engine } from "./engine.ts"
import { Conflict, InvalidPosition, NotFound, NotReplayable } from "../definitions/error.ts"
import { MAX_PAGE_SIZE } from "../feed/page-size.ts"
import { awaitSlice } from "../feed/time-slices.ts"
import { letterPages, letterSize } from "../replays/letter-pages.ts"
import { type BulkOutcome, replayAll } from "../replays/replay-all.ts"
import { sinkRefusal } from "../replays/replays.ts"

export type { LetterFilter, NoReplay }

export interface DeadLetter extends Omit<DeadLetterRow, "cause"> {
  /** Opaque and stable. */
  readonly id: string
  readonly replayable: boolean
  /** The error code that a replay would return. `CONFLICT` while its sink is unavailable or a replay is running. */
  readonly whyNot: NoReplay | "CONFLICT" | null
}

export interface DeadLetterPage {
  readonly items: ReadonlyArray<{ readonly cursor: string; readonly node: DeadLetter }>
  readonly hasNextPage: boolean
  /** The cursor of the last item, or null on an empty page. */
  readonly endCursor: string | null
  /** How many there are on all pages. */
  readonly totalCount: number
}

export interface DeadLettersRequest extends LetterFilter {
  /** The page size, clamped to 1 to 1000. */
  readonly first: number
  /** The cursor of an item, or null for the oldest. */
  readonly after: string | null
}

/** How a replay ended. */
export interface DeadLetterReplay {
  readonly delivered: boolean
  /** The updated dead letter, if the replay failed. */
  readonly deadLetter: DeadLetter | null
}

/** The result of a bulk replay. */
export interface ReplayCounts extends Omit<BulkOutcome, "end"> {
  /**
   * Where to continue: after the last dead letter selected, or before the first selected one that was skipped. Null if
   * no replayable ones follow.
   */
  readonly endCursor: string | null
}

type Change<A> = Effect.Effect<A, NotFound | Conflict | NotOwner | StorageError>

/** Deliveries that failed permanently or used up their retries. They are kept until replayed or discarded. */
export class DeadLetters extends Context.Service<
  DeadLetters,
  {
    /**
     * Oldest first. Like the other methods, fails with `NotFound` for an unknown sink or monitor without dead letters.
     */
    readonly list: (
      request: DeadLettersRequest,
    ) => Effect.Effect<DeadLetterPage, NotFound | InvalidPosition | StorageError>
    /**
     * Sends a dead letter again with its sink's current config and full retries, and removes it on success. Replays run
     * one at a time per network and sink, alongside normal deliveries. `Conflict` while the sink is unavailable.
     */
    readonly replay: (
      id: string,
    ) => Effect.Effect<DeadLetterReplay, NotReplayable | NotFound | Conflict | NotOwner | StorageError>
    /**
     * Replays a network's oldest `first` dead letters (clamped to 1 to 10,000) after the cursor `after`. Those that
     * cannot be sent now are skipped and do not count towards `first`. If a sink turns out to be down, its remaining
     * ones are skipped too.
     */
    readonly replayAll: (
      filter: DeadLetterFilter,
      first: number,
      after?: string | null,
    ) => Effect.Effect<ReplayCounts, NotFound | Conflict | InvalidPosition | NotOwner | StorageError>
    /** Stops all replays for the rest of this runtime's life. Call it before shutting down. */
    readonly endReplays: Effect.Effect<void>
    /** Discards a dead letter without sending it. The sink still gets any later retraction of its match. */
    readonly discard: (id: string) => Change<void>
    /** Discards all dead letters that pass the filter, and returns how many. */
    readonly discardAll: (filter: LetterFilter) => Change<number>
    /**
     * Queues a sink's dead retractions again, oldest first, and returns how many. Skips those whose match is canonical
     * again.
     */
    readonly offerRetractions: (network: string, sink: string) => Change<number>
  }
>()("blockwatcher/DeadLetters") {
  static readonly layer: Layer.Layer<DeadLetters, never, Engine | Storage> = Layer.effect(
    DeadLetters,
    Effect.suspend(() => makeDeadLetters()),
  )
}

const MAX_PAGE = 1000

const MAX_REPLAYS = 10_000

/** Rows per transaction, which keeps each to a few ms. */
const STEP = 256

const badCursor = new InvalidPosition({
  reason: "this is not a dead-letter cursor: pass the cursor of an item, or null to begin with the oldest",
})

const placeOf = (after: string | null) => {
  const died = after === null ? 0 : parseDeadLetterCursor(after)
  return died === null ? Effect.fail(badCursor) : Effect.succeed(died)
}

const makeDeadLetters = Effect.fnUntraced(function* () {
  const storage = yield* Storage
  const { catalog, sinks, supervisor, endReplays } = yield* Engine
  const scope = yield* Effect.scope

  const tenureOf = Effect.fnUntraced(function* (network: string) {
    yield* existing(network)
    return yield* (yield* supervisor(network)).tenure
  })

  const existing = (network: string): Effect.Effect<void, NotFound> =>
    catalog.networks.has(network)
      ? Effect.void
      : Effect.fail(new NotFound({ resource: `network "${network}"`, known: [...catalog.networks.keys()].toSorted() }))

  /** Refuses unknown names, so that a typo does not look like an empty list. */
  const checkNames = Effect.fnUntraced(function* ({ network, sink, monitor }: DeadLetterFilter) {
    const counts = yield* storage.deadLetterCounts(network)
    if (counts.length === 0) yield* existing(network)
    if (sink === undefined && monitor === undefined) return
    const knownSinks = new Set([...sinks.all().map(({ definition }) => definition.id), ...counts.map((c) => c.sink)])
    if (sink !== undefined && !knownSinks.has(sink)) {
      return yield* new NotFound({ resource: `sink "${sink}"`, known: [...knownSinks].toSorted() })
    }
    const knownMonitors = new Set([
      ...[...catalog.monitors.values()]
        .filter(({ stored }) => stored.definition.network === network)
        .map(({ stored }) => stored.definition.id),
      ...counts.map((c) => c.monitor),
    ])
    if (monitor !== undefined && !knownMonitors.has(monitor)) {
      const resource = `monitor "${monitor}" of network "${network}"`
      return yield* new NotFound({ resource, known: [...knownMonitors].toSorted() })
    }
  })

  const refusalOf = (sink: string): string | null => sinkRefusal(sink, sinks.handle(sink))

  const requireAvailable = (sink: string): Effect.Effect<void, Conflict> => {
    const reason = refusalOf(sink)
    return reason === null ? Effect.void : Effect.fail(new Conflict({ reason }))
  }

  /** Whether this process is replaying a dead letter. */
  const isUnderWay = (network: string) =>
    tenureOf(network).pipe(
      Effect.map(({ replays }) => replays.isUnderWay),
      Effect.orElseSucceed(() => () => false),
    )

  const viewsOf = (network: string) =>
    Effect.map(isUnderWay(network), (underway) => (letter: DeadLetterRow): DeadLetter => {
      const { cause: _, ...row } = letter
      const whyNot = noReplay(row) ?? (refusalOf(row.sink) !== null || underway(row.seq) ? "CONFLICT" : null)
      return { ...row, id: deadLetterId(row), replayable: whyNot === null, whyNot }
    })

  const readPage = Effect.fnUntraced(function* (filter: LetterFilter, after: number, limit: number) {
    const next = Effect.provideService(letterPages(filter, after), Storage, storage)
    const rows: Array<DeadLetterRow> = []
    let payload = 0
    for (let page = yield* next; page.length > 0; page = yield* next)
      for (const row of page) {
        if (rows.length >= limit || payload >= MAX_PAGE_SIZE) return { rows, hasNextPage: true }
        rows.push(row)
        payload += letterSize(row)
      }
    return { rows, hasNextPage: false }
  })

  return DeadLetters.of({
    list: Effect.fn("DeadLetters.list")(function* (request: DeadLettersRequest) {
      const { first, after, ...filter } = request
      const place = yield* placeOf(after)
      yield* checkNames(filter)
      const limit = Math.max(1, Math.min(first, MAX_PAGE))
      const { rows, hasNextPage } = yield* readPage(filter, place, limit)
      const totalCount = yield* storage.deadLetterCount(filter)
      const view = yield* viewsOf(filter.network)
      const items = rows.map((row) => ({ cursor: deadLetterCursor(row.died), node: view(row) }))
      return { items, hasNextPage, endCursor: items.at(-1)?.cursor ?? null, totalCount }
    }),

    replay: Effect.fn("DeadLetters.replay")(function* (id) {
      const { network, seq } = yield* keyOf(id)
      const { replays } = yield* tenureOf(network)
      const letter = yield* storage.deadLetter(network, seq)
      if (letter === null) return yield* missing(id)
      const code = noReplay(letter)
      if (code !== null) return yield* new NotReplayable({ id, code })
      if (replays.isUnderWay(seq)) return yield* underWay(id)
      yield* requireAvailable(letter.sink)
      const replayed = yield* replays.send(letter, byDefinition)
      switch (replayed._tag) {
        case "Delivered":
          return { delivered: true, deadLetter: null }
        case "Dead": {
          const kept = yield* storage.deadLetter(network, seq)
          return { delivered: false, deadLetter: kept === null ? null : (yield* viewsOf(network))(kept) }
        }
        case "Left":
          return yield* new Conflict({ reason: replayed.reason })
        case "Refused":
          return yield* replayed.why === "NOT_FOUND" ? missing(id) : new NotReplayable({ id, code: replayed.why })
      }
    }),

    replayAll: Effect.fn("DeadLetters.replayAll")(function* (filter, first, after = null) {
      const { replays } = yield* tenureOf(filter.network)
      const place = yield* placeOf(after)
      yield* checkNames(filter)
      if (filter.sink !== undefined) yield* requireAvailable(filter.sink)
      const what = { filter, after: place, first: Math.max(1, Math.min(first, MAX_REPLAYS)), refusalOf }
      // Forked, so that the replay continues if the caller goes away.
      const { end, ...counts } = yield* Fiber.join(
        yield* Effect.forkIn(Effect.provideService(replayAll(replays, what), Storage, storage), scope),
      )
      return { ...counts, endCursor: end === null ? null : deadLetterCursor(end) }
    }),

    endReplays,

    discard: Effect.fn("DeadLetters.discard")(function* (id) {
      const { network, seq } = yield* keyOf(id)
      const { owner, replays } = yield* tenureOf(network)
      const discarded = yield* replays.holding([seq], (held): Change<number> =>
        held.length === 0 ? Effect.fail(underWay(id)) : storage.discard(owner, held),
      )
      if (discarded === 0) return yield* missing(id)
      yield* Effect.logInfo("a dead letter was discarded on request").pipe(Effect.annotateLogs({ network }))
    }),

    discardAll: Effect.fn("DeadLetters.discardAll")(function* (filter) {
      const { owner, replays } = yield* tenureOf(filter.network)
      yield* checkNames(filter)
      // Limit it to the current count: the operator has not seen dead letters that arrive meanwhile.
      let left = yield* storage.deadLetterCount(filter)
      let discarded = 0
      for (let after = 0; left > 0;) {
        yield* awaitSlice
        const keys = yield* storage.deadLetterKeys(filter, { after, limit: Math.min(left, STEP) })
        if (keys.length === 0) break
        after = keys.at(-1)![1]
        const seqs = keys.map(([seq]) => seq)
        left -= seqs.length
        discarded += yield* replays.holding(seqs, (held) =>
          held.length === 0 ? Effect.succeed(0) : storage.discard(owner, held),
        )
      }
      yield* Effect.logInfo(`${discarded} dead letters were discarded on request`).pipe(
        Effect.annotateLogs({ ...filter }),
      )
      return discarded
    }),

    offerRetractions: Effect.fn("DeadLetters.offerRetractions")(function* (network, sink) {
      const { owner, offer } = yield* tenureOf(network)
      const handle = sinks.handle(sink)
      // A FAILED sink is accepted: it sends them with the rest of its backlog once it is fixed.
      if (handle.isMissing || handle.paused !== null) yield* requireAvailable(sink)
      // Retractions can fail again while this loop runs, so stop at the first repeated one.
      const seen = new Set<number>()
      while (true) {
        const rows = yield* offer(storage.offerRetractions(owner, sink, STEP))
        const before = seen.size
        for (const { seq } of rows) seen.add(seq)
        if (rows.length < STEP || seen.size - before < rows.length) break
      }
      yield* Effect.logInfo(`${seen.size} retractions are queued again on request`).pipe(
        Effect.annotateLogs({ network, sink }),
      )
      return seen.size
    }),
  })
})

const missing = (id: string): NotFound => new NotFound({ resource: `dead letter "${id}"` })

const keyOf = (id: string) => {
  const key = parseDeadLetterId(id)
  return key === null ? Effect.fail(missing(id)) : Effect.succeed(key)
}

const underWay = (id: string): Conflict =>
  new Conflict({ reason: `dead letter "${id}" is being replayed; check again when the replay has finished` })
