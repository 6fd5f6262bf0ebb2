import { Clock, Context, Effect, Fiber, Stream } from "effect"
import type { GraphQLError } from "graphql"
import { TimeSlices } from "../../core/history/feed/for-server.ts"
import { type EngineError, fromCause } from "./errors.ts"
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

/** A subscriber gets this much JSON even at the end of a slice, because another write would cost more. */
const MIN_WRITE = 8192

/**
 * An iterator over the stream of a subscription with one consumer, which hands out items only while readers have time.
 * A single fiber runs the stream and pauses after each chunk; `Stream.toAsyncIterable` would start two fibers per
 * chunk.
 */
export class PacedItems<A> implements AsyncIterableIterator<A> {
  readonly #slices: TimeSlices
  #fiber: Fiber.Fiber<void> | null = null
  #chunk: ReadonlyArray<A> = []
  #next = 0
  #isEnded = false
  #failure: GraphQLError | null = null
  /** Starts or resumes the stream. */
  #pull: (next: Effect.Effect<void>) => void
  #onPulled = () => {}

  constructor(context: WithServices, stream: Stream.Stream<A, EngineError | GraphQLError>) {
    this.#slices = slicesOf(context)
    const run = Stream.runForEachArray(stream, (chunk) =>
      Effect.callback<void>((resume) => {
        this.#chunk = chunk
        this.#next = 0
        // Not a new closure: V8 would allocate it in the old generation, where it keeps the chunk until a full collection.
        this.#pull = resume
        this.#onPulled()
      }),
    ).pipe(
      Effect.as(null),
      Effect.catchCause((cause) => fromCause(cause, context.caller)),
      Effect.map((failure) => this.#end(failure)),
    )
    this.#pull = () => (this.#fiber = Effect.runForkWith(context.services)(run))
  }

  #end(failure: GraphQLError | null): void {
    this.#isEnded = true
    this.#failure = failure
    this.#onPulled()
  }

  #untilChunk(): Promise<void> | void {
    if (this.#isEnded) return
    // A subscriber that waits for new items would otherwise keep its last page.
    this.#chunk = []
    this.#next = 0
    return new Promise((resolve) => {
      this.#onPulled = resolve
      this.#pull(Effect.void)
    })
  }

  #untilSlice(): Promise<void> | void {
    if (!this.#slices.hasTime()) return new Promise((resolve) => this.#slices.wait(resolve))
  }

  /** The item that was taken last. */
  get last(): A | undefined {
    return this.#chunk[this.#next - 1]
  }

  async next(): Promise<IteratorResult<A>> {
    if (this.#next === this.#chunk.length) await this.#untilChunk()
    await this.#untilSlice()
    if (this.#failure !== null) throw this.#failure
    return this.#isEnded ? { done: true, value: undefined } : { done: false, value: this.#chunk[this.#next++]! }
  }

  /** Takes the feed items that fit in a time slice. It leaves the end, a failure and an item without JSON for `next`. */
  async takeSerialised(serialise: (item: A) => string | null): Promise<ReadonlyArray<string>> {
    // The feed waits for a slice before each chunk. A second wait would send the subscriber to the end of the queue.
    await (this.#next === this.#chunk.length ? this.#untilChunk() : this.#untilSlice())
    const taken: Array<string> = []
    for (let size = 0; !this.#isEnded && this.#next < this.#chunk.length; this.#next++) {
      const json = size < MIN_WRITE || this.#slices.hasTime() ? serialise(this.#chunk[this.#next]!) : null
      if (json === null) break
      taken.push(json)
      size += json.length
    }
    return taken
  }

  async return(): Promise<IteratorResult<A>> {
    this.#end(null)
    if (this.#fiber !== null) await Effect.runPromise(Fiber.interrupt(this.#fiber))
    return { done: true, value: undefined }
  }

  [Symbol.asyncIterator]() {
    return this
  }
}
