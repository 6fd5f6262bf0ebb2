/*
 * What has been learned about how a node answers `eth_getLogs`. It is kept in memory for as long as the source is, and only
 * a reorg makes it forget some of it sooner.
 */
import { Semaphore } from "effect"
import { backoff } from "../../../../core/plugin/index.ts"
import type { Log } from "../wire/logs.ts"
import type { RpcFailure } from "./errors.ts"

/** Whether a node refuses filters of one shape. Times are in ms since 1970. */
export interface FilterTest {
  readonly refusal: { readonly hasReceipts: boolean; readonly failure: RpcFailure } | undefined
  /** When the refusal began. */
  readonly since: number
  /** When the test was made. */
  readonly at: number
}

/**
 * The steps and bounds of `unprovenScore`. If more than about one read in ten may lack logs, blocks are read whole from
 * the start, which saves requests.
 */
const UNPROVEN = { decay: 0.1, readWhole: 1, max: 8 } as const

/**
 * A block with too many logs for one answer says nothing about the next. But after three refusals in a row, the next 64
 * blocks are read with filters, and twice as many after each further refusal.
 */
const FILTERED = { afterRefusals: 3, blocks: 64, mostBlocks: 16_384 } as const

/** The traits that say what a node's empty answer is worth. */
type Trust = Pick<LogTraits, "wasLate" | "unprovenScore" | "hasBlooms" | "hasFalseBlooms">

/** Every change of those traits, by its cause. */
const TRANSITIONS = {
  /** The node answered without logs that another answer had, or had a block's header and bloom but not its receipts. */
  lateLogs: () => ({ wasLate: true }),
  /** A filtered answer near the head left open whether logs are missing, or would have. */
  unprovenRead: ({ unprovenScore }) => ({ unprovenScore: Math.min(UNPROVEN.max, unprovenScore + 1) }),
  /** The headers ruled out that a filtered answer near the head lacks logs. */
  provenRead: ({ unprovenScore }) => ({ unprovenScore: Math.max(0, unprovenScore - UNPROVEN.decay) }),
  /** A header had a bloom that is not all zeros. */
  bloom: () => ({ hasBlooms: true }),
  /** A block with a bloom had no logs in its receipts, or no transaction that ran. */
  bloomWithoutLogs: () => ({ hasFalseBlooms: true }),
  /** Of sampled blocks that should have logs, all lacked them, or one lacked them after another had them. */
  scatteredGaps: () => ({ hasFalseBlooms: true }),
  /** Of the sampled blocks that should have logs, at most the oldest lacked them. That suggests pruning, and no false blooms. */
  oldGapsOnly: () => ({ hasFalseBlooms: false }),
  /** The chain reorganised. An orphaned block has a bloom and, at some nodes, no logs. */
  reorganised: () => ({ hasFalseBlooms: false }),
} satisfies Record<string, (before: Trust) => Partial<Trust>>

export class LogTraits {
  /** Where `logIndex` starts at 0. */
  numbering: "unknown" | "block" | "transaction" = "unknown"
  /** Blocks that were read whole to check the numbering, and that needed no correction. */
  numberingChecks = 0

  /** The tests of whether the node refuses a filter, by the filter's shape. */
  readonly filterTests = new Map<string, FilterTest>()
  /** Lets the requests that fail at the same time share one test of their filter. */
  readonly testingFilter = Semaphore.makeUnsafe(1)

  /** The newest block that is asked for only with filters. */
  #filteredUpTo = -1
  /** Queries without a filter that the node has refused since it last answered one. */
  #unfilteredRefusals = 0

  /** Whether logs turned up after the node had answered that there were none. */
  readonly wasLate: boolean = false
  /** Rises with each read near the head whose filtered answer may lack logs, and falls with the others. */
  readonly unprovenScore: number = 0
  /** Whether any header had a bloom that is not all zeros. */
  readonly hasBlooms: boolean = false
  /** Whether a bloom announced logs in a block that has none. */
  readonly hasFalseBlooms: boolean = false

  /**
   * The oldest log that the node is known to have. Nodes prune oldest first, so while it has this one it has all later
   * ones.
   */
  probeLog: Log | null = null
  /** Whether the last range needed the probe log, so that the next one asks for it in the same request. */
  needsProbeLog = false
  /** The block before which the node was found to have no logs. */
  prunedBefore = 0
  /** Lets the ranges that fail at the same time share one search for `prunedBefore`. */
  readonly boundarySearch = Semaphore.makeUnsafe(1)
  /** Headers that were read in search of a probe log since the last one was found. */
  searchedHeaders = 0
  /** Blocks that were read whole in search of a probe log. */
  searchedBlocks = 0

  /** Whether the node is expected to refuse a query for this block without a filter. */
  needsFilter(block: number): boolean {
    return block <= this.#filteredUpTo
  }

  /** Whether this new block is read without a filter from the start. */
  readsWhole(block: number): boolean {
    return this.unprovenScore > UNPROVEN.readWhole && !this.needsFilter(block)
  }

  /** Notes that the blocks up to this one are read with filters, so that their answers are not taken for whole blocks. */
  filterUpTo(block: number): void {
    this.#filteredUpTo = Math.max(this.#filteredUpTo, block)
  }

  /** Notes that the node refused the blocks up to this one without a filter, and then served them with filters. */
  refusedUnfiltered(block: number): void {
    this.#unfilteredRefusals++
    const { afterRefusals, blocks, mostBlocks } = FILTERED
    const pauses = this.#unfilteredRefusals - afterRefusals + 1
    this.filterUpTo(block + (pauses < 1 ? 0 : backoff(blocks, mostBlocks, pauses)))
  }

  /** Notes that the node has returned logs without a filter. */
  servedUnfiltered(): void {
    this.#unfilteredRefusals = 0
  }

  learn(cause: keyof typeof TRANSITIONS): void {
    Object.assign(this, TRANSITIONS[cause](this))
  }

  /** Forgets what a reorg after `block` may have made untrue. */
  forgetFork(block: number): void {
    this.learn("reorganised")
    if (this.prunedBefore > block) this.prunedBefore = 0
    if (this.probeLog !== null && this.probeLog.block > block) this.probeLog = null
  }
}
