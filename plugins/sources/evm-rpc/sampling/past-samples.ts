/*
 * A new monitor of a watch judges the blocks since its address was added. This plans the samples that it would have taken
 * there. They are deferred, so they are read in the background, come before its live samples, and outlast a restart.
 */
import { Deferred, Effect } from "effect"
import type { Answers, Skipped, SourceRefused } from "../../../../core/plugin/index.ts"
import type { BackgroundReads } from "../reading/background-reads.ts"
import type { Chain } from "../reading/chain.ts"
import { isBlock } from "../reading/gaps.ts"
import type { StateRoute } from "../routing/state-route.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { Interval } from "../selectors/state.ts"
import type { Header } from "../wire/header.ts"
import { withoutEarlierWatch } from "./earlier-watch.ts"
import { Fork } from "./fork.ts"
import { sampleKey } from "./sample.ts"
import { countSampled, sampledBlocks } from "./sampled-blocks.ts"

/** The most past samples of a monitor, whose live samples wait for them. A longer past is sampled more thinly. */
const MAX_SAMPLES = 120

/** The most samples for the blocks that a network passed during a search. They are few, because it waits for them. */
const MAX_ADDED_SAMPLES = 16

/** How long a network waits for a new plan before it goes on without that plan's monitors. */
const HOLD_MS = 3000

const THINNED = "they were too many to sample in full, so a change that was soon undone may be missed"
const UNSERVED = "no node serves these blocks"

interface Past {
  /** The blocks to sample, oldest first. */
  readonly blocks: ReadonlyArray<Header>
  /** Why these samples do not show all that live ones would have; null if they do. */
  readonly problem: string | null
}

/** Plans the block `since`, the regular samples after it, and the block `last`, so that a change shows at once. */
const planPast = Effect.fnUntraced(
  function* (chain: Chain, fork: Fork, since: number, last: number, every: Interval, most: number) {
    const [first, end] = yield* fork.headers([since, last])
    if (since === last) return { blocks: [first!].filter(isBlock), problem: null } satisfies Past
    const past = new Fork(chain, [first!, end!])
    const thinning = Math.max(1, Math.ceil((yield* countSampled(past, since + 1, every)) / most))
    const { headers } = yield* sampledBlocks(past, since + 1, { ...every, length: every.length * thinning })
    const blocks = [first!, ...headers.filter(({ number }) => number < last), end!].filter(isBlock)
    return { blocks, problem: thinning > 1 ? THINNED : null } satisfies Past
  },
  // Blocks also look missing after a reorg. The batch must then be read again.
  (planning, _, fork) =>
    Effect.catchTag(planning, "RpcFailure", (failure) =>
      failure.kind === "missing"
        ? Effect.as(fork.verify, { blocks: [], problem: UNSERVED } as Past)
        : Effect.fail(failure),
    ),
)

/** The past samples of one route, and the blocks that they leave unjudged. */
export interface PastSamples {
  readonly interest: string
  readonly blocks: ReadonlyArray<Header>
  readonly skipped: ReadonlyArray<Skipped>
}

/** A route, with the block of its first past sample. */
export interface Beginning {
  readonly route: StateRoute
  readonly since: number
  /** Whether its monitor was replaced. Its stored samples would be pruned if the network went on without it. */
  readonly isReplaced: boolean
}

/**
 * Returns the block at which a replaced monitor begins: that of its last sample up to `since`, or else `since`. Its next
 * sample has stored its internal transfers against that one. From a new sample between the two, they would look like losses.
 */
export const lastSampledUpTo = Effect.fnUntraced(function* (
  stored: Answers,
  route: StateRoute,
  since: number,
  from: number,
) {
  const answers = yield* withoutEarlierWatch(stored, route, from)
  const [last] = yield* answers.before(sampleKey(route.id), since + 1)
  return last?.primary ?? since
})

