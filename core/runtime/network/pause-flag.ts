import { Effect } from "effect"

/** The copy in memory of a network's stored pause flag. The supervisor stores the flag, and the lifecycle loads it. */
export class PauseFlag {
  #isSet = false
  #writes = 0

  /** Tells why a moved monitor pauses the network whatever the flag says, or null if none does. */
  byMove: () => string | null = () => null

  /** Tells whether the hold pauses the network whatever the flag says. */
  byHold: () => boolean = () => false

  get isSet(): boolean {
    return this.#isSet || this.byMove() !== null || this.byHold()
  }

  /** How often this process has stored the flag. */
  get writes(): number {
    return this.#writes
  }

  /** Takes over the value that this process has just stored. */
  recordWrite(isSet: boolean): void {
    this.#writes++
    this.#isSet = isSet
  }

  /** Runs a read of the stored flag and takes over its value, unless a write during the read has made that out of date. */
  loadFrom<A extends { readonly paused: boolean }, E>(read: Effect.Effect<A | null, E>): Effect.Effect<A | null, E> {
    return Effect.suspend(() => {
      const writesBefore = this.#writes
      return Effect.map(read, (stored) => {
        if (stored !== null && this.#writes === writesBefore) this.#isSet = stored.paused
        return stored
      })
    })
  }
}
