import { deserialize, serialize } from "node:v8"
import { constants, zstdCompressSync, zstdDecompressSync } from "node:zlib"
import type { Block } from "./block.ts"

/** The most bytes that are kept: about 90 seconds of mainnet, so that a `since` of a minute ago fetches nothing again. */
const MAX_BYTES = 128 * 2 ** 20
const MAX_BLOCKS = 4096

/**
 * How far a slot may be from the end of a read for its block to be kept. On mainnet, later blocks would push out an
 * older one anyway, and packing it would slow down catching up by a fifth.
 */
export const RECENT_SLOTS = 500

const FAST = { params: { [constants.ZSTD_c_compressionLevel]: 1 } }

/** Compresses a block. The result is copied, because a small one is a view that would keep a larger buffer alive. */
export const pack = (block: Block): Uint8Array => new Uint8Array(zstdCompressSync(serialize(block), FAST))

export const unpack = (packed: Uint8Array): Block => deserialize(zstdDecompressSync(packed)) as Block

/** The newest blocks that were read, for changes of lists that read them again. Packed, so that their size is known. */
export class RecentBlocks {
  /** The packed blocks, oldest first. */
  readonly #kept: Array<{ readonly slot: number; readonly parentSlot: number; readonly packed: Uint8Array }> = []
  #bytes = 0

  /** The position of the first block at or after a slot. */
  #indexOf(slot: number): number {
    return this.#kept.findLastIndex((kept) => kept.slot < slot) + 1
  }

  #remove(index: number, count: number): void {
    for (const { packed } of this.#kept.splice(index, count)) this.#bytes -= packed.length
  }

  /** The packed block of a slot, if it is kept. */
  get(slot: number): Uint8Array | "skipped" | undefined {
    const next = this.#kept[this.#indexOf(slot)]
    if (next === undefined || next.parentSlot >= slot) return undefined
    return next.slot === slot ? next.packed : "skipped"
  }

  add(block: Block): void {
    const { slot, parentSlot } = block
    const index = this.#indexOf(slot)
    if (this.#kept[index]?.slot === slot) return
    const packed = pack(block)
    this.#kept.splice(index, 0, { slot, parentSlot, packed })
    this.#bytes += packed.length
    while (this.#bytes > MAX_BYTES || this.#kept.length > MAX_BLOCKS) this.#remove(0, 1)
  }

  forget(from: number, to: number): void {
    const index = this.#indexOf(from)
    this.#remove(index, this.#indexOf(to + 1) - index)
  }
}
