import { Effect, Option, Result, Stream } from "effect"
import { StoredFork } from "../../../../../core/plugin/fork-proof.ts"
import type { RecheckedPiece, RecheckRequest, SourceError, SourceEvent } from "../../../../../core/plugin/index.ts"
import { startOf, unreadOf } from "../../../../../core/plugin/index.ts"
import { retryRpc } from "../../../../shared/json-rpc/index.ts"
import { nearBatch } from "../../reading/batches.ts"
import { blockNumbers } from "../../reading/block-reads.ts"
import { headerBefore } from "../../reading/block-times.ts"
import type { Chain, Reading } from "../../reading/chain.ts"
import { logsOfReceipts } from "../../reading/logs/from-receipts.ts"
import { doubtRefusals } from "../../reading/traces/refused-methods.ts"
import { Factories } from "../../routing/factories.ts"
import { Routing } from "../../routing/routing.ts"
import { isTransient, RpcFailure, unavailable } from "../../rpc/errors.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import type { Selector } from "../../selectors/selector.ts"
import { isInGap } from "../../sampling/across-gap.ts"
import { Sampler } from "../../sampling/sampler.ts"
import type { Header } from "../../wire/header.ts"
import { fingerprint, joinLogs } from "../../wire/log-identity.ts"
import type { Log } from "../../wire/logs.ts"

/** Blocks that are read together. */
const BLOCKS = 32

/** How often a recheck tries a read. The number is small, because a user waits for the result. */
const ATTEMPTS = 4

const NO_PREVIOUS = "read in part: no sample is old enough for ago; start the recheck earlier by that time"

export const withRetries = <A>(read: Reading<A>): Reading<A> =>
  retryRpc(read, (failure, failures) =>
    failure._tag === "RpcFailure" && isTransient(failure) && failures < ATTEMPTS ? Effect.void : Effect.fail(failure),
  )

/** The `answered` logs of a block, joined with those of its receipts. */
const auditBlock = (nodes: Nodes, { number, hash, bloom }: Header, answered: ReadonlyArray<Log>) =>
  nodes.use(
    Effect.fnUntraced(function* (node) {
      const hashes = new Map([[number, hash]])
      const logs = yield* logsOfReceipts(node, { from: number, to: number, end: number, hashes })
      if (logs.length === 0 && (bloom !== null || answered.length > 0))
        return yield* node.client.failure("missing", "the receipts have no logs, although the block has some")
      return joinLogs(answered, logs)
    }),
    { from: number },
  )

/** The chain with each block's logs completed from its receipts. Blocks where that failed are added to `problems`. */
export const withAudit = (chain: Chain, problems: Map<number, string>): Chain => ({
  ...chain,
  logsOf: Effect.fnUntraced(function* (headers, routing, known) {
    const answer = yield* chain.logsOf(headers, routing, known)
    if (routing.filters.length === 0) return answer
    const byBlock = Map.groupBy(answer.logs, ({ block }) => block)
    const complete = (header: Header) => {
      const answered = byBlock.get(header.number) ?? []
      return Effect.catchTag(withRetries(auditBlock(chain.nodes, header, answered)), "RpcFailure", ({ reason }) => {
        const problem = `read again, but not compared with receipts (${reason}); add a node that has them to urls`
        problems.set(header.number, problem)
        return Effect.succeed(answered)
      })
    }
    return { ...answer, logs: (yield* chain.window.forEach("receipts", headers, complete)).flat() }
  }),
})

/**
 * Drops the events whose details cannot be read again, and adds their blocks to `problems`. Such an event was probably
 * evaluated before, and as a dead letter it would look missed.
 */
const withoutUnread = (events: ReadonlyArray<SourceEvent>, { details }: Routing, problems: Map<number, string>) =>
  events.filter((event) => {
    if (!event.interests.some((id) => details.has(id))) return true
    const unread = Result.getOrUndefined(Result.try(() => unreadOf(event.fields())))
    if (unread !== undefined) problems.set(event.cursor.primary, `read in part: ${unread}`)
    return unread === undefined
  })

