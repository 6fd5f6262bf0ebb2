import { Schema } from "effect"
import { counted } from "../base/format.ts"

const expected = { message: 'expected a number of blocks up to 100000, "safe" or "finalized"' }

/** How deep a block must be: the number of blocks after it, or the tag that the chain must have given it. */
export const Confirmations = Schema.Union([
  Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 100_000 }, expected)),
  Schema.Literals(["safe", "finalized"]).annotate({
    message: `${expected.message}; write a number without quotes, and a word in lower case`,
  }),
])
export type Confirmations = typeof Confirmations.Type

/**
 * The confirmations that a sink or an action waits for: one value for all networks, or one for each network's id. It
 * may exceed the network's `journal_depth`. A digest waits for its newest match. The reminders and the resolution of an
 * alert wait too, so an update can arrive after the resolution. Nothing is released while the network is paused.
 */
export const DeclaredConfirmations = Schema.Union([
  Confirmations,
  Schema.Record(Schema.String, Confirmations).check(
    Schema.isMinProperties(1, {
      message: "is an empty map; give a value for the id of each network, or remove the key",
    }),
  ),
])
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
  readonly safe?: number | null
  readonly finalized?: number | null
}

/** The newest primary that has these confirmations, or null if that is unknown. At head 112, block 100 has 12. */
export const newestConfirmed = (depth: ChainDepth, confirmations: Confirmations): number | null =>
  typeof confirmations === "number" ? depth.latest - confirmations : (depth[confirmations] ?? null)

/** What the sinks and actions of a network wait for, as its owner knows it. */
export interface WaitsView {
  /** By the id of each sink that waits, and by `actions/NAME` for each such action. */
  readonly confirmations: Readonly<Record<string, Confirmations>>
  readonly depth: ChainDepth | null
}

/** Says what a match in a primary waits for at a recipient. The words follow "waits for". */
export const waitText = (waits: WaitsView | undefined, recipient: string, primary: number): string => {
  const confirmations = confirmationsOn(waits?.confirmations ?? {}, recipient)
  if (confirmations === null)
    return `an unknown number of confirmations of block ${primary}; look for the fault confirmations_unknown`
  const newest = waits?.depth ? newestConfirmed(waits.depth, confirmations) : null
  if (typeof confirmations === "string")
    return `block ${primary} to be ${confirmations}${newest === null ? "" : `; the newest ${confirmations} block is ${newest}`}`
  const whole = `${counted(confirmations, "confirmation")} of block ${primary}`
  return newest === null || newest >= primary ? whole : `${counted(primary - newest, "more block")}, for ${whole}`
}
