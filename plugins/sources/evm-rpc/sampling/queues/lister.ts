/*
 * Gives the samples of queues their listings. Each listing continues the last one, and reads or searches all logs since. So a
 * sample that is left without a listing loses nothing: it has no events, and later ones tell what has happened.
 */
import { Clock, Effect, Result } from "effect"
import { backoffSchedule, type Finding, type SourceRun, type StoredAnswer } from "../../../../../core/plugin/index.ts"
import { NEAR_BLOCKS } from "../../config.ts"
import type { Chain } from "../../reading/chain.ts"
import type { Routing } from "../../routing/routing.ts"
import type { StateRoute } from "../../routing/state-route.ts"
import { entriesOf } from "../../queues/entries.ts"
import { guardedBy } from "../../queues/judge.ts"
import type { Listing } from "../../queues/listing.ts"
import { requireState, StateGone } from "../../queues/logged-queue.ts"
import { withApprovals } from "../../queues/safe/approvals.ts"
import { searchText } from "../../queues/search.ts"
import { isTimelock } from "../../queues/stages.ts"
import type { QueueBlock } from "../../queues/waiting-call.ts"
import type { Series } from "../causes/trusted.ts"
import type { Fork } from "../fork.ts"
import type { History } from "../history.ts"
import { decodeListing, encodeListing } from "../notes.ts"
import { decodeSample, encodeSample, sampleKey } from "../sample.ts"
import { listStories, toldAsProposals } from "./stories.ts"
import { surplusProposals, surplusTexts } from "./strangers.ts"
import type { WatchQueues } from "./watch-queues.ts"

/** Of the samples of a batch that catches up, only about this many are listed, and the last. */
const LISTINGS_PER_BATCH = 4

/** A queue that has not been listed for this long gives its monitor an error. Until then it is a warning. */
const BLIND_AFTER_SECONDS = 300

const RETRIES = { times: 2, schedule: backoffSchedule(200, Infinity) }

/** A sample is outdated if it is this much older than the head, and more than `NEAR_BLOCKS` are still to be read after it. */
const OUTDATED_SECONDS = 120

/** While a network catches up, a queue is listed only this often. So one that never catches up is not blind. */
const CATCHING_UP_MS = 60_000

/** The block up to which a running network has to read, and the time of the head. */
export interface CatchUpTarget {
  /** The newest block that has enough confirmations. */
  readonly number: number
  /** The time of the head, in seconds since 1970. */
  readonly headTime: number | null
}

/** Lists the queues of a run, scan or recheck. */
export class QueueLister {
  readonly #chain: Chain
  readonly #report: SourceRun<unknown>["report"]
  #target: CatchUpTarget | null = null
  /** For each queue whose samples are outdated, when the next one is listed. */
  readonly #restsUntil = new WeakMap<History, number>()
  /** For each queue whose last listing found the state gone, since when that has been so. */
  readonly #goneSince = new WeakMap<History, number>()

  /** @param report shows a problem on a monitor; only a live run has it */
  constructor(chain: Chain, report: SourceRun<unknown>["report"]) {
    this.#chain = chain
    this.#report = report
  }

  /** Notes how far the network is to read. The judging of outdated samples would only hold it up. */
  noteTarget(target: CatchUpTarget): void {
    this.#target = target
  }

