import { Context, Effect, FiberMap } from "effect"
import { Signal } from "../../base/signal.ts"
import { type NetworkFault, OwnedNetwork } from "../ownership/owned-network.ts"
import type { Storage } from "../../storage/storage.ts"
import { sinksWithDeadRetractions } from "./dead-retractions.ts"
import { makeSender, type Sender } from "./sender.ts"
import { ThrottleWindow } from "./throttle.ts"

type RunForSender<R> = (sender: Sender, sink: string) => Effect.Effect<never, NetworkFault, R>

/** The senders of a network, one for each sink, for as long as this process owns it. */
export class Senders extends Context.Service<
  Senders,
  {
    readonly of: (sink: string) => Sender
    /** Runs an effect for each sender, also for those that are added later, until one fails. */
    readonly runForEach: <R>(run: RunForSender<R>) => Effect.Effect<never, NetworkFault, R>
    /** Clears the throttles and loads the stored dead retractions, then runs an effect concurrently with the resend timers of all sinks. */
    readonly during: <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E | NetworkFault, R>
  }
>()("blockwatcher/Senders") {}

/** The services that delivering needs, with or without a pipeline. */
export type DeliveryServices = Storage | OwnedNetwork | Senders

export const makeSenders = Effect.gen(function* () {
  const context = yield* Effect.context<OwnedNetwork>()
  const { network, storage } = yield* OwnedNetwork
  const senders = new Map<string, Sender>()
  const added = new Signal()

  const of = (sink: string): Sender => {
    const existing = senders.get(sink)
    if (existing !== undefined) return existing
    const sender = makeSender(sink, context)
    senders.set(sink, sender)
    added.notify()
    return sender
  }

  const runForEach = Effect.fnUntraced(function* <R>(run: RunForSender<R>) {
    const fibers = yield* FiberMap.make<string, never, NetworkFault>()
    const startNew = Effect.gen(function* () {
      const anotherAdded = added.next
      for (const [sink, sender] of senders)
        yield* FiberMap.run(fibers, sink, run(sender, sink), { onlyIfMissing: true })
      yield* anotherAdded
    })
    return yield* Effect.raceFirst(Effect.forever(startNew), Effect.andThen(FiberMap.join(fibers), Effect.never))
  }, Effect.scoped)

  return Senders.of({
    of,
    runForEach,
    during: Effect.fnUntraced(function* (effect) {
      for (const sender of senders.values()) sender.throttleWindow = new ThrottleWindow()
      const sinks = yield* sinksWithDeadRetractions(storage, network)
      for (const sink of sinks) of(sink).resender.refresh()
      const timers = runForEach(({ resender }) => resender.run)
      return yield* Effect.raceFirst(timers, effect)
    }),
  })
})
