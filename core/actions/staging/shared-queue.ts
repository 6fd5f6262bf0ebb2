/*
 * A queue that drains in one loop does each task in the async context of the run that started the loop. So the write of one
 * run can join another run, and is lost if that one is discarded. Nothing tells whose task a write is, but the loss has a
 * sign: a run succeeds without having used a manager, while the discarded run flushed several changes.
 */

/** A run, as far as that sign concerns it. */
export class OverlappingRun {
  readonly #running: Set<OverlappingRun>
  /** The other runs that flushed while this one ran, and that may have taken its write. */
  readonly #flushers = new Set<OverlappingRun>()
  readonly #discarded = Promise.withResolvers<void>()
  readonly #reportLoss: () => void
  #flushedChanges = 0

  /** @param running the runs of the same action whose code has not ended */
  constructor(running: Set<OverlappingRun>, reportLoss: () => void) {
    this.#running = running.add(this)
    this.#reportLoss = reportLoss
  }

  noteFlush(changes: number): void {
    this.#flushedChanges += changes
    // The first change is the run's own.
    if (this.#flushedChanges < 2) return
    for (const other of this.#running) if (other !== this) other.#flushers.add(this)
  }

  /** Notes that the run's code has ended. */
  noteEnd(succeededWithoutManager: () => boolean): void {
    this.#running.delete(this)
    if (this.#flushers.size > 0 && succeededWithoutManager())
      void Promise.race(this.#flushers.values().map((flusher) => flusher.#discarded.promise)).then(this.#reportLoss)
    this.#flushers.clear()
  }

  noteDiscarded(): void {
    this.#running.delete(this)
    this.#discarded.resolve()
  }
}