  /** Lists and stores the samples of those series that are of queues. It must run before they are linked. */
  list(routing: Routing, fork: Fork, all: ReadonlyArray<Series>) {
    const ofQueues = all.filter(({ due }) => due[0]?.route.watched.queue != null)
    const { timelocks = [], others = [] } = Object.groupBy(ofQueues, ({ due }) =>
      isTimelock(due[0]!.route.watched.queue!) ? "timelocks" : "others",
    )
    const listAll = (some: ReadonlyArray<Series>) =>
      Effect.forEach(some, (series) => this.#listSeries(routing, fork, series, ofQueues), {
        concurrency: 4,
        discard: true,
      })
    // A timelock's monitor must know which of its calls the others tell.
    return Effect.andThen(listAll(others), listAll(timelocks))
  }

  /** Returns what the queues of a monitor's watch know at a block. `batch` has the samples that are being listed. */
  #queuesBeside(route: StateRoute, { states }: Routing, block: QueueBlock, batch: ReadonlyArray<Series>): WatchQueues {
    const chain = this.#chain
    const watch = route.custody?.()?.watch
    const isBeside = ({ watched, custody }: StateRoute) => watched.queue != null && custody?.()?.watch === watch
    const listingOf = Effect.fnUntraced(function* ({ id, watched }: StateRoute) {
      const series = batch.find(({ due }) => due[0]!.route.id === id)
      const inBatch = [series?.history.last, ...(series?.due.map(({ sample }) => sample) ?? [])].findLast(
        (sample) => sample?.listing !== undefined && sample.block.number <= block.number,
      )
      if (inBatch != null) return decodeListing(watched.queue!, inBatch.listing)
      const isOnFork = ({ primary, hash }: StoredAnswer) => primary < block.number || hash === block.hash
      const listed = (rows: ReadonlyArray<StoredAnswer>) =>
        rows.filter(isOnFork).flatMap((row) => decodeListing(watched.queue!, decodeSample(row).listing) ?? [])
      // The sample of this block may be stored before it is listed.
      const [newest] = listed(yield* chain.answers.before(sampleKey(id), block.number + 1))
      return newest ?? listed(yield* chain.answers.before(sampleKey(id), block.number))[0] ?? null
    })
    return { chain, block, routes: watch === undefined ? [] : states.filter(isBeside), listingOf }
  }

  readonly #listSeries = Effect.fnUntraced(function* (
    this: QueueLister,
    routing: Routing,
    fork: Fork,
    { history, due }: Series,
    batch: ReadonlyArray<Series>,
  ) {
    const queue = due[0]!.route.watched.queue!
    const stride = Math.ceil(due.length / LISTINGS_PER_BATCH)
    let last = decodeListing(queue, history.last?.listing)
    for (const [i, one] of due.entries()) {
      const { route, sample } = one
      const { block } = sample
      const after = last?.block.hash ?? null
      const stored = decodeListing(queue, sample.listing)
      // A listing that continues another one was stored by a run that did not live to emit it.
      let listing = stored?.after === after ? stored : null
      if (listing === null && (i % stride === 0 || i === due.length - 1)) {
        if (yield* this.#isWorthListing(history, block)) {
          const queues = this.#queuesBeside(route, routing, block, batch)
          const result = yield* Effect.result(this.#next(routing, route, queues, last, this.#goneSince.has(history)))
          this.#restsUntil.delete(history)
          if (Result.isSuccess(result)) {
            listing = result.success
            this.#goneSince.delete(history)
          } else {
            const { failure } = result
            if (failure._tag !== "RpcFailure") return yield* failure
            // The blocks are read again after an outage or a reorg.
            yield* fork.verify
            const problem = `the calls that wait could not be listed (${failure.reason})`
            if (this.#report === undefined && i === due.length - 1) one.problem = problem
            const isGone = failure instanceof StateGone
            const seconds = isGone
              ? yield* this.#secondsGone(history)
              : (block.timestamp ?? 0) - (last?.block.timestamp ?? Infinity)
            const remedy = isGone
              ? "if this lasts, add an archive node to urls"
              : "they are told as soon as a node answers"
            const level = seconds < BLIND_AFTER_SECONDS ? "warning" : "error"
            // A network that catches up may still come to blocks whose state the nodes have.
            if (!isGone || !this.#isOutdated(block))
              yield* this.#show(routing, route, "each", `${problem}; ${remedy}`, level)
          }
        }
        if (last === null) listing ??= { block, after, entries: null, searches: [] }
        if (listing !== null) {
          sample.listing = encodeListing(queue, listing)
          yield* this.#chain.answers.put([encodeSample(sample)])
        }
      }
      if (listing === null) sample.listing = undefined
      last = listing ?? last
    }
  })

  #isOutdated({ number, timestamp }: QueueBlock): boolean {
    if (this.#target === null || this.#target.number - number <= NEAR_BLOCKS) return false
    return (this.#target.headTime ?? Infinity) - (timestamp ?? 0) > OUTDATED_SECONDS
  }

  #isWorthListing(history: History, block: QueueBlock): Effect.Effect<boolean> {
    return Effect.map(Clock.currentTimeMillis, (now) => {
      if (!this.#isOutdated(block)) return true
      return now >= this.#restsUntil.getOrInsert(history, now + CATCHING_UP_MS)
    })
  }

  /** Notes that the state of a queue's sample is gone, and returns for how long that has been so. */
  #secondsGone(history: History): Effect.Effect<number> {
    return Effect.map(Clock.currentTimeMillis, (now) => {
      return (now - this.#goneSince.getOrInsert(history, now)) / 1000
    })
  }

  /**
   * Reads and judges the calls that wait in a queue at a block, and returns the listing that follows `last`.
   * @param mayLackState whether to make sure that the nodes have the state of the block before any logs are read
   */
  readonly #next = Effect.fnUntraced(function* (
    this: QueueLister,
    routing: Routing,
    route: StateRoute,
    queues: WatchQueues,
    last: Listing | null,
    mayLackState: boolean,
  ) {
    const { chain, block } = queues
    const queue = route.watched.queue!
    if (mayLackState) yield* requireState(chain, block)
    const earlier = last?.entries ?? []
    const warn = (problem: string | null) => this.#show(routing, route, "each.queue", problem)
    const read = Effect.gen({ self: this }, function* () {
      const listed = yield* listStories(queues, route, last, {
        isLive: this.#report !== undefined,
        warn,
      })
      return {
        ...listed,
        toldElsewhere: yield* toldAsProposals(queues, route, listed.calls, last),
      }
    })
    const { calls, searches, toldElsewhere } = yield* Effect.retry(read, {
      ...RETRIES,
      while: (failure) => failure._tag === "RpcFailure" && !(failure instanceof StateGone),
    })
    const surplus = queue.name === "governor" ? surplusProposals(calls, earlier) : []
    const untold = new Set(surplus.map(({ id }) => id))
    const entries = yield* entriesOf(chain, block, () => guardedBy(routing, route.id), {
      address: queue.address,
      calls,
      untold,
      toldElsewhere,
      earlier,
    })
    const unknown = [...searches.map(searchText), ...surplusTexts(surplus)]
    yield* this.#show(routing, route, "each", null)
    yield* this.#show(routing, route, "each.address", unknown.length === 0 ? null : unknown.join("; "))
    const monitorOf = (safe: string) =>
      routing.states.find(({ watched }) => watched.queue?.name === "safe" && watched.queue.address === safe) ?? route
    const completed = yield* withApprovals(chain, block, (safe) => guardedBy(routing, monitorOf(safe).id), entries)
    return { block, after: last?.block.hash ?? null, entries: completed, searches } satisfies Listing
  })

  #show(
    { interests }: Routing,
    { id, watched }: StateRoute,
    subject: string,
    problem: string | null,
    level: Finding["level"] = "warning",
  ) {
    const interest = interests.get(id)
    const isOfService = subject === "each.queue" && watched.queue?.name === "safe"
    return (interest && this.#report?.({ interest, subject, level, problem, isOfService })) ?? Effect.void
  }
}
