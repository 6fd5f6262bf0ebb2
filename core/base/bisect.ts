import { Effect } from "effect"

/**
 * The first integer above `low` that passes a test, or `high` if none below it does. The test must fail up to some integer
 * and pass from there on. It is never asked about `low` or `high`.
 */
export const bisect = (low: number, high: number, passes: (at: number) => boolean): number => {
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2)
    if (passes(middle)) high = middle
    else low = middle
  }
  return high
}

/**
 * Finds by binary search the first integer above `low` that passes a test which is an effect, or `high` if none below
 * it does. Unless the result is `high`, it is the last integer that was tested and passed.
 */
export const bisectEffect = Effect.fnUntraced(function* <E, R>(
  low: number,
  high: number,
  passes: (at: number) => Effect.Effect<boolean, E, R>,
) {
  while (high - low > 1) {
    const middle = Math.floor((low + high) / 2)
    if (yield* passes(middle)) high = middle
    else low = middle
  }
  return high
})
