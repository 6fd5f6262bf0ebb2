/* The world's time, and the queue of all that will happen in it. */
import { AsyncResource } from "node:async_hooks"
import { Random } from "../../../server/devnet/simulated/random.ts"

/** Times are multiples of this, in ms, so that their sums are exact. */
const TICK_MS = 1 / 64

/** The longest that a turn takes on a fast and on a realistic machine, in ticks. Each seed draws one of these. */
const TURN_TICKS = { fast: [2, 4, 8], realistic: [24, 32, 48] }

export type Machine = keyof typeof TURN_TICKS

/** The process that a timer belongs to. */
export interface Owner {
  readonly pid: number
  /** What the operating system closes when the process ends. */
  readonly handles: Set<{ close(): unknown }>
  /** Decides whether a timer that is due runs now. */
  admits(timer: Timer): boolean
}

/** The state of one seed. A turn is one timer with all the promises that it settles. */
export class Scheduler {
  /** The time since the seed began, in ms. */
  now = 0
  idleMs = 0
  turns = 0
  /** The process whose turn it is. Null stands for the test and its mocks. */
  owner: Owner | null = null
  /** The source of `Math.random` and of ids. */
  readonly random: Random
  /** Real work, such as a signature, that must end before the next turn. */
  readonly realWork: Array<Promise<unknown>> = []
  /** Decides what each turn costs and how long bytes travel, and thereby the order of concurrent work. */
  readonly #timing: Random
  readonly #longestTurnTicks: number
  /** The next timer is the last. */
  readonly #queue: Array<Timer> = []

  constructor(seed: number, machine: Machine) {
    this.random = new Random(seed, "world")
    this.#timing = new Random(seed, "timing")
    this.#longestTurnTicks = this.#timing.pick(TURN_TICKS[machine])
  }

  /** Draws how long a packet travels. */
  latencyMs(): number {
    return TICK_MS * this.#timing.between(1, this.#timing.chance(0.02) ? 256 : 8)
  }

  add(timer: Timer): void {
    this.#queue.splice(this.#queue.findLastIndex(({ dueAt }) => dueAt > timer.dueAt) + 1, 0, timer)
  }

  remove(timer: Timer): void {
    const index = this.#queue.lastIndexOf(timer)
    if (index >= 0) this.#queue.splice(index, 1)
  }

  /** Moves the time to the next timer, and runs it. Returns false if there is none. */
  takeTurn(): boolean {
    const timer = this.#queue.pop()
    if (timer === undefined) return false
    if (timer.owner?.admits(timer) === false) return true
    this.turns++
    this.idleMs += Math.max(0, timer.dueAt - this.now)
    this.now = Math.max(this.now, timer.dueAt) + TICK_MS * this.#timing.between(1, this.#longestTurnTicks)
    this.owner = timer.owner
    timer.fire()
    return true
  }
}

/** The scheduler of the seed that is being played. */
export let scheduler = new Scheduler(0, "fast")

/** Starts time again. No timer of an earlier seed ever runs. */
export const resetScheduler = (seed: number, machine: Machine): void => void (scheduler = new Scheduler(seed, machine))

/** Stands for Node's `Timeout` and `Immediate`. Like them, it keeps the context of each `AsyncLocalStorage`. */
export class Timer extends AsyncResource {
  dueAt = 0
  isCleared = false
  readonly owner: Owner | null
  readonly #scheduler = scheduler
  readonly #callback: () => void
  readonly #delayMs: number

  constructor(callback: () => void, delayMs: number, owner = scheduler.owner) {
    super("Timer")
    this.#callback = callback
    this.#delayMs = delayMs
    this.owner = owner
    this.#start()
  }

  #start(): this {
    this.dueAt = this.#scheduler.now + this.#delayMs
    this.#scheduler.add(this)
    return this
  }

  fire(): void {
    this.runInAsyncScope(this.#callback)
  }

  refresh(): this {
    this.#scheduler.remove(this)
    return this.isCleared ? this : this.#start()
  }

  close(): this {
    this.isCleared = true
    this.#scheduler.remove(this)
    return this
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }
}

/** Waits for so many ms of the world's time. */
export const sleep = (ms: number): Promise<void> => new Promise((resolve) => void new Timer(resolve, ms))
