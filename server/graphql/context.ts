import type { PageReads } from "./run.ts"
import type { PacedItems } from "./paced.ts"
import type { WithServices } from "./services.ts"
import type { SharedEvent, SharedResults } from "./shared-results.ts"
import type { Views } from "./views.ts"

/** The context of every resolver: the engine's services, and the views that this operation has read so far. */
export interface GraphqlContext extends WithServices {
  readonly views: Views
  readonly pages: PageReads
  /** A subscription to the feed puts its items here, for `withSerialised`. */
  readonly subscription: { readonly shared: SharedResults; items?: PacedItems<SharedEvent> }
}
