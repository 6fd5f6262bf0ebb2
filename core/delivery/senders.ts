import { Context, Effect, FiberMap, Latch } from "effect"
import type { Storage } from "../storage/storage.ts"
import { type NetworkFault, OwnedNetwork } from "../ownership/owned-network.ts"
import { untilStored } from "../ownership/until-stored.ts"
import { sinksWithDeadRetractions } from "./dead-retractions.ts"
import { makeSender, type Sender } from "./sender.ts"

/** The senders of a network, one for each sink, for as long as this process owns it. */
export class Senders extends Context.Service<
  Senders,
  {
    readonly of: (sink: string) => Sender
    /** Loads the stored dead retractions, then runs an effect concurrently with the resend timers of all sinks. */
    readonly during: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E | NetworkFault, R | Storage>
  }
>()("blockwatcher/Senders") {}

/** The services that delivering needs, with or without a pipeline. */
export type DeliveryServices = Storage | OwnedNetwork | Senders

export const makeSenders = Effect.gen(function* () {
  const context = yield* Effect.context<Storage | OwnedNetwork>()
  const { network, status } = yield* OwnedNetwork
  const senders = new Map<string, Sender>()
  const added = Latch.makeUnsafe(false)

  const of = (sink: string): Sender => {
    const existing = senders.get(sink)
    if (existing !== undefined) return existing
    const sender = makeSender(sink, context)
    senders.set(sink, sender)
    added.openUnsafe()
    return sender
  }

  const runTimers = Effect.gen(function* () {
    const timers = yield* FiberMap.make<string, never, NetworkFault>()
    const startNew = Effect.gen(function* () {
      added.closeUnsafe()
      for (const [sink, { resender }] of senders)
        yield* FiberMap.run(timers, sink, resender.run, { onlyIfMissing: true })
      yield* added.await
    })
    return yield* Effect.raceFirst(Effect.forever(startNew), Effect.andThen(FiberMap.join(timers), Effect.never))
  }).pipe(Effect.scoped)

  return Senders.of({
    of,
    during: Effect.fnUntraced(function* (effect) {
      const sinks = yield* sinksWithDeadRetractions(network).pipe(untilStored(status))
      for (const sink of sinks) of(sink).resender.refresh()
      return yield* Effect.raceFirst(runTimers, effect)
    }),
  })
})
