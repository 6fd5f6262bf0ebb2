import { Schema } from "effect"

const expected = { message: 'expected a number of blocks up to 100000, "safe" or "finalized"' }

/** How deep a block must be: the number of blocks after it, or the tag that the chain must have given it. */
export const Confirmations = Schema.Union([
  Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 100_000 }, expected)),
  Schema.Literals(["safe", "finalized"]).annotate(expected),
])
export type Confirmations = typeof Confirmations.Type

/** The confirmations that a sink or an action waits for: one value for all networks, or one for each network's id. */
export const DeclaredConfirmations = Schema.Union([Confirmations, Schema.Record(Schema.String, Confirmations)])
export type DeclaredConfirmations = typeof DeclaredConfirmations.Type

/** The confirmations that apply on one network. Returns 0 if none are declared, and null if the map lacks the network. */
export const confirmationsOn = (declared: DeclaredConfirmations | undefined, network: string): Confirmations | null => {
  if (typeof declared !== "object") return declared ?? 0
  return Object.hasOwn(declared, network) ? declared[network]! : null
}

/**
 * How deep the blocks are that a source has emitted. A tag has the newest primary with that tag. It is null if the source
 * cannot tell, and left out if that is not known yet.
 */
export interface ChainDepth {
  /** The head from which confirmations are counted. */
  readonly latest: number
  readonly safe?: number | null | undefined
  readonly finalized?: number | null | undefined
}

/** The newest primary that has these confirmations, or null if that is unknown. At head 112, block 100 has 12. */
export const newestConfirmed = (depth: ChainDepth, confirmations: Confirmations): number | null =>
  typeof confirmations === "number" ? depth.latest - confirmations : (depth[confirmations] ?? null)
