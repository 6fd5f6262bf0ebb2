/* Texts speak of blocks and reorgs for a chain, and of positions and corrections for any other source. */

export type PositionNoun = "block" | "position"

/**
 * What texts call a primary of a source.
 *
 * @internal
 */
export const positionNoun = (isChain: boolean): PositionNoun => (isChain ? "block" : "position")

/**
 * Whether a source reads a chain. A plugin that does not say gets the words of a chain if its events have a field `block`.
 *
 * @param fields an event, or the types of its fields
 */
export const readsBlocks = ({ isChain }: { readonly isChain?: boolean }, fields: object): boolean =>
  isChain ?? Object.hasOwn(fields, "block")
