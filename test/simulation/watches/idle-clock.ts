import { setImmediate, setTimeout } from "node:timers/promises"
import { type Clock, Duration, Effect } from "effect"

/** Node's names for work that ends by itself: a turn of the event loop, an import, and a rendering of a template. */
const WORK = /^(?:Immediate|FSReq|CloseReq|ProcessWrap)/

/** The runtime's few real timers are shorter than this. One of them repeats until the simulated time has moved. */
const REAL_TIMER_MS = 60

/** Most of an idle runtime's work is polls. Sleeps of their length end late, at multiples of `every` seconds, to save it. */
const POLLS = { leastMs: 1000, mostMs: 5000, every: 6 }

/** Resolves when this process has nothing left to do until the simulated time moves. */
const untilIdle = async (): Promise<void> => {
  let timersEnd: number | undefined
  for (;;) {
    await setImmediate()
    const active = process.getActiveResourcesInfo()
    if (active.includes("Immediate")) continue
    if (!active.some((name) => WORK.test(name))) {
      if (!active.includes("Timeout")) return
      if (performance.now() > (timersEnd ??= performance.now() + REAL_TIMER_MS)) return
    }
    await setTimeout(1)
  }
}

interface Timer {
  readonly at: number
  readonly fire: () => void
}

/**
 * A clock that stands still while the process works, and then jumps to the next timer. Work therefore takes no simulated
 * time, so a loaded machine plays the same life as an idle one. It needs a process in which nothing else runs.
 */
export class IdleClock {
  readonly #timers = new Set<Timer>()
  #ms: number

  constructor(seconds: number) {
    this.#ms = seconds * 1000
  }

  /** The time in seconds since 1970. */
  get now(): number {
    return this.#ms / 1000
  }

  /** Calls `fire` at a time in seconds. Returns a function that cancels the call. */
  at(seconds: number, fire: () => void): () => void {
    const timer = { at: Math.round(seconds * 1000), fire }
    this.#timers.add(timer)
    return () => void this.#timers.delete(timer)
  }

  /** Returns Effect's view of this clock, in which no sleep ends once `isOver` is true. */
  service(isOver: () => boolean): Clock.Clock {
    const [millis, nanos] = [() => this.#ms, () => BigInt(this.#ms) * 1_000_000n]
    return {
      currentTimeMillisUnsafe: millis,
      currentTimeMillis: Effect.sync(millis),
      currentTimeNanosUnsafe: nanos,
      currentTimeNanos: Effect.sync(nanos),
      monotonicTimeNanosUnsafe: nanos,
      monotonicTimeNanos: Effect.sync(nanos),
      sleep: (duration) => {
        const ms = Math.ceil(Duration.toMillis(duration))
        if (ms <= 0) return Effect.yieldNow
        if (!Number.isFinite(ms)) return Effect.never
        const end = this.now + ms / 1000
        const at = ms >= POLLS.leastMs && ms <= POLLS.mostMs ? Math.ceil(end / POLLS.every) * POLLS.every : end
        return Effect.callback((resume) => Effect.sync(this.at(at, () => isOver() || resume(Effect.void))))
      },
    }
  }

  /** Lets some seconds pass. */
  async pass(seconds: number): Promise<void> {
    await this.until(new Promise<void>((resolve) => this.at(this.now + seconds, resolve)))
  }

  /** Lets time pass until a promise is settled, and fails if that takes more than a simulated day. */
  async until<A>(promise: Promise<A>): Promise<A> {
    const state = { isSettled: false, deadline: this.now + 86_400 }
    const settle = () => void (state.isSettled = true)
    promise.then(settle, settle)
    for (await untilIdle(); !state.isSettled; await untilIdle()) {
      if (this.now > state.deadline) throw new Error("an operation did not end within a simulated day")
      this.#ms = Math.max(this.#ms, Math.min(...this.#timers.values().map(({ at }) => at)))
      for (const timer of Array.from(this.#timers)) if (timer.at <= this.#ms && this.#timers.delete(timer)) timer.fire()
    }
    return promise
  }
}