/** Reads the headers `from` to `to`, and fails unless they are on the fork that the network read. */
const verifiedHeaders = Effect.fnUntraced(function* (chain: Chain, fork: StoredFork, from: number, to: number) {
  const headers = yield* chain.headers(from, to)
  const blocks = headers.map(({ number, hash }) => ({ primary: number, hash }))
  yield* fork
    .prove(blocks, (primary, next) => headerBefore(chain, primary, next))
    .pipe(
      Effect.catchTag("OtherFork", ({ primary }) => {
        const reason = `block ${primary} is not the one that the network read; run the recheck again after the reorg`
        return new RpcFailure({ kind: "missing", reason })
      }),
    )
  return headers
})

/** Reads emitted blocks again, each by its hash and with its receipts. Fails only if no node answers. */
export const recheckChain = (
  chain: Chain,
  request: RecheckRequest<Selector>,
): Stream.Stream<RecheckedPiece, SourceError> => {
  doubtRefusals(chain.nodes)
  let { records } = request
  const sampler = new Sampler(chain)
  const fork = new StoredFork(request.anchors)

  const read = Effect.fnUntraced(function* (from: number, to: number) {
    const headers = yield* verifiedHeaders(chain, fork, from, to)
    const problems = new Map<number, string>()
    // Built for each attempt: a contract that a failed attempt discovered must be new to the next one too.
    const routing = chain.unserved.partOf(Routing.of(request.interests, new Factories(records)))
    const near = yield* nearBatch(withAudit(chain, problems), headers, routing, startOf(from))
    const isCompared = yield* isInGap(chain.answers, { from, to })
    const batch = isCompared ? near.batch : yield* sampler.addTo(near, startOf(from), headers, undefined)
    const { unserved = [], others = [] } = Object.groupBy(batch.skipped ?? [], ({ code }) =>
      code === "unserved" ? code : "others",
    )
    for (const { from: first, to: last, reason } of others)
      for (const number of blockNumbers(first, last)) problems.set(number, `read in part: ${reason}`)
    for (const { cursor, interests } of batch.events)
      if (interests.some((id) => batch.caveats?.has(id))) problems.set(cursor.primary, NO_PREVIOUS)
    const discovered = batch.records ?? []
    records = [...records, ...discovered]
    const events = Map.groupBy(withoutUnread(batch.events, routing, problems), ({ cursor }) => cursor.primary)
    return headers.map(({ number, hash }): RecheckedPiece => ({
      to: number,
      batch: {
        events: events.get(number) ?? [],
        resume: [{ primary: number, hash }],
        interests: batch.interests,
        fingerprint,
        records: discovered.filter(({ cursor }) => cursor.primary === number),
      },
      problem: problems.get(number) ?? null,
      ...(unserved.length > 0 && { skipped: unserved.map((one) => ({ ...one, from: number, to: number, count: 1 })) }),
      ...(routing.pending.size > 0 && { pending: routing.pending }),
    }))
  })

  /** Halves a range that fails, so that one unreadable block does not hide the others. */
  const readOrSplit = Effect.fnUntraced(function* (
    from: number,
    to: number,
  ): Effect.fn.Return<ReadonlyArray<RecheckedPiece>, SourceError> {
    const result = yield* Effect.result(withRetries(read(from, to)))
    if (Result.isSuccess(result)) return result.success
    const { failure } = result
    if (failure._tag === "SourceRefused") return yield* failure
    if (isTransient(failure)) return yield* unavailable(failure)
    if (from === to) return [{ to, batch: null, problem: `not read: ${failure.reason}` }]
    const middle = Math.floor((from + to) / 2)
    return [...(yield* readOrSplit(from, middle)), ...(yield* readOrSplit(middle + 1, to))]
  })

  return Stream.paginate(request.from, (from) => {
    const to = Math.min(request.to, from + BLOCKS - 1)
    const next = to < request.to ? Option.some(to + 1) : Option.none()
    return Effect.map(readOrSplit(from, to), (pieces) => [pieces, next] as const)
  })
}
