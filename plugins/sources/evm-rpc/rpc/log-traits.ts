import { Semaphore } from "effect"
import type { Log } from "../wire/logs.ts"

/** What has been learned about how a node answers `eth_getLogs`. */
export class LogTraits {
  /** Where `logIndex` starts at 0. */
  numbering: "unknown" | "block" | "transaction" = "unknown"
  /** Blocks that were read whole to check the numbering, and that needed no correction. */
  numberingChecks = 0

  /** Whether it refuses a query without a filter. */
  needsFilter = false
  /** Whether logs turned up after it had answered that there were none. */
  wasLate = false
  /** Rises with each read near the head whose filtered answer may lack logs, and falls with the others. */
  unprovenScore = 0
  /** Whether any header had a bloom that is not all zeros. */
  hasBlooms = false
  /** Whether a bloom announced logs in a block that has none. */
  hasFalseBlooms = false

  /** The oldest log that it is known to have. Nodes prune oldest first, so while it has this one it has all later ones. */
  witness: Log | null = null
  /** Whether the last range needed the witness, so that the next one asks for it in the same request. */
  needsWitness = false
  /** It was found to have no logs before this block. */
  prunedBefore = 0
  /** Ranges that fail at the same time share one search for `prunedBefore`. */
  readonly boundarySearch = Semaphore.makeUnsafe(1)
  /** Headers that were read in search of a witness since the last one was found. */
  searchedHeaders = 0
  /** Blocks that were read whole in that search. */
  searchedBlocks = 0
}
