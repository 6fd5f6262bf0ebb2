import { base58 } from "@scure/base"
import type { AddressFormat } from "../../../core/plugin/index.ts"

export const BASE58 = /^[1-9A-HJ-NP-Za-km-z]*$/

/**
 * Tests whether a text is so many bytes in base58. The length is tested first, because decoding takes quadratic time.
 */
const encodes = (bytes: number) => (text: string) =>
  text.length <= 2 * bytes && BASE58.test(text) && base58.decode(text).length === bytes

/** Whether a text is an address. Block hashes have the same form. */
export const isAddress: (text: string) => boolean = encodes(32)
export const isSignature: (text: string) => boolean = encodes(64)

/** The format of Solana's addresses. Base58 has one spelling for each, and no checksum. */
export const solanaAddress: AddressFormat = {
  parse: (text) => (isAddress(text) ? text : null),
  format: (canonical) => canonical,
  fault: () => "is not a Solana address, which is 32 bytes in base58",
}

export const SOL_DECIMALS = 9
