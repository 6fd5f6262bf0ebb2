import type { WithServices } from "./services.ts"
import type { Views } from "./views.ts"

/** What every resolver is given: the engine's services, and the views that this operation has read so far. */
export interface GraphqlContext extends WithServices {
  readonly views: Views
}
