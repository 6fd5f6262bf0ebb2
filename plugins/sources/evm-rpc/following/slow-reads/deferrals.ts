/*
 * Keeps one monitor's slow reads from holding up its network. Events and samples whose reads failed or hung are deferred:
 * they are read in the background, with the usual retries, and emitted late.
 *
 * A deferral waits in its monitor's backlog, is started when `AT_ONCE` leaves room, is emitted, and is then forgotten. An edit
 * of the monitor restarts its read. Disabling or removing the monitor drops it, with a warning.
 *
 * Invariants:
 * - The deferrals of one monitor are emitted in order.
 * - The record of a deferral commits with the batch that passes it, and a rollback deletes it.
 * - It is forgotten with a batch that follows its late events, so a crash can only repeat them, and storage recognises that.
 */
import { Clock, Deferred, Effect, Latch, Option, type Scope, Semaphore, Stream } from "effect"
import type {
  Cursor,
  InterestSet,
  LateBatch,
  Skipped,
  SourceBatch,
  SourceError,
  SourceRecord,
  SourceRun,
  StoredAnswer,
} from "../../../../../core/plugin/index.ts"
import { compareCursors, formatCount, nextOf, SourceUnavailable } from "../../../../../core/plugin/index.ts"
import { retryRpc } from "../../../../shared/json-rpc/index.ts"
import { type BackgroundReads, DEFER_AFTER_MS, SLOW_PERIOD_MS } from "../../reading/background-reads.ts"
import { BatchDeferrals } from "../../reading/batch-deferrals.ts"
import type { Chain, Reading } from "../../reading/chain.ts"
import { withDetails } from "../../reading/details/complete.ts"
import { type Draft, eventOf } from "../../reading/details/draft.ts"
import { servedHeader } from "../../reading/details/retries.ts"
import { WebWait } from "../../reading/functions/outages.ts"
import type { Range } from "../../reading/range-reads.ts"
import type { BlockId } from "../../reading/state/block-proof.ts"
import { PeerWait } from "../../reading/state/peers.ts"
import type { Routing } from "../../routing/routing.ts"
import type { Selector } from "../../selectors/selector.ts"
import { sampleCursor } from "../../sampling/due-sample.ts"
import type { Deferral } from "../../stored.ts"
import { fingerprint } from "../../wire/log-identity.ts"
import { Backlog, RecordChanges, sizeOf } from "./backlog.ts"
import { type LagFinding, lagFinding, NO_LAG } from "./lag.ts"
import { PeerWaits } from "./peer-waits.ts"
import { DeferralQueue, type Entry } from "./queue.ts"
import { type DeferralReader, EDITED, isSample } from "./reader.ts"
import { AUDITED, blockOf, deferralOf, DEFERRED, encodeEvents, recordOf } from "./stored.ts"

/**
 * How many deferred events and samples are read at a time. Beyond that, each monitor still gets one block. A started sample
 * takes about 15 kB until it is emitted, and a large watch begins with thousands. So monitors that began in the past stop
 * at a lower total, which also leaves room for the others.
 */
const AT_ONCE = { monitor: 500, network: 10_000, withPast: 3000 }

/** A new deferral. `answer` holds its encoded events, and is absent for a sample of state. */
interface NewDeferral {
  readonly deferral: Deferral
  readonly answer?: StoredAnswer
}

const deferralIn = (routing: Routing, interest: string, { hash }: BlockId, cursor: Cursor, size: number): Deferral => ({
  interest,
  revision: routing.interests.get(interest)?.revision ?? null,
  cursor,
  hash,
  size,
})

/**
 * Makes one deferral for the events of each monitor in each block. `position` is the deferrals' position in their
 * block, by default that of their first event.
 */
const deferEvents = (all: ReadonlyArray<Draft>, routing: Routing, position?: number): ReadonlyArray<NewDeferral> =>
  Array.from(Map.groupBy(all, ({ interest, block }) => `${interest.id} ${block.number}`).values(), (drafts) => {
    const { interest, block, event } = drafts[0]!
    const cursor = { primary: block.number, secondary: position ?? event.cursor.secondary }
    const deferral = deferralIn(routing, interest.id, block, cursor, drafts.length)
    return { deferral, answer: encodeEvents(deferral, interest.selector, drafts.map(eventOf)) }
  })

const untilDone = (entries: ReadonlyArray<Entry>) =>
  Effect.forEach(entries, ({ done }) => done.await, { discard: true })

