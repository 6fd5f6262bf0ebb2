import { getHashes, hash } from "node:crypto"
import { keccak256 } from "viem/utils"

/** Keccak-256. OpenSSL is several times faster, but has it only since 3.2. */
export const keccak: (bytes: Uint8Array) => Uint8Array = getHashes().includes("keccak-256")
  ? (bytes) => hash("keccak-256", bytes, "buffer")
  : (bytes) => keccak256(bytes, "bytes")
