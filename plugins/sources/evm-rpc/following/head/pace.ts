/** Polls without a new block before other nodes are asked, while the block time is unknown. */
const STILL_POLLS = 15
/** The fewest polls without a new block before other nodes are asked, once the block time is known. */
const FEWEST_POLLS = 3
/** Block times without a new block before other nodes are asked. */
const STILL_BLOCKS = 2.5

/** The weight of each new block in the moving average of the block time. */
const WEIGHT = 0.2

/** Poll intervals by which a node may lag without being deprioritised. */
const TOLERATED_POLLS = 5
/** A lag of this many blocks is always normal. */
const TOLERATED_BLOCKS = 2

/** Estimates the block time from polls. All times are in ms. */
export class HeadPace {
  readonly #pollMs: number
  #highest = -1
  #movedAt: number
  #msPerBlock: number | null = null
  #moves = 0

  constructor(pollMs: number, now: number) {
    this.#pollMs = pollMs
    this.#movedAt = now
  }

  /** Records a polled head. Returns whether it is the highest so far. */
  polled(head: number, now: number): boolean {
    if (head <= this.#highest) return false
    // The age of the first head is unknown.
    if (this.#moves > 0) {
      const each = Math.max(1, (now - this.#movedAt) / (head - this.#highest))
      this.#msPerBlock = this.#msPerBlock === null ? each : this.#msPerBlock + WEIGHT * (each - this.#msPerBlock)
    }
    this.#moves++
    this.#highest = head
    this.#movedAt = now
    return true
  }

  /** Forgets a head that proved false, so that lower blocks count as new again. */
  discardHead(head: number): void {
    if (head !== this.#highest) return
    this.#highest = -1
    this.#moves = 0
  }

  /** The average block time; null until it is known. */
  get msPerBlock(): number | null {
    return this.#msPerBlock
  }

  stillFor(now: number): number {
    return now - this.#movedAt
  }

  /** The time without a new block after which other nodes are asked. */
  get suspiciousMs(): number {
    return this.#msPerBlock === null
      ? STILL_POLLS * this.#pollMs
      : Math.max(FEWEST_POLLS * this.#pollMs, STILL_BLOCKS * this.#msPerBlock)
  }

  /** Whether a head lags the highest one by more than is normal. */
  isLagging(head: number): boolean {
    return head < this.#highest - this.toleratedBlocks
  }

  /** How many blocks a node may lag the others. */
  get toleratedBlocks(): number {
    const inPolls = this.#msPerBlock === null ? 0 : Math.ceil((TOLERATED_POLLS * this.#pollMs) / this.#msPerBlock)
    return Math.max(TOLERATED_BLOCKS, inPolls)
  }
}
