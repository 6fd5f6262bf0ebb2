/*
 * A `state` selector watches values that no log announces, such as a balance. This file reads them at regular blocks,
 * and adds each reading, called a sample, to the source's batches as an event.
 *
 * For each batch, it plans which blocks are due and reads the state at them. It links each sample to the monitor's
 * earlier ones, which gives it its `previous`, and stores what later samples will need. Then it looks for the causes of
 * changes, and merges the samples with the batch's other events. A sample that must wait is deferred, and `readLate`
 * completes it later. Blocks whose state no node has any more are reported as skipped.
 *
 * For example, with `every: 10`, a batch of blocks 95 to 125 gets samples at 100, 110 and 120, and the sample at 110
 * has the one at 100 as its `previous`. A new monitor is pending, which means not yet in effect, until its first
 * sample.
 */
import { Effect, Semaphore } from "effect"
import { BoundedMap } from "../../../../core/base/bounded-map.ts"
import type { Cursor, Skipped, SourceBatch, SourceRun } from "../../../../core/plugin/index.ts"
import { compareCursors, isAfter, nextOf } from "../../../../core/plugin/index.ts"
import { NEAR_BLOCKS } from "../config.ts"
import type { BatchDeferrals } from "../reading/batch-deferrals.ts"
import type { ReadBatch } from "../reading/batches.ts"
import type { Chain, Reading } from "../reading/chain.ts"
import { isBlock } from "../reading/gaps.ts"
import { listingVerdict } from "../reading/state/read-problems.ts"
import type { Routing } from "../routing/routing.ts"
import type { StateRoute } from "../routing/state-route.ts"
import { isDirect, type Unread } from "../selectors/reads/request.ts"
import { reachOf, usualDistance } from "../selectors/state.ts"
import type { Header } from "../wire/header.ts"
import { encodeGap, gapsIn, sampledDespiteGaps } from "./across-gap.ts"
import { readBaselines } from "./baseline.ts"
import { findAnnouncements } from "./causes/announcements.ts"
import { findCauses } from "./causes/cause.ts"
import { findDeployments } from "./causes/deployments.ts"
import { awaitReceivers, hasAwaitedReceivers } from "./internal-transfers/awaited-wallets.ts"
import { followInternalTransfers } from "./internal-transfers/follow.ts"
import { findTrusted, type Series } from "./causes/trusted.ts"
import { type DueSample, sampleCursor } from "./due-sample.ts"
import { disownSamples } from "./earlier-watch.ts"
import { Fork } from "./fork.ts"
import { History, type Linked } from "./history.ts"
import { type Beginning, lastSampledUpTo, type PastPlanner, type PastSamples } from "./past-samples.ts"
import { QueueLister } from "./queues/lister.ts"
import { SampleReader, type Wanted } from "./sample-reader.ts"
import { encodeSample, type Sample } from "./sample.ts"
import { countSampled, sampledBlocks, testedBlocks } from "./sampled-blocks.ts"

/** How many headers are cached from when they are first seen. That is enough for half an hour of 200 ms blocks. */
const CACHED_HEADERS = 10_000

/** For how many blocks with deferred samples the headers of earlier samples are kept. */
const CACHED_FORKS = 8

/** About how many answers one batch may hold. */
const BATCH_ANSWERS = 20_000

/** Before a range of this many blocks is searched for samples, one request checks whether it has any state. */
const LONG_RANGE = 64

const PENDING = "waiting for the first sample"
const GONE = "no node has the state any more; add an archive node to urls to sample old blocks"
const UNTIMED = "the nodes give no timestamp for the block or its parent; set every to a number of blocks"

const skippedFor = ({ route, sample: { block } }: DueSample, reason: string | null): ReadonlyArray<Skipped> =>
  reason === null ? [] : [{ interest: route.id, from: block.number, to: block.number, count: 1, reason }]

const reasonOf = ({ isGone, reason, network, isOfFunction }: Unread): string =>
  (network === undefined ? "" : `on network "${network}", `) +
  (isGone ? GONE : isOfFunction ? reason : `no node answered the reads (${reason})`)

const skippedOf = (one: DueSample): ReadonlyArray<Skipped> =>
  skippedFor(one, one.unread === null ? one.problem : reasonOf(one.unread))

