import { Context, Effect, Scope } from "effect"
import { Actions } from "../../actions/actions.ts"
import { DeadLetters } from "../dead-letters.ts"
import { Engine } from "../engine.ts"
import type { Health } from "../health.ts"
import { forwardActions } from "./actions.ts"
import { forwardDeadLetters } from "./dead-letters.ts"
import { makeOwners, Owners } from "./owners.ts"
import { makePeers, Peers } from "./peers.ts"
import { forwardResources } from "./resources.ts"
import { makeStatus, Status } from "./status.ts"

/**
 * Wraps the services of this process, so that they answer for every network of the cluster. `Feed` needs no wrapper,
 * because it reads the database.
 */
export const forwardServices = Effect.fnUntraced(
  function* (localHealth: Effect.Effect<Health>) {
    const services = (yield* forwardResources).pipe(
      Context.add(DeadLetters, yield* forwardDeadLetters),
      Context.add(Actions, yield* forwardActions),
    )
    // Other servers must get answers for as long as this one owns networks.
    yield* Scope.provide((yield* Peers).listen, (yield* Engine).scope)
    return { services, health: (yield* Status).health(localHealth) }
  },
  Effect.provideServiceEffect(Owners, makeOwners),
  Effect.provideServiceEffect(Status, makeStatus),
  Effect.provideServiceEffect(Peers, makePeers),
)
