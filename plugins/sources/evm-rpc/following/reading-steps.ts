/*
 * The steps of the follower that move it along the chain: `deep`, `near` and `skipping`.
 *
 * Invariants:
 * - Blocks are emitted in order, and only `skipping` leaves any out.
 * - The first block of a batch must continue the emitted hashes in `known`. If it does not, `ForkDetector` decides.
 */
import { Effect } from "effect"
import type { SourceOutcome, SourceRefused } from "../../../../core/plugin/index.ts"
import { deepBatch, nearBatch } from "../reading/batches.ts"
import { changed } from "../reading/block-reads.ts"
import { prefetchedLogs } from "../reading/head-read.ts"
import type { Range } from "../reading/range-reads.ts"
import type { ReadRange } from "../reading/ranges-ahead.ts"
import { untilLateTrace } from "../reading/traces/reads.ts"
import { isTrusted, readTrustedRange } from "../reading/trusted-range.ts"
import type { Routing } from "../routing/routing.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import { Fork } from "../sampling/fork.ts"
import type { Header } from "../wire/header.ts"
import type { Emitter } from "./emitter.ts"
import { chooseGapEnd } from "./head/gap-end.ts"
import { gapBatch } from "./head/head-first.ts"
import type { Poll } from "./head/poller.ts"
import type { FollowerParts } from "./parts.ts"
import type { PollCheck } from "./poll-check.ts"
import { advanced, idle } from "./step.ts"

/** Ranges that are read before the head is asked for again. */
const ROUND_RANGES = 64

/** Nodes see a reorg at different moments, so a block that does not link is an error only after this many polls. */
const UNLINKED_POLLS = 3

