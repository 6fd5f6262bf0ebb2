import type { Config } from "../config.ts"

/** Blocks this close to the head are read one by one, with their parent hashes checked. */
export const NEAR_BLOCKS = 64
/** The most blocks near the head that are read and emitted together. */
export const NEAR_BATCH = 32

/** How many blocks before the head this network reads one by one. */
export const nearBlocks = ({ confirmations }: Pick<Config, "confirmations">): number =>
  Math.max(NEAR_BLOCKS, typeof confirmations === "number" ? confirmations : 0)
