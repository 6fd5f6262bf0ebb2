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

/** A match that a ledger has credited, or is about to, with what the ledger knows beside it. */
export interface Credit {
  readonly match: Pick<Match, "id" | "network" | "event" | "payment_id">
  /** Without a payment's id: how many equal events of its monitor and block count before it. */
  readonly equalBefore: number
  /** The ids of the other matches that have reported its payment. */
  readonly otherMatches: ReadonlyArray<string>
  /** Reads other matches of its network, which can show what chain that has read. */
  readonly neighbours: Effect.Effect<ReadonlyArray<Match>, Error>
}

/**
 * Whether a transaction has made a payment. It is `doubted` if only answers that may be incomplete lack it, `absent` if the
 * block does not list the transaction, and `unchecked` without any answer.
 */
export type PaymentFate =
  | { readonly kind: "paid"; readonly reason: null }
  | { readonly kind: "disproved" | "doubted" | "absent" | "unchecked"; readonly reason: string }

/** What has become of a match on its chain. */
export type MatchFate =
  /** `isByHash` says that its source tells only the hashes of blocks, and cannot look for a transaction. */
  | {
      readonly kind: "stands" | "mined_again"
      readonly network: string
      readonly payment: PaymentFate
      readonly isByHash: boolean
    }
  /** Its block has left the chain, and its transaction has succeeded in no other. */
  | { readonly kind: "orphaned"; readonly network: string }
  /** Its block has left the chain, and its source cannot tell whether it was mined again. */
  | { readonly kind: "replaced"; readonly network: string }
  /** Its source cannot ask nodes about it. */
  | { readonly kind: "unsupported" }
  | { readonly kind: "unsure"; readonly reason: string }

/** The questions of one repair to the nodes. */
export interface ChainInquiry {
  /** @param confirmations how deep the block must be that has replaced an orphan's */
  readonly fateOf: (credit: Credit, confirmations?: DeclaredConfirmations) => Effect.Effect<MatchFate>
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
