import { Effect, Result } from "effect"
import type { SourceRefused } from "../../../../core/plugin/index.ts"
import type { Routing } from "../routing/routing.ts"
import type { Answer, Call } from "../rpc/client.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import { isUsable, type Nodes, noteHead, type RpcNode } from "../rpc/nodes.ts"
import type { Header } from "../wire/header.ts"
import { toQuantity } from "../wire/values.ts"
import { blockByNumber, headerOfTag, latestHeader } from "./block-reads.ts"
import { getLogs, readAnswers } from "./logs/get-logs.ts"
import { rangeLimitOf } from "./logs/head-ranges.ts"
import { type AnsweredLogs, filtersAtHead } from "./logs/near-head.ts"
import { callsForBlock, readBlockLogs } from "./logs/log-reads.ts"
import { callsForHeaders, readLinkedHeaders } from "./range-reads.ts"

interface ExpectedRange {
  readonly _tag: "Range"
  readonly from: number
  readonly to: number
  /** The headers from `from` on that were fetched before, without that of `to`. */
  readonly known: ReadonlyArray<Header>
  /** Whether `to` is likely to be the head, which the poll brings anyway. */
  readonly endsAtHead: boolean
  readonly routing: Routing
}

/** What is likely to be read after a poll: a header, the logs of a block whose hash is known, or headers and logs of a range. */
export type Expected =
  | { readonly _tag: "Header"; readonly number: number }
  | { readonly _tag: "Block"; readonly number: number; readonly hash: string; readonly routing: Routing }
  | ExpectedRange

/** The logs that `routing` wants of the blocks with these hashes. */
interface PrefetchedLogs extends AnsweredLogs {
  readonly hashes: ReadonlySet<string>
  readonly routing: Routing
}

/** The expected blocks that came with a poll. Missing or unusable ones are fetched in the usual way. */
export interface Prefetched {
  /** The headers, consecutive and linked. */
  readonly headers: ReadonlyArray<Header>
  readonly logs: PrefetchedLogs | null
}

/** The head of the chain according to one node. */
export interface Head {
  readonly latest: Header
  /** The blocks of the tags that were asked for; null for one that no node knows at present. */
  readonly others: ReadonlyArray<Header | null>
  /** Whether the node called a tag invalid, as opposed to having no block for it at present. */
  readonly rejectsTags: boolean
  readonly by: RpcNode
  readonly prefetched: Prefetched
}

const NOTHING: Prefetched = { headers: [], logs: null }

/** The prefetched logs of these blocks; null unless they cover all of them. */
export const prefetchedLogs = (
  { logs }: Prefetched,
  headers: ReadonlyArray<Header>,
  routing: Routing,
): AnsweredLogs | null =>
  logs?.routing === routing && headers.every(({ hash }) => logs.hashes.has(hash))
    ? { by: logs.by, logs: logs.logs.filter(({ block }) => block <= headers.at(-1)!.number) }
    : null

const missingHeaders = ({ from, to, known, endsAtHead }: ExpectedRange): ReadonlyArray<Call> =>
  callsForHeaders(from + known.length, endsAtHead ? to - 1 : to)

const callsFor = (node: RpcNode, expected: Expected): ReadonlyArray<Call> => {
  if (expected._tag === "Header") return [blockByNumber(expected.number)]
  const filters = filtersAtHead(node, expected.routing.logs)
  if (expected._tag === "Block") return node.logsByHash ? callsForBlock(expected.hash, filters) : []
  const { from, to } = expected
  const where = { fromBlock: toQuantity(from), toBlock: toQuantity(to) }
  // Headers come first: a node that lacks the last blocks of a range silently omits their logs.
  const logs = to - from < rangeLimitOf(node, filters).usual ? filters.map((filter) => getLogs(filter, where)) : []
  return [...missingHeaders(expected), ...logs]
}

const readExpected = Effect.fnUntraced(function* (
  by: RpcNode,
  expected: Expected,
  answers: ReadonlyArray<Answer>,
  latest: Header,
): Effect.fn.Return<Prefetched, RpcFailure> {
  if (expected._tag === "Header") return { headers: yield* readLinkedHeaders(by, answers, expected.number), logs: null }
  const { routing } = expected
  if (expected._tag === "Block") {
    // An empty answer counts only from a node that has the block.
    if (latest.number < expected.number) return NOTHING
    const logs = yield* readBlockLogs(by, answers, expected)
    return { headers: [], logs: { by, logs, routing, hashes: new Set([expected.hash]) } }
  }
  const { from, to, known, endsAtHead } = expected
  const first = from + known.length
  const asked = missingHeaders(expected).length
  const existing = Math.max(0, Math.min(asked, latest.number - first + 1))
  const fetched = yield* readLinkedHeaders(by, answers.slice(0, existing), first)
  const headers = [...known, ...fetched, ...(endsAtHead && latest.number === to ? [latest] : [])]
  const isLinked = headers.every(({ parentHash }, i) => i === 0 || parentHash === headers[i - 1]!.hash)
  // Only a header of this request shows that the node has the known blocks.
  if (!isLinked || headers.length === known.length) return NOTHING
  const logAnswers = answers.slice(asked)
  if (logAnswers.length === 0) return { headers, logs: null }
  const logs = yield* Effect.orElseSucceed(readAnswers(by, logAnswers, from, to), () => null)
  const areOfHeaders = logs?.every(({ block, blockHash }) => (headers[block - from]?.hash ?? blockHash) === blockHash)
  const hashes = new Set(headers.map(({ hash }) => hash))
  return { headers, logs: logs !== null && areOfHeaders ? { by, logs, routing, hashes } : null }
})

/** Reads the block of a tag; null if the node has none. Some nodes return an error for a tag that they do not know. */
const readTag = (node: RpcNode, answer: Answer) =>
  headerOfTag(node, answer).pipe(
    Effect.catchIf(
      ({ kind }) => kind === "refused" || kind === "unsupported" || kind === "missing",
      () => Effect.succeed(null),
    ),
  )

/** Reads the newest block and those of `tags`, and in the same request what is `expected`. */
export const readHead = (
  nodes: Nodes,
  tags: ReadonlyArray<string>,
  expected: Expected | undefined,
): Effect.Effect<Head, RpcFailure | SourceRefused> =>
  nodes.use(
    Effect.fnUntraced(function* (by) {
      const heads = ["latest", ...tags].map(blockByNumber)
      const wanted = expected === undefined ? [] : callsFor(by, expected)
      // A second request would save nothing, and might reach another machine.
      const extra = heads.length + wanted.length <= by.client.batchSize ? wanted : []
      const answers = yield* by.client.batch([...heads, ...extra])
      const latest = yield* latestHeader(by, answers[0]!)
      const others = yield* Effect.forEach(answers.slice(1, heads.length), (answer) => readTag(by, answer))
      yield* noteHead(by, latest.number)
      by.knowsTags = !others.includes(null)
      if (!by.knowsTags && nodes.list.some((other) => other.knowsTags && isUsable(other)))
        return yield* by.client.failure("unsupported", `the node does not know "${tags.join('", "')}"`)
      const prefetched =
        expected === undefined || extra.length === 0
          ? NOTHING
          : yield* Effect.orElseSucceed(readExpected(by, expected, answers.slice(heads.length), latest), () => NOTHING)
      const rejectsTags = answers
        .slice(1, heads.length)
        .some((tag) => Result.isFailure(tag) && tag.failure.kind !== "missing")
      return { latest, others, rejectsTags, by, prefetched }
    }),
    { prefer: ({ knowsTags }) => knowsTags },
  )
