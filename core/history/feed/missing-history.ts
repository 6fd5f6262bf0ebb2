/*
 * Keeps a Stream from the beginning complete.
 *
 * Suppose a network has `start: 1`, and a later release of the program adds a monitor at block 100. On a fresh database, as in
 * the program's tests, its Stream has the matches from block 1 on. In production it would silently lack those up to 100.
 * So it fails with `MissingHistory`, unless a backfill is reading those blocks. It then fails only if that backfill ends
 * without them.
 */
import { Effect, Predicate, Schema } from "effect"
import { replaceMessage } from "../../base/replace-message.ts"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import type { PrimaryRange } from "../../model/ranges.ts"
import type { Reread } from "../../storage/operations/rereads.ts"
import { Storage } from "../../storage/storage.ts"

/** A monitor was added after its network had read past its `start`, so the feed lacks its earlier matches. */
export class MissingHistory extends Schema.TaggedError<MissingHistory>()("MissingHistory", {
  monitor: Schema.String,
  /** The first block that was read without the monitor. Pass it to `backfillMonitor`. */
  from: Schema.Int,
  /** The last such block. */
  to: Schema.Int,
}) {
  override get message() {
    const { monitor, from, to } = this
    return (
      `monitor "${monitor}" was added after its network had read blocks ${from} to ${to}, and no backfill has read ` +
      `them all, so this Stream would lack their matches. Call \`resources.backfillMonitor("${monitor}", { from: ${from} })\`, ` +
      "and run the Stream again; other readers of the feed get those matches too. To accept the gap instead, start " +
      'with `after: "0"`'
    )
  }
  override set message(text: string) {
    replaceMessage(this, text)
  }
}

/** Whether a network's config names its first block, as a number, a checkpoint or "earliest". */
const hasExplicitStart = ({ config: { start } }: NetworkDefinition): boolean =>
  typeof start === "number" || start === "earliest" || Predicate.isObject(start)

const isReading = (job: Reread, { from, to }: PrimaryRange): boolean =>
  job.state === "running" && job.from <= from && (job.request?.to ?? to) >= to

/**
 * Whether the feed has all the matches of a monitor since its network's start. That is "undecided" while neither has
 * read anything. Fails if it lacks some, and no backfill is reading them.
 */
export const historyOf = Effect.fnUntraced(function* (catalog: Catalog, monitor: string) {
  const stored = catalog.monitors.get(monitor)?.stored.definition
  const network = stored && catalog.networks.get(stored.network)?.definition
  if (network === undefined || !hasExplicitStart(network)) return "complete"

  const storage = yield* Storage
  // In this order, a backfill that ends between the two reads counts as running or as done.
  const backfill = (yield* storage.rereads([network.id])).find((job) => job.monitor === monitor)
  const { range, mayGrow } = yield* storage.missedBlocks(monitor)
  if (range === null) return mayGrow ? "undecided" : "complete"
  if (backfill !== undefined && isReading(backfill, range)) return "backfilling"
  return yield* new MissingHistory({ monitor, ...range })
})
