/*
 * Follows an EVM chain for one run. Each `step` polls the head, looks for a reorganisation and emits the next blocks.
 *
 *   state      when                                     what a step does
 *   verifying  the run has just begun                   first compares the stored hashes with the chain
 *   deep       the next block is far below the head     emits ranges that `RangesAhead` reads in parallel
 *   near       the next block is near it and confirmed  reads the new blocks, each with its header unless `trust_logs`
 *   waiting    every confirmed block is emitted         says what it waits for
 *   skipping   `head_first` gives up catching up        emits a gap to near the head, with a sample of its last block
 *
 * While the earlier children of a factory are unknown, a step also scans a piece of the past for them.
 *
 * Invariants:
 * - Blocks are emitted in order, and only `HeadFirst` skips any. Only `#emit` moves `#cursor`, after the pipeline has taken the batch, so a
 *   failed step can be repeated.
 * - The first block of a batch must continue the emitted hashes in `#known`. If it does not, `ForkDetector` decides.
 * - The follower rolls nothing back. It returns `Invalidated`, and the runtime starts a new run after the rollback.
 */
import { Effect } from "effect"
import type {
  Cursor,
  RecordId,
  SourceBatch,
  SourceOutcome,
  SourceRecord,
  SourceRefused,
  SourceRun,
} from "../../../../core/plugin/index.ts"
import { compareCursors, endOf, minCursor, nextOf, startOf, within } from "../../../../core/plugin/index.ts"
import { ReceiptAudit } from "./audit/audit.ts"
import { AuditPosition } from "./audit/position.ts"
import { type Config, NEAR_BATCH, NEAR_BLOCKS, nearBlocks } from "../config.ts"
import { Deferrals } from "./slow-reads/deferrals.ts"
import { DeferralReader } from "./slow-reads/reader.ts"
import { Agreement } from "./forks/agreement.ts"
import { ForkDetector } from "./forks/detector.ts"
import { HashWindow } from "./forks/hash-window.ts"
import type { HeadAnnouncements } from "./head/announcements.ts"
import { Confirmations } from "./head/confirmations.ts"
import type { DatabaseWaits } from "./head/database-waits.ts"
import { DepthReports } from "./head/depth-reports.ts"
import { earlyReads } from "./head/early-reads.ts"
import { FirstSeen } from "./head/first-seen.ts"
import { chooseGapEnd } from "./head/gap-end.ts"
import { gapBatch, HeadFirst, withAdvice } from "./head/head-first.ts"
import type { LagWatch } from "./head/lag-watch.ts"
import { HeadPoller, type Poll } from "./head/poller.ts"
import { proveHead } from "./head/proven-head.ts"
import { RecentHeaders } from "./head/recent-headers.ts"
import { strideOf } from "./head/stride.ts"
import { Waiting } from "./head/waiting.ts"
import { FactoryPast } from "./factory-history/factory-past.ts"
import type { BackgroundReads } from "../reading/background-reads.ts"
import type { BatchDeferrals } from "../reading/batch-deferrals.ts"
import { deepBatch, nearBatch, type ReadBatch } from "../reading/batches.ts"
import { changed } from "../reading/block-reads.ts"
import type { Chain, Reading } from "../reading/chain.ts"
import type { CodeCheck } from "../reading/code-check.ts"
import type { FilterCheck } from "../reading/filter-check.ts"
import { prefetchedLogs } from "../reading/head-read.ts"
import type { Range } from "../reading/range-reads.ts"
import { RangesAhead, type ReadRange } from "../reading/ranges-ahead.ts"
import { earlyTraces, untilLateTrace } from "../reading/traces/reads.ts"
import { isTrusted, readTrustedRange } from "../reading/trusted-range.ts"
import { Factories } from "../routing/factories.ts"
import { type Routing, routingOf } from "../routing/routing.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import type { Selector } from "../selectors/selector.ts"
import { EarlySamples } from "./head/early-samples.ts"
import { Fork } from "../sampling/fork.ts"
import { PastPlanner } from "../sampling/past-samples.ts"
import { Sampler } from "../sampling/sampler.ts"
import type { Header } from "../wire/header.ts"

/** The minimum number of emitted block hashes that are kept to find where a fork began. */
const KEPT_HASHES = 2048

/** Ranges that are read before the head is asked for again. */
const ROUND_RANGES = 64

