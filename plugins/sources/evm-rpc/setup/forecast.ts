/*
 * Providers charge by the call, so a user should learn what monitors will cost before adding them. This estimates a
 * network's calls in one day. It leaves out what depends on the matches, such as their receipts.
 *
 * 1. `forecast` measures the block time. From that and the config, `paceOf` counts a day's blocks, the polls for the
 *    head, and the reads. A read is a poll that finds new blocks, and fetches what the monitors need from them.
 * 2. `tryNode` makes one read, so that the node shows the limits which raise the cost.
 * 3. `headerCalls` counts the headers that polls do not bring. With the polls and the audit, they are what it costs to
 *    follow the chain.
 * 4. `logCalls`, `blockCalls` and `sampleCalls` count what the selectors add.
 *
 * For example, Ethereum has 7,200 blocks a day. With `poll_interval_ms: 60000` there are 1,440 polls, and each is a read
 * of 5 blocks. The poll brings one header, the other 4 take a call each, and one more call proves the read's fork. So
 * following takes 1,440 × 6 = 8,640 calls. One filter of logs adds 1,440, and an hourly sample of one call adds 24.
 */
import { Effect } from "effect"
import type { Forecast, Interest } from "../../../../core/plugin/index.ts"
import { measureBlockMs } from "../../../shared/block-pace.ts"
import { LOCAL_CHAINS } from "../chains/table.ts"
import { type Config, NEAR_BLOCKS } from "../config.ts"
import { readConfirmedHead } from "../following/head/confirmations.ts"
import { DEFAULT_POLL_MS, LONGEST, SPACING_MS } from "../following/head/poll-schedule.ts"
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
import type { RpcNode } from "../rpc/nodes.ts"
import { isDirect, type StateRequest } from "../selectors/reads/request.ts"
import type { Selector } from "../selectors/selector.ts"

const DAY_MS = 86_400_000
/** The block time that is assumed for a chain that is too young to measure. */
const USUAL_BLOCK_MS = 12_000
/** The polls that it takes to find a block, unless a WebSocket announces it. */
const POLLS_PER_BLOCK = 2
/** The calls for the headers that find a sampled block in a trusted range. */
const SEARCH_CALLS = 5
/** The calls for one sample of a queue in which nothing waits: its logs, and the headers that prove their fork. */
const QUEUE_CALLS = 5
/** The calls before and after the state requests that share no call, which prove their block. */
const BLOCK_PROOF_CALLS = 2
const TRIAL_MS = 3000

/** How often things happen in one day. */
interface Pace {
  readonly blocks: number
  readonly polls: number
  /** The polls that find new blocks. */
  readonly reads: number
  /** Whether polls keep to `poll_interval_ms`, instead of coming when a block is due. */
  readonly keepsInterval: boolean
}

const paceOf = ({ poll_interval_ms: pollMs, ws_url, trust_logs }: Config, blockMs: number): Pace => {
  const hasSocket = ws_url !== undefined
  const keepsInterval = pollMs > DEFAULT_POLL_MS && (!hasSocket || trust_logs === true)
  const leastMsBetweenReads = keepsInterval ? pollMs : Math.min(pollMs, SPACING_MS)
  const blocks = DAY_MS / blockMs
  const reads = DAY_MS / Math.max(blockMs, leastMsBetweenReads)
  const pollsToFindBlocks = hasSocket ? 0 : Math.min(POLLS_PER_BLOCK * blocks, DAY_MS / pollMs)
  const pollsAtLongestWait = DAY_MS / (LONGEST * pollMs)
  return { blocks, polls: Math.max(reads, pollsToFindBlocks, pollsAtLongestWait), reads, keepsInterval }
}

/** How a day's blocks are read. */
interface Plan extends Pace {
  readonly routing: Routing
  readonly node: RpcNode
  /** Whether `trust_logs` lets a read skip the headers between its first and its last block. */
  readonly skipsHeaders: boolean
  /** The blocks at the end of such reads. One call without a filter gets their logs, which shows that the node has them. */
  readonly newestBlocks: number
  /** The reads that have other blocks too, and ask for their logs with each filter. */
  readonly filteredReads: number
}

const planOf = (config: Config, pace: Pace, routing: Routing, node: RpcNode): Plan => {
  const { blocks, reads } = pace
  const skipsHeaders = isTrusted(config, routing, blocks / reads)
  const newestBlocks = skipsHeaders && routing.logs.filters.length > 0 ? Math.min(blocks, reads * NEWEST_BLOCKS) : 0
  return { ...pace, routing, node, skipsHeaders, newestBlocks, filteredReads: newestBlocks < blocks ? reads : 0 }
}

/** The calls for headers. The last header of each read comes with its poll, and is not counted. */
const headerCalls = (config: Config, plan: Plan): number => {
  const { blocks, reads, routing, node } = plan
  if (plan.skipsHeaders) {
    const needsFilter = node.logs.needsFilter(node.head + 1) || refusesAny(node, routing.logs.filters)
    // Each read asks for its first header, and a filtered one for its last again. If the node needs a filter, the
    // newest blocks are read with their headers.
    return reads + plan.filteredReads + (needsFilter ? plan.newestBlocks : 0)
  }
  const earlierHeaders = blocks - reads
  // A poll that comes when a block is due brings the logs too, and so proves their fork.
  if (!plan.keepsInterval) return earlierHeaders
  // Otherwise that takes a call for each read. With `trust_logs`, a read of a single block goes without it.
  const forkProofs = trustsLogs(config, routing) ? Math.min(reads, earlierHeaders) : reads
  return earlierHeaders + forkProofs
}

