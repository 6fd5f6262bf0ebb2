/** New heads in a row that a source must read completely, to show that it waits for no confirmations. */
const FOLLOWED_HEADS = 5

/**
 * When a head counts as confirmed for a source that does not follow the head: once so many heads are noted, at least
 * this far apart. That takes about an hour or more.
 */
const SURELY_CONFIRMED = { heads: 120, apartMs: 30_000 }

/** Reports that are less than this far apart belong to one poll. */
const SAME_POLL_MS = 50

/**
 * A source counts as polling on a timer once it has repeated its head this often, or has reported as evenly as `EVEN`
 * says.
 */
const REPEATS = 10
const EVEN = { gaps: 30, spanMs: 60_000, longestToMean: 2.5 }

/**
 * The factor from the longest gap between reports to the interval, because that gap may not be the longest normal one.
 */
const MARGIN = 5

/**
 * Infers how often a source polls and which primaries it should have read, for a source that reports only heads and
 * batches. In doubt, it expects nothing of the source.
 */
export class InferredPolling {
  #last: { readonly head: number; readonly at: number } | null = null
  readonly #earlier: Array<{ readonly head: number; readonly at: number }> = []
  #followed = 0
  #repeats = 0
  #hasEmitted = false
  #isTimed = false
  readonly #gaps = { count: 0, sumMs: 0, longestMs: 0 }

  /** Notes a reported head. `read` is the last primary that the source has emitted completely. */
  head(head: number, read: number, now: number): void {
    const last = this.#last
    this.#last = { head, at: now }
    const noted = this.#earlier.at(-1)
    if (noted === undefined || (head > noted.head && now - noted.at >= SURELY_CONFIRMED.apartMs)) {
      if (this.#earlier.push(this.#last) > SURELY_CONFIRMED.heads) this.#earlier.shift()
    }
    if (last === null) return
    if (head > last.head && !this.followsHead) this.#followed = read >= last.head ? this.#followed + 1 : 0
    if (now - last.at >= SAME_POLL_MS) this.#noteGap(now - last.at, head === last.head && !this.#hasEmitted)
    this.#hasEmitted = false
  }

  #noteGap(ms: number, isRepeat: boolean): void {
    const gaps = this.#gaps
    gaps.count++
    gaps.sumMs += ms
    gaps.longestMs = Math.max(gaps.longestMs, ms)
    if (isRepeat) this.#repeats++
    const isEven = gaps.longestMs <= (EVEN.longestToMean * gaps.sumMs) / gaps.count
    this.#isTimed = this.#repeats >= REPEATS || (isEven && gaps.count >= EVEN.gaps && gaps.sumMs >= EVEN.spanMs)
  }

  emitted(): void {
    this.#hasEmitted = true
  }

  get followsHead(): boolean {
    return this.#followed >= FOLLOWED_HEADS
  }

  /** The newest primary that the source should have read by now, or -1. */
  get confirmed(): number {
    if (this.followsHead) return this.#last!.head
    return this.#earlier.length < SURELY_CONFIRMED.heads ? -1 : this.#earlier[0]!.head
  }

  /** The longest time to expect between reports, or undefined if the source may report only when something happens. */
  get intervalMs(): number | undefined {
    return this.#isTimed ? MARGIN * this.#gaps.longestMs : undefined
  }
}
