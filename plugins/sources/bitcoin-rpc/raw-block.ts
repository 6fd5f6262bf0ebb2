import { hash } from "node:crypto"
import { MalformedAnswer } from "../../shared/json-rpc/index.ts"
import type { Chain } from "./chains.ts"

/*
 * Parses a block as nodes store it. Its hash covers the header, whose Merkle root covers every txid, and a txid covers
 * the inputs and outputs. Witnesses, the proof of merged mining and MWEB data are outside of that, so no field of an
 * event is taken from them.
 */

export interface Output {
  /** The amount, in the smallest unit. */
  readonly value: bigint
  readonly script: Buffer
}

export interface Input {
  /** The coin that it spends, as `txid:index`. */
  readonly outpoint: string
  readonly script: Buffer
  /** The number of items in its witness, and the last of them. */
  readonly witnessItems: number
  readonly lastWitness: Buffer
}

export interface Transaction {
  /** The txid in the byte order in which it is hashed, which is the reverse of how it is shown. */
  readonly id: Buffer
  /** The bytes of the outputs, with their count. They are decoded on demand, so a false block costs no decoding. */
  readonly outputs: Buffer
  /** The bytes that the transaction was read from. `inputsAt` and `witnessesAt` are offsets into them. */
  readonly bytes: Buffer
  readonly inputsAt: number
  readonly witnessesAt: number | null
}

export interface RawBlock {
  readonly parentHash: string
  /** The time that the miner wrote, in seconds. It can be before the parent's. */
  readonly timestamp: number
  /** The size of the whole block, in bytes. */
  readonly size: number
  readonly transactions: ReadonlyArray<Transaction>
}

/** The largest block that is accepted, which is several times the largest of any of the chains. */
const MAX_BLOCK_BYTES = 32 * 2 ** 20

const HEADER_BYTES = 80
const HASH_BYTES = 32
const OUTPOINT_BYTES = 36
const AUXPOW_VERSION = 1 << 8
const WITNESS_FLAG = 1
const MWEB_FLAG = 8

/** What the inputs of a coinbase transaction begin with: their count, and an outpoint that names nothing. */
const COINBASE_INPUTS = Buffer.concat([Buffer.of(1), Buffer.alloc(HASH_BYTES), Buffer.alloc(4, 0xff)])

const malformed = (what: string) => new MalformedAnswer(what)

/** `Buffer` stops at the first character that is no digit. `Uint8Array.fromHex` takes several times as long for a block. */
const bytesOf = (hex: string): Buffer => {
  const bytes = Buffer.from(hex, "hex")
  if (bytes.length * 2 !== hex.length) throw malformed("it is not hex text")
  return bytes
}

const doubleHash = (bytes: Uint8Array): Buffer => hash("sha256", hash("sha256", bytes, "buffer"), "buffer")

/** A hash as nodes and explorers show it. */
export const hashText = (bytes: Buffer): string => Buffer.from(bytes.toReversed()).toString("hex")

/**
 * Reads bytes in order. Every read consumes at least a byte or throws, so no count can cause more work than the block's
 * size.
 */
class Reader {
  readonly bytes: Buffer
  at = 0

  constructor(bytes: Buffer) {
    this.bytes = bytes
  }

  /** Skips some bytes, and returns where they begin. */
  skip(length: number): number {
    if (length > this.bytes.length - this.at) throw malformed("it ends too early")
    return (this.at += length) - length
  }

  byte(): number {
    return this.bytes[this.skip(1)]!
  }

  count(): number {
    const first = this.byte()
    if (first === 0xff) throw malformed("it has a count that no block can hold")
    if (first < 0xfd) return first
    const length = first === 0xfd ? 2 : 4
    return this.bytes.readUIntLE(this.skip(length), length)
  }

  skipScript(): number {
    return this.skip(this.count())
  }
}

const readTransaction = (reader: Reader, allowedFlags: number) => {
  const { bytes } = reader
  const start = reader.skip(4)
  const isExtended = bytes[reader.at] === 0
  const flags = isExtended ? bytes[reader.skip(2) + 1]! : 0
  if (isExtended && (flags === 0 || (flags & ~allowedFlags) !== 0))
    throw malformed(`a transaction has the unknown flags ${flags}`)
  const inputsAt = reader.at
  const inputs = reader.count()
  if (inputs === 0) throw malformed("a transaction has no input")
  for (let i = 0; i < inputs; i++) {
    reader.skip(OUTPOINT_BYTES)
    reader.skipScript()
    reader.skip(4)
  }
  const outputsAt = reader.at
  for (let left = reader.count(); left > 0; left--) {
    reader.skip(8)
    reader.skipScript()
  }
  const outputsEnd = reader.at
  if (flags & WITNESS_FLAG)
    for (let i = 0; i < inputs; i++) for (let left = reader.count(); left > 0; left--) reader.skipScript()
  const isMweb = (flags & MWEB_FLAG) !== 0
  if (isMweb && reader.byte() !== 0) throw malformed("a transaction has MWEB data of its own")
  const lockTime = bytes.subarray(reader.skip(4), reader.at)
  const hashed = isExtended
    ? Buffer.concat([bytes.subarray(start, start + 4), bytes.subarray(inputsAt, outputsEnd), lockTime])
    : bytes.subarray(start, reader.at)
  const witnessesAt = flags & WITNESS_FLAG ? outputsEnd : null
  return {
    id: doubleHash(hashed),
    outputs: bytes.subarray(outputsAt, outputsEnd),
    bytes,
    inputsAt,
    witnessesAt,
    isMweb,
  }
}

