import { Effect } from "effect"
import { bisectEffect } from "../../../core/base/bisect.ts"
import type { Anchor, Cursor, InterestSet, SourceError, SourceOutcome } from "../../../core/plugin/index.ts"
import { endOf, nextOf, positionNoun, type SourceRefused, type SourceRun } from "../../../core/plugin/index.ts"
import { isUsable, type Nodes, orUnavailable, pollNodes, type Step } from "../json-rpc/index.ts"
import type { BlockChain, ChainHead } from "./chain.ts"
import { anchorOf, batchOf, checkLinks, failureOf, lateBatchOf, RENUMBERED_ADVICE } from "./chain.ts"

type FollowedNodes = Pick<Nodes, "list" | "confirmChain">

class Follower<Selector> {
  readonly #nodes: FollowedNodes
  readonly #chain: BlockChain<Selector>
  readonly #run: SourceRun<Selector>
  readonly #intervalMs: number
  #cursor: Cursor
  /** The emitted blocks that can still be rolled back, oldest first. */
  #anchors: ReadonlyArray<Anchor>
  /** The hash of the head with which the anchors were last compared. */
  #checkedHead: string | undefined
  /** Why the last poll that succeeded does not show the whole chain. */
  trouble: string | null = null

  constructor(nodes: FollowedNodes, chain: BlockChain<Selector>, run: SourceRun<Selector>, intervalMs: number) {
    this.#nodes = nodes
    this.#intervalMs = intervalMs
    this.#chain = chain
    this.#run = run
    this.#cursor = run.resume.cursor
    this.#anchors = run.resume.anchors.toReversed()
  }

