/*
 * Finds the delivery that ends its process. Each delivery that a crash has cut off is a suspect, and runs alone, so that
 * the next crash points at one of them. A kill and an expired lease look like a crash.
 */
import { Effect } from "effect"
import { type Crashes, setAlone } from "../store/crashes.ts"
import type { Due } from "../store/due.ts"
import type { StoreFailed } from "../store/error.ts"
import type { Store } from "../store/store.ts"
import type { Job } from "./job.ts"

/** How often a delivery may die alone before it is parked. */
export const CRASH_LIMIT = 3

/** How long after a run a crash is still put down to it, in ms. A promise that nobody awaits outlives its run. */
export const AFTERMATH_MS = 100

/**
 * How long the suspects of a crash may together hold up other deliveries, in ms. Those that are left then run as usual.
 * It is 10 seconds after one kill. If they die among others again, it is a minute, then six, and so on, so that a slow
 * culprit is found too.
 */
const holdMs = ({ amongOthers }: Crashes): number => 10_000 * 6 ** (amongOthers - 1)

/** Decides when a process runs a suspect, and keeps all other deliveries from running beside it. */
export class Suspects {
  readonly #wake: () => void
  readonly #running = new Set<Job>()
  #alone: Job | null = null
  /** The store whose suspects hold up the process, and until when they may. */
  #hold: { readonly store: Store; readonly until: number } | null = null
  /** When the suspects of the latest crash began to hold up the process. */
  #since = -Infinity
  /** When a claim first found the process idle after its last run. */
  #idleSince: number | null = -Infinity

  /** @param wake is called when other deliveries may run again */
  constructor(wake: () => void) {
    this.#wake = wake
  }

  /** Whether a suspect only waits for the aftermath of the last run to pass. */
  get isAboutToRun(): boolean {
    return this.#hold !== null && this.#running.size === 0
  }

  began(job: Job): void {
    this.#running.add(job)
    if (job.claimed.crashes?.isAlone) this.#alone = job
  }

  ended(job: Job): void {
    this.#running.delete(job)
    this.#idleSince = null
    if (this.#alone === job) this.#alone = null
  }

  /** Narrows what a claim has chosen to what may start now: everything, one suspect alone, or nothing. */
  admit<A>(
    store: Store,
    chosen: ReadonlyArray<A>,
    suspectIn: (batch: A) => Due | undefined,
    now: number,
  ): { readonly admitted: ReadonlyArray<A>; readonly isAlone: boolean } {
    const nothing = { admitted: [], isAlone: false }
    if (this.#hold !== null && this.#hold.store !== store && now < this.#hold.until) return nothing
    const suspects = chosen.flatMap((batch) => {
      const delivery = suspectIn(batch)
      return delivery === undefined ? [] : [{ batch, delivery }]
    })
    // A delivery becomes due when it is released, so a later one is of another crash.
    if (this.#hold === null && suspects.some(({ delivery }) => delivery.due > this.#since)) this.#since = now
    const untilOf = ({ delivery }: { readonly delivery: Due }) => this.#since + holdMs(delivery.crashes!)
    // One that has died alone goes first, so that it is not blamed again for what an earlier run has left behind.
    const [next] = suspects
      .filter((suspect) => now < untilOf(suspect))
      .toSorted((a, b) => b.delivery.crashes!.alone - a.delivery.crashes!.alone)
    if (next === undefined) {
      if (this.#alone !== null) return nothing
      if (this.#hold !== null) this.#wake()
      this.#hold = null
      return { admitted: chosen, isAlone: false }
    }
    if (this.#alone === null) this.#hold = { store, until: untilOf(next) }
    // The suspect's own earlier run may never end, if its lease has expired.
    if (this.#running.values().some((job) => job.store !== store || job.claimed.pk !== next.delivery.pk)) return nothing
    this.#idleSince ??= now
    return now - this.#idleSince < AFTERMATH_MS ? nothing : { admitted: [next.batch], isAlone: true }
  }

  /** Lets other deliveries run beside the running suspect, if its time is up. */
  endIfOverdue(now: number): Effect.Effect<void, StoreFailed> {
    return this.#hold !== null && now >= this.#hold.until ? this.endAlone : Effect.void
  }

  /**
   * Records that the running suspect is no longer to blame if the process ends. Above `read committed`, this write can
   * cost a run with a client one rerun.
   */
  readonly endAlone: Effect.Effect<void, StoreFailed> = Effect.suspend(() => {
    const job = this.#alone
    if (job === null) return Effect.void
    const write = job.store.write("stop running a delivery alone", (session) =>
      setAlone(session, job.claimed.pk, job.holder, false),
    )
    return Effect.map(write, () => void (this.#alone = null))
  })
}
