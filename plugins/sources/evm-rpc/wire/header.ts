import { readBloom } from "./bloom.ts"
import {
  MalformedAnswer,
  optionalAddress,
  optionalInteger,
  optionalQuantity,
  optionalTimestamp,
  readHash,
  readObject,
  readQuantity,
} from "./values.ts"

/** The fields of a block header that this source uses. */
export interface Header {
  readonly number: number
  readonly hash: string
  readonly parentHash: string
  /** Seconds since 1970; null if the node sends none that can be read. */
  readonly timestamp: number | null
  /** The bloom of the block's own logs; null if the header has none, or one that is all zeros. */
  readonly bloom: string | null
  /**
   * Set if nodes execute the block after they have accepted it, as on Avalanche since Helicon. Such a header has a
   * `settledHeight`, and its bloom is that of earlier blocks. A node may serve the header long before the logs.
   */
  readonly isExecutedLater?: true
  /** This and the following fields are for block monitors; null if the node omits them. */
  readonly miner: string | null
  /** How many transactions it has. */
  readonly transactions: number | null
  readonly gasUsed: bigint | null
  readonly gasLimit: bigint | null
  readonly baseFeePerGas: bigint | null
}

/** Reads a block; null if the node does not know it. Throws `MalformedAnswer`. */
export const readHeader = (answer: unknown): Header | null => {
  if (answer === null) return null
  const block = readObject(answer, "a block")
  const isExecutedLater = optionalQuantity(block["settledHeight"]) !== null
  return {
    number: readQuantity(block["number"], "the number of a block"),
    hash: readHash(block["hash"], "the hash of a block"),
    parentHash: readHash(block["parentHash"], "the parentHash of a block"),
    timestamp: optionalTimestamp(block["timestamp"]),
    bloom: isExecutedLater ? null : readBloom(block["logsBloom"]),
    ...(isExecutedLater && { isExecutedLater }),
    miner: optionalAddress(block["miner"]),
    transactions: Array.isArray(block["transactions"]) ? block["transactions"].length : null,
    gasUsed: optionalInteger(block["gasUsed"]),
    gasLimit: optionalInteger(block["gasLimit"]),
    baseFeePerGas: optionalInteger(block["baseFeePerGas"]),
  }
}

/** Reads the block that was asked for by its number. Throws `MalformedAnswer`. */
export const readHeaderAt = (answer: unknown, number: number): Header | null => {
  const header = readHeader(answer)
  if (header !== null && header.number !== number)
    throw new MalformedAnswer(`block ${header.number} was answered where block ${number} was asked for`)
  return header
}

/** Whether a header has zeros for its parent's hash, as the first block of a chain does. */
export const namesNoParent = ({ parentHash }: Header): boolean => /^0x0+$/.test(parentHash)

/** The root of an empty trie. */
export const EMPTY_ROOT = "0x56e81f171bcc55a6ff8345e692c0f86e5b48e01b996cadc001622fb5e363b421"

/**
 * The roots that stand for an empty list. Chains without Ethereum's tries use zeros, or the Keccak-256 or SHA-256 of no
 * bytes.
 */
const EMPTY_ROOTS: ReadonlySet<string> = new Set([
  EMPTY_ROOT,
  `0x${"0".repeat(64)}`,
  "0xc5d2460186f7233c927e7db2dcc703c0e500b653ca82273b7bfad8045d85a470",
  "0xe3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855",
])

/** Whether a root in a header says that its list has entries. */
export const hasEntries = (root: unknown): boolean =>
  typeof root === "string" && root.length === EMPTY_ROOT.length && !EMPTY_ROOTS.has(root.toLowerCase())
