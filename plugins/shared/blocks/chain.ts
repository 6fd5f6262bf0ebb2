import { Effect } from "effect"
import type { Anchor, BlockTime, Cursor, Fields, InterestSet, LateBatch, Skipped } from "../../../core/plugin/index.ts"
import type { SourceBatch, SourceError, SourceEvent, SourcePoll, SourceRefused } from "../../../core/plugin/index.ts"
import { endOf, isAfter, SourceUnavailable } from "../../../core/plugin/index.ts"
import { RpcFailure } from "../json-rpc/index.ts"
import type { Step } from "./balance-history.ts"

/** What a transaction does to the balance that an interest watches. */
export interface BalanceStep extends Step {
  /** The secondary of the cursor of the step's event. It is above 0. */
  readonly secondary: number
  readonly fields: () => Fields
}

/** A block that was read for some interests. */
export interface ReadBlock extends BlockTime {
  /** The block before it, which proves that none lies between them. Null if the reader proves that otherwise, or not at all. */
  readonly parent: Anchor | null
  /** The block's events, in cursor order. */
  readonly events: ReadonlyArray<SourceEvent>
  /** The changes of watched balances, by interest and in cursor order. `withBalances` makes events of them. */
  readonly steps?: ReadonlyMap<string, ReadonlyArray<BalanceStep>>
  readonly skipped?: ReadonlyArray<Skipped>
}

export interface ChainHead extends Omit<SourcePoll, "intervalMs"> {
  /** True if `latest` is only the furthest that was seen so far. The next poll then follows at once. */
  readonly hasMore?: boolean
  /** The hash of `latest`, if emitted blocks can be replaced. They are checked whenever it changes. */
  readonly hash?: string
  /** Why the head may be behind the chain's. The blocks up to it are still read. */
  readonly trouble?: string | null
  /** The emitted blocks from this one on are not on the chain, even if no others have replaced them yet. */
  readonly orphanedFrom: number | undefined
}

/** A chain that is read block by block. Primaries without a block, such as skipped slots, may lie between blocks. */
export interface BlockChain<Selector> {
  /** Set for a stream of events without forks. Its primaries are called positions, and may lie millions apart. */
  readonly isStream?: boolean
  readonly head: Effect.Effect<ChainHead, SourceError>
  /**
   * Reads consecutive blocks, beginning with the first at or after `from`: as many as suit one batch. The last may be
   * after `to`, if only that proves that the range has no more. Empty if no block at or after `from` is known yet.
   *
   * @param last the newest block that was read, so that a node whose blocks do not follow it can be passed over
   */
  readonly read: (
    from: number,
    to: number,
    interests: InterestSet<Selector>,
    last?: Anchor,
  ) => Effect.Effect<ReadonlyArray<ReadBlock>, SourceError>
  /**
   * True for a run over final blocks, if `read` begins with the blocks before `from` that earlier reads missed. It is then
   * also called with an empty range.
   */
  readonly findsMissed: boolean
  /**
   * Returns the hash and time of the block at a primary. For a primary without a block, they are those of the block
   * before it.
   */
  readonly blockAt: (primary: number, end?: Anchor) => Effect.Effect<BlockTime, SourceError>
  /** The nodes that gave the last head have dropped all blocks before this one. */
  readonly prunedBelow?: () => number
  /** The first block that any node may still have, including those that are down. */
  readonly keptFrom?: Effect.Effect<number, SourceError>
  /** Before each `head`, a run names the newest block that it has emitted. `orphanedFrom` depends on that. */
  readonly noteEmitted: ((newest: Anchor | undefined) => void) | undefined
  /**
   * Whether another block has replaced this one, which is not after the last head. Fails if that cannot be told.
   * It is undefined if only final blocks are read, and nothing is then retracted.
   *
   * @param newest the last block that was emitted
   */
  readonly isOrphaned: ((anchor: Anchor, newest: Anchor) => Effect.Effect<boolean, SourceError>) | undefined
  /**
   * For a stream whose items change without any link showing it: returns the first position up to `last` that no longer
   * is as the anchors recorded it, or null.
   */
  readonly findCorrection?: (
    anchors: ReadonlyArray<Anchor>,
    last: number,
    head: ChainHead,
  ) => Effect.Effect<number | null, SourceError>
}

/** Takes the failed call out of an error, so that a retry waits as long as its node asks. */
export const failureOf = (error: SourceError): RpcFailure | SourceRefused => {
  if (error._tag === "SourceRefused") return error
  return error.cause instanceof RpcFailure ? error.cause : new RpcFailure({ kind: "missing", reason: error.reason })
}

const unlinked = (block: ReadBlock, what: string) =>
  new SourceUnavailable({ reason: `block ${block.primary} (${block.hash}) ${what}` })

/**
 * Fails unless the blocks follow each other, and leave out none from the primary `from` on.
 *
 * @param last the newest block that was read before them. It is the first of them if a run resumes inside it.
 */
export const checkLinks = Effect.fnUntraced(function* (
  blocks: ReadonlyArray<ReadBlock>,
  from: number,
  last: Anchor | undefined,
) {
  let next = from
  let before = last
  for (const block of blocks) {
    const { primary, hash, parent } = block
    if (primary < next) return yield* unlinked(block, `came in place of block ${next}`)
    if (parent !== null && parent.primary >= next)
      return yield* unlinked(block, `follows block ${parent.primary}, which was not read`)
    if (before?.primary === primary) {
      if (before.hash !== hash) return yield* unlinked(block, `is not the one that was read (${before.hash})`)
    } else if (
      parent !== null &&
      before !== undefined &&
      before.primary >= parent.primary &&
      before.hash !== parent.hash
    )
      return yield* unlinked(block, `does not follow block ${before.primary} as it was read (${before.hash})`)
    ;[next, before] = [primary + 1, block]
  }
})

export const anchorOf = ({ primary, hash }: Anchor): Anchor => ({ primary, hash })

const EDITED =
  "events were found there only after the monitor was created or edited; if you need their matches, run a backfill"

/** Makes the batch for events that were found after their blocks had been emitted. */
export const lateBatchOf = (
  blocks: ReadonlyArray<Anchor>,
  events: ReadonlyArray<SourceEvent>,
  interests: number,
): LateBatch => ({ events, resume: blocks.map(anchorOf), interests, reasonIfIgnored: EDITED })

/** The events after a cursor, up to the end of the last block. */
export const batchOf = (blocks: ReadonlyArray<ReadBlock>, after: Cursor, interests: number): SourceBatch => ({
  events: blocks.flatMap(({ events }) => events).filter(({ cursor }) => isAfter(cursor, after)),
  upTo: endOf(blocks.at(-1)!.primary),
  times: blocks.map(({ primary, hash, time }) => ({ primary, hash, time })),
  resume: blocks.map(anchorOf),
  skipped: blocks.flatMap(({ skipped }) => skipped ?? []),
  interests,
})

/**
 * What to do about a stream that numbers its pages anew. A rewind would give its events the ids of the old ones. A new network
 * does not know what the old one has delivered, which matters if the old events were copied to another server. The monitors
 * need new ids too, because their move to a network with the same config is refused as a repetition.
 */
export const RENUMBERED_ADVICE =
  "delete this network and its monitors, remove any copied events that were already delivered from the stream, and then create a network of a new id with start: earliest, and monitors of new ids"
