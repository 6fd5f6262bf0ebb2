/*
 * Reads pages again that may have expired since. The guide tells a plugin to throw if it is asked for pages that its server
 * has deleted. That must stop a read of new pages, but not a second look at old ones.
 */
import { Effect, Result } from "effect"
import { bisectEffect } from "../../../core/base/bisect.ts"
import type { SourceError } from "../../../core/plugin/index.ts"
import type { Position } from "./pages.ts"
import { isUnanswered, type Reads } from "./reads.ts"

/** How often a position must fail again, after later ones were read, to count as expired. */
const REPEATS = 2

/** One answer of a stream. */
interface Kept {
  /** The position from which the answer was read. Those before it have expired. */
  readonly from: number
  readonly positions: ReadonlyArray<Position>
}

interface Request {
  readonly from: number
  /** The last position that may have expired. A failure after it is an ordinary error. */
  readonly mayExpireUpTo: number
  /** The most positions that the caller can use. */
  readonly wanted: number
}

/**
 * Reads from a position on, or from the oldest one that the stream still has. A thrown error does not say whether it means
 * expiry or an outage. So a position counts as expired only if it keeps failing while later ones can be read.
 */
export const readKept = Effect.fnUntraced(function* (
  { after }: Reads,
  { from, mayExpireUpTo, wanted }: Request,
): Effect.fn.Return<Kept, SourceError> {
  const answer = yield* Effect.result(after(from - 1, wanted))
  if (Result.isSuccess(answer)) return { from, positions: answer.success }
  const { failure } = answer
  if (from > mayExpireUpTo || isUnanswered(failure)) return yield* failure

  const isReadable = (position: number) =>
    Effect.matchEffect(after(position - 1, 1), {
      onSuccess: () => Effect.succeed(true),
      onFailure: (error) => (isUnanswered(error) ? Effect.fail(error) : Effect.succeed(false)),
    })
  // During an outage this fails too, which saves the search.
  yield* after(mayExpireUpTo, 1)
  const oldest = yield* bisectEffect(from, mayExpireUpTo + 1, isReadable)
  for (let repeat = 0; repeat < REPEATS; repeat++) {
    if (yield* isReadable(oldest - 1)) return yield* failure
  }
  return { from: oldest, positions: yield* after(oldest - 1, wanted) }
})