const unlistedOf = (one: DueSample): ReadonlyArray<Skipped> =>
  one.listed === undefined ? [] : skippedFor(one, listingVerdict(one.route.watched.call!, one.listed).problem)

const tooEarlyText = (block: number): string =>
  `the samples up to block ${block} have no previous, because none is old enough for ago; start the backtest earlier by that time`

const WAITS_FOR_AGO = "no stored sample is old enough for ago yet, so there is no previous; wait for that long"

const isReplaced = ({ custody }: StateRoute): boolean => custody?.()?.isReplaced === true

const NOTHING_LINKED: Linked = { events: [], changed: [] }

/** What the sampler remembers about one interest from batch to batch. */
interface InterestProgress {
  /** The interest's earlier samples. It is undefined until they are loaded. */
  history?: History | undefined
  /** Whether the interest still waits for the sample that puts it into effect. */
  isPending: boolean
  /** Whether the samples that the interest had in an earlier watch are marked as such. */
  isSeparated?: boolean
  /** The addresses of its watch for whose monitors it has waited in vain. It waits no more for them, so that waits do not add up. */
  givenUp?: ReadonlyArray<string>
  revision?: string | undefined
  /** The head when the monitor was added. It misses nothing by having no samples up to there. */
  readonly addedAt: number
}

/**
 * Marks the sampler of a scan. A scan has no monitor that could show an `error`, so it reports a sample as skipped if
 * its members are unknown.
 */
export interface Scan {
  /** The block of a monitor test, which is sampled whatever the intervals say. */
  readonly tested: number | null
}

