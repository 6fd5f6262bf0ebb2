import { hash as digest } from "node:crypto"
import { keccak256 } from "viem/utils"

/** The size of a generated chain. Blocks are numbered from 1, after an empty block 0. */
export interface ChainSize {
  readonly blocks: number
  readonly logsPerBlock: number
}

export const CHAIN_ID = 31337
export const TOKEN = "0x5fbdb2315678afecb367f032d93f642f64180aa3"
export const TRANSFER = "0xddf252ad1be2c89b69c2b068fc378daa952ba7f163c4a11628f55a4df523b3ef"
const SWAP = "0xc42079f94a6350d7e6235f29174924f928cc2ac818eb64fed8004e115fbcca67"

/** One in `every` logs transfers `value`; all others transfer less. */
export const RARE = { every: 10_000, value: 10n ** 24n } as const

const GENESIS_TIME = 1_700_000_000
const SECONDS_A_BLOCK = 12
const ACCOUNTS = 1000
const HOLDERS = 10_000_000
const ROUTERS = 1000

/** A chain as JSON: its headers, and all logs pre-rendered in one buffer. */
export interface GeneratedChain extends ChainSize {
  /** The first topic of every log. */
  readonly topic: string
  /** The JSON of a block without transactions, or null beyond the head. */
  readonly header: (number: number) => string | null
  readonly numberOf: (hash: string) => number | undefined
  /** The JSON of the logs of the blocks `from` to `to`, separated by commas. */
  readonly logs: (from: number, to: number) => Buffer
}

const hex = (number: number | bigint): string => `0x${number.toString(16)}`
const word = (digits: string): string => digits.padStart(64, "0")
const hashOf = (what: string): string => `0x${digest("sha256", what)}`
const blockHash = (number: number): string => hashOf(`block ${number}`)
const timestampOf = (number: number): string => hex(GENESIS_TIME + number * SECONDS_A_BLOCK)

const valueOf = (nth: number): bigint => (nth % RARE.every === RARE.every / 2 ? RARE.value : 10n ** 18n + BigInt(nth))

/** The sum of a chain's first `count` transfers. */
export const sumOfTransfers = (count: number): bigint =>
  Array.from({ length: count }, (_, nth) => valueOf(nth)).reduce((sum, value) => sum + value, 0n)

const accountOf = (nth: number): string => `0x${word(hashOf(`account ${nth}`).slice(26))}`
const accounts = Array.from({ length: ACCOUNTS }, (_, nth) => accountOf(nth))

/** One of `count` accounts by Zipf's law, as on a real chain: a few are everywhere, and most appear once. */
const drawAccount = (count: number, eightDigits: string): string =>
  accountOf(Math.floor(count ** (Number.parseInt(eightDigits, 16) / 2 ** 32)))

const dataOf = (...values: ReadonlyArray<bigint>): string =>
  `0x${values.map((value) => word(BigInt.asUintN(256, value).toString(16))).join("")}`

interface LogContent {
  readonly topics: ReadonlyArray<string>
  readonly data: string
}

interface LogKind {
  readonly topic: string
  /** The further topics and the data of the chain's `nth` log. `random` is 64 hex digits. */
  readonly contentOf: (nth: number, random: string) => LogContent
}

const TRAFFIC = {
  /** ERC-20 transfers among a thousand accounts. */
  "few-accounts": {
    topic: TRANSFER,
    contentOf: (nth) => ({
      topics: [accounts[nth % ACCOUNTS]!, accounts[(nth * 7 + 1) % ACCOUNTS]!],
      data: dataOf(valueOf(nth)),
    }),
  },
  /** ERC-20 transfers among so many accounts that a cache of addresses often misses. */
  transfers: {
    topic: TRANSFER,
    contentOf: (_, random) => ({
      topics: [drawAccount(HOLDERS, random.slice(0, 8)), drawAccount(HOLDERS, random.slice(8, 16))],
      data: dataOf(BigInt(`0x${random.slice(16, 34)}`)),
    }),
  },
  /** Uniswap v3's swaps, which have seven arguments. Three are signed. */
  swaps: {
    topic: SWAP,
    contentOf: (nth, random) => {
      const number = (from: number, to: number) => BigInt(`0x${random.slice(from, to)}`)
      const sign = nth % 2 === 0 ? 1n : -1n
      const [price, liquidity, tick] = [number(22, 50), number(44, 60), number(60, 64) - 200_000n]
      return {
        topics: [drawAccount(ROUTERS, random.slice(0, 8)), drawAccount(HOLDERS, random.slice(8, 16))],
        data: dataOf(sign * number(16, 34), -sign * number(34, 44), price, liquidity, tick),
      }
    },
  },
} satisfies Record<string, LogKind>

