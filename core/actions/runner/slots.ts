/**
 * How many slots stay available to busy actions when others are reserved for idle ones. It is three quarters of all
 * slots if that is less.
 */
const SHARED = 12

/** Enough slots to reserve one for every action, however many of the others hang. */
export const slotsFor = (actions: number): number => SHARED + actions - 1

/**
 * Shares a process's concurrency among its actions. A run cannot be preempted, so one slot stays free for each action
 * that has none. An action that hangs then cannot keep another from starting.
 */
export class Slots {
  readonly #concurrency: number
  readonly #running: Map<string, number>
  readonly #declaredName: (action: string) => string
  #used = 0
  #idleActions: number
  #committing = 0

  /** @param declaredName gives the name in `actions` for any name of an action, because all its names share its slots */
  constructor(concurrency: number, actions: Iterable<string>, declaredName = (action: string) => action) {
    this.#declaredName = declaredName
    this.#concurrency = concurrency
    this.#running = new Map(Array.from(actions, (action) => [action, 0]))
    this.#idleActions = this.#running.size
  }

  /** How many more runs may start. A run that commits has no slot, but only as many may commit as there are slots. */
  get free(): number {
    // A concurrency of 1 means strictly one at a time, including the commit.
    const mayCommit = this.#concurrency === 1 ? 0 : this.#concurrency
    return this.#concurrency - this.#used - Math.max(0, this.#committing - mayCommit)
  }

  get committing(): number {
    return this.#committing
  }

  usedBy(action: string): number {
    return this.#running.get(this.#declaredName(action))!
  }

  allows(action: string): boolean {
    const reservable = Math.max(Math.ceil(this.#concurrency / 4), this.#concurrency - SHARED)
    const reserved = this.usedBy(action) === 0 ? 0 : Math.min(this.#idleActions, reservable)
    return this.free > 0 && this.#concurrency - this.#used > reserved
  }

  take(action: string): void {
    if (this.usedBy(action) === 0) this.#idleActions--
    this.#running.set(this.#declaredName(action), this.usedBy(action) + 1)
    this.#used++
  }

  release(action: string): void {
    this.#running.set(this.#declaredName(action), this.usedBy(action) - 1)
    if (this.usedBy(action) === 0) this.#idleActions++
    this.#used--
  }

  beginCommit(action: string): void {
    this.release(action)
    this.#committing++
  }

  endCommit(action: string): void {
    this.#committing--
    this.take(action)
  }
}
