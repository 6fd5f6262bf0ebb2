import { Effect, Semaphore } from "effect"

/** About as many turns of the event loop as it takes to store a match and send it. An idle turn costs microseconds. */
const TURNS = 16

/** A smaller block waits fewer turns. Otherwise a busy neighbour, which makes each turn long, would starve its network. */
const BYTES_PER_TURN = 256 * 1024

/**
 * Makes a wait for before the work on a block of `bytes`, so that other networks and the API run first. Fibers pass it
 * one at a time, several turns of the event loop apart. After a plain yield, blocks that arrived together would still
 * share one turn. It sets no timer, so it works with any clock.
 */
export const makeGiveWay = () => {
  const mutex = Semaphore.makeUnsafe(1)
  return (bytes = Number.POSITIVE_INFINITY): Effect.Effect<void> => {
    const turns = Math.min(TURNS, Math.floor(bytes / BYTES_PER_TURN))
    // Less than half a megabyte is parsed within a few milliseconds.
    return turns < 2 ? Effect.void : mutex.withPermit(Effect.replicateEffect(Effect.yieldNow, turns, { discard: true }))
  }
}
