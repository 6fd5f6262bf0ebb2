import { BoundedMap } from "../../../../core/base/bounded-map.ts"
import { keccak } from "../../../shared/keccak.ts"

/** The three bits that each value sets in a logs bloom, as byte offsets and masks. */
export interface BloomBits {
  readonly bytes: Uint8Array
  readonly masks: Uint8Array
}

const BITS_EACH = 3
const BYTES = 256
const BITS = 8 * BYTES

/** The numbers of a value's three bits, as the digits of one number in base `BITS`. */
const positionsOf = (value: string): number => {
  const digest = Buffer.from(keccak(Buffer.from(value.slice(2), "hex")), "hex")
  let positions = 0
  for (let j = 0; j < BITS_EACH; j++)
    positions = positions * BITS + (((digest[2 * j]! << 8) | digest[2 * j + 1]!) % BITS)
  return positions
}

const bitsAt = (positions: ReadonlyArray<number>): BloomBits => {
  const bytes = new Uint8Array(BITS_EACH * positions.length)
  const masks = new Uint8Array(BITS_EACH * positions.length)
  for (const [i, all] of positions.entries()) {
    for (let j = 0, rest = all; j < BITS_EACH; j++, rest = Math.floor(rest / BITS)) {
      const bit = rest % BITS
      bytes[BITS_EACH * i + j] = BYTES - 1 - (bit >> 3)
      masks[BITS_EACH * i + j] = 1 << (bit & 7)
    }
  }
  return { bytes, masks }
}

const KEPT_VALUES = 50_000

const kept = new BoundedMap<string, number>(KEPT_VALUES)

const keptPositionsOf = (value: string): number => kept.getOrInsertComputed(value, positionsOf)

/** The bits of watched addresses or topics, given as hex. They are kept, since each change of a monitor needs all again. */
export const bloomBits = (values: ReadonlyArray<string>): BloomBits => bitsAt(values.map(keptPositionsOf))

/**
 * The bloom bits of the addresses or topics of logs, given as hex. Unlike those of watched values, they are not kept.
 */
export const bloomBitsOnce = (values: ReadonlyArray<string>): BloomBits => bitsAt(values.map(positionsOf))

/** The logs bloom of a block. */
export class Bloom {
  readonly #bytes: Buffer

  constructor(hex: string) {
    this.#bytes = Buffer.from(hex.slice(2), "hex")
  }

  /** The probability of a false positive. */
  get byChance(): number {
    let set = 0
    for (const byte of this.#bytes) for (let rest = byte; rest > 0; rest &= rest - 1) set++
    return (set / BITS) ** BITS_EACH
  }

  /** Whether it has a bit that none of these values sets. */
  exceeds({ bytes, masks }: BloomBits): boolean {
    const rest = Uint8Array.from(this.#bytes)
    for (const [i, at] of bytes.entries()) rest[at]! &= ~masks[i]!
    return rest.some((byte) => byte !== 0)
  }

  /**
   * The index of the first value from `start` on that the bloom may contain, or -1. Reliable only if the node filled it
   * in.
   */
  find({ bytes, masks }: BloomBits, start = 0): number {
    const bloom = this.#bytes
    for (let i = BITS_EACH * start; i < bytes.length; i += BITS_EACH)
      if (
        (bloom[bytes[i]!]! & masks[i]!) !== 0 &&
        (bloom[bytes[i + 1]!]! & masks[i + 1]!) !== 0 &&
        (bloom[bytes[i + 2]!]! & masks[i + 2]!) !== 0
      )
        return i / BITS_EACH
    return -1
  }
}

const BLOOM = /^0x[0-9a-fA-F]{512}$/
const ZERO = /^0x0*$/

/** Reads a logs bloom. Null for a missing or all-zero one, which some nodes send even for blocks with logs. */
export const readBloom = (value: unknown): string | null =>
  typeof value === "string" && BLOOM.test(value) && !ZERO.test(value) ? value : null