/**
 * Repeats a read until it succeeds, and ends the run if its block is orphaned. It reports no failure, because the
 * follower reports an outage.
 */
const untilRead = <A>(read: Reading<A>) => retryRpc(read, () => Effect.void)

/**
 * Manages the deferrals of one run: the events and samples whose reads are finished in the background and emitted late,
 * so that one monitor's slow reads do not hold up the others.
 */
export class Deferrals {
  readonly #chain: Chain
  readonly #run: SourceRun<Selector>
  readonly #routing: Effect.Effect<Routing>
  readonly #reader: DeferralReader
  readonly #readShared: ReturnType<DeferralReader["sharing"]>
  readonly #background: BackgroundReads
  readonly #peerWaits: PeerWaits
  /** The queue of each interest that has deferrals, by its id. */
  readonly #queues = new Map<string, DeferralQueue>()
  /**
   * A lock that is held while a queue changes, so that a deferral is neither read nor paged before the batch with its
   * record is emitted.
   */
  readonly #changing = Semaphore.makeUnsafe(1)
  /** Wakes those who wait for deferrals, whenever some have ended. */
  readonly #progress = Latch.makeUnsafe(false)
  readonly #changes = new RecordChanges()
  /** By interest: the block of the first deferral that has ended since the last batch. */
  readonly #finished = new Map<string, number>()
  /** By interest: the block of the first deferral that was dropped since the last batch. */
  readonly #abandoned = new Map<string, number>()
  readonly #skipped: Array<Skipped> = []
  /** The interests that finished a deferral since the last batch near the head. */
  readonly #advanced = new Set<string>()
  #nextCatchUp = 0
  /** How many events and samples the started deferrals of all queues have. */
  #started = 0
  /** The cursor up to which batches have been emitted. */
  #emitted: Cursor

  constructor(
    chain: Chain,
    run: SourceRun<Selector>,
    routing: Effect.Effect<Routing>,
    reader: DeferralReader,
    background: BackgroundReads,
  ) {
    this.#chain = chain
    this.#run = run
    this.#routing = routing
    this.#reader = reader
    this.#readShared = reader.sharing(background)
    this.#background = background
    this.#peerWaits = new PeerWaits(chain.peers, run.report)
    this.#emitted = run.resume.cursor
  }