/** Nodes see a reorganisation at different moments, so a block that does not link is an error only after this many polls. */
const UNLINKED_POLLS = 3

/** The result of a step: the run's outcome, `Advanced` if more may be ready to read, or `Idle`. */
type Step = SourceOutcome | { readonly _tag: "Advanced" | "Idle"; readonly error: string | null }

const advanced: Step = { _tag: "Advanced", error: null }
const idle: Step = { _tag: "Idle", error: null }

interface FollowerParts {
  readonly chain: Chain
  readonly database: DatabaseWaits
  readonly config: Config
  readonly announcements: HeadAnnouncements
  readonly watch: LagWatch
  readonly ahead: RangesAhead
  readonly background: BackgroundReads
  readonly code: CodeCheck
  readonly filters: FilterCheck
  readonly run: SourceRun<Selector>
}

export class Follower {
  readonly #chain: Chain
  readonly #config: Config
  readonly #announcements: HeadAnnouncements
  readonly #run: SourceRun<Selector>
  readonly #factories: Factories
  readonly #past: FactoryPast
  readonly #routing: Effect.Effect<Routing>
  readonly #known: HashWindow
  readonly #confirmations: Confirmations
  readonly #depths: DepthReports
  readonly #poller: HeadPoller
  readonly #sampler: Sampler
  readonly #firstSeen: FirstSeen
  readonly #watch: LagWatch
  readonly #forks: ForkDetector
  readonly #waiting: Waiting
  readonly #ahead: RangesAhead
  readonly #code: CodeCheck
  readonly #filters: FilterCheck
  readonly #headFirst: HeadFirst
  readonly #auditPosition: AuditPosition
  readonly agreement: Agreement
  readonly deferrals: Deferrals
  readonly audit: ReceiptAudit | null
  #cursor: Cursor
  #verified = false
  /** Whether the newest block that was emitted lies deeper than a reorganisation is expected to reach. */
  #isDeep = false
  /** Whether the emitted blocks must be checked again once the next range has been read. */
  #isRecheckDue = false
  #lastSeen: Header | undefined = undefined
  /** Whether blocks were emitted that the last poll did not confirm. */
  #wasAhead = false
  #highest = -1
  #unlinkedPolls = 0
  /** Whether every confirmed block was read, and the node has them all. */
  #isCaughtUp = false
  /** The last version of the interests that `#emitForPast` has handled. */
  #versionWithoutPast = -1

