import { Effect, Option, Result, Stream } from "effect"
import { StoredFork } from "../../../core/plugin/fork-proof.ts"
import type { Anchor, InterestSet, RecheckedPiece, RecheckRequest } from "../../../core/plugin/index.ts"
import type { LateBatch, SourceBatch, SourceError, SourceRecord } from "../../../core/plugin/index.ts"
import { endOf, SourceUnavailable, startOf } from "../../../core/plugin/index.ts"
import { retryBriefly } from "../json-rpc/index.ts"
import { anchorOf, batchOf, type BlockChain, checkLinks, failureOf, type ReadBlock } from "./chain.ts"

interface Range<Selector> {
  readonly from: number
  readonly to: number
  readonly interests: InterestSet<Selector>
}

/**
 * Reads the first blocks of a range. If the range ends in primaries without a block, a stand-in for the last one ends
 * it.
 */
const readFirst = Effect.fnUntraced(
  function* <Selector>(
    chain: BlockChain<Selector>,
    { from, to, interests }: Range<Selector>,
    last?: Anchor,
  ): Effect.fn.Return<ReadonlyArray<ReadBlock>, SourceError> {
    const read = yield* chain.read(from, to, interests, last)
    if (read.length === 0) return yield* new SourceUnavailable({ reason: `no node has a block from ${from} on` })
    yield* checkLinks(read, from, last)
    const blocks = read.filter(({ primary }) => primary <= to)
    if (blocks.length === read.length || blocks.at(-1)?.primary === to) return blocks
    return [...blocks, { ...(yield* chain.blockAt(to)), parent: null, events: [] }]
  },
  (read) => retryBriefly(Effect.mapError(read, failureOf)),
)

const scanAll = <Selector>(
  chain: BlockChain<Selector>,
  range: Range<Selector>,
): Stream.Stream<SourceBatch, SourceError> =>
  range.from > range.to
    ? Stream.empty
    : Stream.paginate(
        undefined as Anchor | undefined,
        Effect.fnUntraced(function* (last) {
          const from = last === undefined ? range.from : last.primary + 1
          const blocks = yield* readFirst(chain, { ...range, from }, last)
          const end = anchorOf(blocks.at(-1)!)
          const batch = batchOf(blocks, startOf(from), range.interests.version)
          return [[batch], end.primary < range.to ? Option.some(end) : Option.none()] as const
        }),
      )

const PRUNED =
  "every node has pruned them, so they were not searched for the new values of a list; add a node that has them to urls, then recheck these blocks"

/**
 * Reads a range of past blocks, as a source's `scan`. After a change of a list, which `records` marks, pruned blocks do
 * not hold back the later ones.
 */
export const scanBlocks = <Selector>(
  chain: BlockChain<Selector>,
  range: Range<Selector> & { readonly records?: ReadonlyArray<SourceRecord> },
): Stream.Stream<SourceBatch, SourceError> => {
  if (range.records === undefined || chain.keptFrom === undefined) return scanAll(chain, range)
  const { from, interests } = range
  return Stream.unwrap(
    Effect.map(chain.keptFrom, (kept) => {
      const to = Math.min(range.to, kept - 1)
      if (to < from) return scanAll(chain, range)
      const skipped = interests.interests.map(({ id }) => ({
        interest: id,
        from,
        to,
        count: to - from + 1,
        reason: PRUNED,
      }))
      const gap: SourceBatch = { events: [], upTo: endOf(to), resume: [], skipped, interests: interests.version }
      return Stream.concat(Stream.succeed(gap), scanAll(chain, { ...range, from: kept }))
    }),
  )
}

/**
 * Reads emitted blocks again, as a source's `recheck`. A block that cannot be read does not hide the others, but the
 * recheck fails if no node answers. In a stream, a failed read ends the recheck, because the next position is unknown.
 */
export const recheckBlocks = <Selector>(
  chain: BlockChain<Selector>,
  request: RecheckRequest<Selector>,
  fingerprint?: LateBatch["fingerprint"],
): Stream.Stream<RecheckedPiece, SourceError> => {
  const fork = new StoredFork(request.anchors)
  const provenPieceOf = (block: ReadBlock) =>
    Effect.match(fork.prove([anchorOf(block)], undefined), {
      onSuccess: () => pieceOf(block),
      onFailure: ({ primary: to }): RecheckedPiece => {
        const problem = `not read: block ${to} is not the one that the network read; run the recheck again after the reorg`
        return { to, batch: null, problem }
      },
    })
  const pieceOf = (block: ReadBlock): RecheckedPiece => {
    const { primary: to, events, skipped = [] } = block
    const batch = {
      events,
      resume: [anchorOf(block)],
      interests: request.interests.version,
      ...(fingerprint && { fingerprint }),
    }
    return { to, batch, problem: skipped.length === 0 ? null : `read in part: ${skipped[0]!.reason}` }
  }
  const readPieces = Effect.fnUntraced(function* (
    from: number,
    to: number,
  ): Effect.fn.Return<ReadonlyArray<RecheckedPiece>, SourceError> {
    const read = yield* Effect.result(readFirst(chain, { ...request, from, to }))
    if (Result.isSuccess(read)) return yield* Effect.forEach(read.success, provenPieceOf)
    if (read.failure._tag === "SourceRefused" || chain.isStream) return yield* read.failure
    if (from < to) return yield* readPieces(from, from)
    yield* chain.head
    const last = Math.max(to, Math.min(request.to, (chain.prunedBelow?.() ?? 0) - 1))
    return [{ to: last, batch: null, problem: `not read: ${read.failure.reason}` }]
  })
  return Stream.paginate(request.from, (from) =>
    Effect.map(readPieces(from, request.to), (pieces) => {
      const { to } = pieces.at(-1)!
      return [pieces, to < request.to ? Option.some(to + 1) : Option.none()] as const
    }),
  )
}
