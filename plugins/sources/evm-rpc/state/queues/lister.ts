/*
 * Gives the samples of queues their listings. Each listing continues the last one, and reads all logs since. So a sample
 * that is left without a listing loses nothing: it has no events, and the next one tells what has happened.
 */
import { Effect, Result } from "effect"
import { backoffSchedule, type Finding, formatCount, type SourceRun } from "../../../../../core/plugin/index.ts"
import type { Chain } from "../../reading/chain.ts"
import type { Routing } from "../../routing/routing.ts"
import type { StateRoute } from "../../routing/state-route.ts"
import { entriesOf } from "../../waiting/entries.ts"
import { guardedBy } from "../../waiting/judge.ts"
import { decodeListing, encodeListing, listCalls, type Listing } from "../../waiting/listing.ts"
import { StateGone } from "../../waiting/logged-queue.ts"
import { isGivenUp, type Search } from "../../waiting/logs.ts"
import type { QueueBlock } from "../../waiting/waiting-call.ts"
import type { Series } from "../causes/trusted.ts"
import type { Fork } from "../fork.ts"
import { encodeSample } from "../sample.ts"
import { toldAsProposals } from "./proposals.ts"

/** Of the samples of a batch that catches up, only about this many are listed, and the last. */
const LISTINGS_PER_BATCH = 4

/** A queue that has not been listed for this long gives its monitor an error. Until then it is a warning. */
const BLIND_AFTER_SECONDS = 300

const RETRIES = { times: 2, schedule: backoffSchedule(200, Infinity) }

const searchText = (search: Search): string =>
  `calls that were scheduled up to block ${formatCount(search.to)} and still wait are not known` +
  (isGivenUp(search)
    ? ", because the nodes serve too few old logs at once; look at those yourself"
    : " yet, because the search of these blocks goes on")

/** How long a search that was given up stays a warning. Most of the calls that it has missed have ended by then. */
const GIVEN_UP_SECONDS = 14 * 86_400

/** Lists the queues of a run, scan or recheck. */
export class QueueLister {
  readonly #chain: Chain
  readonly #report: SourceRun<unknown>["report"]

  /** @param report shows a problem on a monitor; only a live run has it */
  constructor(chain: Chain, report: SourceRun<unknown>["report"]) {
    this.#chain = chain
    this.#report = report
  }

  /** Lists and stores the samples of those series that are of queues. It must run before they are linked. */
  list(routing: Routing, fork: Fork, all: ReadonlyArray<Series>) {
    const ofQueues = all.filter(({ due }) => due[0]?.route.watched.queue != null)
    return Effect.forEach(ofQueues, (series) => this.#listSeries(routing, fork, series), {
      concurrency: 4,
      discard: true,
    })
  }

  readonly #listSeries = Effect.fnUntraced(function* (
    this: QueueLister,
    routing: Routing,
    fork: Fork,
    { history, due }: Series,
  ) {
    const { route } = due[0]!
    const queue = route.watched.queue!
    const stride = Math.ceil(due.length / LISTINGS_PER_BATCH)
    let last = decodeListing(queue, history.last?.listing)
    for (const [i, one] of due.entries()) {
      const { sample } = one
      const after = last?.block.hash ?? null
      const stored = decodeListing(queue, sample.listing)
      // A listing that continues another one was stored by a run that did not live to emit it.
      let listing = stored?.after === after ? stored : null
      if (listing === null && (i % stride === 0 || i === due.length - 1)) {
        const result = yield* Effect.result(this.#next(routing, route, sample.block, last))
        if (Result.isSuccess(result)) listing = result.success
        else {
          const { failure } = result
          if (failure._tag !== "RpcFailure") return yield* failure
          // The blocks are read again after an outage or a reorganisation.
          yield* fork.verify
          const problem = `the calls that wait could not be listed (${failure.reason})`
          const isBrief = (sample.block.timestamp ?? 0) - (last?.block.timestamp ?? Infinity) < BLIND_AFTER_SECONDS
          if (this.#report === undefined && i === due.length - 1) one.problem = problem
          if (!(failure instanceof StateGone))
            yield* this.#show(
              routing,
              route,
              "each",
              `${problem}; they are told as soon as a node answers`,
              isBrief ? "warning" : "error",
            )
          if (last === null) listing = { block: sample.block, after, entries: null, search: null }
        }
        if (listing !== null) {
          sample.listing = encodeListing(queue, listing)
          yield* this.#chain.answers.put([encodeSample(sample)])
        }
      }
      if (listing === null) sample.listing = undefined
      last = listing ?? last
    }
  })

  readonly #next = Effect.fnUntraced(function* (
    this: QueueLister,
    routing: Routing,
    route: StateRoute,
    block: QueueBlock,
    last: Listing | null,
  ) {
    const chain = this.#chain
    const earlier = last?.entries ?? []
    const warn = (problem: string | null) => this.#show(routing, route, "each.queue", problem)
    const read = Effect.gen({ self: this }, function* () {
      const listed = yield* listCalls(chain, route.watched.queue!, block, last, {
        isLive: this.#report !== undefined,
        warn,
      })
      return {
        ...listed,
        toldElsewhere: yield* toldAsProposals(chain, route, routing.states, block, listed.calls, earlier),
      }
    })
    const { calls, search, toldElsewhere } = yield* Effect.retry(read, {
      ...RETRIES,
      while: (failure) => failure._tag === "RpcFailure" && !(failure instanceof StateGone),
    })
    const entries = yield* entriesOf(chain, block, () => guardedBy(routing, route.id), {
      calls,
      toldElsewhere,
      earlier,
    })
    const open = search !== null && (block.timestamp ?? 0) - search.beganAt < GIVEN_UP_SECONDS ? search : null
    yield* this.#show(routing, route, "each", null)
    yield* this.#show(routing, route, "each.address", open && searchText(open))
    return { block, after: last?.block.hash ?? null, entries, search: open } satisfies Listing
  })

  #show(
    { interests }: Routing,
    { id }: StateRoute,
    subject: string,
    problem: string | null,
    level: Finding["level"] = "warning",
  ) {
    const interest = interests.get(id)
    return (interest && this.#report?.({ interest, subject, level, problem })) ?? Effect.void
  }
}
