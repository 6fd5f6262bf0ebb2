import type { AddressFormat } from "../../core/plugin/index.ts"
import { keccak } from "./keccak.ts"

const HEX_ADDRESS = /^0x[0-9a-fA-F]{40}$/

/**
 * The checksums of recent addresses, because hashing each time would cost more than the rest of a match's JSON. An address has
 * one slot, which its last digits choose. Evicting from a `Map` would cost half as much as the hash.
 */
const SLOTS = 16_384
const remembered = Array.from({ length: SLOTS }, () => ({ canonical: null as string | null, shown: "" }))

/** The address whose checksum is being written, and its digits. Writing is synchronous, so all calls share them. */
const scratch = Buffer.alloc(42)
const scratchDigits = scratch.subarray(2)

const LOWER_A = 0x61
const UPPER_A = 0x41
const EIGHT = 0x38

/**
 * Writes an address with the checksum of EIP-55: a letter is upper case if the digit at its place in the hash is 8 or
 * more.
 */
const withChecksum = (address: string): string => {
  if (!HEX_ADDRESS.test(address)) throw new Error(`Address "${address}" is invalid.`)
  scratch.write(address.toLowerCase(), "latin1")
  const hash = keccak(scratchDigits)
  for (let i = 0; i < scratchDigits.length; i++)
    if (scratchDigits[i]! >= LOWER_A && hash.charCodeAt(i) >= EIGHT) scratchDigits[i]! += UPPER_A - LOWER_A
  return scratch.toString("latin1")
}

/** The checksummed form of a canonical address. */
const checksum = (canonical: string): string => {
  const slot = remembered[Number.parseInt(canonical.slice(-4), 16) & (SLOTS - 1)]!
  if (slot.canonical !== canonical) {
    slot.shown = withChecksum(canonical)
    slot.canonical = canonical
  }
  return slot.shown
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
