/*
 * Converts between addresses and output scripts, for Bitcoin and the chains that derive from it. Blocks hold scripts
 * and users write addresses, so a deposit is found only if both lead to exactly the same text.
 *
 * `addressOfScript` recognises the standard scripts, and encodes them with the chain's prefixes: in base58, in bech32
 * for witness version 0, and in bech32m for later versions. `scriptOfAddress` does the reverse. The formats at the end
 * check what a user wrote, and explain a mistake, such as an address of another chain. The canonical form of bech32 is
 * in lower case, whereas base58 keeps its case.
 *
 * For example, on Bitcoin the script `0014` followed by 20 bytes is an address that begins with `bc1q`, and `5120`
 * followed by 32 bytes is one with `bc1p`. A script that pays a bare public key has no address.
 */
import { hash } from "node:crypto"
import { bech32, bech32m, createBase58check } from "@scure/base"
import type { AddressFormat } from "../../../core/plugin/index.ts"
import { type Chain, CHAINS } from "./chains.ts"

const base58check = createBase58check((bytes: Uint8Array) => hash("sha256", bytes, "buffer"))

const BASE58 = /^[1-9A-HJ-NP-Za-km-z]{26,35}$/

const OP_0 = 0x00
const OP_1 = 0x51
const OP_16 = 0x60

/** Litecoin holds the coins of MWEB, and those on their way into it, in outputs of these versions. */
const MWEB_VERSIONS: ReadonlySet<number> = new Set([8, 9])

/** Whether a script is of the kind that holds all coins of MWEB: a program of version 8. */
export const isMwebPool = (chain: Chain, script: Buffer): boolean =>
  chain.extension === "mweb" && script.length === 34 && script.readUInt16BE(0) === 0x58_20

const isProgram = (chain: Chain, version: number, length: number): boolean => {
  if (version === 0) return length === 20 || length === 32
  const isMweb = chain.extension === "mweb" && MWEB_VERSIONS.has(version) && length === 32
  return version <= 16 && length >= 2 && length <= 40 && !isMweb
}

const coderOf = (version: number | undefined) => (version === 0 ? bech32 : bech32m)

const base58Of = (prefix: number, payload: Uint8Array): string => base58check.encode(Uint8Array.of(prefix, ...payload))

/** The address that a script pays; null if it has none, like a bare public key, bare multisig or data. */
export const addressOfScript = (chain: Chain, script: Buffer): string | null => {
  const { length } = script
  if (length === 25 && script.readUIntBE(0, 3) === 0x76_a9_14 && script.readUInt16BE(23) === 0x88_ac)
    return base58Of(chain.keyPrefix, script.subarray(3, 23))
  if (length === 23 && script.readUInt16BE(0) === 0xa9_14 && script[22] === 0x87)
    return base58Of(chain.scriptPrefix, script.subarray(2, 22))
  if (chain.bech32 === undefined || script[1] !== length - 2) return null
  const opcode = script[0]!
  const version = opcode === OP_0 ? 0 : opcode >= OP_1 && opcode <= OP_16 ? opcode - OP_1 + 1 : null
  if (version === null || !isProgram(chain, version, length - 2)) return null
  return coderOf(version).encode(chain.bech32, [version, ...bech32.toWords(script.subarray(2))])
}

/** Decodes a base58 address into its prefix and hash. Returns null unless the checksum is right. */
const readBase58 = (text: string): Uint8Array | null => {
  if (!BASE58.test(text)) return null
  try {
    const bytes = base58check.decode(text)
    return bytes.length === 21 ? bytes : null
  } catch {
    return null
  }
}

const isBase58Of = ({ keyPrefix, scriptPrefix }: Chain, bytes: Uint8Array | null): boolean =>
  bytes?.[0] === keyPrefix || bytes?.[0] === scriptPrefix

const isBech32Of = (chain: Chain, text: string): boolean => {
  if (chain.bech32 === undefined || !text.toLowerCase().startsWith(`${chain.bech32}1`)) return false
  const decoded = coderOf(text[chain.bech32.length + 1]?.toLowerCase() === "q" ? 0 : 1).decodeUnsafe(text)
  if (!decoded || decoded.prefix !== chain.bech32) return false
  const program = bech32.fromWordsUnsafe(decoded.words.slice(1))
  return Boolean(program) && isProgram(chain, decoded.words[0]!, program!.length)
}

/** In hex, the script that pays an address; null unless the text is a canonical address of the chain. */
export const scriptOfAddress = (chain: Chain, text: string): string | null => {
  if (text === text.toLowerCase() && isBech32Of(chain, text)) {
    const [version, ...words] = (bech32.decodeUnsafe(text) || bech32m.decodeUnsafe(text))!.words
    const program = bech32.fromWords(words)
    return Buffer.of(version === 0 ? OP_0 : OP_1 + version! - 1, program.length, ...program).toString("hex")
  }
  const bytes = readBase58(text)
  if (!isBase58Of(chain, bytes)) return null
  const hashed = Buffer.from(bytes!).toString("hex", 1)
  return bytes![0] === chain.keyPrefix ? `76a914${hashed}88ac` : `a914${hashed}87`
}

/** The canonical form of an address of one of the chains. Base58 is never folded. */
const parseFor = (chains: ReadonlyArray<Chain>, text: string): string | null => {
  if (chains.some((chain) => isBech32Of(chain, text))) return text.toLowerCase()
  const bytes = readBase58(text)
  return chains.some((chain) => isBase58Of(chain, bytes)) ? text : null
}

const ALL = Object.values(CHAINS)

const faultFor = (chain: Chain, text: string): string => {
  if (/^[a-z]{1,3}mweb1/i.test(text)) return "is an MWEB address, whose payments are hidden from everyone but its owner"
  const bytes = readBase58(text)
  if (bytes !== null && bytes[0] === chain.oldScriptPrefix)
    return `has the old prefix of script addresses; if it is of ${chain.title}, write it as ${base58Of(chain.scriptPrefix, bytes.subarray(1))}`
  const [word = "", another] = text.match(/[0-9a-z]{26,}/gi) ?? []
  if (another !== undefined) return "has several addresses; give each as a value of its own"
  const meant = parseFor([chain], word) ?? (isBech32Of(chain, word.toLowerCase()) ? word.toLowerCase() : null)
  if (meant !== null) return `has other characters around the address, or mixed case; write it as ${meant}`
  const other = ALL.find((one) => isBech32Of(one, text) || isBase58Of(one, bytes))
  return other === undefined
    ? `is not an address of ${chain.title}; look for a typing error`
    : `is an address of ${other.title}, not of ${chain.title}`
}

const format = (canonical: string): string => canonical

/** The format that accepts an address of any of the chains, for use where the network is not known. */
export const anyAddress: AddressFormat = { parse: (text) => parseFor(ALL, text), format }

const formats = new Map(
  ALL.map((chain): [Chain, AddressFormat] => [
    chain,
    { parse: (text) => parseFor([chain], text), format, fault: (text) => faultFor(chain, text) },
  ]),
)

/** Returns the address format of a chain. It is always the same object, so that a list is checked only once. */
export const addressFormatOf = (chain: Chain): AddressFormat => formats.get(chain)!