const logCalls = ({ blocks, reads, newestBlocks, filteredReads, routing, node }: Plan): number => {
  const { filters } = routing.logs
  // The logs then come from each block's receipts.
  if (refusesAny(node, filters)) return blocks
  const rangesAtNodeLimit = (blocks - newestBlocks) / rangeLimitOf(node, filters).usual
  const filteredCalls = Math.max(filteredReads, rangesAtNodeLimit) * filters.length
  const unfilteredCalls = newestBlocks > 0 ? reads : 0
  return filteredCalls + unfilteredCalls
}

/** The calls for the transactions and the traces of each block, if a selector needs them. */
const blockCalls = ({ blocks, routing }: Plan): number =>
  (routing.need === "transactions" ? blocks : 0) + (routing.traces === null ? 0 : blocks)

/** The distinct state requests that these monitors are known to send to the node. */
const requestsOf = (routes: ReadonlyArray<StateRoute>): ReadonlyArray<StateRequest> => {
  const all = routes.flatMap((route) => route.watched.rows.map((row) => route.requestsOf(row))).flat()
  const direct = all.filter((one) => typeof one !== "string").filter(isDirect)
  return [...new Map(direct.map((one) => [one.key, one])).values()]
}

/** The calls for one sample of these monitors. It is at least one, because their members may not be known yet. */
const callsPerSample = (routes: ReadonlyArray<StateRoute>, traits: Traits): number => {
  const { groups, singles } = divide(requestsOf(routes), traits)
  const singleCalls = singles.length === 0 ? 0 : singles.length + BLOCK_PROOF_CALLS
  const queues = routes.filter(({ watched }) => watched.queue !== null).length
  return Math.max(1, groups.length + singleCalls + queues * QUEUE_CALLS)
}

/** The calls for samples of state. Monitors that sample equally often share theirs. */
const sampleCalls = ({ blocks, skipsHeaders, routing }: Plan, traits: Traits): number => {
  const routesBySamples = Map.groupBy(routing.states, ({ watched: { every } }) =>
    every.unit === "blocks" ? blocks / every.length : Math.min(blocks, DAY_MS / (every.length * 1000)),
  )
  const searchCalls = skipsHeaders ? SEARCH_CALLS : 0
  let calls = 0
  for (const [samples, routes] of routesBySamples) calls += samples * (callsPerSample(routes, traits) + searchCalls)
  return calls
}

/** Reads the logs of the last `blocks` and a slot from the preferred node, which then knows its limits. */
const tryNode = Effect.fnUntraced(function* ({ nodes }: Chain, { logs, states }: Routing, blocks: number) {
  const node = yield* nodes.preferred
  const trial = Effect.gen(function* () {
    const latest = yield* fetchLatestHeader(node)
    const from = Math.max(0, latest.number - blocks + 1)
    const readLogs =
      logs.filters.length === 0
        ? Effect.void
        : Effect.ignore(logsNearHead(node, from, latest.number, latest, logs.filters))
    const readSlot = readOnNode(node, latest, requestsOf(states).filter(isSlot).slice(0, 1))
    yield* Effect.all([readLogs, readSlot], { concurrency: 2 })
  })
  yield* Effect.ignore(Effect.timeout(trial, TRIAL_MS))
  return node
})

/** Estimates the calls that a network will make in a day for these interests, and the delay of their matches. */
export const forecast = Effect.fnUntraced(function* (
  chain: Chain,
  config: Config,
  interests: ReadonlyArray<Interest<Selector>>,
) {
  const { confirmations } = config
  const { latest, confirmed } = yield* readConfirmedHead(chain, confirmations)
  const blockMs = (yield* measureBlockMs((number) => readBlockTime(chain, number), 0, latest)) ?? USUAL_BLOCK_MS
  const pace = paceOf(config, blockMs)

  const routing = Routing.of({ version: 0, interests }, new Factories())
  const blocksPerRead = Math.ceil(pace.blocks / pace.reads)
  const node = yield* tryNode(chain, routing, Math.min(blocksPerRead, NEAR_BLOCKS))
  const { traits } = yield* learnedOf(node)
  const plan = planOf(config, pace, routing, node)

  const waitsForTag = typeof confirmations !== "number"
  // A poll asks for the tag's block as well as for the latest.
  const pollCalls = pace.polls * (waitsForTag ? 2 : 1)
  const isAudited = config.audit === undefined ? routing.hasPayments : config.audit === "receipts"
  const auditCalls = isAudited ? pace.blocks : 0
  return {
    followingCalls: pollCalls + headerCalls(config, plan) + auditCalls,
    selectorCalls: logCalls(plan) + blockCalls(plan) + sampleCalls(plan, traits),
    delayMs: (waitsForTag ? latest - confirmed : confirmations) * blockMs,
    isUnconfirmed: confirmations === 0 && !LOCAL_CHAINS.has(config.chain_id),
  } satisfies Forecast
})
