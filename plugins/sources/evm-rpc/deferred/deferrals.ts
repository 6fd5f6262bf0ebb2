import { Clock, Deferred, Effect, Latch, Option, type Scope, Stream } from "effect"
import type {
  Finding,
  InterestSet,
  Skipped,
  SourceBatch,
  SourceError,
  SourceRecord,
  SourceRun,
} from "../../../../core/plugin/index.ts"
import { compareCursors, formatCount, SourceUnavailable } from "../../../../core/plugin/index.ts"
import { retryRpc } from "../../../shared/json-rpc/index.ts"
import { type BackgroundReads, DEFER_AFTER_MS, SLOW_PERIOD_MS } from "../reading/background-reads.ts"
import { BatchDeferrals } from "../reading/batch-deferrals.ts"
import type { Chain, Reading } from "../reading/chain.ts"
import { withDetails } from "../reading/details/complete.ts"
import { eventOf } from "../reading/details/draft.ts"
import { servedHeader } from "../reading/details/retries.ts"
import type { Range } from "../reading/range-reads.ts"
import type { BlockId } from "../reading/state/block-proof.ts"
import type { Routing } from "../routing/routing.ts"
import type { Selector } from "../selectors/selector.ts"
import { sampleCursor } from "../state/due-sample.ts"
import type { Sampler } from "../state/sampler.ts"
import { PeerWaits } from "./peer-waits.ts"
import { decodeEvents, type Deferral, deferralOf, DEFERRED, encodeEvents, eventsKey, recordOf } from "./stored.ts"

/** With this many deferred events and samples, the network waits. */
const CAPACITY = 10_000

/** A warning begins with the first number and ends below the second, so that it does not flicker. */
const [WARN_FROM, WARN_UNTIL] = [CAPACITY / 2, CAPACITY * 0.4]

/** For how many blocks a read may wait for another network before this one waits too: hours, even on a fast chain. */
const PEER_WAIT_BLOCKS = 100_000

const LOST =
  "the monitor or journal_depth changed while they waited for their reads; rewind the network to read them again"

interface Entry extends Deferral {
  /** Opens when it is emitted or dropped. */
  readonly done: Latch.Latch
}

type Found = Pick<SourceBatch, "events" | "skipped">

const blockOf = ({ cursor, hash }: Deferral): BlockId => ({ number: cursor.primary, hash })

const revisionIn = (routing: Routing, interest: string) => routing.interests.get(interest)?.revision ?? null

const isCurrent = ({ interest, revision }: Deferral, routing: Routing): boolean =>
  routing.interests.has(interest) && revisionIn(routing, interest) === revision

const interestOf = ({ interest: id, revision }: Deferral): Finding["interest"] => ({
  id,
  ...(revision !== null && { revision }),
})

const crowded = (readsPeers: boolean): string =>
  `the events and samples that wait for their reads have reached ${formatCount(WARN_FROM)}, and this monitor has the most; at ${formatCount(CAPACITY)}, the whole network waits; ${
    readsPeers
      ? "check the nodes and confirmations of the other networks that it reads, narrow its selector or raise its every"
      : "add a node that answers them to urls"
  }`

const lost = ({ interest, cursor: { primary } }: Deferral): Found => ({
  events: [],
  skipped: [{ interest, from: primary, to: primary, count: 1, reason: LOST }],
})

const untilDone = (entries: ReadonlyArray<Entry>) =>
  Effect.forEach(entries, ({ done }) => done.await, { discard: true })

const ready = (found: Found): Reading<Found> => Effect.succeed(found)

/** The follower reports an outage, and ends the run if the block is orphaned. */
const untilRead = <A>(read: Reading<A>) => retryRpc(read, () => Effect.void)

/**
 * The events and samples that were deferred because their reads failed or hung. They are read in the background,
 * with the usual retries, and emitted late: in order for each monitor.
 *
 * The record of a deferral commits with the batch that passes it, and a rollback deletes it. It is forgotten with a
 * batch that follows its late events, so a crash can only repeat them, and storage recognises that.
 */
export class Deferrals {
  readonly #chain: Chain
  readonly #run: SourceRun<Selector>
  readonly #routing: Effect.Effect<Routing>
  readonly #sampler: Sampler
  readonly #background: BackgroundReads
  readonly #peerWaits: PeerWaits
  /** By interest, oldest first. None is empty. */
  readonly #queues = new Map<string, Array<Entry>>()
  readonly #forget: Array<Deferral> = []
  readonly #skipped: Array<Skipped> = []
  /** The interests that finished a deferral since the last batch near the head. */
  readonly #advanced = new Set<string>()
  #nextCatchUp = 0
  #size = 0
  /** A deferral of the monitor that has the warning. */
  #warned: Deferral | undefined
  /** The last block of the batches so far. */
  #emitted: number

