import { Effect, Semaphore } from "effect"

/** About as many turns of the event loop as it takes to store a match and send it. An idle turn costs microseconds. */
const TURNS = 16

/**
 * Makes an effect to run before the work on a large block, so that other networks and the API run first. Fibers pass it
 * one at a time, several turns of the event loop apart. After a plain yield, blocks that arrived together would still
 * share one turn. It sets no timer, so it works with any clock.
 */
export const makeGiveWay = (): Effect.Effect<void> =>
  Semaphore.makeUnsafe(1).withPermit(Effect.replicateEffect(Effect.yieldNow, TURNS, { discard: true }))
