import type { Context } from "effect"
import type { Actions } from "../../core/actions/actions.ts"
import type { Activity } from "../../core/services/activity.ts"
import type { Blockwatcher } from "../../core/services/blockwatcher.ts"
import type { DeadLetters } from "../../core/services/dead-letters.ts"
import type { Feed } from "../../core/services/feed.ts"
import type { Resources } from "../../core/services/resources.ts"
import type { Caller } from "../access/caller.ts"

/** What resolvers need from the engine. */
export type Services = Blockwatcher | Resources | Feed | DeadLetters | Activity | Actions

/** The part of a resolver's context that is needed to run effects. */
export interface WithServices {
  readonly services: Context.Context<Services>
  /** Who gets the errors of those effects. */
  readonly caller?: Caller
}
