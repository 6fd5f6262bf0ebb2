import { Clock, Context } from "effect"
import { TimeSlices } from "../../core/feed/time-slices.ts"
import type { WithServices } from "./services.ts"

const slicesOf = ({ services }: WithServices) => TimeSlices.of(Context.get(services, Clock.Clock))

/** Hands the items of a page to the executor only while readers have time. */
export async function* pacedList<A>(context: WithServices, items: Iterable<A>): AsyncGenerator<A> {
  const slices = slicesOf(context)
  for (const item of items) {
    if (!slices.hasTime()) await new Promise<void>((resolve) => slices.wait(resolve))
    yield item
  }
}

/** The same for a subscription. A generator could not be ended while it waits for an item. */
export class PacedItems<A> implements AsyncIterableIterator<A> {
  readonly #slices: TimeSlices
  readonly #chunks: AsyncIterator<ReadonlyArray<A>>
  #chunk: ReadonlyArray<A> = []
  #next = 0
  #isEnded = false

  /** @param chunks none of them is empty */
  constructor(context: WithServices, chunks: AsyncIterable<ReadonlyArray<A>>) {
    this.#slices = slicesOf(context)
    this.#chunks = chunks[Symbol.asyncIterator]()
  }

  async next(): Promise<IteratorResult<A>> {
    if (this.#next === this.#chunk.length) {
      const read = await this.#chunks.next()
      if (read.done === true) return read
      this.#chunk = read.value
      this.#next = 0
    }
    if (!this.#slices.hasTime()) await new Promise<void>((resolve) => this.#slices.wait(resolve))
    return this.#isEnded ? { done: true, value: undefined } : { done: false, value: this.#chunk[this.#next++]! }
  }

  /** Takes the next item if that needs no wait, and if `render` does not throw. */
  takeReady(render: (item: A) => string): string | null {
    if (this.#isEnded || this.#next === this.#chunk.length || !this.#slices.hasTime()) return null
    const rendered = render(this.#chunk[this.#next]!)
    this.#next++
    return rendered
  }

  async return(): Promise<IteratorResult<A>> {
    this.#isEnded = true
    await this.#chunks.return?.()
    return { done: true, value: undefined }
  }

  [Symbol.asyncIterator]() {
    return this
  }
}
