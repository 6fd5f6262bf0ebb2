/*
 * Searches the blocks whose logs a queue's monitor has not read: those before it began, and those that it has missed, as in
 * an outage or a gap. A search goes backwards, a little at each sample, and is stored with the listing.
 */
import { Effect, Result, Schema } from "effect"
import { formatCount } from "../../../../core/plugin/index.ts"
import type { Chain, Reading } from "../reading/chain.ts"
import { headersOrNull } from "../reading/gaps.ts"
import { getLogs, readAnswers } from "../reading/logs/get-logs.ts"
import { logsOfRange } from "../reading/logs/log-reads.ts"
import type { LogFilter } from "../routing/log-filter.ts"
import { isTransient } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import { shrinkRange } from "../rpc/range-size.ts"
import type { Log } from "../wire/logs.ts"
import { toQuantity } from "../wire/values.ts"
import { REQUESTS_PER_SAMPLE } from "./logs.ts"
import { TimeLimits } from "./time-limits.ts"
import type { QueueBlock } from "./waiting-call.ts"

const DAY = 86_400

/** How far back the past is searched if a node does not answer for all of it at once. Few calls wait for longer. */
const SEARCHED_SECONDS = 60 * DAY

/** How long an unfinished search lasts at most. Most of the calls that it has not found have ended by then. */
const LONGEST_SECONDS = 14 * DAY

/** What a search of the past may cost, and after how many requests it goes on only if it can reach far enough. */
const MAX_REQUESTS = 2000
const TRIAL_REQUESTS = 200

/** Beyond this many searches of missed blocks, the oldest two become one. */
const MAX_MISSED = 8

/** Where a search stands. */
export const Search = Schema.Struct({
  of: Schema.Literals(["past", "missed"]),
  /** The blocks that are still to be searched. */
  from: Schema.Number,
  to: Schema.Number,
  /** How many blocks the next request asks for. */
  blocks: Schema.Number,
  requests: Schema.Number,
  /** A search whose next block was `refused` asks again at each sample. One that was `given_up` only keeps its warning. */
  state: Schema.Literals(["going", "refused", "given_up"]),
  /** The time at which it is forgotten, in seconds since 1970. */
  until: Schema.Number,
})
export type Search = typeof Search.Type

/** Begins a search of some blocks at a sample, and returns it together with the open ones. The newest blocks come first. */
export const addSearch = (
  open: ReadonlyArray<Search>,
  { of, from, to }: Pick<Search, "of" | "from" | "to">,
  { timestamp }: QueueBlock,
): ReadonlyArray<Search> => {
  if (to < from) return open
  const until = (timestamp ?? 0) + LONGEST_SECONDS
  const all: Array<Search> = [{ of, from, to, blocks: to - from + 1, requests: 0, state: "going", until }, ...open]
  if (all[MAX_MISSED]?.of !== "missed") return all
  return all.toSpliced(MAX_MISSED - 1, 2, { ...all[MAX_MISSED - 1]!, from: all[MAX_MISSED]!.from })
}

const REASONS: Readonly<Record<Search["state"], string>> = {
  going: " yet, because the search of these blocks goes on",
  refused: ", because no node gave the logs of these blocks; add an archive node to urls, or look at those yourself",
  given_up: ", because the nodes serve too few old logs at once; look at those yourself",
}

/** The warning of a monitor about a search that is not complete. */
export const searchText = ({ of, from, to, state }: Search): string => {
  const blocks = of === "past" ? `up to block ${formatCount(to)}` : `in blocks ${from} to ${to}`
  return `calls that were scheduled ${blocks} and still wait are not known${REASONS[state]}`
}

/**
 * Asks a node for the logs of a range of the past. It goes past the usual reader, because the sizes of live ranges must
 * not be learnt from this one, and a refusal of so old a range must not bench the node.
 */
const askForPast = Effect.fnUntraced(function* (node: RpcNode, filter: LogFilter, from: number, to: number) {
  const answers = yield* node.client.batch([getLogs(filter, { fromBlock: toQuantity(from), toBlock: toQuantity(to) })])
  return yield* readAnswers(node, answers, from, to)
})

/**
 * Asks a node for the logs of blocks that were missed. They are read like new ones, so a node that silently omits
 * pruned logs is found out.
 */
const askForMissed = (node: RpcNode, filter: LogFilter, from: number, to: number) =>
  Effect.map(logsOfRange(node, from, to, [filter], null), ({ logs }) => logs)

/** What one search has found during a sample. */
interface Progress {
  readonly node: RpcNode
  /** The logs that were found, oldest first. */
  logs: ReadonlyArray<Log>
  /** Where the search stands; null once it is complete. */
  search: Search | null
}

