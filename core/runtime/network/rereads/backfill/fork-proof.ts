import { Effect, Metric, Stream } from "effect"
import { Conflict } from "../../../../definitions/error.ts"
import type { Cursor } from "../../../../model/cursor.ts"
import { OwnedNetwork } from "../../../../flow/ownership/owned-network.ts"
import { SourceUnavailable } from "../../../../plugin/contract/error.ts"
import type { Anchor, Source } from "../../../../plugin/contract/source.ts"
import { SupervisedNetwork } from "../../supervised-network.ts"
import type { Stepper } from "./stepper.ts"

/**
 * Fails if the network has read other versions of these primaries. Storage would refuse the step too, but without a reason,
 * and a network never follows a correction that is older than those which its source looks for.
 */
const requireUnchanged = Effect.fnUntraced(function* (anchors: ReadonlyArray<Anchor>) {
  const { network, storage } = yield* OwnedNetwork
  const sorted = anchors.toSorted((a, b) => a.primary - b.primary)
  const last = sorted.at(-1)!.primary
  const stored = yield* storage.anchors(network, last, last - sorted[0]!.primary + 1)
  const hashes = new Map(stored.map(({ primary, hash }) => [primary, hash]))
  const changed = sorted.find(({ primary, hash }) => (hashes.get(primary) ?? hash) !== hash)?.primary
  if (changed === undefined) return
  return yield* new Conflict({
    reason: `position ${changed} has changed since the network read it; unless the network follows by itself, rewind it to position ${changed - 1}, which retracts the later matches and reads them again`,
  })
})

/**
 * Ties what a backfill reads within the journal to the network's fork. The hashes become anchors of the network, which
 * then finds a reorg of these blocks like any other, even if they are before its start.
 */
export class ForkProof {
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
    this.source = {
      ...source,
      scan: (range) =>
        Stream.tap(source.scan(range), ({ resume }) =>
          Effect.sync(() => resume.forEach(({ primary, hash }) => this.note(primary, hash))),
        ),
    }
  }

  note(primary: number, hash: string | null): void {
    if (hash !== null) this.#hashes.set(primary, hash)
  }

  /** The anchors up to a primary, once the newest is known to be on the network's fork. A scan links the others to it. */
  readonly take = Effect.fnUntraced(function* (this: ForkProof, upTo: number, until: Stepper["until"]) {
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
    const { blockAt } = this.source
    if (anchors.length === 0) return anchors
    if (blockAt === undefined) return yield* Effect.as(requireUnchanged(anchors), anchors)

    /** The hash of a primary on the network's fork. It fails with the reason if that is not known. */
    const hashOnFork = Effect.fnUntraced({ self: this }, function* (primary: number) {
      const [newest] = yield* storage.anchors(network, Number.MAX_SAFE_INTEGER, 1)
      if (newest === undefined || newest.primary < this.#to.primary) {
        return yield* new SourceUnavailable({ reason: "the network has not read a block yet" })
      }
      const [stored] = yield* storage.anchors(network, primary, 1)
      if (stored?.primary === primary) return stored.hash
      return (yield* Effect.provideService(blockAt(primary, newest), Metric.MetricRegistry, new Map())).hash
    })

    const last = anchors.reduce((a, b) => (a.primary > b.primary ? a : b))
    const otherFork = new Conflict({ reason: `block ${last.primary} is not on the fork that the network has read` })
    yield* until(
      hashOnFork(last.primary).pipe(
        Effect.flatMap((hash) => (hash === last.hash ? Effect.succeed(null) : Effect.fail(otherFork))),
        Effect.catchTag("SourceUnavailable", ({ reason }) => Effect.succeed(reason)),
      ),
    )
    // A rollback goes back no further than the oldest anchor, but blocks without a match may be replaced too.
    const needsFloor = !this.#hasFloor && !anchors.some(({ primary }) => primary === floor)
    this.#hasFloor = true
    if (!needsFloor || (yield* storage.anchors(network, floor, 1)).length > 0) return anchors
    return yield* hashOnFork(floor).pipe(
      Effect.map((hash) => [{ primary: floor, hash }, ...anchors]),
      // The nodes may have pruned it.
      Effect.catchTag("SourceUnavailable", () => Effect.succeed(anchors)),
    )
  })
}