/** Adds the samples of `state` selectors to the consecutive batches of a run, scan or recheck. */
export class Sampler {
  readonly reader: SampleReader
  readonly queues: QueueLister
  readonly #chain: Chain
  readonly #scan: Scan | null
  readonly #report: SourceRun<unknown>["report"]
  readonly #planner: PastPlanner | undefined
  readonly #headers = new BoundedMap<number, Header>(CACHED_HEADERS)
  /**
   * The forks of recent late samples, by the hash of their block. Monitors check their stored samples against them in
   * turn, so that each header is fetched once and not for each monitor.
   */
  readonly #lateForks = new BoundedMap<string, { readonly fork: Fork; readonly turn: Semaphore.Semaphore }>(
    CACHED_FORKS,
  )
  readonly #progress = new Map<string, InterestProgress>()
  /** The routes that `track` saw last, or null before its first call. */
  #states: ReadonlyArray<StateRoute> | null = null

  /** `report` shows a problem on a monitor. Only a live run has it, and a `planner`. */
  constructor(chain: Chain, scan: Scan | null = null, report?: SourceRun<unknown>["report"], planner?: PastPlanner) {
    this.#planner = planner
    this.#chain = chain
    this.#scan = scan
    this.#report = report
    this.queues = new QueueLister(chain, report)
    this.reader = new SampleReader(chain)
  }

  /** Shortens a range whose samples would be too many for one batch. */
  limit(from: number, to: number): number {
    let perBlock = 0
    for (const route of this.#states ?? []) {
      const { call, reads, every } = route.watched
      const members = call === null ? route.membersAt(to).length : route.lastListed
      perBlock += (Math.max(1, members) * reads.length) / usualDistance(every)
    }
    return Math.min(to, from + Math.floor(BATCH_ANSWERS / perBlock))
  }

  /** Returns the pending interests of the routing, together with those that have had no sample yet. */
  withPending(pending: Routing["pending"]): Routing["pending"] {
    const waiting = [...this.#progress].flatMap(([id, { isPending }]) => (isPending ? [[id, PENDING] as const] : []))
    return waiting.length === 0 ? pending : new Map([...waiting, ...pending])
  }

  /** Lets an interest take effect before its first sample, unless its past samples are being planned. */
  stopPending(id: string): void {
    const progress = this.#progress.get(id)
    if (progress !== undefined && !this.#isBeingPlanned(id)) progress.isPending = false
  }

  /** Whether a new monitor waits for the plan of its past samples. */
  get awaitsPast(): boolean {
    return (this.#planner?.waiting.size ?? 0) > 0
  }

  #isBeingPlanned(id: string): boolean {
    return this.#planner?.waiting.has(id) === true
  }

  /**
   * Drops the histories in memory, so that they are loaded again. An interrupted read may have linked samples that it
   * never emitted.
   */
  forgetHistories(): void {
    for (const progress of this.#progress.values()) progress.history = undefined
  }

  /** The fork that ends in these linked headers, with the earlier ones that were seen, back to the parent of `from`. */
  forkOf(from: number, headers: ReadonlyArray<Header>): Fork {
    const seen = this.#headers
    for (const header of headers) seen.set(header.number, { ...header, bloom: null })
    const known = headers.toReversed()
    for (let number = headers[0]!.number - 1; number >= from - 1; number--) {
      if (seen.get(number)?.hash !== known.at(-1)!.parentHash) break
      known.push(seen.get(number)!)
    }
    return new Fork(this.#chain, known.toReversed())
  }

  /**
   * Adds the samples that are due to the batch that follows the cursor `after`.
   *
   * @param headers the last blocks of the batch, at least one
   */
  addTo(
    read: ReadBatch,
    after: Cursor,
    headers: ReadonlyArray<Header>,
    deferred: BatchDeferrals | undefined,
  ): Reading<SourceBatch> {
    this.track(read.routing)
    if (read.routing.states.length === 0) return Effect.succeed(read.batch)
    const pending = [...this.#progress.values()].filter(({ isPending }) => isPending)
    // An interrupted batch is not emitted, so it has put no interest into effect, and has deferred no past samples.
    return Effect.onInterrupt(this.#sample(read, after, this.forkOf(nextOf(after), headers), deferred), () =>
      Effect.sync(() => pending.forEach((progress) => (progress.isPending = true))),
    )
  }

  /** Defers the past samples of new monitors while no block is to be read. Returns what those leave unjudged. */
  readonly deferPast = Effect.fnUntraced(function* (
    this: Sampler,
    routing: Routing,
    from: number,
    deferred: BatchDeferrals,
  ) {
    this.track(routing)
    const states = routing.states.filter((route) => !this.#beginsLater(route, from))
    const beginnings = yield* this.#withPast(states, from)
    if (beginnings.length === 0 && !this.awaitsPast) return []
    const fork = new Fork(this.#chain, yield* this.#chain.headers(from - 1, from - 1))
    return this.#beginWith(yield* this.#planner!.plan(fork, beginnings, from), deferred)
  })

  /** The newest block that a node has reported. */
  get #head(): number {
    return Math.max(...this.#chain.nodes.list.map(({ head }) => head))
  }

  /**
   * Whether a new monitor of a watch must wait, because the network has not read the block at which it begins. For example,
   * an address is added at block 100 while the network is at 95. A sample of block 96 would report a withdrawal in block 98,
   * which came before the watch. A beginning far above the head is ignored, so that a wrong one cannot blind the monitor.
   */
  #beginsLater(route: StateRoute, from: number): boolean {
    const { id, since } = route
    if (since === undefined || !this.#progress.get(id)!.isPending || isReplaced(route)) return false
    return from <= since && since <= this.#head + NEAR_BLOCKS
  }

  /** Separates the new routes of watches from their earlier samples, and returns those that begin before `from`. */
  readonly #withPast = Effect.fnUntraced(function* (this: Sampler, states: ReadonlyArray<StateRoute>, from: number) {
    const routes = states.filter(({ id, since }) => since !== undefined && this.#progress.get(id)!.isPending)
    const { answers } = this.#chain
    const beginnings: Array<Beginning> = []
    for (const route of routes) {
      const progress = this.#progress.get(route.id)!
      const since = isReplaced(route) ? yield* lastSampledUpTo(answers, route, route.since!, from) : route.since!
      if (since < from) beginnings.push({ route, since, isReplaced: isReplaced(route) })
      if (progress.isSeparated || isReplaced(route)) continue
      yield* disownSamples(answers, route.id, Math.min(since, from - 1))
      progress.history = undefined
      progress.isSeparated = true
    }
    return beginnings
  })

  /** Defers past samples, which puts their monitors into effect. Returns what they leave unjudged. */
  #beginWith(pasts: ReadonlyArray<PastSamples>, deferred: BatchDeferrals): ReadonlyArray<Skipped> {
    for (const { interest, blocks } of pasts) {
      deferred.samples.push(...blocks.map((block) => ({ interest, block })))
      this.#progress.get(interest)!.isPending = false
    }
    return pasts.flatMap(({ skipped }) => skipped)
  }

  /**
   * Reads a deferred sample. The returned step gives it its `previous`, so it must run after those of the
   * monitor's earlier samples.
   *
   * @param reach gives a block by which the monitor's next late sample follows, if there is one
   * @param known the sample, if it was read together with others
   */
  readonly readLate = Effect.fnUntraced(function* (
    this: Sampler,
    routing: Routing,
    route: StateRoute,
    block: Header,
    reach: () => number,
    known?: DueSample,
  ) {
    const { answers } = this.#chain
    const fork = new Fork(this.#chain, [block])
    const due = known
      ? [known]
      : yield* this.reader.read(fork, [{ route, block, members: route.membersAt(block.number) }])
    return Effect.gen({ self: this }, function* () {
      const progress: InterestProgress = this.#progress.get(route.id) ?? { isPending: false, addedAt: -1 }
      // A sample that is read again after an edit must not be compared with itself.
      if (progress.history?.hasReached(block.number)) progress.history = undefined
      const shared = this.#lateForks.get(block.hash) ?? { fork, turn: Semaphore.makeUnsafe(1) }
      this.#lateForks.renew(block.hash, shared)
      const history = yield* this.#historyOf(progress, shared.fork, route, block.number).pipe(
        Effect.tap((loaded) => loaded.prepare(shared.fork, due)),
        shared.turn.withPermits(1),
      )
      yield* this.queues.list(routing, fork, [{ history, due }])
      yield* findTrusted(this.#chain, fork, [{ history, due }])
      const givenUp = yield* awaitReceivers(this.#chain, { history, due }, progress.givenUp)
      if (givenUp !== null) progress.givenUp = givenUp
      yield* followInternalTransfers(this.#chain, fork, this.#states ?? [], [{ history, due }])
      const { events, changed, tooEarly } = history.link(due, reach())
      yield* answers.put(changed.map(encodeSample))
      yield* findDeployments(this.#chain, fork, due)
      yield* findAnnouncements(this.#chain, fork, due)
      yield* findCauses(this.#chain, fork, due)
      yield* this.#warnIfTooEarly(route, due, tooEarly)
      return { events, skipped: due.flatMap(skippedOf) }
    })
  })

  /**
   * Notes which interests were added, changed or removed. The interests of the first call do not count as added,
   * because an earlier run may have had them.
   */
  track({ states, interests }: Routing): void {
    if (states === this.#states) return
    const ids = new Set(states.map(({ id }) => id))
    for (const id of this.#progress.keys()) if (!ids.has(id)) this.#progress.delete(id)
    const addedAt = this.#states === null ? -1 : this.#head
    for (const id of ids) {
      const progress: InterestProgress = this.#progress.get(id) ?? { isPending: true, addedAt }
      const { revision, since, mustBeOnTime = false } = interests.get(id) ?? {}
      // The clock of a changed absence waits for the next sample, as it does if the source restarts in between.
      if (mustBeOnTime && revision !== progress.revision) progress.isPending = true
      // A watch has replaced the monitor, and wants it to judge earlier blocks again.
      if (since !== undefined && revision !== progress.revision) {
        progress.isPending = true
        progress.history = undefined
      }
      progress.revision = revision
      this.#progress.set(id, progress)
    }
    this.#states = states
  }

  /** Warns on a monitor while no sample is old enough for its `ago`, because it cannot match without a `previous`. */
  #warnIfTooEarly({ id, watched }: StateRoute, due: ReadonlyArray<DueSample>, tooEarly: number | undefined) {
    const revision = this.#progress.get(id)?.revision
    if (this.#report === undefined || revision === undefined || watched.ago === null || due.length === 0)
      return Effect.void
    const problem = tooEarly === due.at(-1)!.sample.block.number ? WAITS_FOR_AGO : null
    return this.#report({ interest: { id, revision }, subject: "ago", level: "warning", problem })
  }

  readonly #historyOf = Effect.fnUntraced(function* (
    this: Sampler,
    progress: InterestProgress,
    fork: Fork,
    route: StateRoute,
    block: number,
  ) {
    if (progress.history?.reach === reachOf(route.watched)) return progress.history
    return (progress.history = yield* History.load(this.#chain.answers, fork, route, block))
  })

  /**
   * Gives each monitor's samples their history. A monitor whose funds went to an address that is not watched yet is deferred
   * and left out, so that it can wait for that address without holding up its network.
   */
  readonly #prepare = Effect.fnUntraced(function* (
    this: Sampler,
    samples: ReadonlyArray<DueSample>,
    fork: Fork,
    from: number,
    deferred: BatchDeferrals | undefined,
  ) {
    const prepared: Array<Series> = []
    for (const [route, due] of Map.groupBy(samples, ({ route }) => route)) {
      const progress = this.#progress.get(route.id)!
      const series = { history: yield* this.#historyOf(progress, fork, route, from), due }
      yield* series.history.prepare(fork, due)
      const mayWait = deferred?.mayDefer(route.id) === true && route.custody?.() !== undefined
      if (mayWait && (yield* hasAwaitedReceivers(this.#chain, series, progress.givenUp))) deferred.defer(route.id)
      else prepared.push(series)
    }
    return prepared
  })

  readonly #sample = Effect.fnUntraced(function* (
    this: Sampler,
    { batch, routing }: ReadBatch,
    after: Cursor,
    fork: Fork,
    deferred: BatchDeferrals | undefined,
  ) {
    const from = nextOf(after)
    const { answers } = this.#chain
    const begun = routing.states.filter((route) => deferred === undefined || !this.#beginsLater(route, from))
    const pasts = deferred ? yield* this.#planner!.plan(fork, yield* this.#withPast(begun, from), from) : []
    const states = begun.filter(({ id }) => !this.#isBeingPlanned(id))
    for (const { interest } of pasts) deferred!.defer(interest)
    // Deferred samples come before the interest's new ones.
    const beginning = new Map<StateRoute, History>()
    for (const route of states) {
      if (deferred?.isDeferred(route.id) === true) continue
      const progress = this.#progress.get(route.id)!
      const history = yield* this.#historyOf(progress, fork, route, from)
      if (progress.isPending && history.isEmpty && from !== this.#scan?.tested) beginning.set(route, history)
    }
    for (const one of yield* readBaselines(this.reader, fork, [...beginning.keys()], from))
      beginning.get(one.route)!.link([one], from)
    const plan = yield* batch.gap === undefined
      ? this.#plan(states, fork, from)
      : this.#planAcrossGap(states, fork, from)
    const read = yield* this.reader.read(fork, plan.wanted, deferred)
    // All that can fail comes before the first change, because the batch is then read again.
    const prepared = yield* this.#prepare(read, fork, from, deferred)
    const byRoute = new Map(prepared.map(({ due }) => [due[0]!.route, due]))
    const due = read.filter(({ route }) => byRoute.has(route))
    yield* this.queues.list(routing, fork, prepared)
    yield* findTrusted(this.#chain, fork, prepared)
    yield* followInternalTransfers(this.#chain, fork, routing.states, prepared)
    const unjudged = deferred ? this.#beginWith(pasts, deferred) : []
    const begins = new Map<string, number>()
    /** Notes a sample that puts a pending interest into effect. */
    const begin = (id: string, block: number) => {
      const progress = this.#progress.get(id)!
      if (progress.isPending) begins.set(id, block)
      progress.isPending = false
    }
    for (const { route, block } of plan.wanted) {
      if (byRoute.has(route)) continue
      const progress = this.#progress.get(route.id)!
      if (isAfter(sampleCursor(block), after)) {
        deferred?.samples.push({ interest: route.id, block })
        // The runtime ignores the late samples of a monitor that was not in effect.
        begin(route.id, block.number)
      } else {
        // An earlier run emitted this sample. The history lacks it, so the next one must look it up.
        progress.history = undefined
      }
    }
    const byInterest = routing.states.map(
      (route) =>
        this.#progress.get(route.id)!.history?.link(byRoute.get(route) ?? [], fork.end.number) ?? NOTHING_LINKED,
    )
    const unlisted = this.#scan === null ? [] : due.flatMap(unlistedOf)
    // State that was gone before a monitor was added is no loss.
    const isLoss = ({ interest, to }: Skipped) => {
      const { isPending, addedAt } = this.#progress.get(interest)!
      return !isPending || to > addedAt
    }
    const unread = due.flatMap((one) =>
      one.unread?.isGone && one.unread.network === undefined ? skippedOf(one).filter(isLoss) : skippedOf(one),
    )
    const skipped = [...plan.gone.filter(isLoss), ...plan.skipped, ...unread, ...unlisted].filter(
      ({ to }) => to >= from,
    )
    const caveats = new Map<string, string>()
    for (const [i, route] of routing.states.entries()) {
      const { tooEarly } = byInterest[i]!
      if (tooEarly !== undefined) caveats.set(route.id, tooEarlyText(tooEarly))
      const own = byRoute.get(route) ?? []
      yield* this.#warnIfTooEarly(route, own, tooEarly)
      const observed = byInterest[i]!.events[0]?.cursor.primary
      const first = own.find(({ isComplete, sample }) => isComplete || sample.block.number === observed)
      if (first !== undefined) begin(route.id, first.sample.block.number)
    }
    yield* answers.put(byInterest.flatMap(({ changed }) => changed.map(encodeSample)))
    yield* findDeployments(this.#chain, fork, due)
    yield* findAnnouncements(this.#chain, fork, due)
    yield* findCauses(
      this.#chain,
      fork,
      due.filter(({ sample }) => isAfter(sampleCursor(sample.block), after)),
    )
    const samples = byInterest.flatMap(({ events }) => events).filter(({ cursor }) => isAfter(cursor, after))
    // A late sample is accepted only with the hash of its block, and a range does not know all hashes.
    const hashes = new Map(batch.resume.map(({ primary, hash }) => [primary, hash]))
    for (const { block } of plan.wanted) if (block.number >= from) hashes.set(block.number, block.hash)
    return {
      ...batch,
      resume: Array.from(hashes, ([primary, hash]) => ({ primary, hash })).toSorted((a, b) => a.primary - b.primary),
      events: [...batch.events, ...samples].toSorted((a, b) => compareCursors(a.cursor, b.cursor)),
      skipped: [...(batch.skipped ?? []), ...unjudged, ...skipped],
      begins,
      caveats,
    } satisfies SourceBatch
  })

  /**
   * Plans the samples for a gap. Its last block is sampled whatever the intervals say, so that a change in the gap
   * shows at once.
   */
  readonly #planAcrossGap = Effect.fnUntraced(function* (
    this: Sampler,
    states: ReadonlyArray<StateRoute>,
    fork: Fork,
    from: number,
  ) {
    const { answers } = this.#chain
    const block = fork.end
    const prolonged: Array<Sample> = []
    // A deferred monitor loads its history later. By then the gap has pushed its samples out of the journal.
    for (const route of states.filter(({ id }) => this.#progress.get(id)!.history === undefined))
      prolonged.push(...(yield* History.load(answers, fork, route, from)).link([], block.number).changed)
    yield* answers.put([encodeGap(from, block), ...prolonged.map(encodeSample)])
    const wanted = states.map((route) => ({ route, block, members: route.membersAt(block.number) }))
    return { wanted: isBlock(block) ? wanted : [], skipped: [], gone: [] }
  })

  /** The samples that are due from `from` to the end of the fork, and the blocks that are skipped unread. */
  readonly #plan = Effect.fnUntraced(function* (
    this: Sampler,
    states: ReadonlyArray<StateRoute>,
    fork: Fork,
    from: number,
  ) {
    const to = fork.end.number
    const wanted: Array<Wanted> = []
    const skipped: Array<Skipped> = []
    const gone: Array<Skipped> = []
    // A live run is past all gaps, and a scan samples them too.
    const isRecheck = this.#scan === null && this.#report === undefined
    const gaps = isRecheck ? yield* gapsIn(this.#chain.answers, { from, to }) : []
    const isGone = to - from >= LONG_RANGE && (yield* this.reader.isGone(fork, from, states))
    for (const route of states) {
      const { id: interest, watched } = route
      if (isGone && watched.reads.some(isDirect)) {
        const count = yield* countSampled(fork, from, watched.every)
        if (count > 0) gone.push({ interest, from, to, count, reason: GONE })
        continue
      }
      const { headers, untimed } =
        from === this.#scan?.tested
          ? { headers: yield* testedBlocks(fork, watched), untimed: [] }
          : yield* sampledBlocks(fork, from, watched.every)
      for (const block of yield* sampledDespiteGaps(fork, gaps, headers))
        wanted.push({ route, block, members: route.membersAt(block.number) })
      for (const range of untimed)
        skipped.push({ interest, ...range, count: range.to - range.from + 1, reason: UNTIMED })
    }
    return { wanted, skipped, gone }
  })
}
