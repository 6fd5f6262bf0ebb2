import { randomInt } from "node:crypto"
import { Column } from "./column.ts"

/** Random, so that nobody can prepare values that collide. */
const SEED = randomInt(2 ** 31)

/** FNV-1a, with the high bits mixed into the low ones that choose the slot. */
const hashOf = (text: string): number => {
  let hash = SEED
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01_00_01_93)
  return hash ^ (hash >>> 15)
}

/**
 * Numbers distinct strings in the order of their arrival. It is a hash table outside the JavaScript heap: a `Map` of a
 * million strings makes every full garbage collection slow, and the heap several times larger.
 */
export class ValueTable {
  size = 0
  #bytes = Buffer.alloc(1024)
  /** Where each value starts in `#bytes`, and so where the one before it ends. */
  readonly #starts = new Column(Int32Array)
  readonly #hashes = new Column(Int32Array)
  /** Each holds an index plus 1, or 0 if it is free. At most half are used. */
  #slots = new Int32Array(16)

  at(index: number): string {
    return this.#bytes.toString("utf8", this.#starts.get(index), this.#starts.get(index + 1))
  }

  /** −1 if the value is missing. */
  indexOf(value: string, hash = hashOf(value)): number {
    const mask = this.#slots.length - 1
    for (let slot = hash & mask; ; slot = (slot + 1) & mask) {
      const index = this.#slots[slot]! - 1
      if (index === -1 || (this.#hashes.get(index) === hash && this.at(index) === value)) return index
    }
  }

  /** Returns the index of the value, whether it is new or not. */
  add(value: string): number {
    const hash = hashOf(value)
    const known = this.indexOf(value, hash)
    if (known !== -1) return known
    const index = this.size++
    const start = this.#starts.get(index)
    const end = start + Buffer.byteLength(value)
    if (end > this.#bytes.length) {
      const larger = Buffer.alloc(Math.ceil(1.5 * end))
      this.#bytes.copy(larger)
      this.#bytes = larger
    }
    this.#bytes.write(value, start)
    this.#starts.set(index + 1, end)
    this.#hashes.set(index, hash)
    if (2 * this.size > this.#slots.length) {
      this.#slots = new Int32Array(2 * this.#slots.length)
      for (let earlier = 0; earlier < index; earlier++) this.#place(earlier)
    }
    this.#place(index)
    return index
  }

  #place(index: number): void {
    const mask = this.#slots.length - 1
    let slot = this.#hashes.get(index) & mask
    while (this.#slots[slot] !== 0) slot = (slot + 1) & mask
    this.#slots[slot] = index + 1
  }
}
