/*
 * Answers `eth_getLogs` from block receipts where a node refuses the filter: it wants an address, takes only short lists, or
 * serves no logs at all. This wraps the node's client, so every reader checks these answers like any others.
 *
 * Nodes word a refusal in too many ways, and some like a rate limit. So a filter counts as refused once the node refuses it
 * for a single recent block too, while it answers other calls.
 *
 * Invariants:
 * - A refused filter is not sent again. Only that test is repeated, ever more rarely.
 * - The logs that a request wants of a block all come from one method, because the two may number them differently.
 * - Receipts are read after the request's other calls, so they are never of an older fork than its headers.
 */
import { Array as Arr, Clock, Effect, Result } from "effect"
import { waitToCheckAgain } from "../../../../shared/json-rpc/index.ts"
import { type LogFilter, passes, shapeOf } from "../../routing/log-filter.ts"
import type { Answer, Call, RpcClient, Unread } from "../../rpc/client.ts"
import { hasStatus, isTooLarge, mayBeUnsupported, RpcFailure } from "../../rpc/errors.ts"
import type { FilterTest } from "../../rpc/log-traits.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { blockReceipts } from "../../wire/receipt.ts"
import { readQuantity } from "../../wire/values.ts"
import { blockNumbers } from "../block-reads.ts"
import { rawLogsOfReceipts } from "./from-receipts.ts"
import { getLogs, refusalOf } from "./get-logs.ts"
import { onlyBlock, sendChecks } from "./whole-blocks.ts"

/** The longest range that is read from receipts at once. */
const BLOCKS = 32

/** Receipts per request, and requests at a time. Those of one block can take megabytes. */
const AT_ONCE = { blocks: 8, requests: 4 } as const

const SOONEST_TEST_MS = 10_000

/** Shapes of filters that are remembered for each node. */
const REMEMBERED = 256

/** A call of `eth_getLogs`. `blocks` is a hash, or the first and the last number. */
interface Query {
  readonly call: Call
  readonly filter: LogFilter
  readonly blocks: string | readonly [number, number]
}

const wantsLogs = (calls: ReadonlyArray<Call>) => calls.some(({ method }) => method === "eth_getLogs")

const queriesIn = (calls: ReadonlyArray<Call>): ReadonlyArray<Query> =>
  calls.flatMap((call): ReadonlyArray<Query> => {
    if (call.method !== "eth_getLogs") return []
    const asked = call.params[0] as Partial<LogFilter & Record<"blockHash" | "fromBlock" | "toBlock", string>>
    const blocks = asked.blockHash ?? ([Number(asked.fromBlock), Number(asked.toBlock)] as const)
    const filter = { address: asked.address ?? null, topics: asked.topics ?? [] }
    return Number.isNaN(blocks[1]) ? [] : [{ call, filter, blocks }]
  })

const sizeOf = ({ blocks }: Query): number => (typeof blocks === "string" ? 1 : blocks[1] - blocks[0] + 1)

/** Whether the node refuses one of these filters, so that their logs take a call for each block, or are not to be had. */
export const refusesAny = (node: RpcNode, filters: ReadonlyArray<LogFilter>): boolean =>
  node.logs.filterTests.size > 0 && filters.some((filter) => refusalOf(node, filter) !== undefined)

const mayBeRefusal = (failure: RpcFailure): boolean =>
  mayBeUnsupported(failure) ||
  [402, 403, 405].some((status) => hasStatus(failure, status)) ||
  (failure.kind === "quota" && failure.said?.message.includes("eth_getLogs") === true)

const isSuspect = (answer: Answer) => Result.isFailure(answer) && mayBeRefusal(answer.failure)

/**
 * Tries a filter on a recent block. Returns the node's refusal and whether it serves receipts instead, or undefined if
 * it serves the filter. Fails if the node's answers show nothing, as in an outage.
 */
const findRefusal = Effect.fnUntraced(function* (
  client: RpcClient,
  filter: LogFilter,
): Effect.fn.Return<FilterTest["refusal"], RpcFailure> {
  const refused = (call: Call) => client.call(call).pipe(Effect.as(null), Effect.catchIf(mayBeRefusal, Effect.succeed))
  const head = yield* client.getWith({ method: "eth_blockNumber", params: [] }, (raw) => readQuantity(raw, "the head"))
  // The logs of the newest block may be on their way.
  const block = Math.max(0, head - 1)
  const ofLogs = yield* refused(getLogs(filter, onlyBlock(block)))
  if (ofLogs === null) return undefined
  const hasReceipts = (yield* refused(blockReceipts(block))) === null
  const reason = `${ofLogs.reason}; it does not answer eth_getBlockReceipts either; add a node that serves one of them to urls`
  return { hasReceipts, failure: new RpcFailure({ kind: "unsupported", reason }) }
})

