import { Deferred, Effect, Exit, Fiber, Latch, Scope } from "effect"
import type { Actions, DeadLetters, EventStore, Feed, Resources, Storage } from "../../core/index.ts"

/** The services of a running runtime. */
export interface Parts {
  readonly resources: Resources["Service"]
  readonly feed: Feed["Service"]
  readonly letters: DeadLetters["Service"]
  readonly actions: Actions["Service"]
  /** Where the action keeps its table; null without one. */
  readonly ledger: EventStore["Service"] | null
}

/** One runtime from start to end. Like a process, it can be killed, frozen and stopped. */
export class Life {
  readonly number: number
  readonly scope = Scope.makeUnsafe()
  readonly storageScope = Scope.makeUnsafe()
  /** Its database, without the simulation's wrappers. */
  storage: Storage["Service"] | null = null
  parts: Parts | null = null
  /** It does nothing any more. */
  isOver = false
  /** How many more calls of its `mortalStorage` it survives. */
  callsLeft = Infinity
  readonly #died = Deferred.makeUnsafe<void>()
  #isDead = false
  readonly #thawed = Latch.makeUnsafe(true)
  readonly #log: (text: string) => void

  constructor(number: number, log: (text: string) => void) {
    this.number = number
    this.#log = (text) => log(`life ${number} ${text}`)
  }

  get isDead(): boolean {
    return this.#isDead
  }

  /** Completes at once while it runs, after the thaw if it is frozen, and never if it is dead. */
  readonly proceeds: Effect.Effect<void> = Effect.suspend(() => {
    if (this.#isDead) return Effect.never
    return this.#thawed.isOpen() ? Effect.void : Effect.andThen(this.#thawed.await, this.proceeds)
  })

  readonly died: Effect.Effect<void> = Deferred.await(this.#died)

  /** From now on nothing that it does reaches the database or a sink. */
  die(): void {
    if (this.#isDead || this.isOver) return
    this.#log("dies")
    this.#isDead = true
    this.isOver = true
    Deferred.doneUnsafe(this.#died, Effect.void)
  }

  freeze(): void {
    this.#log("is frozen")
    this.#thawed.closeUnsafe()
  }

  thaw(): void {
    this.#log("is thawed")
    this.#thawed.openUnsafe()
  }

  /** Releases an ended runtime's database and interrupts its remaining fibers. */
  readonly bury = Effect.gen({ self: this }, function* () {
    yield* Effect.forkDetach(Scope.close(this.scope, Exit.void))
    yield* Scope.close(this.storageScope, Exit.void)
  })

  /** Ends it as a signal does; it may die meanwhile. */
  readonly stop = Effect.gen({ self: this }, function* () {
    this.#log("is asked to stop")
    const closing = yield* Effect.forkDetach(Scope.close(this.scope, Exit.void))
    yield* Effect.raceFirst(Effect.asVoid(Fiber.await(closing)), this.died)
    this.isOver = true
    yield* this.bury
    this.#log("has ended")
  })
}

/** Members of the storage that do not access the database. */
const NOT_ASKED = new Set(["database", "databaseId", "generation", "earlierGenerations", "feedGrowth", "newEvents"])

/** Cuts the storage off when its runtime dies. The next runtime does not wait for the dead one's lease. */
export const mortalStorage = (real: Storage["Service"], life: Life): Storage["Service"] => {
  const survives = Effect.suspend(() => {
    if (!life.isOver && life.callsLeft-- <= 0) life.die()
    return life.proceeds
  })
  const guarded = (effect: Effect.Effect<unknown>) => Effect.andThen(survives, Effect.tap(effect, life.proceeds))
  const claim: typeof real.claim = (network, lease) => real.claim(network, { ...lease, isGone: () => true })
  const members = Object.entries({ ...real, claim }).map(([name, member]: [string, any]) => {
    if (NOT_ASKED.has(name)) return [name, member]
    return [name, typeof member === "function" ? (...args: Array<never>) => guarded(member(...args)) : guarded(member)]
  })
  return Object.fromEntries(members)
}
