import { randomInt } from "node:crypto"
import { Column } from "./column.ts"

const CHUNK = 32 * 1024

/** The seed of the hash. It is random, so that nobody can prepare values that collide. */
const SEED = randomInt(2 ** 31)

/** FNV-1a, with the high bits mixed into the low ones that choose the slot. */
const hashOf = (text: string): number => {
  let hash = SEED
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01_00_01_93)
  return hash ^ (hash >>> 15)
}

const filterBit = (hash: number): number => 1 << (hash & 7)

/**
 * Numbers distinct strings in the order of their arrival. It is a hash table outside the JavaScript heap: a `Map` of a
 * million strings makes every full garbage collection slow, and the heap several times larger.
 */
export class ValueTable {
  size = 0
  readonly #chunks: Array<Buffer> = []
  /** The end of the last value, counted over all chunks. */
  #end = 0
  readonly #starts = new Column(Int32Array)
  /** The length of each value in bytes. It is negative for hex, which is stored as the bytes that it stands for. */
  readonly #lengths = new Column(Int32Array)
  /**
   * Each slot is two numbers: a hash, and an index plus 1 (0 if the slot is free). At most half of the slots are used.
   */
  #slots = new Int32Array(2 * 16)
  /** A Bloom filter with four bits per slot. It is small enough for the CPU's cache, and rules out most missing values. */
  #filter = new Uint8Array(16 / 2)

  at(index: number): string {
    const start = this.#starts.get(index)
    const length = this.#lengths.get(index)
    const chunk = this.#chunks[Math.floor(start / CHUNK)]!
    const from = start % CHUNK
    return length < 0 ? `0x${chunk.toString("hex", from, from - length)}` : chunk.toString("utf8", from, from + length)
  }

  /** Returns the index of a value, or −1 if it is missing. */
  indexOf(value: string, hash = hashOf(value)): number {
    if ((this.#filter[this.#filterByte(hash)]! & filterBit(hash)) === 0) return -1
    const slots = this.#slots
    const mask = slots.length - 1
    for (let slot = (hash << 1) & mask; ; slot = (slot + 2) & mask) {
      const index = slots[slot + 1]! - 1
      if (index === -1 || (slots[slot] === hash && this.at(index) === value)) return index
    }
  }

  /** Returns the index of the value, whether it is new or not. */
  add(value: string): number {
    const hash = hashOf(value)
    const known = this.indexOf(value, hash)
    if (known !== -1) return known
    const index = this.size++
    this.#store(index, value)
    if (4 * this.size > this.#slots.length) this.#grow()
    this.#place(hash, index)
    return index
  }

  #store(index: number, value: string): void {
    const isHex = value.length % 2 === 0 && /^0x[0-9a-f]+$/.test(value)
    const length = isHex ? value.length / 2 - 1 : Buffer.byteLength(value)
    if (this.#end + length > this.#chunks.length * CHUNK) {
      this.#end = this.#chunks.length * CHUNK
      this.#chunks.push(Buffer.alloc(CHUNK))
    }
    this.#chunks.at(-1)!.write(isHex ? value.slice(2) : value, this.#end % CHUNK, isHex ? "hex" : "utf8")
    this.#starts.set(index, this.#end)
    this.#lengths.set(index, isHex ? -length : length)
    this.#end += length
  }

  #grow(): void {
    const old = this.#slots
    this.#slots = new Int32Array(2 * old.length)
    this.#filter = new Uint8Array(2 * this.#filter.length)
    for (let slot = 0; slot < old.length; slot += 2)
      if (old[slot + 1] !== 0) this.#place(old[slot]!, old[slot + 1]! - 1)
  }

  #place(hash: number, index: number): void {
    const mask = this.#slots.length - 1
    let slot = (hash << 1) & mask
    while (this.#slots[slot + 1] !== 0) slot = (slot + 2) & mask
    this.#slots[slot] = hash
    this.#slots[slot + 1] = index + 1
    this.#filter[this.#filterByte(hash)]! |= filterBit(hash)
  }

  #filterByte(hash: number): number {
    return (hash >>> 3) & (this.#filter.length - 1)
  }
}