/** Asks a node for one range after the other. It notes each step in `progress`, because it may be cut short. */
const searchOn = Effect.fnUntraced(function* (filter: LogFilter, progress: Progress, allowance: { requests: number }) {
  const { node } = progress
  for (let isFirst = true; allowance.requests > 0; isFirst = false) {
    if (progress.search === null || progress.search.state === "given_up") return
    allowance.requests--
    const search = { ...progress.search, requests: progress.search.requests + 1 }
    const { to } = search
    const isPast = search.of === "past"
    const blocks = isPast ? search.blocks : Math.min(search.blocks, node.range.usual)
    const from = Math.max(search.from, to - blocks + 1)
    // A request that takes all the time of a sample is too large.
    progress.search = { ...search, blocks: isFirst ? Math.ceil(blocks / 4) : blocks }
    const result = yield* Effect.result((isPast ? askForPast : askForMissed)(node, filter, from, to))
    if (Result.isSuccess(result)) {
      progress.logs = [...result.success, ...progress.logs]
      const next = { to: from - 1, blocks: isPast ? blocks : 2 * blocks, state: "going" } as const
      progress.search = from === search.from ? null : { ...search, ...next }
    } else if (isTransient(result.failure)) return
    else if (from === to) {
      progress.search = { ...search, blocks: 1, state: "refused" }
      return
    } else {
      const smaller = shrinkRange({ blocks, cap: blocks }, from, to - from + 1, result.failure)
      progress.search = { ...search, blocks: Math.max(1, smaller.blocks) }
    }
  }
})

/** Reads how long the calls of a queue usually wait, in seconds. The result is null if the contract does not tell. */
export type ReadWait = (secondsPerBlock: number) => Reading<number | null>

const givenUp = (search: Search, until: number): Search => ({ ...search, state: "given_up", until })

/**
 * Decides whether a search of the past goes on. If its requests cannot reach 60 days, it only needs to reach as far as the
 * queue's calls wait. With ten blocks per request, a delay of two days takes 1,440 requests on Ethereum. On Arbitrum it would
 * take 69,120, so that search is given up early, and its warning ends when the calls that it may have missed are due.
 */
const reviewPast = Effect.fnUntraced(function* (node: RpcNode, search: Search, block: QueueBlock, readWait: ReadWait) {
  const { to, blocks, requests, until } = search
  const { searchMs } = yield* TimeLimits
  const [header] = yield* Effect.orElseSucceed(Effect.timeout(headersOrNull(node, [to]), searchMs), () => [])
  // A node that refuses old logs may lack their headers too. The search then counts as having reached nothing.
  const time = header?.timestamp ?? (search.state === "refused" || requests >= MAX_REQUESTS ? block.timestamp : null)
  if (time === null || block.timestamp === null) return requests < MAX_REQUESTS ? search : givenUp(search, until)
  const age = block.timestamp - time
  if (age > SEARCHED_SECONDS) return null
  if (requests < TRIAL_REQUESTS) return search

  const secondsPerBlock = age / (block.number - to)
  const reachableBlocks = Math.max(0, MAX_REQUESTS - requests) * blocks
  const reach = age + reachableBlocks * secondsPerBlock
  const isGoing = search.state === "going"
  if (isGoing && (reachableBlocks > to || reach > SEARCHED_SECONDS)) return search
  const wait = (yield* readWait(secondsPerBlock)) ?? LONGEST_SECONDS
  if (age >= wait) return null
  return isGoing && reach >= wait ? search : givenUp(search, Math.min(until, time + wait))
})

/** Continues the searches for as long as one sample allows. Returns their logs, oldest first, and those that stay open. */
export const continueSearches = Effect.fnUntraced(function* (
  { nodes }: Chain,
  filter: LogFilter,
  block: QueueBlock,
  begun: ReadonlyArray<Search>,
  readWait: ReadWait,
) {
  const open = begun.filter(({ until }) => (block.timestamp ?? 0) < until)
  const candidates = nodes.ready({})
  if (candidates.length === 0) return { logs: [], searches: open }
  // The nodes take turns, because one may have dropped old logs that another has.
  const all = open.map((search): Progress => ({
    node: candidates[search.requests % candidates.length]!,
    logs: [],
    search,
  }))
  const allowance = { requests: REQUESTS_PER_SAMPLE }
  const searching = Effect.forEach(all, (progress) => searchOn(filter, progress, allowance), { discard: true })
  yield* Effect.timeoutOption(searching, (yield* TimeLimits).searchMs)
  const searches = yield* Effect.forEach(all, ({ node, search }): Reading<Search | null> => {
    const isReviewed = search?.of === "past" && search.state !== "given_up"
    return isReviewed ? reviewPast(node, search, block, readWait) : Effect.succeed(search)
  })
  return { logs: all.toReversed().flatMap(({ logs }) => logs), searches: searches.filter((one) => one !== null) }
})