  constructor(
    chain: Chain,
    run: SourceRun<Selector>,
    routing: Effect.Effect<Routing>,
    sampler: Sampler,
    background: BackgroundReads,
  ) {
    this.#chain = chain
    this.#run = run
    this.#routing = routing
    this.#sampler = sampler
    this.#background = background
    this.#peerWaits = new PeerWaits(chain.peers, run.report)
    this.#emitted = run.resume.cursor.primary
  }

  /** Continues with what earlier runs deferred. */
  get resume(): Effect.Effect<void> {
    const stored = this.#run.resume.records.filter(({ key }) => key === DEFERRED).map(deferralOf)
    return this.#enqueue(stored.toSorted((a, b) => compareCursors(a.cursor, b.cursor)))
  }

  /**
   * The last block that may be emitted now. A deferred block stays in the journal, which holds its events, its hash and the
   * state of its gate, so this bounds the journal.
   */
  limit(routing: Routing): number {
    return this.#size >= CAPACITY ? -1 : (this.#mostUrgent(routing)?.limit ?? Number.POSITIVE_INFINITY)
  }

  /** The last block of a batch that begins with `from`. Reads on other networks are always deferred, so it must fit the journal. */
  limitFor(from: number, routing: Routing): number {
    const fitting = routing.readingPeers.size === 0 ? Number.POSITIVE_INFINITY : from + this.#run.resume.depth
    return Math.min(this.limit(routing), fitting)
  }

  /** Waits briefly for all that is deferred, and returns whether it is emitted. */
  get awaitAll(): Effect.Effect<boolean> {
    return Effect.map(Effect.timeoutOption(this.passed(Number.POSITIVE_INFINITY), DEFER_AFTER_MS), Option.isSome)
  }

  /** Why the network waits at its `limit`. */
  errorOf(routing: Routing): string | null {
    const entry = this.#size >= CAPACITY ? this.#firstOfLargest : this.#mostUrgent(routing)?.entry
    if (entry === undefined) return null
    const advice = !routing.readingPeers.has(entry.interest)
      ? "add a node that answers them to urls"
      : this.#size >= CAPACITY
        ? `${formatCount(CAPACITY)} events and samples are waiting, so check the other networks that it reads, narrow its selector or raise its every`
        : "check the other networks that it reads"
    return `waits for the reads of monitor "${entry.interest}" in block ${entry.cursor.primary}; ${advice}, or disable the monitor`
  }

