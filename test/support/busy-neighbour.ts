import { Clock, Effect } from "effect"

/**
 * Runs work beside a neighbour that takes `msPerTurn` in each turn of the event loop, on a clock that only the neighbour
 * and `spend` advance. Returns the turns that the work took.
 */
export const turnsBeside = Effect.fnUntraced(function* <E>(
  msPerTurn: number,
  work: (spend: (ms: number) => void) => Effect.Effect<unknown, E>,
) {
  let [now, turns] = [0n, 0]
  const spend = (ms: number) => void (now += BigInt(ms * 1e6))
  const turn = () => {
    turns++
    spend(msPerTurn)
    next = setImmediate(turn)
  }
  const real = yield* Clock.Clock
  const clock: Clock.Clock = Object.assign(Object.create(real), {
    monotonicTimeNanos: Effect.sync(() => now),
    monotonicTimeNanosUnsafe: () => now,
  })
  let next = setImmediate(turn)
  yield* Effect.provideService(work(spend), Clock.Clock, clock).pipe(
    Effect.ensuring(Effect.sync(() => clearImmediate(next))),
  )
  return turns
})
