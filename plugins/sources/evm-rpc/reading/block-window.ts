/*
 * Decides how many blocks' traces, receipts and transactions a network fetches at once.
 *
 * The window doubles after a round of reads that took about their usual time. It halves after a round that took much
 * longer, and when a node refuses. If a trace usually takes 300 ms, a round at 400 ms widens it, and one at 700 ms narrows it.
 *
 * Invariants:
 * - Each caller may always run its `LEAST` reads, so an audit that hangs cannot hold up the traces.
 * - A further read starts only if the reads of all callers fit into the window, and their expected bytes into `BUDGET`.
 * - A caller's reads start in order.
 */
import { Clock, Effect, Latch } from "effect"
import { Allowance, SpareMeter, unbounded } from "../../../shared/json-rpc/index.ts"
import type { Nodes } from "../rpc/nodes.ts"

const MIN_WIDTH = 4
export const MAX_WIDTH = 32

/** The concurrent reads that a caller always gets, by their kind. */
const LEAST = { traces: 4, receipts: 4, audit: 4, transactions: 4, logs: 8 } as const
type Kind = keyof typeof LEAST

/** The most bytes that the reads in flight are expected to bring, judged by the earlier reads of their kinds. */
const BUDGET = 16 * 2 ** 20

/** The multiples of its usual time up to which a round widens the window, and above which it narrows it. */
const PACE = { kept: 1.5, lost: 2 } as const

/**
 * A read that exceeds one of these narrows the window. In a longer queue at the node it could time out, and blocks that
 * are traced by transaction would use up the connections.
 */
const HEAVY = { ms: 5000, requests: 8 } as const

/** How long the window does not widen after a refusal. The next one may pause all requests to that node. */
const HOLD_MS = 60_000

const newRound = () => ({ reads: 0, ms: 0, usualMs: 0 })

/** The limit on concurrent reads of blocks that all parts of one network share. */
export class BlockWindow {
  readonly #nodes: Nodes
  readonly #greatest: number
  readonly #ended = Latch.makeUnsafe(false)
  readonly #expectedBytes = new Map<Kind, number>()
  /** The moving average of how long a read takes while the window is narrowest. */
  readonly #usualMs = new Map<Kind, number>()
  #width = MIN_WIDTH
  #inFlight = 0
  #heldBytes = 0
  /** The totals of the reads that began and ended since the width was last decided. */
  #round = newRound()

  constructor(nodes: Nodes, greatest: number) {
    this.#nodes = nodes
    this.#greatest = greatest
  }

  /**
   * Like `Effect.forEach`, with as many concurrent reads as the window allows.
   *
   * @param isServed false for an item whose read has handled a failure itself
   */
  readonly forEach = Effect.fnUntraced(function* <Item, A, E>(
    this: BlockWindow,
    kind: Kind,
    items: ReadonlyArray<Item>,
    read: (item: Item) => Effect.Effect<A, E>,
    isServed: (item: Item) => boolean = () => true,
  ): Effect.fn.Return<ReadonlyArray<A>, E> {
    // A few reads do not test the window, and spare work waits for us rather than for the node.
    const usesWidth = items.length > LEAST[kind] && (yield* SpareMeter) === null
    const outer = yield* Allowance
    const results: Array<A> = []
    let next = 0
    let running = 0
    const readNext: Effect.Effect<void, E> = Effect.uninterruptibleMask((restore) =>
      Effect.gen({ self: this }, function* () {
        while (running >= LEAST[kind] && !this.#hasCapacity(kind)) {
          this.#ended.closeUnsafe()
          yield* restore(this.#ended.await)
        }
        const i = next++
        const round = this.#round
        const bytes = this.#expectedBytes.get(kind) ?? 0
        const allowance = unbounded()
        const hold = (reads: 1 | -1) => {
          running += reads
          this.#inFlight += reads
          this.#heldBytes += reads * bytes
        }
        hold(1)
        const began = yield* Clock.currentTimeMillis
        const reading = Effect.suspend(() => Effect.provideService(read(items[i]!), Allowance, allowance))
        const exit = yield* Effect.exit(restore(reading))
        const now = yield* Clock.currentTimeMillis
        const { requests, received } = allowance
        if (outer !== null) outer.requests += requests
        if (requests > 0) this.#expectedBytes.set(kind, Math.max(received, (bytes + received) / 2))
        if (requests > 0 && usesWidth && round === this.#round)
          this.#adapt(kind, began, now, exit._tag === "Success" && isServed(items[i]!) && requests <= HEAVY.requests)
        hold(-1)
        yield* this.#ended.open
        results[i] = yield* exit
        yield* Effect.yieldNow
      }),
    )
    yield* Effect.forEach(items, () => readNext, { concurrency: usesWidth ? MAX_WIDTH : LEAST[kind], discard: true })
    return results
  })

  #hasCapacity(kind: Kind): boolean {
    return this.#inFlight < this.#width && this.#heldBytes + (this.#expectedBytes.get(kind) ?? Infinity) <= BUDGET
  }

  /** Adds a read to the round, and decides the width once the round is complete or the read went badly. */
  #adapt(kind: Kind, began: number, now: number, wentWell: boolean): void {
    const ms = now - began
    const refusedAt = Math.max(
      ...this.#nodes.list.flatMap((node) => [node.traces.refusedAt, node.client.rate.refusedAt]),
    )
    if (!wentWell || ms > HEAVY.ms || refusedAt >= began) return this.#resize(1 / 2)
    const usualMs = this.#usualMs.get(kind) ?? ms
    this.#usualMs.set(kind, this.#width === MIN_WIDTH ? (3 * usualMs + ms) / 4 : usualMs)
    const round = this.#round
    round.ms += ms
    round.usualMs += usualMs
    if (++round.reads < this.#width) return
    if (round.ms > PACE.lost * round.usualMs) this.#resize(1 / 2)
    else this.#resize(round.ms <= PACE.kept * round.usualMs && now - refusedAt > HOLD_MS ? 2 : 1)
  }

  #resize(factor: number): void {
    this.#width = Math.max(MIN_WIDTH, Math.min(this.#greatest, Math.floor(this.#width * factor)))
    this.#round = newRound()
  }
}
