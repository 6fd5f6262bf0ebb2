import type { HeldKey } from "../store/claim.ts"
import type { Due } from "../store/due.ts"

/**
 * Spreads busy keys evenly over the processes. A key is free between a commit and the next claim of its process. If the
 * others took it then, one process would end up with all keys.
 */
export class KeyShares {
  readonly #holder: string
  #last: ReadonlyArray<HeldKey> = []
  /** The waiting deliveries that were already left to another process once. */
  #spared: ReadonlySet<number> = new Set()

  constructor(holder: string) {
    this.#holder = holder
  }

  /** How many keys this process held after its last claim. */
  get own(): number {
    return this.#last.filter(({ holder }) => holder === this.#holder).length
  }

  /**
   * The free keys to leave to the processes that held them at the last claim, apart from enough to equal their shares.
   * A key that stays free is taken by the next claim. The oldest delivery of a key is left only once, because the other
   * process may not have its action.
   * @param due the oldest first
   */
  spared(held: ReadonlyArray<HeldKey>, due: ReadonlyArray<Pick<Due, "pk" | "awaitedKey">>): ReadonlySet<string> {
    const busy = new Set(held.map(({ key }) => key))
    const spared = new Set<string>()
    let own = this.own
    for (const [holder, theirs] of Map.groupBy(this.#last, (last) => last.holder)) {
      if (holder === this.#holder) continue
      const free = theirs.filter(({ key }) => !busy.has(key))
      const gained = Math.min(free.length, Math.max(0, Math.ceil((theirs.length - own) / 2)))
      for (const { key } of free.slice(gained)) spared.add(key)
      own += gained
    }
    const waiting = new Set<number>()
    for (const [key, pk] of new Map(due.map((one) => [one.awaitedKey, one.pk] as const).toReversed())) {
      if (key === null) continue
      if (this.#spared.has(pk) || spared.has(key)) waiting.add(pk)
      if (this.#spared.has(pk)) spared.delete(key)
    }
    this.#spared = waiting
    return spared
  }

  /** Notes the keys that a claim found held, and those that it got. */
  note(held: ReadonlyArray<HeldKey>, claimed: ReadonlyArray<string>): void {
    this.#last = [...held, ...claimed.map((key) => ({ key, holder: this.#holder }))]
  }
}
