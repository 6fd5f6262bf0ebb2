import type { Corrections } from "../../../../plugins/shared/events/pages.ts"
import type { Choices } from "../../../support/seed.ts"
import { MemoryStream, pageAt } from "./harness.ts"

/** How many of the newest positions a correction can reach. */
export const WINDOW = 40

/** A stream that changes at random. Every reading is unique, and one with a fraction does not fit the first Schema. */
export class ChangingStream extends MemoryStream {
  /** The position up to which the stream is complete. */
  latest = 0
  /** How many of the next calls fail. */
  failures = 0
  /** The share of readings that have a fraction. */
  unfitShare = 0.08
  /** The network has read all changes up to this position, so these pages can expire without a loss. */
  settledUpTo = 0
  /** The readings of the pages that have expired. */
  readonly expiredReadings: Array<number> = []
  #count = 0
  readonly #random: Choices
  readonly #corrections: Corrections

  constructor(random: Choices, corrections: Corrections) {
    super()
    this.#random = random
    this.#corrections = corrections
  }

  #page(position: number, events = this.#random.between(0, 3)) {
    const readings = Array.from(
      { length: events },
      () => ++this.#count + (this.#random.chance(this.unfitShare) ? 0.5 : 0),
    )
    return { ...pageAt(position, ...readings), hash: `h${++this.#count}`, parent: this.pages.at(-1)?.hash ?? null }
  }

  append(): void {
    const { between, chance } = this.#random
    const isAppendOnly = this.#corrections === undefined
    this.latest += this.#corrections === "forks" ? 1 : isAppendOnly && chance(0.1) ? 2 ** 33 : between(1, 6)
    const hasIndex = isAppendOnly && chance(0.5)
    // A server's cap must not be below the rows of one position.
    for (let rows = isAppendOnly ? between(1, 3) : 1; rows > 0; rows--)
      this.pages.push({ ...this.#page(this.latest), ...(hasIndex && { index: this.#count }) })
  }

  /** Replaces the newest pages with a longer fork, or changes, removes or adds one of them. */
  correct(): void {
    const { between, chance } = this.#random
    if (this.#corrections === "forks") {
      const depth = between(0, Math.min(4, this.latest))
      this.latest -= depth
      this.pages = this.pages.filter((page) => page.position <= this.latest)
      // The search for the fork reads a few blocks before it.
      this.settledUpTo = Math.min(this.settledUpTo, this.latest - 10)
      for (let i = 0; i <= depth; i++) this.append()
    } else if (this.#corrections !== undefined) {
      const recent = this.pages.filter((page) => page.position > this.latest - WINDOW)
      const position =
        (chance(0.7) && recent[between(0, recent.length - 1)]?.position) ||
        between(Math.max(1, this.latest - WINDOW + 1), this.latest)
      const others = this.pages.filter((page) => page.position !== position)
      const older = others.findLast((page) => page.position < position)
      // Without `latest`, the newest page is all that tells how far the stream has come. And once the stream has moved on,
      // only an older page tells a removal from an expiry.
      const isRemoved = position < this.latest && older !== undefined && chance(0.4)
      this.settledUpTo = Math.min(this.settledUpTo, (older?.position ?? position) - 1)
      this.pages = [...others, ...(isRemoved ? [] : [this.#page(position)])].toSorted((a, b) => a.position - b.position)
    }
  }

  override expire(upTo: number): void {
    const expiring = this.readings.filter(({ position }) => position <= upTo)
    this.expiredReadings.push(...expiring.map(({ cm }) => cm))
    super.expire(upTo)
  }

  /** Answers as a server does that fails now and then, and caps each answer differently. */
  readonly unreliably = async (position: number, limit: number) => {
    if (this.failures > 0 && this.failures--) throw new Error("the server is away")
    this.cap = this.#random.between(this.#corrections === undefined ? 3 : 1, 12)
    return this.after(position, limit)
  }

  get readings(): ReadonlyArray<{ readonly position: number; readonly cm: number }> {
    return this.pages.flatMap(({ position, events }) => events.map((event: any) => ({ position, cm: event.cm })))
  }
}
