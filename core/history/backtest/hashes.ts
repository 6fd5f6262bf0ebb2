import { immediate } from "../../plugin/guard/shape.ts"
import type { SourceBatch } from "../../plugin/contract/source.ts"

/** Remembers the hash of each primary that has events, for as long as a gate may hold one of those events. */
export class EventHashes {
  readonly #windowMs: number
  /** The hash and time of each primary, oldest first. */
  readonly #known = new Map<number, { readonly hash: string; readonly time: number | null }>()
  #newest = -Infinity

  constructor(windowMs: number) {
    this.#windowMs = windowMs
  }

  /** Records the hashes of a batch, and forgets those outside the window. Call it before the batch is matched. */
  add({ events, resume, hashOf }: SourceBatch): void {
    for (const [primary, { time }] of this.#known) {
      if (time !== null && time >= this.#newest - this.#windowMs) break
      this.#known.delete(primary)
    }
    const anchors = new Map(resume.map(({ primary, hash }) => [primary, hash]))
    for (const { cursor, time } of events) {
      if (this.#known.has(cursor.primary)) continue
      const hash = anchors.get(cursor.primary) ?? immediate("hashOf", hashOf?.(cursor.primary))
      if (hash !== undefined) this.#known.set(cursor.primary, { hash, time })
      this.#newest = time ?? this.#newest
    }
  }

  get(primary: number): string | undefined {
    return this.#known.get(primary)?.hash
  }
}