/** Finds out with its plain client whether the node refuses a filter, unless that was done lately. */
const testFilter = (node: RpcNode, client: RpcClient, filter: LogFilter): Effect.Effect<void> =>
  Effect.gen(function* () {
    const { filterTests } = node.logs
    const shape = shapeOf(filter)
    const last = filterTests.get(shape)
    const now = yield* Clock.currentTimeMillis
    if (last !== undefined && now - last.at < waitToCheckAgain(last.at - last.since, SOONEST_TEST_MS)) return
    const found = yield* Effect.result(findRefusal(client, filter))
    const refusal = Result.getOrElse(found, () => last?.refusal)
    const isNews = refusal !== undefined && last?.refusal === undefined
    const since = refusal === undefined || isNews ? now : last!.since
    if (filterTests.size >= REMEMBERED) filterTests.clear()
    if (Result.isSuccess(found) || refusal !== undefined) filterTests.set(shape, { refusal, since, at: now })
    if (isNews && refusal.hasReceipts && shape !== "")
      yield* Effect.logInfo(`${client.label} refuses a filter of eth_getLogs; reading receipts for it instead`)
  }).pipe(node.logs.testingFilter.withPermits(1))

/** The results of queries for the same blocks. */
const readReceipts = Effect.fnUntraced(function* (node: RpcNode, queries: ReadonlyArray<Query>) {
  const { blocks } = queries[0]!
  if (sizeOf(queries[0]!) > BLOCKS) {
    const { kind, reason } = node.client.failure("too-many", `its receipts are read for ${BLOCKS} blocks at a time`)
    return yield* new RpcFailure({ kind, reason, hint: { blocks: BLOCKS } })
  }
  const results = queries.map((): Array<ReadonlyArray<unknown>> => [])
  const all: ReadonlyArray<string | number> = typeof blocks === "string" ? [blocks] : blockNumbers(...blocks)
  for (const some of Arr.chunksOf(all, AT_ONCE.blocks)) {
    const logs = yield* rawLogsOfReceipts(node, some, yield* sendChecks(node, some.map(blockReceipts)))
    for (const [i, { filter }] of queries.entries()) results[i]!.push(logs.filter((log) => passes(filter, log)))
  }
  return results.map((lists) => lists.flat())
})

const byBlocks = (queries: ReadonlyArray<Query>) => [...Map.groupBy(queries, ({ blocks }) => `${blocks}`).values()]

/** A client of the node that answers the filters which the node refuses. */
export const withRefusedLogs = (node: RpcNode): RpcClient => {
  const { client } = node
  const isRefused = ({ filter }: Query) => refusalOf(node, filter) !== undefined
  const testAll = (queries: ReadonlyArray<Query>) =>
    Effect.forEach(queries, ({ filter }) => testFilter(node, client, filter), { discard: true })

  /** Replaces the answers to queries for the same blocks, if one is refused or its only block has too many logs. */
  const complete = Effect.fnUntraced(function* (queries: ReadonlyArray<Query>, answers: Map<Call, Answer>) {
    const refusals = queries.flatMap(({ filter }) => refusalOf(node, filter) ?? [])
    const isTooFull = (query: Query) => {
      const answer = answers.get(query.call)!
      return (
        Result.isFailure(answer) && isTooLarge(answer.failure) && sizeOf(query) === 1 && shapeOf(query.filter) !== ""
      )
    }
    const isKept = refusals.length === 0
    if (isKept && queries.every(({ call }) => answers.has(call)) && !queries.some(isTooFull)) return
    const unserved = refusals.find(({ hasReceipts }) => !hasReceipts)
    const read = unserved ? Result.fail(unserved.failure) : yield* Effect.result(readReceipts(node, queries))
    for (const [i, { call }] of queries.entries())
      if (!isKept || Result.isSuccess(read) || !answers.has(call))
        answers.set(
          call,
          Result.map(read, (results) => results[i]),
        )
  })

  const ask = Effect.fnUntraced(function* (
    calls: ReadonlyArray<Call>,
    send: RpcClient["ask"],
  ): Effect.fn.Return<Unread> {
    const queries = queriesIn(calls)
    yield* testAll(queries.filter(isRefused))
    const groups = byBlocks(queries)
    const withheld = new Set(groups.flatMap((group) => (group.some(isRefused) ? group.map(({ call }) => call) : [])))
    const sent = calls.filter((call) => !withheld.has(call))
    const asked = queries.filter(({ call }) => !withheld.has(call))
    const unread = yield* send(sent)
    return Effect.gen(function* () {
      const response = yield* Effect.result(unread)
      if (Result.isFailure(response)) {
        // A proxy refuses the whole request for one of its calls.
        if (mayBeRefusal(response.failure)) yield* testAll(asked)
        return yield* asked.some(isRefused) ? Effect.flatten(ask(calls, send)) : response.failure
      }
      const answers = new Map(sent.map((call, i) => [call, response.success[i]!]))
      yield* testAll(asked.filter(({ call }) => isSuspect(answers.get(call)!)))
      yield* Effect.forEach(groups, (group) => complete(group, answers), { concurrency: AT_ONCE.requests })
      return calls.map((call) => answers.get(call)!)
    })
  })

  const batch: RpcClient["batch"] = (calls) =>
    wantsLogs(calls) ? Effect.flatten(ask(calls, (sent) => Effect.succeed(client.batch(sent)))) : client.batch(calls)

  return {
    ...client,
    get batchSize() {
      return client.batchSize
    },
    batch,
    ask: (calls) => (wantsLogs(calls) ? ask(calls, client.ask) : client.ask(calls)),
    call: (call) => Effect.flatMap(batch([call]), ([answer]) => Effect.fromResult(answer!)),
  }
}
