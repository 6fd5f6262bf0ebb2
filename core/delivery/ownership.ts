import { Effect } from "effect"
import type { Held, StorageError } from "../storage/error.ts"
import { isGone } from "../storage/holder.ts"
import { type Owner, Storage } from "../storage/storage.ts"
import { HeldLease, instant, leaseMs } from "./lease.ts"

export interface Ownership {
  readonly owner: Owner
  readonly lease: HeldLease
}

/** Takes a network over, unless another process holds it. */
export const claimNetwork = (
  network: string,
  holder: string,
  longestAttemptMs: number,
): Effect.Effect<Ownership, StorageError | Held, Storage> =>
  Storage.use((storage) => {
    const since = instant()
    return Effect.map(storage.claim(network, { holder, ms: leaseMs(longestAttemptMs), isGone }), (owner) => ({
      owner,
      lease: new HeldLease(longestAttemptMs, since),
    }))
  })

/** How long a stop waits for the database to release the lease. */
const RELEASE_WAIT = "2 seconds"

/** Releases the lease, so that another process need not wait for it to expire. */
export const releaseNetwork = (owner: Owner): Effect.Effect<void, never, Storage> =>
  Storage.use((storage) => storage.release(owner)).pipe(
    Effect.timeoutOption(RELEASE_WAIT),
    Effect.asVoid,
    Effect.catchTags({
      NotOwner: () => Effect.void,
      StorageError: (error) => Effect.logWarning(`the lease could not be released and will expire: ${error.message}`),
    }),
  )
