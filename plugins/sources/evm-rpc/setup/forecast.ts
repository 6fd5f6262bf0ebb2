import { Effect } from "effect"
import type { Forecast, Interest } from "../../../../core/plugin/index.ts"
import { measureBlockMs } from "../../../shared/block-pace.ts"
import { LOCAL_CHAINS } from "../chains/table.ts"
import { type Config, NEAR_BLOCKS } from "../config.ts"
import { readConfirmedHead } from "../following/head/confirmations.ts"
import { fetchLatestHeader } from "../reading/block-reads.ts"
import { readBlockTime } from "../reading/block-times.ts"
import type { Chain } from "../reading/chain.ts"
import { logsNearHead, rangeLimitOf } from "../reading/logs/head-ranges.ts"
import { NEWEST_BLOCKS } from "../reading/logs/near-head.ts"
import { refusesAny } from "../reading/logs/refused.ts"
import { learnedOf, type Traits } from "../reading/state/learned.ts"
import { readOnNode } from "../reading/state/node-reader.ts"
import { divide, isSlot } from "../reading/state/shared-call.ts"
import { isTrusted } from "../reading/trusted-range.ts"
import { Factories } from "../routing/factories.ts"
import { Routing, trustsLogs } from "../routing/routing.ts"
import type { StateRoute } from "../routing/state-route.ts"
import { isDirect, type StateRequest } from "../selectors/reads/request.ts"
import type { Selector } from "../selectors/selector.ts"

const DAY = 86_400_000
/** The block time that is assumed for a chain that is too young to measure. */
const USUAL_BLOCK_MS = 12_000
/** The time between two reads of a fast chain. Blocks that come faster are read in groups. */
const GROUP_MS = 600
/** The polls per block that are assumed to come too early without announcements. */
const POLLS_PER_BLOCK = 2
const MAX_INTERVALS_BETWEEN_POLLS = 30
/** The calls for the headers that find a sampled block in a range. */
const SEARCH_CALLS = 5
/** The calls for one sample of a queue in which nothing waits: its logs, and the headers that prove their fork. */
const QUEUE_CALLS = 5
const TRIAL_MS = 3000

const requestsOf = (routes: ReadonlyArray<StateRoute>): ReadonlyArray<StateRequest> => {
  const all = routes.flatMap((route) => route.watched.rows.map((row) => route.requestsOf(row))).flat()
  const direct = all.filter((one) => typeof one !== "string").filter(isDirect)
  return [...new Map(direct.map((one) => [one.key, one])).values()]
}

/**
 * Estimates the calls that one sample of these monitors costs. Reads that share no call go between two calls that prove
 * their block. Members that are not known yet take one.
 */
const callsPerSample = (routes: ReadonlyArray<StateRoute>, traits: Traits): number => {
  const { groups, singles } = divide(requestsOf(routes), traits)
  const queues = routes.filter(({ watched }) => watched.queue !== null).length
  return Math.max(1, groups.length + (singles.length === 0 ? 0 : singles.length + 2) + queues * QUEUE_CALLS)
}

/** Reads some logs and a slot, so that the preferred node shows the limits which raise the cost. */
const tryNode = Effect.fnUntraced(function* ({ nodes }: Chain, { logs, states }: Routing, blocks: number) {
  const node = yield* nodes.preferred
  const trial = Effect.flatMap(fetchLatestHeader(node), (latest) =>
    Effect.all(
      [
        logs.filters.length === 0
          ? Effect.void
          : Effect.ignore(
              logsNearHead(node, Math.max(0, latest.number - blocks + 1), latest.number, latest, logs.filters),
            ),
        readOnNode(node, latest, requestsOf(states).filter(isSlot).slice(0, 1)),
      ],
      { concurrency: 2 },
    ),
  )
  yield* Effect.ignore(Effect.timeout(trial, TRIAL_MS))
  return node
})

/**
 * Estimates the calls per day that a network will make for these interests. It leaves out what depends on the matches,
 * such as their receipts.
 */
export const forecast = Effect.fnUntraced(function* (
  chain: Chain,
  config: Config,
  interests: ReadonlyArray<Interest<Selector>>,
) {
  const { confirmations, poll_interval_ms: interval } = config
  const { latest, confirmed } = yield* readConfirmedHead(chain, confirmations)
  const blockMs = (yield* measureBlockMs((number) => readBlockTime(chain, number), 0, latest)) ?? USUAL_BLOCK_MS
  const blocks = DAY / blockMs
  const isAnnounced = config.ws_url !== undefined
  const keepsInterval = interval > 1000 && (!isAnnounced || config.trust_logs === true)
  const reads = DAY / Math.max(blockMs, keepsInterval ? interval : Math.min(interval, GROUP_MS))
  const early = isAnnounced ? 0 : Math.min(POLLS_PER_BLOCK * blocks, DAY / interval)
  const polls = Math.max(reads, early, DAY / (MAX_INTERVALS_BETWEEN_POLLS * interval))
  const perRead = blocks / reads
  const routing = Routing.of({ version: 0, interests }, new Factories())
  const { filters } = routing.logs
  const node = yield* tryNode(chain, routing, Math.min(Math.ceil(perRead), NEAR_BLOCKS))

  const trusts = isTrusted(config, routing, perRead)
  // Polls at the chain's own pace bring the logs too, and so prove them.
  const proofs = !keepsInterval ? 0 : trustsLogs(config, routing) ? Math.min(reads, blocks - reads) : reads
  // A trusted read takes its newest blocks in one call without a filter, or else with their headers.
  const newest = trusts && filters.length > 0 ? Math.min(blocks, reads * NEWEST_BLOCKS) : 0
  const isFilterNeeded = node.logs.needsFilter(node.head + 1) || refusesAny(node, filters)
  // A poll brings the last header of each read. A request for older logs asks for it again, and a trusted one for its first.
  const olderReads = newest < blocks ? reads : 0
  const headers = trusts ? reads + olderReads + (isFilterNeeded ? newest : 0) : blocks - reads + proofs
  const ranges = Math.max(olderReads, (blocks - newest) / rangeLimitOf(node, filters).usual)
  const logCalls = ranges * filters.length + (newest > 0 ? reads : 0)
  const perBlock = [routing.need === "transactions", routing.traces !== null].filter(Boolean).length
  let selectorCalls = (refusesAny(node, filters) ? blocks : logCalls) + blocks * perBlock
  const bySamples = Map.groupBy(routing.states, ({ watched: { every } }) =>
    every.unit === "blocks" ? blocks / every.length : Math.min(blocks, DAY / (every.length * 1000)),
  )
  const { traits } = yield* learnedOf(node)
  for (const [samples, routes] of bySamples)
    selectorCalls += samples * (callsPerSample(routes, traits) + (trusts ? SEARCH_CALLS : 0))
  const isAudited = config.audit === undefined ? routing.hasPayments : config.audit === "receipts"
  return {
    followingCalls: polls * (typeof confirmations === "number" ? 1 : 2) + headers + (isAudited ? blocks : 0),
    selectorCalls,
    delayMs: (typeof confirmations === "number" ? confirmations : latest - confirmed) * blockMs,
    isUnconfirmed: confirmations === 0 && !LOCAL_CHAINS.has(config.chain_id),
  } satisfies Forecast
})