export const makeReadingSteps = (parts: FollowerParts, emitter: Emitter, { prove, highest }: PollCheck) => {
  const { chain, config, run, ahead, poller, depths, headFirst, known, forks } = parts
  const { factories, currentRouting, sampler, deferrals, audit } = parts
  const { cursor, next, emitRead } = emitter
  /** Whether the newest block that was emitted lies deeper than a reorg is expected to reach. */
  let isDeep = false
  /** Whether the emitted blocks must be checked again once the next range has been read. */
  let isRecheckDue = false
  let unlinkedPolls = 0

  /** The last block of the next batch, at most `to`. */
  const limit = (to: number, routing: Routing): number =>
    sampler.limit(next(), Math.min(to, deferrals.limitFor(next(), routing)))

  /**
   * Whether a block continues what was emitted. It does not if its parent was emitted with another hash, or the part of
   * the block that an earlier run stored.
   */
  const continuesEmitted = ({ number, hash, parentHash }: Header): boolean =>
    (known.hashOf(number - 1) ?? parentHash) === parentHash && (known.hashOf(number) ?? hash) === hash

  /** Handles blocks that do not link to the emitted blocks. One of the two is on an orphaned fork. */
  const checkUnlinked = Effect.fnUntraced(function* (by: RpcNode) {
    const what = `its block ${next()} is not a child of the last block that was read, or differs from its stored part`
    return (yield* forks.checkUnlinked(by, what)) ?? (yield* changed(by, what))
  })

  const emitRange = (read: ReadRange, isNear: boolean): Effect.Effect<null, RpcFailure | SourceRefused> => {
    const keptFrom = (depths.lowestTagged?.number ?? highest()) - run.resume.depth
    const { begin, end } = read.contents
    const deferred = deferrals.forBatch({ from: next(), to: end.number }, read.routing, isNear)
    // A rollback reaches back only to the oldest anchor, so the network's first block needs one.
    const first = known.newest === undefined ? [begin] : []
    const batch = deepBatch(deferred.applyTo(chain), read, next(), cursor(), keptFrom, first)
    return Effect.as(
      Effect.flatMap(batch, (read) => emitRead(read, begin === end ? [end] : [begin, end], deferred)),
      null,
    )
  }

  /**
   * Reads and emits the next range while catching up. It is a separate function, so that no loop variable keeps a range
   * alive for the garbage collector to copy during the next read.
   */
  const emitNextRange = (deepEnd: number): Effect.Effect<SourceOutcome | null, RpcFailure | SourceRefused> =>
    ahead.next({ from: next(), to: deepEnd }, currentRouting).pipe(
      Effect.flatMap((read) => {
        const { begin, by } = read.contents
        if (!continuesEmitted(begin)) return checkUnlinked(by)
        // A node may answer the range's headers from one fork, and its logs from the next.
        return Effect.flatMap(isRecheckDue ? forks.check : Effect.succeed(null), (invalidated) => {
          isRecheckDue = false
          return invalidated === null ? emitRange(read, false) : Effect.succeed(invalidated)
        })
      }),
    )

  /** Catches up towards `deepEnd`, with ranges that `RangesAhead` reads in parallel. */
  const deep = Effect.fnUntraced(function* (deepEnd: number) {
    if (!isDeep) {
      // The chain advanced far since the last read, so check the emitted blocks for a reorg first.
      const invalidated = yield* forks.check
      if (invalidated !== null) return invalidated
      isDeep = true
      isRecheckDue = known.newest !== undefined
    }
    factories.forgetAfter(cursor())
    for (let i = 0; i < ROUND_RANGES && next() <= deepEnd; i++) {
      if (audit !== null) yield* audit.untilCapacity
      const invalidated = yield* emitNextRange(limit(deepEnd, yield* currentRouting))
      if (invalidated !== null) return invalidated
    }
    return advanced
  })

  /**
   * Emits blocks near the head with the header of each, against which its logs are checked. Returns false if they do
   * not link to the emitted blocks.
   */
  const emitChecked = Effect.fnUntraced(function* (poll: Poll, { from, to }: Range) {
    const confirmed = yield* poller.headers(poll, from, to)
    if (!continuesEmitted(confirmed[0]!)) return false
    yield* deferrals.awaitCatchUp
    factories.forgetAfter(cursor())
    const routing = yield* currentRouting
    const headers = yield* untilLateTrace(chain, confirmed, routing)
    const prefetched = prefetchedLogs(poll.prefetched, headers, routing)
    isDeep = false
    unlinkedPolls = 0
    const deferred = deferrals.forBatch({ from, to }, routing, true)
    const read = yield* nearBatch(deferred.applyTo(chain), headers, routing, cursor(), prefetched)
    yield* emitRead(read, headers, deferred)
    return true
  })

  /**
   * Emits blocks near the head as a range, and those whose logs may be late with their headers. Returns false if they do not
   * link to the emitted blocks.
   */
  const emitTrusted = Effect.fnUntraced(function* (poll: Poll, range: Range) {
    yield* deferrals.awaitCatchUp
    factories.forgetAfter(cursor())
    const routing = yield* currentRouting
    // A monitor that needs the blocks, or reports payments, may have been added during the wait.
    if (!isTrusted(config, routing, Infinity)) return yield* emitChecked(poll, range)
    const read = yield* readTrustedRange(chain, range, poll.latest, routing)
    if (read === null) return yield* emitChecked(poll, range)
    if (!continuesEmitted(read.contents.begin)) return false
    isDeep = false
    unlinkedPolls = 0
    yield* emitRange(read, true)
    return next() > range.to || (yield* emitChecked(poll, { from: next(), to: range.to }))
  })

  /** Emits confirmed blocks near the head, at most up to the block `most`. */
  const near = Effect.fnUntraced(function* (poll: Poll, most: number) {
    const range = { from: next(), to: limit(most, yield* currentRouting) }
    const trusts = isTrusted(config, yield* currentRouting, range.to - range.from + 1)
    if (yield* trusts ? emitTrusted(poll, range) : emitChecked(poll, range))
      return next() <= poll.last ? advanced : idle
    if (++unlinkedPolls > UNLINKED_POLLS) return yield* checkUnlinked(poll.by)
    return (yield* forks.check) ?? (yield* Effect.as(prove(poll), idle))
  })

  /** Emits the blocks that the network cannot catch up with as a gap, with a sample of its last block. */
  const skipping = Effect.fnUntraced(function* (poll: Poll) {
    const from = next()
    const last = known.newest
    yield* ahead.clear
    const unread = headFirst.giveUp()
    const chosen = unread && (yield* chooseGapEnd(chain, config, yield* currentRouting, unread, poll.latest))
    const to = Math.min(poll.target, chosen ?? Infinity)
    // The poller's `headers` would fetch every header from the gap's end up to the head.
    const end = (yield* chain.headers(to, to))[0]!
    // No link ties the end of a gap to the emitted blocks, so one node must have both.
    const ours = last && (yield* new Fork(chain, [end]).earlier(last.primary))
    if (ours != null && ours.hash !== last!.hash) return yield* checkUnlinked(poll.by)
    yield* chain.nodes.confirmChain(poll.by)
    factories.forgetAfter(cursor())
    const routing = yield* currentRouting
    const deferred = deferrals.forBatch({ from: end.number, to: end.number }, routing, true)
    yield* emitRead(gapBatch(routing, from, end), [end], deferred)
    headFirst.skipped()
    isDeep = false
    yield* Effect.logWarning(`the network cannot catch up in time, and skips blocks ${from} to ${end.number} for now`)
    return advanced
  })

  /** Undoes what a read has begun and not emitted. */
  const abandonRead = (): Effect.Effect<void> => Effect.map(ahead.clear, () => sampler.forgetHistories())

  return { deep, near, skipping, abandonRead, isDeep: (): boolean => isDeep }
}
