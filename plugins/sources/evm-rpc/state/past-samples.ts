/*
 * A new monitor of a watch judges the blocks since its address was added. This plans the samples that it would have taken
 * there. They are deferred, so they are read in the background, come before its live samples, and outlast a restart.
 */
import { Effect } from "effect"
import type { Answers, Skipped } from "../../../../core/plugin/index.ts"
import type { Chain } from "../reading/chain.ts"
import { isBlock } from "../reading/gaps.ts"
import type { StateRoute } from "../routing/state-route.ts"
import type { Interval } from "../selectors/state.ts"
import type { Header } from "../wire/header.ts"
import { withoutEarlierWatch } from "./earlier-watch.ts"
import { Fork } from "./fork.ts"
import { sampleKey } from "./sample.ts"
import { countSampled, sampledBlocks } from "./sampled-blocks.ts"

/** The most past samples of a monitor, whose live samples wait for them. A longer past is sampled more thinly. */
const MAX_SAMPLES = 120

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
  function* (chain: Chain, fork: Fork, since: number, last: number, every: Interval) {
    const [first, end] = yield* fork.headers([since, last])
    if (since === last) return { blocks: [first!].filter(isBlock), problem: null } satisfies Past
    const past = new Fork(chain, [first!, end!])
    const thinning = Math.max(1, Math.ceil((yield* countSampled(past, since + 1, every)) / MAX_SAMPLES))
    const { headers } = yield* sampledBlocks(past, since + 1, { ...every, length: every.length * thinning })
    const blocks = [first!, ...headers.filter(({ number }) => number < last), end!].filter(isBlock)
    return { blocks, problem: thinning > 1 ? THINNED : null } satisfies Past
  },
  // Blocks also look missing after a reorganisation. The batch must then be read again.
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

/** Plans the samples before the block `from` for routes that begin earlier. Routes that begin together share a plan. */
export const planPastSamples = Effect.fnUntraced(function* (
  chain: Chain,
  fork: Fork,
  beginnings: ReadonlyArray<Beginning>,
  from: number,
) {
  const planned: Array<PastSamples> = []
  const groups = Map.groupBy(beginnings, ({ since, route }) => `${since} ${JSON.stringify(route.watched.every)}`)
  for (const alike of groups.values()) {
    const [since, to] = [alike[0]!.since, from - 1]
    const { blocks, problem: reason } = yield* planPast(chain, fork, since, to, alike[0]!.route.watched.every)
    for (const interest of alike.map(({ route }) => route.id)) {
      const skipped = reason === null ? [] : [{ interest, from: since, to, count: from - since, reason }]
      planned.push({ interest, blocks, skipped })
    }
  }
  return planned
})