/** What the logs of a chain are. */
export type Traffic = keyof typeof TRAFFIC

/** Returns a function that computes a block's bloom, caching the bits of each value. */
const makeBlooms = () => {
  const known = new Map<string, ReadonlyArray<number>>()
  const bitsOf = (value: string): ReadonlyArray<number> => {
    let bits = known.get(value)
    if (bits === undefined) {
      const hash = keccak256(value as `0x${string}`, "bytes")
      bits = [0, 2, 4].map((i) => ((hash[i]! << 8) | hash[i + 1]!) % 2048)
      known.set(value, bits)
    }
    return bits
  }
  return (values: Iterable<string>): string => {
    const bloom = Buffer.alloc(256)
    for (const value of values) for (const bit of bitsOf(value)) bloom[255 - (bit >> 3)]! |= 1 << (bit & 7)
    return `0x${bloom.toString("hex")}`
  }
}

/** Generates a deterministic chain with the logs of one contract. */
export const makeChain = ({ blocks, logsPerBlock }: ChainSize, traffic: Traffic = "few-accounts"): GeneratedChain => {
  const { topic, contentOf }: LogKind = TRAFFIC[traffic]
  const numbers = new Map<string, number>()
  const pieces: Array<Buffer> = []
  const offsets: Array<number> = [0]
  for (let number = 0; number <= blocks; number++) {
    const hash = blockHash(number)
    const timestamp = timestampOf(number)
    let logs = ""
    const count = number === 0 ? 0 : logsPerBlock
    for (let index = 0; index < count; index++) {
      const nth = (number - 1) * logsPerBlock + index
      const transactionHash = hashOf(`transaction ${nth}`)
      const { topics, data } = contentOf(nth, transactionHash.slice(2))
      const log = {
        address: TOKEN,
        topics: [topic, ...topics],
        data,
        blockNumber: hex(number),
        transactionHash,
        transactionIndex: hex(index),
        blockHash: hash,
        blockTimestamp: timestamp,
        logIndex: hex(index),
        removed: false,
      }
      logs += `${JSON.stringify(log)},`
    }
    const piece = Buffer.from(logs)
    pieces.push(piece)
    offsets.push(offsets.at(-1)! + piece.length)
    numbers.set(hash, number)
  }
  const all = Buffer.concat(pieces)
  const logs: GeneratedChain["logs"] = (from, to) => {
    const first = Math.max(from, 0)
    const last = Math.min(to, blocks)
    return first > last
      ? Buffer.alloc(0)
      : all.subarray(offsets[first]!, Math.max(offsets[first]!, offsets[last + 1]! - 1))
  }

  const bloom = makeBlooms()
  const headers = new Map<number, string>()
  const renderHeader = (number: number): string => {
    const contents = JSON.parse(`[${logs(number, number).toString()}]`) as ReadonlyArray<LogContent>
    return JSON.stringify({
      number: hex(number),
      hash: blockHash(number),
      parentHash: number === 0 ? `0x${word("")}` : blockHash(number - 1),
      timestamp: timestampOf(number),
      logsBloom: bloom(contents.flatMap(({ topics }) => [TOKEN, ...topics])),
      gasLimit: "0x1c9c380",
      gasUsed: "0x5208",
      miner: `0x${"0".repeat(40)}`,
      transactions: [],
    })
  }
  return {
    blocks,
    logsPerBlock,
    topic,
    // Few headers are ever read, and the blooms of many addresses would take longer than all the logs.
    header: (number) => (number >= 0 && number <= blocks ? headers.getOrInsertComputed(number, renderHeader) : null),
    numberOf: (hash) => numbers.get(hash),
    logs,
  }
}
