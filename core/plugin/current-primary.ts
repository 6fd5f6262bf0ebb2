import { Effect } from "effect"
import { SourceUnavailable } from "./contract/error.ts"
import type { SourceHead } from "./contract/source.ts"

/** Returns a head's newest primary for a permanent decision. It fails while the node is behind its chain. */
export const currentPrimary = ({ latest, staleness }: SourceHead): Effect.Effect<number, SourceUnavailable> =>
  Effect.flatMap(staleness ?? Effect.succeed(null), (reason) =>
    reason === null ? Effect.succeed(latest) : Effect.fail(new SourceUnavailable({ reason })),
  )
