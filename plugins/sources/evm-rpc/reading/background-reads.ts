import { Clock, Effect, FiberSet, Latch } from "effect"
import { inBackground } from "../../../shared/json-rpc/index.ts"
import type { Chain } from "./chain.ts"

/** How long a network waits for one request for a monitor's reads. */
export const DEFER_AFTER_MS = 1000

/** A monitor whose reads are slow only for some contracts holds its network at most once in this time. */
export const SLOW_PERIOD_MS = 60_000

/** Reads that run at once. Hanging ones must leave the network enough of the 64 connections to a node. */
const MAX_RUNNING = 32

/**
 * With this many reads running, a monitor gets only one permit, so that those whose reads hang do not take the permits
 * of the others.
 */
const MAX_SHARED = 16

/** Early reads of one monitor that may wait for a permit. Nodes have dropped the state of older blocks. */
const MAX_EARLY = 256

/**
 * The most monitors that may be reading for a slow read to count as slow. With more, it may only have waited for
 * theirs, as under a rate limit.
 */
const CROWD = 4

interface MonitorQueue {
  readonly waiting: Set<Latch.Latch>
  running: number
  /** When the monitor's last slow read ended; null once a read is quick again. */
  slowAt: number | null
}

/** Runs reads in the background, each for one monitor, so that they share no request with a read that hangs. */
export class BackgroundReads {
  readonly #fibers: FiberSet.FiberSet<void, never>
  readonly #maxShared: number
  readonly #queues = new Map<string, MonitorQueue>()
  #running = 0

  constructor(chain: Chain, fibers: FiberSet.FiberSet<void, never>) {
    this.#fibers = fibers
    this.#maxShared = chain.spareRate(MAX_SHARED)
  }

  /** Whether the monitor has reads running here, or its recent ones were slow. */
  has(interest: string): boolean {
    return this.#queues.has(interest)
  }

  isSlow(interest: string): boolean {
    return (this.#queues.get(interest)?.slowAt ?? null) !== null
  }

  /** Starts a read of a block that is not emitted yet, unless too many wait. The emitting read repeats what fails. */
  readEarly(interest: string, read: Effect.Effect<unknown, unknown>): Effect.Effect<void> {
    if ((this.#queues.get(interest)?.waiting.size ?? 0) >= MAX_EARLY) return Effect.void
    return this.fork(Effect.ignore(this.read(interest, read)))
  }

  /** Runs work until it or the source's run ends. */
  fork(work: Effect.Effect<void>): Effect.Effect<void> {
    return Effect.asVoid(FiberSet.run(this.#fibers, inBackground(work), { startImmediately: true }))
  }

  /** Runs a read when the monitor gets a permit. */
  read<A, E>(interest: string, read: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const enter = Effect.sync(() => {
      const queue = this.#queues.get(interest) ?? { waiting: new Set(), running: 0, slowAt: null }
      const permit = Latch.makeUnsafe(false)
      this.#queues.set(interest, queue)
      queue.waiting.add(permit)
      this.#admit()
      return { queue, permit }
    })
    return Effect.acquireUseRelease(
      enter,
      ({ queue, permit }) => Effect.andThen(permit.await, this.#timed(queue, read)),
      ({ queue, permit }) =>
        Effect.sync(() => {
          if (!queue.waiting.delete(permit)) {
            queue.running--
            this.#running--
          }
          if (queue.running + queue.waiting.size === 0 && queue.slowAt === null) this.#queues.delete(interest)
          this.#admit()
        }),
    )
  }

  #admit(): void {
    for (const queue of this.#queues.values()) {
      if (this.#running >= MAX_RUNNING) return
      for (const permit of queue.waiting) {
        if (this.#running >= (queue.running === 0 ? MAX_RUNNING : this.#maxShared)) break
        queue.waiting.delete(permit)
        queue.running++
        this.#running++
        permit.openUnsafe()
      }
    }
  }

  readonly #timed = Effect.fnUntraced(function* <A, E>(
    this: BackgroundReads,
    queue: MonitorQueue,
    read: Effect.Effect<A, E>,
  ) {
    const began = yield* Clock.currentTimeMillis
    const result = yield* Effect.result(read)
    const now = yield* Clock.currentTimeMillis
    const isSlow = now - began >= DEFER_AFTER_MS
    if (isSlow && [...this.#queues.values()].filter(({ running }) => running > 0).length <= CROWD) queue.slowAt = now
    else if (now - (queue.slowAt ?? now) > SLOW_PERIOD_MS) queue.slowAt = null
    return yield* Effect.fromResult(result)
  })
}
