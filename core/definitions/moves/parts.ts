import { Cause, Effect, type Scope } from "effect"
import { errorText } from "../../base/error-text.ts"
import type { NetworkDefinition } from "../../model/resource.ts"
import type { SourceError, SourceRefused } from "../../plugin/contract/error.ts"
import type { Source } from "../../plugin/contract/source.ts"
import type { Plugins } from "../../plugin/registry.ts"
import type { Storage } from "../../storage/storage.ts"
import type { CurrentDefinitions } from "../check/definitions.ts"

/** The parts of the engine that judge a monitor's move to another network. */
export interface MoveParts extends CurrentDefinitions {
  readonly storage: Storage["Service"]
  readonly plugins: Plugins["Service"]
  readonly secondarySources: {
    readonly build: (network: NetworkDefinition) => Effect.Effect<Source<unknown>, SourceRefused, Scope.Scope>
  }
}

/** How long a change waits for one answer of a network's nodes. Other changes wait meanwhile. */
const NODE_TIMEOUT = "5 seconds"

/** Asks a source of a network that need not run. If there is no answer, it logs why and returns null. */
export const askSource = <A>(
  { secondarySources }: MoveParts,
  network: NetworkDefinition,
  question: (source: Source<unknown>) => Effect.Effect<A | null, SourceError>,
): Effect.Effect<A | null> =>
  secondarySources.build(network).pipe(
    Effect.flatMap(question),
    Effect.scoped,
    Effect.timeout(NODE_TIMEOUT),
    Effect.catchCause((cause) =>
      Effect.as(
        Effect.logInfo(`network ${network.id} did not tell its chain or start: ${errorText(Cause.squash(cause))}`),
        null,
      ),
    ),
  )
