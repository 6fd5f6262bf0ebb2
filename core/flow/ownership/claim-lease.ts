import { Effect } from "effect"
import type { Held, StorageError } from "../../storage/error.ts"
import { isGone } from "../../storage/holder.ts"
import { type Owner, Storage } from "../../storage/storage.ts"
import { HeldLease, instant, leaseMs, type Presence } from "./held-lease.ts"

export interface ClaimedLease {
  readonly owner: Owner
  readonly lease: HeldLease
}

/** Takes a network over, unless another process holds it. */
export const claimNetwork = (
  network: string,
  holder: string,
  longestAttemptMs: number,
  presence: Presence,
): Effect.Effect<ClaimedLease, StorageError | Held, Storage> =>
  Storage.use((storage) => {
    const lease = new HeldLease(longestAttemptMs, instant(), presence)
    return Effect.map(storage.claim(network, { holder, ms: leaseMs(longestAttemptMs), isGone }), (owner) => ({
      owner,
      lease,
    }))
  })

/** How long a stop waits for the database to release the lease. */
const RELEASE_WAIT = "2 seconds"

/** How long a released network is kept for the holder that is to claim it. */
const RESERVE_MS = 3_000

/** Releases the lease, so that another process need not wait for it to expire. A cluster can name the `next` holder. */
export const releaseNetwork = (owner: Owner, next?: string): Effect.Effect<void, never, Storage> =>
  Storage.use(({ cluster, release }) =>
    next === undefined || cluster === undefined
      ? release(owner)
      : cluster.handOver(owner, { holder: next, ms: RESERVE_MS }),
  ).pipe(
    Effect.timeoutOption(RELEASE_WAIT),
    Effect.asVoid,
    Effect.catchTags({
      NotOwner: () => Effect.void,
      StorageError: (error) => Effect.logWarning(`the lease could not be released and will expire: ${error.message}`),
    }),
  )
