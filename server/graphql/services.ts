import type { Context } from "effect"
import type { Actions } from "../../core/actions/for-server.ts"
import type { Activity, Blockwatcher, DeadLetters, Feed, Resources } from "../../core/services/for-server.ts"
import type { Caller } from "../access/caller.ts"

/** What resolvers need from the engine. */
export type Services = Blockwatcher | Resources | Feed | DeadLetters | Activity | Actions

/** The part of a resolver's context that is needed to run effects. */
export interface WithServices {
  readonly services: Context.Context<Services>
  /** Who gets the errors of those effects. */
  readonly caller?: Caller
}
