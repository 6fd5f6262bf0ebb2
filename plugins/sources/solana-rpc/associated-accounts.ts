import { hash } from "node:crypto"
import { ed25519 } from "@noble/curves/ed25519.js"
import { base58 } from "@scure/base"

export const TOKEN_PROGRAMS = [
  "TokenkegQfeZyiNwAJbNbGKPFXCWuBvf9Ss623VQ5DA",
  "TokenzQdBNbLqP5VEhdkAS6EPFLC1PHnBqCXEpPxuEb",
]

const SUFFIX = Buffer.concat([
  base58.decode("ATokenGPvbdGVxr1b2hvZbsiqW5xWH25efTNsLJA8knL"),
  Buffer.from("ProgramDerivedAddress"),
])

const isOnCurve = (bytes: Uint8Array): boolean => {
  try {
    ed25519.Point.fromBytes(bytes)
    return true
  } catch {
    return false
  }
}

/** Whether an address can have a private key. Only a program can sign for any other. */
export const canHaveKey = (address: string): boolean => isOnCurve(base58.decode(address))

/** An owner's standard account for a mint: the first hash of these seeds that no private key can sign for. */
export const associatedAccount = (owner: string, mint: string, tokenProgram: string): string => {
  const seeds = [owner, tokenProgram, mint].map((address) => base58.decode(address))
  for (let bump = 255; ; bump--) {
    const candidate = hash("sha256", Buffer.concat([...seeds, Uint8Array.of(bump), SUFFIX]), "buffer")
    if (!isOnCurve(candidate)) return base58.encode(candidate)
  }
}

/**
 * Whether an account is an owner's standard account for a mint. Both token programs are tried, because older blocks do
 * not say which one a mint belongs to.
 */
export const isAssociated = (account: string, owner: string, mint: string): boolean =>
  TOKEN_PROGRAMS.some((program) => associatedAccount(owner, mint, program) === account)
