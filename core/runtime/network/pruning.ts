import { Effect } from "effect"
import { backgroundJob } from "../../plugin/background-job.ts"
import type { NetworkFault } from "../../flow/ownership/owned-network.ts"
import type { ParseAddress } from "../../storage/operations/alerts.ts"
import type { StorageError } from "../../storage/error.ts"
import { type Owner, type PruneInput, Storage } from "../../storage/storage.ts"

/** Rows that one pruning transaction may touch, which keeps it to a few ms. */
const PRUNE_ROWS = 500

/** What pruning must keep of a network. A match that leaves the journal too soon can no longer be retracted. */
export interface Retention extends Omit<PruneInput, "limit"> {
  readonly keepFrom: number
  readonly deferralKey: string | undefined
}

/** Prunes the journal, the feed and finished actions every ten seconds, in small transactions. */
export const prunePeriodically = (
  owner: Owner,
  /** Says what pruning must keep. It is read before each transaction. */
  kept: Effect.Effect<Retention, StorageError>,
  holds: ReadonlySet<() => number>,
  parseAddress: ParseAddress,
): Effect.Effect<void, never, Storage> => {
  const pruneAll: Effect.Effect<void, NetworkFault, Storage> = Effect.flatMap(kept, (input) => {
    const keepFrom = Math.min(input.keepFrom, ...Array.from(holds, (heldFrom) => heldFrom()))
    return Storage.use((storage) => storage.prune(owner, { ...input, keepFrom, parseAddress, limit: PRUNE_ROWS }))
  }).pipe(Effect.flatMap((more) => (more ? Effect.andThen(Effect.yieldNow, pruneAll) : Effect.void)))
  // After a take-over the network's other writes fail in the same way, and the lifecycle then ends this job.
  const whileOwner = Effect.catchTag(pruneAll, "NotOwner", () => Effect.void)
  return backgroundJob("prune a network's history", whileOwner, { before: "10 seconds" })
}
