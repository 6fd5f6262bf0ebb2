import { Clock, Effect, Latch, Result } from "effect"
import type { RpcFailure } from "./errors.ts"

/** The most attempts of one request. It is enough to let all other blocks of a batch go first. */
const ATTEMPTS = 32

/**
 * Queues the traces that a node refuses while it works on others. Some nodes trace only a few blocks at a time, and say so
 * in words of their own. A block that is refused beside others that are traced would otherwise count as lost.
 */
export class TraceQueue {
  /** When the node last proved to have too many requests, in ms since 1970. */
  refusedAt = Number.NEGATIVE_INFINITY
  readonly #ended = Latch.makeUnsafe(false)
  #inFlight = 0
  #answers = 0

  /** Sends a request. If the node `mayBeFull`, sends it again as soon as another is answered, and fails if none is. */
  readonly send = Effect.fnUntraced(function* (
    this: TraceQueue,
    request: Effect.Effect<unknown, RpcFailure>,
    mayBeFull: (failure: RpcFailure) => boolean,
  ): Effect.fn.Return<unknown, RpcFailure> {
    const counted = Effect.acquireUseRelease(
      Effect.sync(() => this.#inFlight++),
      () => request,
      (_, exit) => {
        this.#inFlight--
        if (exit._tag === "Success") this.#answers++
        // The waiting requests go out at once, before that of a new block.
        this.#ended.openUnsafe()
        return Effect.void
      },
    )
    for (let attempt = 1; ; attempt++) {
      const before = this.#answers
      const result = yield* Effect.result(counted)
      const wasFull = Result.isSuccess(result) ? attempt > 1 : result.failure.kind === "quota"
      if (wasFull) this.refusedAt = yield* Clock.currentTimeMillis
      if (Result.isSuccess(result) || !mayBeFull(result.failure)) return yield* Effect.fromResult(result)
      while (this.#inFlight > 0 && this.#answers === before) {
        this.#ended.closeUnsafe()
        yield* this.#ended.await
      }
      if (this.#answers === before || attempt === ATTEMPTS) return yield* result.failure
    }
  })
}
