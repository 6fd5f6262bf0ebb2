import { Clock, Effect, FiberSet, Latch } from "effect"

/** How long a network waits for one request for a monitor's reads. */
export const PATIENCE_MS = 1000

/** A monitor whose reads are slow only for some contracts holds its network at most once in this time. */
export const SLOW_MS = 60_000

/** Reads that run at once. Hanging ones must leave the network enough of the 64 connections to a node. */
const MAX_RUNNING = 32

/** With this many running, a monitor gets only one, so that those that hang do not take the turns of the others. */
const MAX_SHARED = 16

/** Early reads of one monitor that may wait for their turn. Nodes have dropped the state of older blocks. */
const MAX_EARLY = 256

interface Lane {
  readonly waiting: Set<Latch.Latch>
  running: number
  /** When its last slow read ended; null once a read is quick again. */
  slowAt: number | null
}

/** Runs reads in the background, each for one monitor, so that they share no request with a read that hangs. */
export class Aside {
  readonly #fibers: FiberSet.FiberSet<void, never>
  readonly #maxShared: number
  readonly #lanes = new Map<string, Lane>()
  #running = 0

  /** @param perSecond the rate limit of the nodes. The network's own requests queue behind these reads */
  constructor(fibers: FiberSet.FiberSet<void, never>, perSecond = Number.POSITIVE_INFINITY) {
    this.#fibers = fibers
    this.#maxShared = Math.min(MAX_SHARED, perSecond / 4)
  }

  /** Whether the monitor has reads running here, or its recent ones were slow. */
  has(interest: string): boolean {
    return this.#lanes.has(interest)
  }

  isSlow(interest: string): boolean {
    return (this.#lanes.get(interest)?.slowAt ?? null) !== null
  }

  /** Starts a read of a block that is not emitted yet, unless too many wait. The emitting read repeats what fails. */
  readEarly(interest: string, read: Effect.Effect<unknown, unknown>): Effect.Effect<void> {
    if ((this.#lanes.get(interest)?.waiting.size ?? 0) >= MAX_EARLY) return Effect.void
    return this.fork(Effect.ignore(this.read(interest, read)))
  }

  /** Runs work until it or the source's run ends. */
  fork(work: Effect.Effect<void>): Effect.Effect<void> {
    return Effect.asVoid(FiberSet.run(this.#fibers, work, { startImmediately: true }))
  }

  /** Runs a read when it is the monitor's turn. */
  read<A, E>(interest: string, read: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const enter = Effect.sync(() => {
      const lane = this.#lanes.get(interest) ?? { waiting: new Set(), running: 0, slowAt: null }
      const turn = Latch.makeUnsafe(false)
      this.#lanes.set(interest, lane)
      lane.waiting.add(turn)
      this.#admit()
      return { lane, turn }
    })
    return Effect.acquireUseRelease(
      enter,
      ({ lane, turn }) => Effect.andThen(turn.await, timed(lane, read)),
      ({ lane, turn }) =>
        Effect.sync(() => {
          if (!lane.waiting.delete(turn)) {
            lane.running--
            this.#running--
          }
          if (lane.running + lane.waiting.size === 0 && lane.slowAt === null) this.#lanes.delete(interest)
          this.#admit()
        }),
    )
  }

  #admit(): void {
    for (const lane of this.#lanes.values())
      for (const turn of lane.waiting) {
        if (this.#running >= (lane.running === 0 ? MAX_RUNNING : this.#maxShared)) break
        lane.waiting.delete(turn)
        lane.running++
        this.#running++
        turn.openUnsafe()
      }
  }
}

const timed = Effect.fnUntraced(function* <A, E>(lane: Lane, read: Effect.Effect<A, E>) {
  const began = yield* Clock.currentTimeMillis
  const result = yield* Effect.result(read)
  const now = yield* Clock.currentTimeMillis
  if (now - began >= PATIENCE_MS) lane.slowAt = now
  else if (now - (lane.slowAt ?? now) > SLOW_MS) lane.slowAt = null
  return yield* Effect.fromResult(result)
})