/**
 * Skips a proof of merged mining: the other chain's coinbase transaction and block hash, two Merkle branches with an
 * index each, and its header.
 */
const skipAuxpow = (reader: Reader): void => {
  readTransaction(reader, WITNESS_FLAG)
  reader.skip(HASH_BYTES)
  for (let i = 0; i < 2; i++) reader.skip(reader.count() * HASH_BYTES + 4)
  reader.skip(HEADER_BYTES)
}

/**
 * Computes the Merkle root of txids, and refuses repeated transactions. An odd hash is paired with itself, so repeating
 * the last transactions would keep the root, and pay twice.
 */
const merkleRoot = (ids: ReadonlyArray<Buffer>): Buffer => {
  const pair = Buffer.alloc(2 * HASH_BYTES)
  let level = ids
  while (level.length > 1) {
    const above: Array<Buffer> = []
    for (let i = 0; i < level.length; i += 2) {
      const left = level[i]!
      const right = level[i + 1]
      if (right?.equals(left)) throw malformed("it repeats transactions")
      pair.set(left)
      pair.set(right ?? left, HASH_BYTES)
      above.push(doubleHash(pair))
    }
    level = above
  }
  return level[0]!
}

/** Parses and verifies a block. Throws `MalformedAnswer` unless the text is the whole block with this hash. */
export const parseBlock = ({ extension }: Chain, hex: unknown, blockHash: string): RawBlock => {
  if (typeof hex !== "string") throw malformed("it is not hex text")
  if (hex.length > 2 * MAX_BLOCK_BYTES) throw malformed(`it has more than ${MAX_BLOCK_BYTES} bytes`)
  const bytes = bytesOf(hex)
  const reader = new Reader(bytes)
  const header = bytes.subarray(reader.skip(HEADER_BYTES), reader.at)
  if (hashText(doubleHash(header)) !== blockHash) throw malformed("its header has another hash")
  if (extension === "auxpow" && header.readUInt32LE(0) & AUXPOW_VERSION) skipAuxpow(reader)
  const flags = extension === "mweb" ? WITNESS_FLAG | MWEB_FLAG : WITNESS_FLAG
  const count = reader.count()
  const first = count === 0 ? null : readTransaction(reader, flags)
  // Otherwise inner nodes of the Merkle tree could pass for transactions of 64 bytes.
  if (first === null || !COINBASE_INPUTS.equals(bytes.subarray(first.inputsAt).subarray(0, COINBASE_INPUTS.length)))
    throw malformed("it does not begin with a coinbase transaction")
  const transactions = [first]
  while (transactions.length < count) transactions.push(readTransaction(reader, flags))
  if (reader.at < bytes.length && !transactions.at(-1)!.isMweb) throw malformed("it has bytes after its end")
  if (!merkleRoot(transactions.map(({ id }) => id)).equals(header.subarray(36, 68)))
    throw malformed("its transactions do not have the Merkle root of its header")
  return {
    parentHash: hashText(header.subarray(4, 36)),
    timestamp: header.readUInt32LE(68),
    size: bytes.length,
    transactions,
  }
}

/** Parses a transaction. Throws `MalformedAnswer` unless the text is the transaction with this txid. */
export const parseTransaction = (hex: string, txid: string): Transaction => {
  const transaction = readTransaction(new Reader(bytesOf(hex)), WITNESS_FLAG | MWEB_FLAG)
  if (hashText(transaction.id) !== txid) throw malformed("it has another txid")
  return transaction
}

/** A buffer for reversing a txid. All inputs share it, because a block has thousands. */
const reversed = Buffer.alloc(HASH_BYTES)

export const inputsOf = ({ bytes, inputsAt, witnessesAt }: Transaction): ReadonlyArray<Input> => {
  const reader = new Reader(bytes)
  const witnesses = new Reader(bytes)
  reader.skip(inputsAt)
  witnesses.skip(witnessesAt ?? 0)
  return Array.from({ length: reader.count() }, () => {
    reader.skip(HASH_BYTES)
    for (let i = 0; i < HASH_BYTES; i++) reversed[i] = bytes[reader.at - 1 - i]!
    const outpoint = `${reversed.toString("hex")}:${bytes.readUInt32LE(reader.skip(4))}`
    const script = bytes.subarray(reader.skipScript(), reader.at)
    reader.skip(4)
    const witnessItems = witnessesAt === null ? 0 : witnesses.count()
    let lastAt = witnesses.at
    for (let i = 0; i < witnessItems; i++) lastAt = witnesses.skipScript()
    return { outpoint, script, witnessItems, lastWitness: bytes.subarray(lastAt, witnesses.at) }
  })
}

export const outputsOf = ({ outputs }: Transaction): ReadonlyArray<Output> => {
  const reader = new Reader(outputs)
  return Array.from({ length: reader.count() }, () => ({
    value: outputs.readBigUInt64LE(reader.skip(8)),
    script: outputs.subarray(reader.skipScript(), reader.at),
  }))
}
