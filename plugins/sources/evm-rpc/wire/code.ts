import { Result } from "effect"

const EQ = 0x14
const XOR = 0x18
const PUSH1 = 0x60
const PUSH4 = 0x63
const PUSH20 = 0x73
const PUSH32 = 0x7f
const LOG1 = 0xa1
const LOG4 = 0xa4
const CALLCODE = 0xf2
const DELEGATECALL = 0xf4
const INVALID = 0xfe
const SELFDESTRUCT = 0xff

/** What follows a selector in a dispatcher: perhaps DUP2, then EQ or XOR, the push of a label, and JUMPI. */
const DISPATCH = /^(?:81)?(?:14|18)(?:60.{2}|61.{4}|62.{6})57/

/** Constants that code compares like selectors: those of `Error` and `Panic` in a `catch`, and the largest `uint32`. */
const NO_FUNCTIONS = new Set(["0x08c379a0", "0x4e487b71", "0xffffffff"])

/**
 * Cuts off the metadata that compilers append to code, in CBOR and followed by its length. Its bytes would be taken for
 * instructions.
 */
const withoutMetadata = (code: Buffer): Buffer => {
  const start = code.length < 2 ? -1 : code.length - 2 - code.readUInt16BE(code.length - 2)
  return start > 0 && code[start]! >= 0xa1 && code[start]! <= 0xa7 ? code.subarray(0, start) : code
}

/** What the instructions of a contract show. */
const scan = (code: Buffer) => {
  const found = {
    delegates: false,
    destructs: false,
    addressEnds: [] as Array<number>,
    comparesSelectors: false,
    selectors: new Set<string>(),
    /** Whether the dispatcher has ended. A factory holds those of its children after an INVALID. */
    isPastDispatcher: false,
    hasHashes: false,
    logs: false,
  }
  for (let i = 0; i < code.length; i++) {
    const opcode = code[i]!
    if (opcode === DELEGATECALL || opcode === CALLCODE) found.delegates = true
    if (opcode === INVALID) found.isPastDispatcher = true
    if (opcode === SELFDESTRUCT) found.destructs = true
    if (opcode >= LOG1 && opcode <= LOG4) found.logs = true
    if (opcode < PUSH1 || opcode > PUSH32) continue
    const end = i + 2 + opcode - PUSH1
    if (opcode === PUSH4)
      found.comparesSelectors ||= code.subarray(end, end + 2).some((next) => next === EQ || next === XOR)
    if (opcode === PUSH4 && !found.isPastDispatcher && DISPATCH.test(code.toString("hex", end, end + 7)))
      found.selectors.add(`0x${code.toString("hex", i + 1, end)}`)
    if (opcode === PUSH20 || (opcode === PUSH32 && code.subarray(i + 1, i + 13).every((byte) => byte === 0)))
      found.addressEnds.push(end)
    // Masks and texts repeat their bytes.
    if (opcode === PUSH32) found.hasHashes ||= new Set(code.subarray(i + 1, end)).size > 24
    i = end - 1
  }
  return found
}

/** Returns the function selectors that a contract's dispatcher shows, and whether the contract seems to log events. */
export const outlineOf = (code: Buffer) => {
  const { selectors, logs, hasHashes } = scan(withoutMetadata(code))
  return { selectors: selectors.difference(NO_FUNCTIONS), hasEvents: logs && hasHashes }
}

export const canDelegate = (code: Buffer): boolean => scan(withoutMetadata(code)).delegates

/** Whether code can destroy its contract, or run other code that does. */
export const canVanish = (code: Buffer): boolean => {
  const { delegates, destructs } = scan(withoutMetadata(code))
  return delegates || destructs
}

/** The constants that look like addresses, such as those of libraries. Masks and numbers repeat their bytes. */
export const addressesIn = (code: Buffer): ReadonlyArray<string> =>
  scan(withoutMetadata(code))
    .addressEnds.map((end) => code.subarray(end - 20, end))
    .filter((bytes) => bytes.length === 20 && new Set(bytes).size > 8)
    .map((bytes) => `0x${bytes.toString("hex")}`)

/** The bytes of an answer to `eth_getCode`. Null unless it is hex data, or `0x0`, which some nodes send for no code. */
export const parseCode = (answer: unknown): Buffer | null => {
  if (typeof answer !== "string" || !answer.startsWith("0x")) return null
  const digits = answer === "0x0" ? "" : answer.slice(2)
  return Result.getOrNull(Result.try(() => Buffer.from(Uint8Array.fromHex(digits).buffer)))
}

/** The contract to which an account with this code delegates under EIP-7702. */
export const delegateIn = (hex: string): string | null => (/^0xef0100.{40}$/i.test(hex) ? `0x${hex.slice(8)}` : null)

/** Whether code has a function selector, an event topic or a slot as a constant. Compilers drop its leading zeros. */
export const holdsHash = (code: Buffer, hash: string): boolean =>
  code.includes(Buffer.from(hash.slice(2).replace(/^(00)+/, ""), "hex"))

/**
 * Those of these function selectors and event topics that a contract cannot have, because compiled code holds its own as
 * constants. None is known to be lacking if the code delegates, as a proxy does, or does not look compiled.
 */
export const lackingHashes = (hex: string, hashes: ReadonlySet<string>): Set<string> => {
  const code = parseCode(hex)
  if (code === null) return new Set()
  const { delegates, comparesSelectors, hasHashes, logs } = scan(withoutMetadata(code))
  if (delegates || !comparesSelectors) return new Set()
  // Code that logs, but has no constant that could be a topic, gets its topics at run time.
  const showsTopics = hasHashes || !logs
  const lacks = (hash: string) => (hash.length === 10 || showsTopics) && !holdsHash(code, hash)
  return new Set(hashes.values().filter(lacks))
}
