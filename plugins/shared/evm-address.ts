import { BoundedMap } from "../../core/base/bounded-map.ts"
import type { AddressFormat } from "../../core/plugin/index.ts"
import { keccak } from "./keccak.ts"

const HEX_ADDRESS = /^0x[0-9a-fA-F]{40}$/

/** The size of the checksum cache. Hashing each time would cost more than the rest of a match's JSON. */
const REMEMBERED = 16_384

const checksums = new BoundedMap<string, string>(REMEMBERED)

/**
 * Writes an address with the checksum of EIP-55: a letter is upper case if the digit at its place in the hash is 8 or
 * more.
 */
const withChecksum = (address: string): string => {
  if (!HEX_ADDRESS.test(address)) throw new Error(`Address "${address}" is invalid.`)
  const digits = address.slice(2).toLowerCase()
  const hash = keccak(Buffer.from(digits))
  const cased = (letter: string, i: number) =>
    hash[i >> 1]! & (i % 2 === 0 ? 0x80 : 0x08) ? letter.toUpperCase() : letter
  return `0x${digits.replace(/[a-f]/g, cased)}`
}

/** The checksummed form of a canonical address. */
const checksum = (canonical: string): string => {
  let shown = checksums.get(canonical)
  if (shown === undefined) {
    shown = withChecksum(canonical)
    checksums.set(canonical, shown)
  }
  return shown
}

/** Addresses are lower case internally and checksummed for display. Mixed-case input must have the right checksum. */
export const evmAddress: AddressFormat = {
  parse: (text) => {
    if (!HEX_ADDRESS.test(text)) return null
    const digits = text.slice(2)
    const lower = digits.toLowerCase()
    const canonical = `0x${lower}` as const
    const oneCase = digits === lower || digits === digits.toUpperCase()
    return oneCase || withChecksum(canonical) === text ? canonical : null
  },
  format: checksum,
}