  readonly step: Effect.Effect<Step, SourceError> = Effect.gen({ self: this }, function* () {
    const isDepthWanted = (this.#run.waits?.() ?? []).length > 0
    this.#chain.noteEmitted?.(this.#anchors.at(-1))
    const head = yield* this.#chain.head
    yield* this.#run.head(endOf(head.latest))
    yield* this.#run.polled?.({ ...head, intervalMs: this.#intervalMs }) ?? Effect.void
    if (head.hash === undefined || head.hash !== this.#checkedHead || head.orphanedFrom !== undefined) {
      const fork = yield* this.#findFork(head)
      if (fork !== null) return fork
      this.#checkedHead = head.hash
    }
    const next = nextOf(this.#cursor)
    this.trouble = head.trouble ?? (head.latest < next - 1 ? yield* this.#lowerHead(head, next) : null)
    yield* this.#run.waiting?.(unconfirmed(head, next, this.#chain)) ?? Effect.void
    const interests = yield* this.#run.interests
    const last = this.#anchors.at(-1)
    const read = yield* this.#read(next, head.confirmed, interests, last)
    const blocks = read.filter(({ primary }) => primary <= head.confirmed)
    // After the read, because the new blocks move older ones out of the range that is compared.
    const correction = yield* this.#findCorrection(head)
    if (correction !== null) return correction
    if (blocks.length === 0) {
      const awaited = yield* this.#run.awaited ?? Effect.succeed([])
      if (interests.interests.some(({ id }) => awaited.includes(id)))
        yield* this.#run.emit({ events: [], upTo: this.#cursor, resume: [], interests: interests.version })
      if (isDepthWanted) yield* this.#reportDepth(head)
      return head.hasMore ? "more" : "idle"
    }
    if (last === undefined) yield* this.#confirmChain
    yield* checkLinks(blocks, next, last)
    const batch = batchOf(blocks, this.#cursor, interests.version)
    yield* this.#run.emit(batch)
    this.#cursor = batch.upTo
    this.#addAnchors(blocks)
    if (isDepthWanted) yield* this.#reportDepth(head)
    return head.hasMore || batch.upTo.primary < head.confirmed ? "more" : "idle"
  }).pipe(Effect.tapError(() => Effect.sync(() => (this.#checkedHead = undefined))))

  /** Adds the anchors of emitted blocks, and drops those that no rollback reaches. */
  #addAnchors(blocks: ReadonlyArray<Anchor>): void {
    const { depth } = this.#run.resume
    // A run that resumes inside a block has that block's anchor already.
    const added = blocks.filter(({ primary }) => primary !== this.#anchors.at(-1)?.primary)
    const anchors = [...this.#anchors, ...added.map(anchorOf)]
    const oldest = this.#chain.isStream
      ? anchors.findLastIndex(({ primary }) => primary <= this.#cursor.primary - depth)
      : anchors.length - depth - 1
    this.#anchors = anchors.slice(Math.max(0, oldest))
  }

  /** Tells the runtime how deep the emitted blocks are, after they were compared with the chain of this head. */
  #reportDepth({ latest, confirmed }: ChainHead): Effect.Effect<void> {
    const last = nextOf(this.#cursor) - 1
    const final = (this.#chain.isOrphaned ?? this.#chain.findCorrection) === undefined ? confirmed : null
    const depth = { latest: Math.min(latest, last + latest - confirmed), safe: final, finalized: final }
    return this.#run.confirm?.(depth) ?? Effect.void
  }

  /** Emits the events of missed blocks late, and returns the other blocks. */
  readonly #read = Effect.fnUntraced(function* (
    this: Follower<Selector>,
    from: number,
    to: number,
    interests: InterestSet<Selector>,
    last: Anchor | undefined,
  ) {
    if (!this.#chain.findsMissed) return from > to ? [] : yield* this.#chain.read(from, to, interests, last)
    const read = yield* this.#chain.read(from, Math.max(to, from - 1), interests, last)
    const missed = read.filter(({ primary }) => primary < from)
    const events = missed.flatMap((block) => block.events)
    if (events.length > 0) {
      yield* this.#confirmChain
      yield* this.#run.late(lateBatchOf(missed, events, interests.version))
    }
    return read.slice(missed.length)
  })

  /** Checks that every node in use still serves the chain. It is for blocks that no link ties to emitted ones. */
  get #confirmChain(): Effect.Effect<void, SourceError> {
    const { list, confirmChain } = this.#nodes
    const used = list.filter((node) => isUsable(node) && node.chainId !== null)
    return orUnavailable(Effect.forEach(used, confirmChain, { discard: true }))
  }

  /**
   * Looks for a reorg, and returns the outcome that rolls it back, or null. An emitted block must be replaced
   * or outvoted: a lower head alone is no reorg.
   */
  readonly #findFork = Effect.fnUntraced(function* (this: Follower<Selector>, head: ChainHead) {
    if (this.#chain.isOrphaned === undefined) return null
    const { latest, orphanedFrom } = head
    const isOrphaned = (anchor: Anchor) =>
      orphanedFrom !== undefined
        ? Effect.succeed(anchor.primary >= orphanedFrom)
        : this.#chain.isOrphaned!(anchor, this.#anchors.at(-1)!)
    const anchors = this.#anchors.filter(({ primary }) => primary <= latest || orphanedFrom !== undefined)
    if (anchors.length === 0 || !(yield* isOrphaned(anchors.at(-1)!))) return null
    const orphaned = yield* firstOrphaned(anchors, isOrphaned)
    const kept = orphaned - 1
    const { primary, hash } = anchors[orphaned]!
    const from = anchors[kept]?.primary ?? primary - 1
    const reach =
      kept === -1
        ? "no recorded block is on the chain any more"
        : `block ${from} is the newest recorded block that is still canonical`
    const cause = `reorg: block ${primary} (${hash}) was replaced; ${reach}`
    return { _tag: "Invalidated", from: endOf(from), cause } satisfies SourceOutcome
  })

  /** Looks for a corrected item of a stream, and returns the outcome that rolls back to just before it, or null. */
  readonly #findCorrection = Effect.fnUntraced(function* (this: Follower<Selector>, head: ChainHead) {
    if (this.#chain.findCorrection === undefined) return null
    const position = yield* this.#chain.findCorrection(this.#anchors, this.#cursor.primary, head)
    if (position === null) return null
    const cause = `correction: position ${position} was changed, removed or added after it was read`
    return { _tag: "Invalidated", from: endOf(position - 1), cause } satisfies SourceOutcome
  })

  /**
   * Returns the message for a head below the next block to read, and offers a rewind if blocks were emitted. A node
   * that is syncing looks like one that lost its chain, so the operator decides whether anything is retracted.
   */
  readonly #lowerHead = Effect.fnUntraced(function* (this: Follower<Selector>, { latest }: ChainHead, next: number) {
    const { isStream } = this.#chain
    const unit = positionNoun(!isStream)
    const fact = `${isStream ? "the stream ends at" : "no node is beyond"} ${unit} ${latest}; waiting for ${unit} ${next}, the next one to read`
    const { offerRewind } = this.#run
    if (offerRewind === undefined || this.#anchors.length === 0) return fact
    const command = yield* offerRewind(endOf(latest))
    if (!isStream) {
      return `${fact}. If a node is syncing, wait. If the later blocks are gone for good, this retracts their matches: ${command}`
    }
    return [
      fact,
      "If its server is catching up, wait",
      `Wait too if its next events will get positions above ${next - 1}, as with ids that come from a clock`,
      `If it has begun again or was moved to another server, its new events up to position ${next - 1} are skipped, and so lost: ${RENUMBERED_ADVICE}`,
      `If the later events were undone, as by a restore, and were not just deleted or expired, this retracts their matches: ${command}`,
    ].join(". ")
  })
}

/**
 * Returns the index of the first orphaned anchor, given that the last is orphaned. The search walks back from there in steps
 * of a quarter of its depth. Halving all anchors would ask for old blocks, which a node may have pruned.
 */
const firstOrphaned = Effect.fnUntraced(function* (
  anchors: ReadonlyArray<Anchor>,
  isOrphaned: (anchor: Anchor) => Effect.Effect<boolean, SourceError>,
) {
  const isOrphanedAt = (index: number) => isOrphaned(anchors[index]!)
  let orphaned = anchors.length - 1
  while (orphaned > 0) {
    const depth = anchors.length - orphaned
    const older = Math.max(0, orphaned - Math.ceil(depth / 4))
    if (!(yield* isOrphanedAt(older))) return yield* bisectEffect(older, orphaned, isOrphanedAt)
    orphaned = older
  }
  return 0
})

const unconfirmed = <S>({ latest, confirmed }: ChainHead, next: number, chain: BlockChain<S>): string | null => {
  if (next <= confirmed || next > latest) return null
  const unit = positionNoun(!chain.isStream)
  const whole = chain.isStream ? "stream" : "chain"
  return `${unit} ${next} is read when the ${whole} reaches ${unit} ${next + latest - confirmed}`
}

/** A source's `run`: emits blocks until a reorg replaces some. Reports and retries what is unavailable. */
export const followBlocks = <Selector>(
  nodes: FollowedNodes,
  chain: BlockChain<Selector>,
  pollIntervalMs: number,
  run: SourceRun<Selector>,
): Effect.Effect<SourceOutcome, SourceRefused> =>
  Effect.suspend(() => {
    const follower = new Follower(nodes, chain, run, pollIntervalMs)
    return pollNodes(nodes, run, pollIntervalMs, Effect.mapError(follower.step, failureOf), () => follower.trouble)
  })