  /** Warns the monitor with the most events and samples, well before the network has to wait. */
  warnIfCrowded({ readingPeers }: Routing): Effect.Effect<void> {
    const entry = this.#size >= (this.#warned === undefined ? WARN_FROM : WARN_UNTIL) ? this.#firstOfLargest : undefined
    if (entry?.interest === this.#warned?.interest && entry?.revision === this.#warned?.revision) return Effect.void
    return Effect.andThen(this.endWarning, () => {
      this.#warned = entry
      return this.#showWarning(entry, entry === undefined ? null : crowded(readingPeers.has(entry.interest)))
    })
  }

  /** A finding would outlast the run. */
  readonly endWarning: Effect.Effect<void> = Effect.suspend(() => this.#showWarning(this.#warned, null))

  #showWarning(entry: Deferral | undefined, problem: string | null): Effect.Effect<void> {
    if (entry === undefined || this.#run.report === undefined) return Effect.void
    return this.#run.report({ interest: interestOf(entry), subject: "waiting reads", level: "warning", problem })
  }

  /** Whether `takeFinished` has anything. */
  get hasFinished(): boolean {
    return this.#forget.length > 0
  }

  /** Takes what the next batch must report about deferrals. */
  takeFinished(): Required<Pick<SourceBatch, "forget" | "skipped" | "deferred">> {
    const finished = this.#forget.splice(0)
    const ofInterest = Map.groupBy(finished, ({ interest }) => interest)
    const deferred = Array.from(new Set([...ofInterest.keys(), ...this.#queues.keys()]), (interest) => {
      const next = this.#queues.get(interest)?.[0]!.cursor.primary ?? null
      return { interest, from: ofInterest.get(interest)?.[0]!.cursor.primary ?? next!, next }
    })
    return { forget: finished.map(recordOf), skipped: this.#skipped.splice(0), deferred }
  }

  /** Drops the deferrals of monitors that were edited or removed. The runtime would ignore their events. */
  dropOutdated(routing: Routing): void {
    for (const queue of this.#queues.values())
      for (const entry of queue.filter((one) => !isCurrent(one, routing))) this.#finish(entry, lost(entry))
  }

  /** Completes when what is deferred up to this block is emitted, for some interests or all. */
  passed(block: number, interests: Iterable<string> = this.#queues.keys()): Effect.Effect<void> {
    const entries = [...interests].flatMap((id) => this.#queues.get(id) ?? [])
    return untilDone(entries.filter(({ cursor }) => cursor.primary <= block))
  }

  /**
   * Waits briefly, and rarely, for the monitors whose reads work again. On a fast chain they would always have a block
   * deferred, and so never return to shared requests.
   */
  readonly awaitCatchUp: Effect.Effect<void> = Effect.gen({ self: this }, function* () {
    const { readingPeers } = yield* this.#routing
    const newest = [...this.#advanced].flatMap((id) =>
      this.#background.isSlow(id) || readingPeers.has(id) ? [] : (this.#queues.get(id)?.at(-1) ?? []),
    )
    this.#advanced.clear()
    const now = yield* Clock.currentTimeMillis
    if (newest.length === 0 || now < this.#nextCatchUp) return
    this.#nextCatchUp = now + SLOW_PERIOD_MS
    yield* Effect.timeoutOption(untilDone(newest), DEFER_AFTER_MS)
  })

  /**
   * Decides which monitors may be deferred in these blocks. A network that catches up defers only those that already are,
   * and those that read another network.
   */
  forBatch({ from, to }: Range, routing: Routing, isNear: boolean): BatchDeferrals {
    const fits = this.#run.answers !== undefined && to <= from + this.#run.resume.depth
    const mayBeLate = (id: string) => fits && routing.interests.get(id)?.mustBeOnTime !== true
    return new BatchDeferrals(
      (id) => mayBeLate(id) && (this.#queues.has(id) || this.#background.has(id)),
      (id) => (isNear || routing.readingPeers.has(id)) && mayBeLate(id),
    )
  }

  /** Emits a batch with the records of its deferrals, and then starts those reads. */
  emit(
    batch: SourceBatch,
    deferred: BatchDeferrals,
    routing: Routing,
    emit: (batch: SourceBatch) => Effect.Effect<void>,
  ) {
    this.#emitted = batch.upTo.primary
    if (deferred.drafts.length + deferred.samples.length === 0) return emit(batch)
    const of = (interest: string, { hash }: BlockId) => ({ interest, revision: revisionIn(routing, interest), hash })
    const groups = Map.groupBy(deferred.drafts, ({ interest, block }) => `${interest.id} ${block.number}`)
    const events = Array.from(groups.values(), (drafts) => {
      const { interest, block, event } = drafts[0]!
      const deferral: Deferral = { ...of(interest.id, block), cursor: event.cursor, size: drafts.length }
      return { deferral, answer: encodeEvents(deferral, drafts.map(eventOf)) }
    })
    const deferrals = [
      ...events.map(({ deferral }) => deferral),
      ...deferred.samples.map(({ interest, block }) => ({
        ...of(interest, block),
        cursor: sampleCursor(block),
        size: 1,
      })),
    ]
    // Before the batch, so that `passed` knows every deferral whose record is stored.
    const start = this.#enqueue(deferrals)
    return this.#chain.answers.put(events.map(({ answer }) => answer)).pipe(
      Effect.andThen(() => emit({ ...batch, records: [...(batch.records ?? []), ...deferrals.map(recordOf)] })),
      Effect.andThen(start),
    )
  }

  /** The deferral that lets the network advance least, with the last block that it allows. */
  #mostUrgent({ readingPeers }: Routing) {
    const { depth } = this.#run.resume
    let urgent: { readonly entry: Entry; readonly limit: number } | undefined
    for (const [id, [entry]] of this.#queues) {
      const limit = entry!.cursor.primary + (readingPeers.has(id) ? Math.max(depth, PEER_WAIT_BLOCKS) : depth)
      if (urgent === undefined || limit < urgent.limit) urgent = { entry: entry!, limit }
    }
    return urgent
  }

  /** The oldest deferral of the monitor with the most events and samples. */
  get #firstOfLargest(): Entry | undefined {
    const sizeOf = (queue: ReadonlyArray<Entry>) => queue.reduce((sum, { size }) => sum + size, 0)
    return [...this.#queues.values()].toSorted((a, b) => sizeOf(b) - sizeOf(a))[0]?.[0]
  }

  /** Returns the effect that starts their reads. */
  #enqueue(deferrals: ReadonlyArray<Deferral>): Effect.Effect<void> {
    const deliveries = deferrals.map((deferral) => {
      const entry = { ...deferral, done: Latch.makeUnsafe(false) }
      const queue = this.#queues.get(entry.interest) ?? []
      const before = queue.at(-1)
      queue.push(entry)
      this.#queues.set(entry.interest, queue)
      this.#size += entry.size
      return Effect.raceFirst(this.#deliver(entry, before), entry.done.await)
    })
    return Effect.forEach(deliveries, (delivery) => this.#background.fork(delivery), { discard: true })
  }

  /** Reads at once, because nodes drop old state, but emits only after the monitor's earlier blocks. */
  readonly #deliver = Effect.fnUntraced(function* (this: Deferrals, entry: Entry, before: Entry | undefined) {
    const read = Effect.flatMap(this.#routing, (routing) => this.#read(entry, routing))
    const interest = interestOf(entry)
    const complete = yield* untilRead(this.#peerWaits.until(interest, this.#background.read(entry.interest, read)))
    // The follower may not have seen a reorganisation yet.
    yield* untilRead(servedHeader(this.#chain.nodes, blockOf(entry)))
    yield* before?.done.await ?? Effect.void
    const found = yield* untilRead(complete)
    const routing = yield* this.#routing
    if (!isCurrent(entry, routing)) return this.#finish(entry, lost(entry))
    const { primary } = entry.cursor
    yield* this.#run.late({
      events: found.events,
      resume: [{ primary, hash: entry.hash }],
      interests: routing.version,
      reasonIfIgnored: LOST,
      deferral: { interest: entry.interest, from: before?.cursor.primary ?? primary, next: primary },
    })
    this.#finish(entry, found)
  })

  /** Returns the last step, which must run in order. */
  readonly #read = Effect.fnUntraced(function* (this: Deferrals, entry: Entry, routing: Routing) {
    const chain = this.#chain
    const block = blockOf(entry)
    if (!isCurrent(entry, routing)) return ready(lost(entry))
    const route = routing.states.find(({ id }) => id === entry.interest)
    const reach = () => this.#emitted + this.#run.resume.depth
    if (route !== undefined) return yield* this.#sampler.readLate(route, yield* servedHeader(chain.nodes, block), reach)
    const rows = yield* chain.answers.get([eventsKey(entry)], block.number, block.number)
    const stored = rows.find(({ hash }) => hash === block.hash)
    if (stored === undefined) return ready(lost(entry))
    return ready(yield* withDetails(chain, routing.details, { events: decodeEvents(entry, stored) }))
  })

  #finish(entry: Entry, { skipped = [] }: Found): void {
    const queue = this.#queues.get(entry.interest) ?? []
    const at = queue.indexOf(entry)
    if (at === -1) return
    queue.splice(at, 1)
    if (queue.length === 0) this.#queues.delete(entry.interest)
    this.#size -= entry.size
    this.#advanced.add(entry.interest)
    this.#forget.push(entry)
    this.#skipped.push(...skipped)
    entry.done.openUnsafe()
  }
}

/** A user may be waiting for the read. */
const LONGEST_WAIT = "1 minute"

interface Reread {
  readonly from: number
  readonly to: number
  readonly interests: InterestSet<unknown>
  readonly records?: ReadonlyArray<SourceRecord>
}

/**
 * Makes second reads of emitted blocks wait for the deferrals of their monitors. A gate ignores what is older than an event
 * that it has seen.
 */
export class Rereads {
  /** A second read may begin before the run does. */
  #ofRun = Deferred.makeUnsafe<Deferrals>()

  /** Sets the deferrals of a run, until its scope closes. */
  follow(deferrals: Deferrals): Effect.Effect<void, never, Scope.Scope> {
    return Effect.asVoid(
      Effect.acquireRelease(Deferred.succeed(this.#ofRun, deferrals), () =>
        Effect.sync(() => (this.#ofRun = Deferred.makeUnsafe())),
      ),
    )
  }

  /**
   * If the wait is too long, it reads up to the oldest deferral and then fails. The newest blocks of a monitor that reads
   * another network may always be deferred.
   */
  afterDeferrals<R extends Reread, A>(request: R, read: (request: R) => Stream.Stream<A, SourceError>) {
    const { from, to, interests, records = [] } = request
    const ids = new Set(interests.interests.map(({ id }) => id))
    const first = records
      .filter(({ key, cursor }) => key === DEFERRED && cursor.primary <= to)
      .map(deferralOf)
      .toSorted((a, b) => compareCursors(a.cursor, b.cursor))
      .find(({ interest }) => ids.has(interest))
    if (first === undefined) return read(request)
    const { primary } = first.cursor
    const reason = `monitor "${first.interest}" still waits for its reads of block ${primary}; try again later, or check the nodes and networks that it reads`
    const inPart = () =>
      Stream.concat(
        from < primary ? read({ ...request, to: primary - 1 }) : Stream.empty,
        Stream.fail(new SourceUnavailable({ reason })),
      )
    return Effect.suspend(() => Deferred.await(this.#ofRun)).pipe(
      Effect.flatMap((deferrals) => deferrals.passed(to, ids)),
      Effect.timeoutOption(LONGEST_WAIT),
      Effect.map((passed) => (Option.isSome(passed) ? read(request) : inPart())),
      Stream.unwrap,
    )
  }
}
