/*
 * To spend a coin, an input must show the key or script whose hash is the coin's address. So a spend is noticed even if
 * its coin is unknown. That only starts a search for the coin: no field of an event comes from here.
 */
import { hash } from "node:crypto"
import { OP_PUSHDATA4, pushAt } from "../push.ts"
import type { Input } from "../raw-block.ts"

const OP_16 = 0x60
const TAPROOT_LEAF = 0xc0
const TAPROOT_ANNEX = 0x50

const hash160 = (bytes: Buffer): string => hash("ripemd160", hash("sha256", bytes, "buffer"))

/** Returns the data that a script pushes last, or null unless the script only pushes, and ends with data. */
const lastPush = (script: Buffer): Buffer | null => {
  let last: Buffer | null = null
  for (let at = 0; at < script.length;) {
    const push = pushAt(script, at)
    const pushesNumber = script[at]! > OP_PUSHDATA4 && script[at]! <= OP_16
    if (push === null && !pushesNumber) return null
    last = push && script.subarray(push.start, push.end)
    at = push?.end ?? at + 1
  }
  return last
}

export interface Revealed {
  /** The scripts that the spent coin may have, in hex. */
  readonly scripts: ReadonlyArray<string>
  /** Matches the scripts that the spent coin may have although the input does not show them. */
  readonly hidden: RegExp | null
}

const TAPROOT = /^5120/
const BASE58 = /^(?:76)?a914/

export const revealedBy = ({ script, witnessItems, lastWitness: last }: Input): Revealed => {
  if (script.length > 0) {
    const pushed = lastPush(script)
    if (pushed === null) return { scripts: [], hidden: BASE58 }
    const hashed = hash160(pushed)
    return { scripts: [`76a914${hashed}88ac`, `a914${hashed}87`], hidden: null }
  }
  if (witnessItems === 0) return { scripts: [], hidden: null }
  const isTaproot =
    witnessItems === 1
      ? last.length === 64 || last.length === 65
      : last[0] === TAPROOT_ANNEX || ((last[0]! & 0xfe) === TAPROOT_LEAF && last.length % 32 === 1)
  const hashed = hash("sha256", last)
  const scripts = [`0014${hash("ripemd160", Buffer.from(hashed, "hex"))}`, `0020${hashed}`]
  return { scripts, hidden: isTaproot ? TAPROOT : null }
}
