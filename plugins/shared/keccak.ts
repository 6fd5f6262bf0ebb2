import { getHashes, hash } from "node:crypto"
import { keccak256 } from "viem/utils"

/**
 * Keccak-256 as 64 hex digits, because Node takes twice as long to return a Buffer. OpenSSL is several times faster than viem,
 * but has it only since 3.2, and a distribution may build any version of Node against its own, older OpenSSL.
 */
export const keccak: (bytes: Uint8Array) => string = getHashes().includes("keccak-256")
  ? (bytes) => hash("keccak-256", bytes, "hex")
  : (bytes) => keccak256(bytes).slice(2)
