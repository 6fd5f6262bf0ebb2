import { isAbsorbable, LimitReached } from "./failure.ts"

/** Maximum length of a predicate's source, in UTF-16 units. */
export const MAX_SOURCE = 4096
/** Maximum number of nodes in a predicate's tree. */
export const MAX_NODES = 2000
/** How deep parentheses, brackets and field paths may nest. */
export const MAX_NESTING = 32
/** How deep the tree may be; long `&&` and `||` chains count once. */
export const MAX_TREE_DEPTH = 256
/** Maximum number of elements of a list literal. */
export const MAX_LIST = 1000
/** Maximum length of a string that `+` makes, in UTF-16 units. */
export const MAX_STRING_SUM = 65_536
/** Maximum length of a list that `+` makes. */
export const MAX_LIST_SUM = 10_000
/** Integers lie strictly between -2^512 and 2^512. */
export const MAX_INT_BITS = 512
/** The most steps of comprehensions that one evaluation may take. */
const MAX_STEPS = 10_000

const NODES_PER_STEP = 32

/**
 * The steps left in one evaluation. A step is one iteration of a comprehension or one absorbed failure. Large bodies
 * and scans of long lists or strings cost extra, which keeps an evaluation under 100 ms.
 */
export class Budget {
  #left = MAX_STEPS

  /** Starts a new evaluation. */
  reset(): void {
    this.#left = MAX_STEPS
  }

  spend(steps: number): void {
    this.#left -= steps
    if (this.#left < 0) throw new LimitReached(`the evaluation takes more than ${MAX_STEPS} steps`)
  }

  /** Continues after a failure that another operand may make irrelevant. Rethrows any other error. */
  absorb(error: unknown): void {
    if (!isAbsorbable(error)) throw error
    this.spend(1)
  }
}

/** What one iteration costs when a comprehension's body has this many nodes. */
export const stepsOfBody = (nodes: number): number => 1 + Math.floor(nodes / NODES_PER_STEP)

/** The cost of scanning a list. */
export const stepsOfList = (list: ReadonlyArray<unknown>): number => list.length >> 6

/** The cost of hashing so many bytes. */
export const stepsOfHash = (bytes: number): number => 1 + (bytes >> 6)

/** The cost of scanning a string. */
export const stepsOfString = (text: string): number => text.length >> 10
