import { half, LearnedLimit, RepeatedFailures } from "../../../shared/json-rpc/index.ts"
import { isStatedQuota, isTooLarge, type RpcFailure } from "./errors.ts"

/** How many blocks one node is asked for at once. */
export interface RangeSize {
  /** The count for the next request. */
  readonly blocks: number
  /** The greatest count that the node is known to serve; growth stops there. */
  readonly cap: number
}

/** The size of the first range. It is small, because the number of logs per block is still unknown. */
const FIRST_BLOCKS = 100

export const initialRange = (max: number): RangeSize => ({ blocks: Math.min(max, FIRST_BLOCKS), cap: max })

/** The target number of logs per answer. Memory depends on logs, not on blocks. */
const ENOUGH_LOGS = 10_000

/** The size after a refusal of `asked` blocks that began at `from`: always smaller than `asked`, and at least 1. */
export const shrinkRange = (
  range: RangeSize,
  from: number,
  asked: number,
  failure: Pick<RpcFailure, "kind" | "hint">,
): RangeSize => {
  const { hint } = failure
  const hinted = hint?.from === from && hint.to !== undefined ? hint.to - from + 1 : hint?.blocks
  const blocks = hinted !== undefined && hinted >= 1 && hinted < asked ? hinted : half(asked)
  return {
    blocks: Math.min(range.blocks, blocks),
    cap: failure.kind === "range" ? Math.min(range.cap, blocks) : range.cap,
  }
}

/** The next size after `asked` blocks returned `logs` logs. It aims at `ENOUGH_LOGS` and grows by at most half. */
export const adaptRange = (range: RangeSize, asked: number, logs: number): RangeSize => {
  const fitting = logs === 0 ? range.cap : Math.max(1, Math.floor((asked * ENOUGH_LOGS) / logs))
  if (logs > ENOUGH_LOGS) return { ...range, blocks: Math.min(range.blocks, fitting) }
  const grown = range.blocks + Math.max(1, range.blocks >> 1)
  // A short range at the end of a round says nothing about the full size.
  return asked < range.blocks ? range : { ...range, blocks: Math.min(range.cap, grown, fitting) }
}

/** A range that failed, and the smaller size to try next. */
export interface Retry {
  readonly blocks: number
  readonly failure: RpcFailure
}

/** Learns how many blocks one node serves in one `eth_getLogs`. */
export class RangeLimit {
  #size: RangeSize
  #limit = new LearnedLimit()
  readonly #repeated = new RepeatedFailures<number>()
  #served = 0

  constructor(max: number) {
    this.#size = initialRange(max)
  }

  /** Makes a limit with the same cap, which has learned nothing else. */
  unlearned(): RangeLimit {
    return new RangeLimit(this.#size.cap)
  }

  /** The largest size of the next request. */
  get blocks(): number {
    return Math.min(this.#size.blocks, this.#limit.next)
  }

  /** The largest size of the next request, without the occasional trial of a larger size. */
  get usual(): number {
    return Math.min(this.#size.blocks, this.#limit.known)
  }

  /** Whether a range of this size is unlikely to be refused. */
  hasServed(blocks: number): boolean {
    return blocks <= Math.min(this.#served, this.usual)
  }

  /** The size of a request that is sent now. */
  take(wanted: number): number {
    return this.#limit.take(Math.min(wanted, this.#size.blocks))
  }

  /**
   * Learns from a range that the node has served. `retry` is the retry that led to the request. Its size is kept only
   * on success, so an outage shrinks nothing.
   */
  answered(from: number, blocks: number, logs: number, retry: Retry | null): void {
    this.#size = adaptRange(this.#size, blocks, logs)
    this.#served = Math.max(this.#served, blocks)
    this.#limit.accepted(blocks)
    this.#repeated.succeeded(from, blocks)
    if (retry === null) return
    const { failure } = retry
    this.#limit.lower(retry.blocks, !isTooLarge(failure) && failure.hint?.blocks === retry.blocks)
    this.#repeated.cured(failure)
  }

  /** What to try after a failure; null if the failure is to be reported. */
  failed(from: number, asked: number, failure: RpcFailure, retry: Retry | null): Retry | null {
    // This block made the longer ranges fail too, so what they seemed to show about the node is forgotten.
    if (asked === 1 && failure.kind === "too-many") this.#limit = new LearnedLimit()
    if (asked === 1 || failure.kind === "allowance" || failure.kind === "missing" || isStatedQuota(failure)) return null
    const { known } = this.#limit
    const { blocks: smaller, cap } = shrinkRange({ ...this.#size, blocks: asked }, from, asked, failure)
    this.#size = { blocks: Math.min(this.#size.blocks, cap), cap }
    const blocks = asked > known && failure.hint === undefined ? known : smaller
    if (failure.timedOut === true) {
      // Each attempt takes long, so another node gets its turn first.
      this.#limit.lower(blocks)
      return null
    }
    const isLikely = isTooLarge(failure) || failure.hint !== undefined || retry !== null || asked > known
    return isLikely || this.#repeated.failed(from, asked, failure) ? { blocks, failure } : null
  }
}
