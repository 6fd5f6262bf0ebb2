import { Effect, Metric, type Scope } from "effect"
import { type Anchor, type SourceBatch, type SourceRefused, startOf } from "../../../../core/plugin/index.ts"
import { deepBatch, nearBatch } from "../reading/batches.ts"
import { chainChanged } from "../reading/block-reads.ts"
import type { Chain } from "../reading/chain.ts"
import { NEAR_BATCH } from "../reading/near-blocks.ts"
import { RangesAhead } from "../reading/ranges-ahead.ts"
import { announcedBy, undecodableCreations } from "../routing/creations.ts"
import type { Factories } from "../routing/factories.ts"
import { Routing } from "../routing/routing.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { WatchedFactory } from "../selectors/factory.ts"
import { positionOf } from "../wire/log-position.ts"

/** The bounds of a factory scan. */
export interface Extent {
  /** The first block. */
  readonly start: number
  /** The last block. */
  readonly end: number
  /** The last block that no reorganisation is expected to reach. */
  readonly deepEnd: number
  /** The most blocks per piece. */
  readonly blocks: number
  /** The hash that a block is known to have. */
  readonly hashOf: (block: number) => string | undefined
}

/**
 * Reads the next piece of the past of factories whose scans are equally far, and adds the children that it finds. Returns
 * the hashes of the blocks that a reorganisation may reach. Children found before a failure are kept.
 */
export const readPast = Effect.fnUntraced(function* (
  chain: Chain,
  factories: Factories,
  group: ReadonlyArray<WatchedFactory>,
  extent: Extent,
): Effect.fn.Return<ReadonlyArray<Anchor>, RpcFailure | SourceRefused, Scope.Scope> {
  const byKey = new Map(group.map((factory) => [factory.key, { factory, children: factories.of(factory) }]))
  const routing = new Routing(
    0,
    group.map(({ key, addresses, event }) => ({
      id: key,
      watched: { kind: "event", addresses, factory: null, events: [event] },
    })),
  )
  const from = Math.max(extent.start, (factories.of(group[0]!).scanned ?? -1) + 1)
  if (from > extent.end) return []
  const take = ({ events, upTo }: SourceBatch) => {
    let undecodable = 0
    for (const event of events) {
      for (const key of event.interests) {
        const { factory, children } = byKey.get(key)!
        const announced = announcedBy(factory, () => event.fields())
        if (announced === null) undecodable++
        else factories.addPast(children, { ...announced, transaction: null, ...positionOf(event.cursor) })
      }
    }
    for (const { children } of byKey.values()) factories.scannedTo(children, upTo.primary)
    return undecodable === 0 ? Effect.void : Metric.update(undecodableCreations, undecodable)
  }
  if (from > extent.deepEnd) {
    const { batch } = yield* readNear(
      chain,
      routing,
      { from, to: Math.min(extent.end, from + NEAR_BATCH - 1) },
      extent.hashOf,
    )
    yield* take(batch)
    return batch.resume
  }
  const to = Math.min(extent.end, extent.deepEnd, from + extent.blocks - 1)
  const ahead = new RangesAhead(chain, yield* Effect.scope)
  for (let at = from; at <= to;) {
    const read = yield* ahead.next({ from: at, to }, Effect.succeed(routing))
    const { batch } = yield* deepBatch(chain, read, at, startOf(at))
    yield* take(batch)
    at = batch.upTo.primary + 1
  }
  return []
}, Effect.scoped)

/** Reads blocks that a reorganisation may reach, and checks them against the known hashes. */
const readNear = Effect.fnUntraced(function* (
  chain: Chain,
  routing: Routing,
  { from, to }: { readonly from: number; readonly to: number },
  hashOf: Extent["hashOf"],
) {
  const headers = yield* chain.headers(from, to)
  const other = headers.find(({ number, hash }) => (hashOf(number) ?? hash) !== hash)
  if (other !== undefined) return yield* chainChanged(`block ${other.number} is not the one that was read`)
  return yield* nearBatch(chain, headers, routing, startOf(from))
})