/** A plan of past samples that is made in the background. */
interface Search {
  /** The newest block of the fork that is searched. If a later fork lacks it, the plan may hold replaced blocks. */
  readonly end: Header
  /** The last block of the plan. */
  readonly last: number
  readonly result: Deferred.Deferred<Past, RpcFailure | SourceRefused>
}

/** Returns the key of a plan. Routes that begin at the same block and have the same interval share one. */
const keyOf = ({ since, route }: Beginning): string => `${since} ${JSON.stringify(route.watched.every)}`

/**
 * Plans the past samples of a run's new monitors. It takes several calls to find each sample's block, which can add up to
 * minutes under a rate limit. So a slow plan is finished in the background, and only its own monitors wait for it.
 */
export class PastPlanner {
  readonly #chain: Chain
  readonly #background: BackgroundReads
  readonly #searches = new Map<string, Search>()
  /** The interests whose plans were not ready at the last call of `plan`. */
  waiting: ReadonlySet<string> = new Set()

  constructor(chain: Chain, background: BackgroundReads) {
    this.#chain = chain
    this.#background = background
  }

  /** Returns the samples before the block `from` for routes that begin earlier, as far as their plans are ready. */
  readonly plan = Effect.fnUntraced(function* (
    this: PastPlanner,
    fork: Fork,
    beginnings: ReadonlyArray<Beginning>,
    from: number,
  ) {
    const to = from - 1
    const groups = Map.groupBy(beginnings, keyOf)
    for (const key of this.#searches.keys()) if (!groups.has(key)) this.#searches.delete(key)
    const fresh = [...groups].filter(([key]) => !this.#searches.has(key))
    const started = yield* Effect.forEach(fresh, ([key, [first]]) => this.#start(key, first!, fork, to))
    if (started.length > 0) yield* Effect.timeoutOption(Effect.all(started), HOLD_MS)

    const planned: Array<PastSamples> = []
    const waiting = new Set<string>()
    for (const [key, alike] of groups) {
      const { since, route } = alike[0]!
      const isReady = Deferred.isDoneUnsafe(this.#searches.get(key)!.result)
      const past = isReady || alike.some((one) => one.isReplaced) ? yield* this.#completed(key, route, fork, to) : null
      for (const interest of alike.map((one) => one.route.id)) {
        if (past === null) waiting.add(interest)
        else {
          const reason = past.problem
          const skipped = reason === null ? [] : [{ interest, from: since, to, count: from - since, reason }]
          planned.push({ interest, blocks: past.blocks, skipped })
        }
      }
    }
    this.waiting = waiting
    return planned
  })

  /** Starts a search, and returns the wait for its end. */
  #start(key: string, { since, route }: Beginning, fork: Fork, last: number) {
    const result = Deferred.makeUnsafe<Past, RpcFailure | SourceRefused>()
    this.#searches.set(key, { end: fork.end, last, result })
    const search = Deferred.into(planPast(this.#chain, fork, since, last, route.watched.every, MAX_SAMPLES), result)
    return Effect.as(this.#background.fork(Effect.asVoid(search)), Effect.ignore(Deferred.await(result)))
  }

  /**
   * Waits for the result of a search, and adds the samples of the blocks that the network has passed since it began.
   * Returns null if the search has to begin again because its blocks were replaced.
   */
  readonly #completed = Effect.fnUntraced(function* (
    this: PastPlanner,
    key: string,
    route: StateRoute,
    fork: Fork,
    to: number,
  ) {
    const { end, last, result } = this.#searches.get(key)!
    const forget = Effect.sync(() => this.#searches.delete(key))
    const past = yield* Effect.tapError(Deferred.await(result), () => forget)
    if ((yield* fork.earlier(end.number))?.hash !== end.hash) return yield* Effect.as(forget, null)
    if (last === to || past.blocks.length === 0) return past
    const rest = yield* planPast(this.#chain, fork, last, to, route.watched.every, MAX_ADDED_SAMPLES)
    const blocks = [...past.blocks, ...rest.blocks.filter(({ number }) => number > last)]
    return { blocks, problem: past.problem ?? rest.problem } satisfies Past
  })
}
