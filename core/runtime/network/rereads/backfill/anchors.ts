import { Effect, Metric, Stream } from "effect"
import { Conflict } from "../../../../definitions/error.ts"
import type { Cursor } from "../../../../model/cursor.ts"
import { sizeOf } from "../../../../model/ranges.ts"
import { OwnedNetwork } from "../../../../flow/ownership/owned-network.ts"
import { SourceUnavailable } from "../../../../plugin/contract/error.ts"
import type { Anchor, Source } from "../../../../plugin/contract/source.ts"
import { StoredFork } from "../../../../plugin/fork-proof.ts"
import { SupervisedNetwork } from "../../supervised-network.ts"
import type { Stepper } from "./stepper.ts"

/** A network never follows a correction of a stream that is older than those which its source looks for. */
const changedText = (primary: number): string =>
  `position ${primary} has changed since the network read it; unless the network follows by itself, rewind it to position ${primary - 1}, which retracts the later matches and reads them again`

const otherForkText = (primary: number): string => `block ${primary} is not on the fork that the network has read`

/**
 * Ties what a backfill reads within the journal to the network's fork. The hashes become anchors of the network, which
 * then finds a reorg of these blocks like any other, even if they are before its start.
 */
export class BackfillAnchors {
  /** The source to scan with. */
  readonly source: Source<unknown>
  readonly #from: number
  readonly #to: Cursor
  /** The hashes that were read and are not stored. */
  readonly #hashes = new Map<number, string>()
  #hasFloor = false

  constructor(source: Source<unknown>, from: number, to: Cursor) {
    this.#from = from
    this.#to = to
    const { blockAt } = source
    this.source = {
      ...source,
      // Its requests must not count in the network's metrics.
      ...(blockAt && {
        blockAt: (...input) => Effect.provideService(blockAt(...input), Metric.MetricRegistry, new Map()),
      }),
      scan: (range) =>
        Stream.tap(source.scan(range), ({ resume }) =>
          Effect.sync(() => resume.forEach(({ primary, hash }) => this.note(primary, hash))),
        ),
    }
  }

  note(primary: number, hash: string | null): void {
    if (hash !== null) this.#hashes.set(primary, hash)
  }

  /** The anchors up to a primary, once they are proven to be on the network's fork. It waits while no node can tell. */
  readonly take = Effect.fnUntraced(function* (this: BackfillAnchors, upTo: number, until: Stepper["until"]) {
    const { network, storage } = yield* OwnedNetwork
    const { journalDepth } = yield* SupervisedNetwork
    const checkpoint = (yield* storage.pipeline(network))?.checkpoint ?? this.#to
    const floor = Math.max(this.#from, checkpoint.primary - journalDepth())
    const anchors: Array<Anchor> = []
    for (const [primary, hash] of this.#hashes) {
      if (primary > upTo) continue
      this.#hashes.delete(primary)
      if (primary >= floor) anchors.push({ primary, hash })
    }
    if (anchors.length === 0) return anchors
    yield* until(
      this.#prove(anchors).pipe(
        Effect.as(null),
        Effect.catchTag("SourceUnavailable", ({ reason }) => Effect.succeed(reason)),
      ),
    )
    const needsFloor = !this.#hasFloor && !anchors.some(({ primary }) => primary === floor)
    this.#hasFloor = true
    return needsFloor ? [...(yield* this.#anchorFloor(floor)), ...anchors] : anchors
  })

  /** The network's newest anchor, against which a node proves a primary. It must have reached that, and the scan's end. */
  readonly #newestStored = Effect.fnUntraced(function* (this: BackfillAnchors, primary: number) {
    const { network, storage } = yield* OwnedNetwork
    const [newest] = yield* storage.anchors(network, Number.MAX_SAFE_INTEGER, 1)
    if (newest !== undefined && newest.primary >= Math.max(primary, this.#to.primary)) return newest
    return yield* new SourceUnavailable({ reason: "the network has not read a block yet" })
  })

  /** Fails with `Conflict` for another fork. Storage would refuse a step with other hashes too, but without a reason. */
  readonly #prove = Effect.fnUntraced(function* (this: BackfillAnchors, blocks: ReadonlyArray<Anchor>) {
    const { network, storage } = yield* OwnedNetwork
    const { blockAt } = this.source
    const primaries = blocks.map(({ primary }) => primary).toSorted((a, b) => a - b)
    const range = { from: primaries[0]!, to: primaries.at(-1)! }
    const newest = blockAt === undefined ? [] : [yield* this.#newestStored(range.to)]
    const fork = new StoredFork([...newest, ...(yield* storage.anchors(network, range.to, sizeOf(range)))])
    const textOf = blockAt === undefined ? changedText : otherForkText
    yield* Effect.catchTag(fork.prove(blocks, blockAt), "OtherFork", ({ primary }) =>
      Effect.fail(new Conflict({ reason: textOf(primary) })),
    )
  })

  /**
   * The anchor of the oldest primary that a reorg can replace, unless the network has one there or before. A rollback goes
   * back no further than the oldest anchor, but blocks without a match may be replaced too.
   */
  readonly #anchorFloor = Effect.fnUntraced(function* (this: BackfillAnchors, floor: number) {
    const { network, storage } = yield* OwnedNetwork
    const { blockAt } = this.source
    if (blockAt === undefined || (yield* storage.anchors(network, floor, 1)).length > 0) return []
    return yield* this.#newestStored(floor).pipe(
      Effect.flatMap((newest) => blockAt(floor, newest)),
      Effect.map(({ hash }) => [{ primary: floor, hash }]),
      // The nodes may have pruned it.
      Effect.catchTag("SourceUnavailable", () => Effect.succeed([])),
    )
  })
}