  /** Continues with what earlier runs deferred. */
  readonly resume: Effect.Effect<void> = Effect.gen({ self: this }, function* () {
    const { records, cursor } = this.#run.resume
    const queues = this.#enqueue(records.filter(({ key }) => key === DEFERRED).map(deferralOf))
    for (const queue of queues) {
      yield* queue.backlog.cutAt(cursor)
      yield* this.#advance(queue, new Set(queue.backlog.items))
    }
  }).pipe(this.#changing.withPermits(1))

  /** The last block of a batch that begins with `from`. A batch that must defer has to fit the journal. */
  limitFor(from: number, routing: Routing): number {
    const hasPast = routing.states.some(({ id }) => routing.interests.get(id)?.since !== undefined)
    const mustDefer = hasPast || routing.indirect.size + this.#queues.size > 0
    return mustDefer ? from + this.#run.resume.depth : Number.POSITIVE_INFINITY
  }

  /** Follows the edits and removals of monitors, and shows how far behind each one is. */
  readonly track: Effect.Effect<void> = Effect.gen({ self: this }, function* () {
    const { interests, readingPeers, functions } = yield* this.#routing
    const now = yield* Clock.currentTimeMillis
    for (const [id, queue] of this.#queues) {
      const interest = interests.get(id)
      if (interest === undefined) {
        yield* this.#drop(id, queue)
        continue
      }
      if (interest !== queue.interest) {
        yield* this.#show(queue, NO_LAG)
        queue.interest = interest
        yield* queue.edited.release
      }
      const oldestBlock = queue.first!.cursor.primary
      const isOld = this.#emitted.primary > Math.max(oldestBlock, queue.pastUpTo) + this.#run.resume.depth
      const lag = {
        size: queue.size,
        oldestBlock,
        waitedMs: queue.times.msOf(oldestBlock, this.#emitted.primary, now),
        isOld,
        delaysAbsence: interest.mustBeOnTime === true && oldestBlock <= queue.overdue.at(now, this.#emitted.primary),
        readsPeers: readingPeers.has(id),
        readsFunctions: functions.has(id),
      }
      yield* this.#show(queue, lagFinding(lag, queue.shown))
    }
  }).pipe(this.#changing.withPermits(1))

  /** Clears the monitors' findings about waiting reads, which would otherwise stay after the run has ended. */
  readonly endFindings: Effect.Effect<void> = Effect.suspend(() =>
    Effect.forEach(this.#queues.values(), (queue) => this.#show(queue, NO_LAG), { discard: true }),
  )

  /** Whether `takeChanges` has records to store or forget. */
  get hasChanges(): boolean {
    return !this.#changes.isEmpty
  }

  /** Takes what the next batch must report about deferrals. */
  takeChanges(): Required<Pick<SourceBatch, "records" | "forget" | "skipped" | "deferred" | "abandoned">> {
    const deferred = Array.from(new Set([...this.#finished.keys(), ...this.#queues.keys()]), (interest) => {
      const next = this.#queues.get(interest)?.first!.cursor.primary ?? null
      return { interest, from: this.#finished.get(interest) ?? next!, next, holdsClock: true }
    })
    this.#finished.clear()
    const abandoned = new Map(this.#abandoned)
    this.#abandoned.clear()
    return { ...this.#changes.take(), skipped: this.#skipped.splice(0), deferred, abandoned }
  }

  /** Completes when what these interests have deferred up to this block is emitted. */
  passed(block: number, interests: ReadonlySet<string>): Effect.Effect<void> {
    const waits = ([id, { first }]: [string, DeferralQueue]) => interests.has(id) && first!.cursor.primary <= block
    return Effect.gen({ self: this }, function* () {
      while (this.#queues.entries().some(waits)) yield* this.#progress.await
    })
  }

  /**
   * Waits briefly, and rarely, for the monitors whose reads work again. On a fast chain they would always have a block
   * deferred, and so never return to shared requests.
   */
  readonly awaitCatchUp: Effect.Effect<void> = Effect.gen({ self: this }, function* () {
    const { indirect } = yield* this.#routing
    const newest = [...this.#advanced].flatMap((id) =>
      this.#background.isSlow(id) || indirect.has(id) ? [] : (this.#queues.get(id)?.last ?? []),
    )
    this.#advanced.clear()
    const now = yield* Clock.currentTimeMillis
    if (newest.length === 0 || now < this.#nextCatchUp) return
    this.#nextCatchUp = now + SLOW_PERIOD_MS
    yield* Effect.timeoutOption(untilDone(newest), DEFER_AFTER_MS)
  })

  /**
   * Decides which monitors may be deferred in these blocks. A network that catches up defers only those that already are,
   * and those that read another network or a plugin's function. The same holds for an absence near the head.
   * Catching up waits for the other monitors' reads, because it must not run ahead of a slow archive node.
   */
  forBatch({ from, to }: Range, routing: Routing, isNear: boolean): BatchDeferrals {
    const fits = this.#run.answers !== undefined && to <= from + this.#run.resume.depth
    const mayBeLate = (id: string) =>
      fits && (routing.interests.get(id)?.mustBeOnTime !== true || routing.indirect.has(id) || this.#queues.has(id))
    return new BatchDeferrals(
      (id) => mayBeLate(id) && (this.#queues.has(id) || this.#background.has(id)),
      (id) => (isNear || routing.indirect.has(id)) && mayBeLate(id),
    )
  }

  /** Emits a batch with the records of its deferrals, and then starts those reads. */
  emit(
    batch: SourceBatch,
    deferred: BatchDeferrals,
    routing: Routing,
    emit: (batch: SourceBatch) => Effect.Effect<void>,
  ) {
    const pastUpTo = this.#emitted.primary
    this.#emitted = batch.upTo
    const samples = deferred.samples.map(({ interest, block }) => ({
      deferral: deferralIn(routing, interest, block, sampleCursor(block), 1),
    }))
    return this.#emitWith(batch, [...deferEvents(deferred.drafts, routing), ...samples], emit, pastUpTo)
  }

  /** Adds the details to what the audit found, and emits it. The events of monitors that have to wait are deferred. */
  readonly emitAudited = Effect.fnUntraced(function* (this: Deferrals, batch: LateBatch, routing: Routing) {
    const waits = (id: string) => this.#queues.has(id) || routing.indirect.has(id)
    const deferred = new BatchDeferrals(waits, () => false)
    const late = yield* withDetails(deferred.applyTo(this.#chain), routing.details, batch)
    // The record lies at the end of its block, which an earlier run may not have reached.
    const drafts = deferred.drafts.filter(({ block }) => block.number < nextOf(this.#emitted))
    const position = batch.fingerprint === undefined ? AUDITED.omitted : AUDITED.repeated
    yield* this.#emitWith(late, deferEvents(drafts, routing, position), this.#run.late)
  })

  #emitWith<Batch extends SourceBatch | LateBatch>(
    batch: Batch,
    added: ReadonlyArray<NewDeferral>,
    emit: (batch: Batch) => Effect.Effect<void>,
    pastUpTo?: number,
  ): Effect.Effect<void> {
    if (added.length === 0) return emit(batch)
    return Effect.gen({ self: this }, function* () {
      const deferrals = added.map(({ deferral }) => deferral)
      // Before the batch, so that `passed` knows every deferral whose record is stored.
      const queues = this.#enqueue(deferrals, pastUpTo)
      yield* this.#chain.answers.put(added.flatMap(({ answer }) => answer ?? []))
      yield* emit({ ...batch, records: [...(batch.records ?? []), ...deferrals.map(recordOf)] })
      const fresh = new Set(deferrals)
      for (const queue of queues) yield* this.#advance(queue, fresh)
    }).pipe(this.#changing.withPermits(1))
  }

  /** Returns the queues that have grown. */
  #enqueue(deferrals: ReadonlyArray<Deferral>, pastUpTo = -1): ReadonlyArray<DeferralQueue> {
    return Array.from(
      Map.groupBy(deferrals, ({ interest }) => interest),
      ([id, own]) => {
        const queue = this.#queues.getOrInsertComputed(
          id,
          () => new DeferralQueue(new Backlog(this.#chain.answers, this.#changes), pastUpTo),
        )
        queue.backlog.add(own)
        queue.hasPast ||= queue.first!.cursor.primary <= queue.pastUpTo
        return queue
      },
    )
  }

  /** Starts the deferrals for which there is capacity. The others of those `added` are read ahead, because nodes drop old state. */
  readonly #advance = Effect.fnUntraced(function* (
    this: Deferrals,
    queue: DeferralQueue,
    added?: ReadonlySet<Deferral>,
  ) {
    const { entries, backlog } = queue
    const total = queue.hasPast ? AT_ONCE.withPast : AT_ONCE.network
    const hasCapacity = () => entries.length === 0 || (sizeOf(entries) < AT_ONCE.monitor && this.#started < total)
    while (backlog.items.length > 0 && hasCapacity()) {
      yield* backlog.loadFirst
      const before = queue.last
      const entry = queue.start()
      this.#started += entry.size
      const delivered = Effect.raceFirst(this.#deliver(queue, entry, before), Effect.as(entry.done.await, []))
      yield* this.#background.fork(Effect.flatMap(delivered, (skipped) => this.#finish(queue, entry, skipped)))
    }
    if (added === undefined) return
    const readAhead = (deferral: Deferral) =>
      Effect.ignore(
        retryRpc(this.#read(deferral), (why) =>
          why instanceof PeerWait || why instanceof WebWait ? Effect.fail(why) : Effect.void,
        ),
      )
    for (const read of queue.readAhead(added, readAhead)) yield* this.#background.fork(read)
    yield* backlog.storePages
  })

  /**
   * Reads a deferral, and returns the step that completes it. `isServed` says that the nodes were seen to have the
   * block after the read.
   */
  readonly #read = Effect.fnUntraced(function* (this: Deferrals, deferral: Deferral) {
    const reach = () => this.#emitted.primary + this.#run.resume.depth
    const before = yield* this.#routing
    const shared = yield* this.#readShared(deferral, before)
    if (shared !== null) return { complete: yield* this.#reader.read(deferral, before, reach, shared), isServed: true }
    const read = Effect.flatMap(this.#routing, (routing) => this.#reader.read(deferral, routing, reach))
    return { complete: yield* this.#background.read(deferral.interest, read), isServed: false }
  })

  /**
   * Reads a deferral at once, but returns only when the monitor's earlier deferrals are done. If the monitor is edited
   * meanwhile, the read starts again.
   */
  readonly #readInOrder = Effect.fnUntraced(function* (
    this: Deferrals,
    queue: DeferralQueue,
    entry: Entry,
    before: Entry | undefined,
  ) {
    const current = Effect.map(this.#routing, ({ interests }) => interests.get(entry.interest))
    for (;;) {
      const interest = yield* current
      const isEdited = Effect.map(current, (now) => now !== interest)
      const edited = Effect.as(Effect.repeat(queue.edited.await, { until: () => isEdited }), null)
      if (interest === undefined) {
        yield* edited
        continue
      }
      const complete = yield* untilRead(this.#peerWaits.until(interest, this.#read(entry))).pipe(
        // The follower may not have seen a reorg yet.
        Effect.tap(({ isServed }) =>
          isServed ? Effect.void : untilRead(servedHeader(this.#chain.nodes, blockOf(entry))),
        ),
        Effect.map((read) => read.complete),
        Effect.tap(before?.done.await ?? Effect.void),
        Effect.raceFirst(edited),
      )
      if (complete !== null && !(yield* isEdited))
        return { ...(yield* untilRead(complete)), selector: interest.selector }
    }
  })

  /**
   * Emits a deferral, and returns what it skipped. A sample is read again if an edit of its selector overtakes it on its
   * way to the monitor, because its block holds all that the new selector needs.
   */
  readonly #deliver = Effect.fnUntraced(function* (
    this: Deferrals,
    queue: DeferralQueue,
    entry: Entry,
    before: Entry | undefined,
  ) {
    const { primary, secondary } = entry.cursor
    // Events that the audit repeats after a restart may have been delivered already, or be older than their monitor.
    const isRepeated = secondary === AUDITED.repeated
    const outdated = new Set<Selector>()
    for (;;) {
      const { events, skipped = [], selector } = yield* this.#readInOrder(queue, entry, before)
      const { version } = yield* this.#routing
      const mayReadAgain = isSample(entry) && !outdated.has(selector)
      yield* this.#run.late({
        events,
        resume: [{ primary, hash: entry.hash }],
        interests: version,
        finished: recordOf(entry),
        ...(isRepeated ? { fingerprint } : { selector }),
        reasonIfIgnored: EDITED,
        ...(mayReadAgain && { onOutdated: () => void outdated.add(selector) }),
        deferral: {
          interest: entry.interest,
          from: Math.min(before?.cursor.primary ?? primary, primary),
          next: primary,
          holdsClock: true,
        },
      })
      if (!mayReadAgain || !outdated.has(selector)) return isRepeated ? [] : skipped
    }
  })

  #finish(queue: DeferralQueue, entry: Entry, skipped: ReadonlyArray<Skipped>): Effect.Effect<void> {
    const { interest, cursor, size } = entry
    return Effect.gen({ self: this }, function* () {
      if (this.#queues.get(interest) !== queue) return
      queue.entries.shift()
      this.#started -= size
      this.#advanced.add(interest)
      this.#changes.replace([entry], [])
      this.#skipped.push(...skipped)
      this.#finished.set(interest, Math.min(cursor.primary, this.#finished.get(interest) ?? cursor.primary))
      if (queue.first === undefined) {
        this.#queues.delete(interest)
        yield* this.#show(queue, NO_LAG)
      }
      yield* this.#advance(queue)
      entry.done.openUnsafe()
      yield* this.#progress.release
    }).pipe(this.#changing.withPermits(1))
  }

  readonly #drop = Effect.fnUntraced(function* (this: Deferrals, id: string, queue: DeferralQueue) {
    this.#queues.delete(id)
    this.#abandoned.set(id, queue.first!.cursor.primary)
    this.#started -= sizeOf(queue.entries)
    this.#changes.replace(queue.close(), [])
    yield* this.#progress.release
    yield* Effect.logWarning(
      `monitor "${id}" was disabled or removed while ${formatCount(queue.size)} of its events and samples waited for their reads; if you need their matches, enable it and run a backfill from block ${queue.first!.cursor.primary}`,
    )
  })

  #show(queue: DeferralQueue, finding: LagFinding): Effect.Effect<void> {
    const { interest, shown } = queue
    if (interest === undefined || finding.problem === shown.problem) return Effect.void
    queue.shown = finding
    return this.#run.report?.({ interest, subject: "waiting reads", isWait: true, ...finding }) ?? Effect.void
  }
}

/** How long a second read waits for deferrals. It is short, because a user may be waiting for the read. */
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
  /** The deferrals of the current run. They have to be awaited, because a second read may begin before the run does. */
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
   * Runs a second read once the deferrals of its monitors in those blocks are emitted. If the wait is too long, it
   * reads up to the oldest deferral and then fails. The newest blocks of a monitor that reads another network may
   * always be deferred.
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
