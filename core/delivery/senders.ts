import { Context, Effect, FiberMap, Latch } from "effect"
import type { Storage } from "../storage/storage.ts"
import { type NetworkFault, OwnedNetwork } from "./owned-network.ts"
import { untilStored } from "../ownership/until-stored.ts"
import { sinksWithDeadRetractions } from "./dead-retractions.ts"
import { makeResender, type Resender } from "./resender.ts"

/** The resenders of a network, one for each sink, for as long as this process owns it. */
export class Resenders extends Context.Service<
  Resenders,
  {
    readonly of: (sink: string) => Resender
    /** Loads the stored dead retractions, then runs an effect concurrently with the resend timers of all sinks. */
    readonly during: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E | NetworkFault, R | Storage>
  }
>()("blockwatcher/Resenders") {}

export const makeResenders = Effect.gen(function* () {
  const context = yield* Effect.context<Storage | OwnedNetwork>()
  const { network, status } = yield* OwnedNetwork
  const resenders = new Map<string, Resender>()
  const added = Latch.makeUnsafe(false)

  const of = (sink: string): Resender => {
    const existing = resenders.get(sink)
    if (existing !== undefined) return existing
    const resender = makeResender(sink, context)
    resenders.set(sink, resender)
    added.openUnsafe()
    return resender
  }

  const runTimers = Effect.gen(function* () {
    const timers = yield* FiberMap.make<string, never, NetworkFault>()
    const startNew = Effect.gen(function* () {
      added.closeUnsafe()
      for (const [sink, { run }] of resenders) yield* FiberMap.run(timers, sink, run, { onlyIfMissing: true })
      yield* added.await
    })
    return yield* Effect.raceFirst(Effect.forever(startNew), Effect.andThen(FiberMap.join(timers), Effect.never))
  }).pipe(Effect.scoped)

  return Resenders.of({
    of,
    during: Effect.fnUntraced(function* (effect) {
      const sinks = yield* sinksWithDeadRetractions(network).pipe(untilStored(status))
      for (const sink of sinks) of(sink).refresh()
      return yield* Effect.raceFirst(runTimers, effect)
    }),
  })
})
