import { Context, Effect, type Scope } from "effect"
import type { Confirmations, DeclaredConfirmations } from "../../model/confirmations.ts"
import type { Match } from "../../model/sink-event.ts"
import type { Storage } from "../../storage/storage.ts"
import type { StepSources } from "../runner/standing.ts"
import type { Store } from "../store/store.ts"

/** What repairs depend on. */
export interface RepairParts extends StepSources {
  readonly runtime: Store
  readonly storage: Storage["Service"]
  readonly retentionMs: number
}

/** What has become of a match on its chain. It is `unsupported` if its source cannot ask nodes about it. */
export type MatchFate =
  | { readonly kind: "stands" | "unsupported" }
  | { readonly kind: "orphaned" | "mined_again"; readonly network: string }
  | { readonly kind: "unsure"; readonly reason: string }

/** The questions of one repair to the nodes. */
export interface ChainInquiry {
  /** @param neighbours other matches of its network, which can show what chain that has read */
  readonly fateOf: (
    match: Match,
    neighbours: ReadonlyArray<Match>,
    confirmations: DeclaredConfirmations | undefined,
  ) => Effect.Effect<MatchFate>
  /** Whether a block has these confirmations, or null if that is unknown. */
  readonly isConfirmed: (
    network: string,
    primary: number,
    confirmations: Confirmations,
  ) => Effect.Effect<boolean | null>
}

/** Opens an inquiry. The runtime provides it, because actions know no networks. */
export const OpenInquiry = Context.Reference<Effect.Effect<ChainInquiry, never, Scope.Scope>>(
  "blockwatcher/OpenInquiry",
  {
    defaultValue: () =>
      Effect.succeed<ChainInquiry>({
        fateOf: () => Effect.succeed({ kind: "unsupported" }),
        isConfirmed: () => Effect.succeed(null),
      }),
  },
)
