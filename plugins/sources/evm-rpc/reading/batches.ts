import { Effect, type Tracer } from "effect"
import type { Anchor, Cursor, SourceBatch, SourceEvent, SourceRefused } from "../../../../core/plugin/index.ts"
import { compareCursors, endOf } from "../../../../core/plugin/index.ts"
import { inReadSpan, unbounded } from "../../../shared/json-rpc/index.ts"
import { withFactories } from "../routing/listed-factory.ts"
import { toEvents } from "../routing/log-events.ts"
import type { Routing } from "../routing/routing.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import type { Header } from "../wire/header.ts"
import type { Log } from "../wire/logs.ts"
import { paymentsOfLogs } from "../wire/payments.ts"
import { blockEvents } from "./block-events.ts"
import { blockTimeOf } from "./block-times.ts"
import type { Block } from "./blocks.ts"
import type { Chain } from "./chain.ts"
import { withDetails } from "./details/complete.ts"
import { followBlocks, followCalls, followRange } from "./factory-reads.ts"
import { checkIndexes } from "./logs/indexes.ts"
import type { AnsweredLogs } from "./logs/near-head.ts"
import type { ReadRange } from "./ranges-ahead.ts"
import { withTransfersAndInnerCalls } from "./traces/events.ts"
import { withUnreadableReported } from "./unreadable-transactions.ts"
import { withoutUnserved } from "./unserved.ts"

/** A batch with its logs. `by` is the node that returned them, or null if no single node did. */
export interface ReadBatch {
  readonly batch: SourceBatch
  /** The events that the selectors chose, including those that were dropped because they cannot match. */
  readonly selected: SourceBatch["events"]
  readonly logs: ReadonlyArray<Log>
  readonly by: RpcNode | null
  readonly routing: Routing
  /** The span of the read; null without tracing. */
  readonly span: Tracer.Span | null
}

/**
 * Builds the batch of a range that begins at `from`. Only some block hashes are known. Those from
 * `keptFrom` on become anchors, so that a fork is still detected after a rewind into the range.
 *
 * @param anchored blocks that get an anchor in any case, as the last one does
 */
export const deepBatch = Effect.fnUntraced(function* (
  chain: Chain,
  { routing, contents, span }: ReadRange,
  from: number,
  after: Cursor,
  keptFrom: number,
  anchored: ReadonlyArray<Header>,
) {
  const { logs, timestamps, end, by, records } = yield* followRange(chain, routing.logs, from, contents)
  const blocks = yield* followCalls(chain, routing.transactions, contents.blocks)
  let hashes: ReadonlyMap<number, string> | undefined
  const known = () => (hashes ??= hashesOf(blocks, logs))
  const read = { blocks, logs, timestamps, by, span }
  return yield* buildBatch(chain, routing, after, read, {
    upTo: endOf(end.number),
    times: [blockTimeOf(end)],
    resume: anchorsOf([...anchored, end], end.number >= keptFrom ? known() : [], keptFrom),
    hashOf: (block) => known().get(block),
    records,
  })
})

/** What was read of a batch's blocks. */
interface Contents extends Pick<ReadBatch, "logs" | "by" | "span"> {
  readonly blocks: ReadonlyArray<Block>
  readonly timestamps: ReadonlyMap<number, number | null>
}

/** Finds the events after a cursor, and fetches their traces and details. */
const buildBatch = Effect.fnUntraced(function* (
  chain: Chain,
  routing: Routing,
  after: Cursor,
  { blocks, logs, timestamps, by, span }: Contents,
  extent: Pick<SourceBatch, "upTo" | "times" | "resume" | "hashOf" | "records">,
): Effect.fn.Return<ReadBatch, RpcFailure | SourceRefused> {
  yield* checkIndexes(chain.nodes, routing.logs, { logs, by })
  const found = yield* withTransfersAndInnerCalls(chain, routing, blocks, after, {
    events: inOrder(
      blockEvents(blocks, routing.blocks, after),
      toEvents(
        logs,
        routing.logs,
        (block) => timestamps.get(block) ?? null,
        after,
        paymentsOfLogs(chain.chainId, logs),
      ),
    ),
    ...extent,
    interests: routing.version,
    pending: routing.pending,
    ...routing.signatures.check(logs, routing.version),
  })
  const plain = withoutUnserved(yield* withUnreadableReported(found, routing, blocks), routing, after)
  const events = withFactories(routing.listed, plain.events)
  const batch = yield* withDetails(chain, routing.details, { ...plain, events }, blocks)
  return { batch, selected: plain.events, logs, by, routing, span }
})

/** The hashes of the blocks that were read or have logs. */
const hashesOf = (blocks: ReadonlyArray<Block>, logs: ReadonlyArray<Log>): ReadonlyMap<number, string> => {
  const hashes = new Map<number, string>()
  for (const { header } of blocks) hashes.set(header.number, header.hash)
  for (const { block, blockHash } of logs) hashes.set(block, blockHash)
  return hashes
}

/** The anchors of `headers`, and those of `hashes` from `keptFrom` on. */
const anchorsOf = (
  headers: ReadonlyArray<Header>,
  hashes: Iterable<readonly [number, string]>,
  keptFrom: number,
): ReadonlyArray<Anchor> => {
  const kept = new Map([...hashes].filter(([primary]) => primary >= keptFrom))
  for (const { number, hash } of headers) kept.set(number, hash)
  return Array.from(kept, ([primary, hash]) => ({ primary, hash })).toSorted((a, b) => a.primary - b.primary)
}

/** Merges two lists by cursor. */
const inOrder = (a: ReadonlyArray<SourceEvent>, b: ReadonlyArray<SourceEvent>): ReadonlyArray<SourceEvent> => {
  if (a.length === 0) return b
  if (b.length === 0) return a
  return [...a, ...b].toSorted((x, y) => compareCursors(x.cursor, y.cursor))
}

/** Reads the batch of blocks near the head, each by its hash. `known` are their logs, if the poll prefetched them. */
export const nearBatch = (
  chain: Chain,
  headers: ReadonlyArray<Header>,
  routing: Routing,
  after: Cursor,
  known: AnsweredLogs | null = null,
) => {
  const range = { from: headers[0]!.number, to: headers.at(-1)!.number }
  const read = Effect.fnUntraced(function* (span: Tracer.Span | null) {
    const timestamps = new Map(headers.map(({ number, timestamp }) => [number, timestamp]))
    const [first, fetched] = yield* Effect.all(
      [chain.logsOf(headers, routing.logs, known), chain.blocksOf(headers, routing)],
      { concurrency: routing.need === "nothing" ? 1 : 2 },
    )
    const { logs, by, records } = yield* followBlocks(chain, routing.logs, headers, first)
    const blocks = yield* followCalls(chain, routing.transactions, fetched)
    const contents = { blocks, logs, timestamps, by, span }
    return yield* buildBatch(chain, routing, after, contents, {
      upTo: endOf(range.to),
      times: headers.map(blockTimeOf),
      resume: headers.map(({ number, hash }) => ({ primary: number, hash })),
      records,
    })
  })
  return inReadSpan(range, unbounded(), read)
}