  constructor({ chain, database, config, announcements, watch, ahead, background, code, filters, run }: FollowerParts) {
    this.#chain = chain
    this.#config = config
    this.#announcements = announcements
    this.#run = run
    this.#factories = new Factories(run.resume.records)
    const start = run.resume.start ?? startOf(0)
    this.#past = new FactoryPast(chain, this.#factories, start)
    this.#routing = Effect.map(routingOf(run.interests, this.#factories), (routing) => {
      chain.readCheck.track(routing)
      return chain.unserved.served(routing)
    })
    // Keep a hash for every block in which a reorganisation is followed.
    this.#known = new HashWindow(Math.max(KEPT_HASHES, run.resume.depth + 1), run.resume.anchors)
    this.#confirmations = new Confirmations(config.confirmations, chain.nodes, run.resume.records, (id) =>
      this.#record(id),
    )
    const recent = new RecentHeaders(chain)
    this.#depths = new DepthReports(chain, run, this.#known)
    this.#poller = new HeadPoller(chain, recent, config, announcements, this.#confirmations, this.#depths)
    this.#sampler = new Sampler(chain, null, run.report, new PastPlanner(chain, background))
    this.#firstSeen = new FirstSeen(chain, recent, config.poll_interval_ms, [
      earlyTraces(chain),
      new EarlySamples(chain, this.#sampler, background),
      earlyReads(chain, run.interests, this.#factories, background),
    ])
    this.agreement = new Agreement(chain, this.#known, watch.pace, config.poll_interval_ms)
    this.#forks = new ForkDetector({
      chain,
      known: this.#known,
      stored: run.storedAnchors ?? Effect.succeed([]),
      agreement: this.agreement,
      pause: this.#poller.pause,
      begin: run.resume.cursor,
    })
    this.#waiting = new Waiting(config, run, this.#known)
    this.#watch = watch
    this.#ahead = ahead
    this.#code = code
    this.#filters = filters
    this.#headFirst = new HeadFirst(config, database, () => this.#next)
    const reader = new DeferralReader(chain, this.#sampler, this.#factories)
    this.deferrals = new Deferrals(chain, run, this.#routing, reader, background)
    this.audit = config.audit === undefined ? null : new ReceiptAudit(chain, config, this.#routing, this.deferrals)
    this.#auditPosition = new AuditPosition(run.resume)
    this.#cursor = run.resume.cursor
  }

  /** The first block that is not completely emitted. */
  get #next(): number {
    return nextOf(this.#cursor)
  }

  /** Waits until the next poll or vote is due. A new block waits for each raced fiber to end, so there are few. */
  get wait(): Effect.Effect<void> {
    const poll = this.#poller.wait(this.#isCaughtUp, this.#run.pollDueAt?.() ?? Infinity)
    return this.#chain.nodes.list.length === 1 ? poll : Effect.raceFirst(poll, this.agreement.due)
  }

  /** Polls the head once and reads the next confirmed blocks, if there are any. */
  readonly step: Effect.Effect<Step, RpcFailure | SourceRefused> = Effect.gen({ self: this }, function* () {
    this.#isCaughtUp = false
    if (!this.#verified || this.agreement.isDue) {
      const invalidated = yield* this.#verified ? this.#forks.check : this.#forks.verify
      if (invalidated !== null) return invalidated
      if (!this.#verified) yield* this.#resumeAudit()
      this.#verified = true
    }
    const poll = yield* this.#poller.poll(this.#next, yield* this.#routing)
    const { latest, by, target } = poll
    if (latest.number > this.#highest + NEAR_BLOCKS) yield* proveHead(this.#chain, by, latest)
    const prove = this.#prove(by, latest)
    this.agreement.polled(by, latest)
    yield* this.#reportHead(latest)
    this.#sampler.queues.noteTarget({ number: target, headTime: latest.timestamp })
    yield* this.#run.polled?.(this.#poller.factsOf(poll, this.#watch.rhythmOf(by, latest))) ?? Effect.void
    if (yield* this.#watch.polled(by, latest, this.#announcements.isOverdue)) return advanced // poll another node
    const isAhead = (this.#known.newest?.primary ?? target) > target
    if (this.#isSuspect(latest, isAhead || this.#wasAhead)) {
      const invalidated = yield* this.#forks.check
      if (invalidated !== null) return invalidated
      if (by.isForked) return idle
    }
    // No link ties the first blocks to the chain.
    if (this.#known.newest === undefined && this.#next <= target) yield* this.#chain.nodes.confirmChain(by)
    this.#lastSeen = latest
    this.#wasAhead = isAhead
    this.#sampler.track(yield* this.#routing)
    this.#past.followScanned(this.#cursor)
    yield* this.deferrals.track
    // Not while catching up: the ranges that were read ahead may have an older version of the interests.
    if ((this.deferrals.hasChanges || this.audit?.hasProgress) && !this.#isDeep) yield* this.#emitRecords([])
    if (!this.#past.isKnown && this.#isAtStart) return yield* this.#readPast(latest, null)
    if (yield* this.#headFirst.polled(target)) return yield* this.#skipTo(poll)
    if (this.#next > target && this.#ahead.isEmpty) {
      yield* this.#emitForPast()
      yield* this.#emitForAwaited()
    }
    const routing = yield* this.#routing
    this.#filters.track(routing, latest.number)
    const { deepEnd, to, isPrompt } = strideOf(this.#config, poll, routing, {
      next: this.#next,
      readsEarly: this.#firstSeen.wants(routing),
      hasCaughtUp: this.#isDeep && this.#ahead.isEmpty,
    })
    const rest = Effect.sync(() => ({ ...idle, error: this.#confirmations.error }))
    const read: Reading<Step> =
      deepEnd !== null ? this.#readDeep(deepEnd) : this.#next > to ? rest : this.#readNear(poll, to, prove)
    const maySkip = this.#config.head_first === true && target - this.#next >= NEAR_BLOCKS
    const blocks = { latest, next: this.#next, target, isPrompt, maySkip }
    const taken = yield* this.#firstSeen.around(blocks, routing, read).pipe(
      Effect.tapError((failure) => (failure._tag === "RpcFailure" && failure.kind === "missing" ? prove : Effect.void)),
      Effect.mapError((failure) =>
        withAdvice(failure, { next: this.#next, head: latest.number }, this.#config, this.#run),
      ),
      (read) => this.#headFirst.limit(read, Effect.as(this.#abandonRead, advanced)),
    )
    if (taken._tag === "Idle") this.#headFirst.rest()
    if (taken._tag !== "Invalidated")
      yield* this.#depths.report(poll, this.#next - 1, deepEnd === null && this.#next > blocks.next)
    this.#isCaughtUp = this.#next > target && this.#next <= latest.number + 1 && this.#past.isKnown
    const lowerHead = yield* this.#waiting.check(by, latest, this.#next, target)
    const step = taken._tag === "Idle" ? { ...taken, error: lowerHead ?? taken.error } : taken
    return this.#past.isKnown || step._tag === "Invalidated" ? step : yield* this.#readPast(latest, step)
  })

  /** Hands the audit what earlier runs have left. It needs the hash of the last emitted block, which `verify` learns. */
  #resumeAudit(): Effect.Effect<void> {
    const anchors = this.#known.newestFirst
    if (this.audit === null || anchors.length === 0) return Effect.void
    return this.audit.resume(this.#auditPosition, anchors)
  }

  /** Whether nothing was emitted yet. If so, factories are scanned first, since that interrupts no monitor. */
  get #isAtStart(): boolean {
    const { start } = this.#run.resume
    return start !== null && compareCursors(this.#cursor, start) === 0
  }

  /** Scans a piece of the factories' past after `step`, or in place of a step if that is null. */
  readonly #readPast = Effect.fnUntraced(function* (this: Follower, latest: Header, step: Step | null) {
    const deepEnd = latest.number - nearBlocks(this.#config)
    const before = yield* this.#routing
    const read = yield* this.#past.read(this.#cursor, { deepEnd, hashOf: (block) => this.#known.hashOf(block) })
    for (const id of before.pending.keys()) {
      const finding = { subject: "factory", level: "error", problem: this.#past.failure } as const
      yield* this.#run.report?.({ interest: before.interests.get(id)!, ...finding }) ?? Effect.void
    }
    const hasRead = read !== null
    if (hasRead) {
      const empty = { events: [], upTo: this.#cursor }
      // The last batch marks the scan as complete and activates the monitor, so all children must be stored by then.
      while (this.#factories.exceedsBatch)
        yield* this.#emit({ ...empty, resume: [], interests: before.version, pending: before.pending }, "some")
      const { version, pending } = yield* this.#routing
      // Emitted blocks already have anchors. Blocks before the network's start have none yet.
      const resume = step === null ? read : []
      yield* this.#emit({ ...empty, resume, interests: version, pending }, "all")
    }
    if (step === null) return { _tag: hasRead ? "Advanced" : "Idle", error: this.#past.error } satisfies Step
    return hasRead && step._tag === "Idle" ? { ...step, _tag: "Advanced" as const } : step
  })

  /** Stores a fact about the chain. Its cursor is the network's start, so that no reorganisation removes it. */
  #record(id: RecordId): Effect.Effect<void> {
    return this.#emitRecords([{ ...id, cursor: minCursor(this.#run.resume.start ?? startOf(0), this.#cursor) }])
  }

  readonly #emitRecords = Effect.fnUntraced(function* (this: Follower, records: ReadonlyArray<SourceRecord>) {
    const routing = yield* this.#routing
    // A poll may store a record, and that batch must not put a monitor into effect before its first sample.
    this.#sampler.track(routing)
    const { version, pending } = routing
    yield* this.#emit({ events: [], upTo: this.#cursor, resume: [], interests: version, pending, records }, "all")
  })

  /** Puts the new monitors of watches into effect that have a past to judge, so that this does not wait for the next block. */
  readonly #emitForPast = Effect.fnUntraced(function* (this: Follower) {
    const [routing, from] = [yield* this.#routing, this.#next]
    if (routing.version === this.#versionWithoutPast && !this.#sampler.awaitsPast) return
    if (routing.interests.values().some(({ since = from }) => since < from - 1)) {
      const deferred = this.deferrals.forBatch({ from, to: from }, routing, true)
      const skipped = yield* this.#sampler.deferPast(routing, from, deferred)
      const { version: interests, pending } = routing
      const batch = { events: [], upTo: this.#cursor, resume: [], interests, pending, skipped }
      yield* this.deferrals.emit(batch, deferred, routing, (whole) => this.#emit(whole, "all"))
    }
    // A monitor that begins at a block that is still unread has a past once the network is beyond that block.
    if (routing.interests.values().every(({ since = -1 }) => since < from)) this.#versionWithoutPast = routing.version
  })

  /** Puts the monitors into effect whose backfill would otherwise wait for the next block. */
  readonly #emitForAwaited = Effect.fnUntraced(function* (this: Follower) {
    const awaited = yield* this.#run.awaited ?? Effect.succeed([])
    if (awaited.length === 0) return
    const routing = yield* this.#routing
    this.#sampler.track(routing)
    // A monitor with the gate `absence` stays pending, because its clock must not start before its first sample.
    for (const id of awaited) if (routing.interests.get(id)?.mustBeOnTime !== true) this.#sampler.stopPending(id)
    const pending = this.#sampler.withPending(routing.pending)
    if (awaited.some((id) => routing.interests.has(id) && !pending.has(id))) yield* this.#emitRecords([])
  })

  /**
   * Whether a head suggests a reorganisation: it has a different hash at an emitted height, or in place of the last
   * head. A lower head alone does not. After the confirmations were raised, every new head does for a while, because no
   * block is read whose link would show a fork.
   */
  #isSuspect(latest: Header, isAhead: boolean): boolean {
    const ours = this.#known.hashOf(latest.number)
    if (ours !== undefined) return ours !== latest.hash
    const last = this.#lastSeen
    if (latest.hash === last?.hash) return false
    return latest.number <= (last?.number ?? -1) || (isAhead && latest.number >= this.#next)
  }

  /** Checks a head whose blocks cannot be read. If the node is deprioritised for it, that head is discarded. */
  #prove(by: RpcNode, latest: Header): Effect.Effect<void, RpcFailure> {
    return Effect.suspend(() => {
      const count = Math.max(0, Math.min(NEAR_BATCH, latest.number - this.#next))
      const below = Array.from({ length: count }, (_, i) => this.#next + i)
      return proveHead(this.#chain, by, latest, below)
    }).pipe(
      Effect.ensuring(
        Effect.sync(() => {
          if (!by.health.benched) return
          this.#highest = -1
          this.#watch.pace.discardHead(latest.number)
        }),
      ),
    )
  }

  #reportHead(latest: Header): Effect.Effect<void> {
    if (latest.number <= this.#highest) return Effect.void
    this.#highest = latest.number
    this.audit?.head(latest.number)
    return this.#run.head(endOf(latest.number))
  }

  /** Emits a batch with its samples. `headers` are those of some of its blocks, among them the last. */
  #emitRead(read: ReadBatch, headers: ReadonlyArray<Header>, deferred: BatchDeferrals): Reading<void> {
    const [from, after] = [this.#next, this.#cursor]
    this.#code.noteLogs(read.logs)
    const emitted = Effect.flatMap(this.#sampler.addTo(read, after, headers, deferred), (batch) =>
      this.#headFirst.emitting(() =>
        Effect.flatMap(
          this.deferrals.emit(batch, deferred, read.routing, (whole) => this.#emit(whole, "all")),
          () => (batch.gap === undefined && this.audit?.add(read, from, after)) || Effect.void,
        ),
      ),
    )
    return within(read.span, emitted)
  }

  /** Emits a batch together with the waiting records of factories, deferrals and the audit. */
  #emit(batch: SourceBatch, how: "all" | "some"): Effect.Effect<void> {
    const { records, forget } = this.#factories.takeRecords(how)
    const deferrals = this.deferrals.takeChanges()
    const firstRead = batch.gap === undefined ? this.#next : nextOf(batch.upTo)
    // A record would keep the start of a network that has read nothing from being changed.
    const audit = this.#isAtStart && batch.resume.length === 0 ? undefined : this.audit?.takeProgress(firstRead)
    const position = this.#auditPosition.moveTo(audit?.firstOwed)
    const whole = {
      ...batch,
      records: [...records, ...deferrals.records, ...position.records, ...(batch.records ?? [])],
      forget: [...forget, ...deferrals.forget, ...position.forget],
      skipped: [...deferrals.skipped, ...(audit?.skipped ?? []), ...(batch.skipped ?? [])],
      deferred: deferrals.deferred,
      ...(deferrals.abandoned.size > 0 && { abandoned: deferrals.abandoned }),
      pending: this.#sampler.withPending(this.#past.explain(batch.pending)),
      // A search has ended only when all its records are stored.
      ...(how === "all" && { searching: this.#past.searching }),
    }
    return Effect.map(this.#run.emit(whole), () => {
      for (const anchor of batch.resume) this.#known.put(anchor)
      this.#cursor = batch.upTo
    })
  }

  /**
   * Reads and emits the next range while catching up. It is a separate method, so that no loop variable keeps a range
   * alive for the garbage collector to copy during the next read.
   */
  #emitNextRange(deepEnd: number): Effect.Effect<SourceOutcome | null, RpcFailure | SourceRefused> {
    return this.#ahead.next({ from: this.#next, to: deepEnd }, this.#routing).pipe(
      Effect.flatMap((read) => {
        const { begin, by } = read.contents
        if (!this.#continuesEmitted(begin)) return this.#checkUnlinked(by)
        // A node may answer the range's headers from one fork, and its logs from the next.
        return Effect.flatMap(this.#isRecheckDue ? this.#forks.check : Effect.succeed(null), (invalidated) => {
          this.#isRecheckDue = false
          return invalidated === null ? this.#emitRange(read, false) : Effect.succeed(invalidated)
        })
      }),
    )
  }

  #emitRange(read: ReadRange, isNear: boolean): Effect.Effect<null, RpcFailure | SourceRefused> {
    const keptFrom = (this.#depths.lowestTagged?.number ?? this.#highest) - this.#run.resume.depth
    const { begin, end } = read.contents
    const deferred = this.deferrals.forBatch({ from: this.#next, to: end.number }, read.routing, isNear)
    // A rollback reaches back only to the oldest anchor, so the network's first block needs one.
    const first = this.#known.newest === undefined ? [begin] : []
    const batch = deepBatch(deferred.applyTo(this.#chain), read, this.#next, this.#cursor, keptFrom, first)
    return Effect.as(
      Effect.flatMap(batch, (read) => this.#emitRead(read, begin === end ? [end] : [begin, end], deferred)),
      null,
    )
  }

  /** Handles blocks that do not link to the emitted blocks. One of the two is on an orphaned fork. */
  readonly #checkUnlinked = Effect.fnUntraced(function* (this: Follower, by: RpcNode) {
    const what = `its block ${this.#next} is not a child of the last block that was read, or differs from its stored part`
    return (yield* this.#forks.checkUnlinked(by, what)) ?? (yield* changed(by, what))
  })

  readonly #readDeep = Effect.fnUntraced(function* (this: Follower, deepEnd: number) {
    if (!this.#isDeep) {
      // The chain advanced far since the last read, so check the emitted blocks for a reorganisation first.
      const invalidated = yield* this.#forks.check
      if (invalidated !== null) return invalidated
      this.#isDeep = true
      this.#isRecheckDue = this.#known.newest !== undefined
    }
    this.#factories.forgetAfter(this.#cursor)
    for (let i = 0; i < ROUND_RANGES && this.#next <= deepEnd; i++) {
      if (this.audit !== null) yield* this.audit.room
      const invalidated = yield* this.#emitNextRange(this.#limit(deepEnd, yield* this.#routing))
      if (invalidated !== null) return invalidated
    }
    return advanced
  })

  readonly #readNear = Effect.fnUntraced(function* (
    this: Follower,
    poll: Poll,
    most: number,
    prove: Effect.Effect<void, RpcFailure>,
  ) {
    const range = { from: this.#next, to: this.#limit(most, yield* this.#routing) }
    const trusts = isTrusted(this.#config, yield* this.#routing, range.to - range.from + 1)
    if (yield* trusts ? this.#emitTrusted(poll, range) : this.#emitChecked(poll, range))
      return this.#next <= poll.last ? advanced : idle
    if (++this.#unlinkedPolls > UNLINKED_POLLS) return yield* this.#checkUnlinked(poll.by)
    return (yield* this.#forks.check) ?? (yield* Effect.as(prove, idle))
  })

  /**
   * Emits blocks near the head as a range, and those whose logs may be late with their headers. Returns false if they do not
   * link to the emitted blocks.
   */
  readonly #emitTrusted = Effect.fnUntraced(function* (this: Follower, poll: Poll, range: Range) {
    yield* this.deferrals.awaitCatchUp
    this.#factories.forgetAfter(this.#cursor)
    const routing = yield* this.#routing
    // A monitor that needs the blocks may have been added during the wait.
    if (routing.need !== "nothing") return yield* this.#emitChecked(poll, range)
    const read = yield* readTrustedRange(this.#chain, range, poll.latest, routing)
    if (read === null) return yield* this.#emitChecked(poll, range)
    if (!this.#continuesEmitted(read.contents.begin)) return false
    this.#isDeep = false
    this.#unlinkedPolls = 0
    yield* this.#emitRange(read, true)
    return this.#next > range.to || (yield* this.#emitChecked(poll, { from: this.#next, to: range.to }))
  })

  /**
   * Emits blocks near the head with the header of each, against which its logs are checked. Returns false if they do
   * not link to the emitted blocks.
   */
  readonly #emitChecked = Effect.fnUntraced(function* (this: Follower, poll: Poll, { from, to }: Range) {
    const confirmed = yield* this.#poller.headers(poll, from, to)
    if (!this.#continuesEmitted(confirmed[0]!)) return false
    yield* this.deferrals.awaitCatchUp
    this.#factories.forgetAfter(this.#cursor)
    const routing = yield* this.#routing
    const headers = yield* untilLateTrace(this.#chain, confirmed, routing)
    const known = prefetchedLogs(poll.prefetched, headers, routing)
    this.#isDeep = false
    this.#unlinkedPolls = 0
    const deferred = this.deferrals.forBatch({ from, to }, routing, true)
    const read = yield* nearBatch(deferred.applyTo(this.#chain), headers, routing, this.#cursor, known)
    yield* this.#emitRead(read, headers, deferred)
    return true
  })

  /** Undoes what a read has begun and not emitted. */
  get #abandonRead(): Effect.Effect<void> {
    return Effect.map(this.#ahead.clear, () => this.#sampler.forgetHistories())
  }

  /** Emits the blocks that the network cannot catch up with as a gap. */
  readonly #skipTo = Effect.fnUntraced(function* (this: Follower, poll: Poll) {
    const [from, last] = [this.#next, this.#known.newest]
    yield* this.#ahead.clear
    const unread = this.#headFirst.giveUp()
    const chosen = unread && (yield* chooseGapEnd(this.#chain, this.#config, yield* this.#routing, unread, poll.latest))
    const to = Math.min(poll.target, chosen ?? Infinity)
    // The poller's `headers` would fetch every header from the gap's end up to the head.
    const end = (yield* this.#chain.headers(to, to))[0]!
    // No link ties the end of a gap to the emitted blocks, so one node must have both.
    const ours = last && (yield* new Fork(this.#chain, [end]).earlier(last.primary))
    if (ours != null && ours.hash !== last!.hash) return yield* this.#checkUnlinked(poll.by)
    yield* this.#chain.nodes.confirmChain(poll.by)
    this.#factories.forgetAfter(this.#cursor)
    const routing = yield* this.#routing
    const deferred = this.deferrals.forBatch({ from: end.number, to: end.number }, routing, true)
    yield* this.#emitRead(gapBatch(routing, from, end), [end], deferred)
    this.#headFirst.skipped()
    this.#isDeep = false
    yield* Effect.logWarning(`the network cannot catch up in time, and skips blocks ${from} to ${end.number} for now`)
    return advanced
  })

  /** The last block of the next batch, at most `to`. */
  #limit(to: number, routing: Routing): number {
    return this.#sampler.limit(this.#next, Math.min(to, this.deferrals.limitFor(this.#next, routing)))
  }

  /**
   * Whether a block continues what was emitted. It does not if its parent was emitted with another hash, or the part of
   * the block that an earlier run stored.
   */
  #continuesEmitted({ number, hash, parentHash }: Header): boolean {
    return (
      (this.#known.hashOf(number - 1) ?? parentHash) === parentHash && (this.#known.hashOf(number) ?? hash) === hash
    )
  }
}
