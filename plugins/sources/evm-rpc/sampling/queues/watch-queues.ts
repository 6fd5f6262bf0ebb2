import { Effect } from "effect"
import type { Chain } from "../../reading/chain.ts"
import type { StateRoute } from "../../routing/state-route.ts"
import type { Entry, Listing } from "../../queues/listing.ts"
import type { QueueBlock } from "../../queues/waiting-call.ts"

/** What the monitors of one watch's queues know at a block. */
export interface WatchQueues {
  readonly chain: Chain
  readonly block: QueueBlock
  /** The monitors of the watch's queues. There are none for a monitor outside a watch. */
  readonly routes: ReadonlyArray<StateRoute>
  /** Finds a monitor's newest listing up to the block. */
  readonly listingOf: (route: StateRoute) => Effect.Effect<Listing | null>
}

/** The options for listing the queue of another monitor, which asks no service and reports nothing. */
export const IN_PASSING = { isLive: false, warn: () => Effect.void }

/** Returns the entries of a listing whose calls have not ended. */
export const waitingIn = (listing: Listing | null): ReadonlyArray<Entry> =>
  listing?.entries?.filter(({ call }) => call.ended === null) ?? []
