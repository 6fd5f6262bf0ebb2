import type { Cursor } from "../../../../core/plugin/index.ts"
import {
  HASH_LENGTH,
  isWordHex,
  MalformedAnswer,
  optionalQuantity,
  optionalTimestamp,
  readAddress,
  readHash,
  readObject,
  readQuantity,
} from "./values.ts"

/** The cursor's `secondary` for log 0. Lower values are for the block and its transactions. */
export const FIRST_LOG = 2 ** 20

export interface LogPosition {
  readonly block: number
  readonly index: number
}

export const cursorOfLog = ({ block, index }: LogPosition): Cursor => ({
  primary: block,
  secondary: FIRST_LOG + index,
})

export const positionOf = ({ primary, secondary }: Cursor): LogPosition => ({
  block: primary,
  index: secondary - FIRST_LOG,
})

export const isBefore = (a: LogPosition, b: LogPosition): boolean =>
  a.block < b.block || (a.block === b.block && a.index < b.index)

/**
 * A validated log. The digits of `topics` and `data` are checked only when they are decoded, because usually just one
 * argument is read.
 */
export interface Log {
  readonly block: number
  readonly blockHash: string
  /** Seconds since 1970, if the node includes it in the log. */
  readonly timestamp: number | null
  readonly index: number
  readonly address: string
  readonly topics: ReadonlyArray<string>
  readonly data: string
  /** The hash as the node sent it. `transactionOf` validates it. */
  readonly transactionHash: unknown
  readonly transactionIndex: unknown
}

/**
 * A log that was read from an answer. It is a class, because V8 may decide to allocate all objects of a literal in the
 * old generation after one answer outlived a collection. For logs, that costs a fifth of the CPU time of catching up,
 * and 150 MB.
 */
class ParsedLog implements Log {
  declare readonly block: Log["block"]
  declare readonly blockHash: Log["blockHash"]
  declare readonly timestamp: Log["timestamp"]
  declare readonly index: Log["index"]
  declare readonly address: Log["address"]
  declare readonly topics: Log["topics"]
  declare readonly data: Log["data"]
  declare readonly transactionHash: Log["transactionHash"]
  declare readonly transactionIndex: Log["transactionIndex"]

  constructor(log: Log) {
    this.block = log.block
    this.blockHash = log.blockHash
    this.timestamp = log.timestamp
    this.index = log.index
    this.address = log.address
    this.topics = log.topics
    this.data = log.data
    this.transactionHash = log.transactionHash
    this.transactionIndex = log.transactionIndex
  }
}

/** Logs in order, each once. */
export interface Logs {
  readonly logs: ReadonlyArray<Log>
  /** How many duplicates were dropped. */
  readonly duplicates: number
}

const MAX_TOPICS = 4

const ZERO_HASH = `0x${"0".repeat(64)}`

/**
 * Reads the result of `eth_getLogs` for the blocks `from` to `to`. Throws `MalformedAnswer` if a log lacks a required
 * field, is outside the range, or contradicts another log.
 */
export const readLogs = (answer: unknown, from: number, to: number): Logs => {
  if (!Array.isArray(answer)) throw new MalformedAnswer("the logs should be a list")
  const read = new LogReader(from, to)
  const logs = answer.map((raw) => read.log(raw))
  return inOrder(logs)
}

/**
 * Merges the answers to several filters for the same blocks, without duplicates. Throws `MalformedAnswer` if they
 * contradict each other.
 */
export const joinAnswers = (lists: ReadonlyArray<ReadonlyArray<Log>>): ReadonlyArray<Log> => inOrder(lists.flat()).logs

/** The cached raw value before the first log. Unlike `undefined`, it differs from a field that is missing. */
const UNREAD = Symbol("unread")

/** Reads the logs of one answer. They share many values, so each value is parsed once and cached. */
class LogReader {
  readonly #from: number
  readonly #to: number
  #rawNumber: unknown = UNREAD
  #number = 0
  #rawHash: unknown = UNREAD
  #hash = ""
  #rawTime: unknown = UNREAD
  #time: number | null = null
  #rawAddress: unknown = UNREAD
  #lastAddress = ""
  /** Canonical addresses by their raw form. */
  readonly #addresses = new Map<unknown, string>()

  constructor(from: number, to: number) {
    this.#from = from
    this.#to = to
  }

  log(answer: unknown): Log {
    const raw = readObject(answer, "a log")
    if (raw["removed"] === true) throw new MalformedAnswer("a log is marked as removed by a reorg")
    return new ParsedLog({
      block: this.#block(raw["blockNumber"]),
      blockHash: this.#blockHash(raw["blockHash"]),
      timestamp: this.#timestamp(raw["blockTimestamp"]),
      index: readQuantity(raw["logIndex"], "the logIndex of a log"),
      address: this.#address(raw["address"]),
      topics: this.#topics(raw["topics"]),
      data: readData(raw["data"]),
      transactionHash: raw["transactionHash"],
      transactionIndex: raw["transactionIndex"],
    })
  }

  #block(raw: unknown): number {
    if (raw !== this.#rawNumber) {
      const number = readQuantity(raw, "the blockNumber of a log")
      if (number < this.#from || number > this.#to)
        throw new MalformedAnswer(
          `a log of block ${number} was answered where blocks ${this.#from} to ${this.#to} were asked for`,
        )
      this.#number = number
      this.#rawNumber = raw
    }
    return this.#number
  }

  #blockHash(raw: unknown): string {
    if (raw !== this.#rawHash) {
      this.#hash = readHash(raw, "the blockHash of a log")
      this.#rawHash = raw
    }
    return this.#hash
  }

  #address(raw: unknown): string {
    if (raw === this.#rawAddress) return this.#lastAddress
    let address = this.#addresses.get(raw)
    if (address === undefined) {
      address = readAddress(raw, "the address of a log")
      this.#addresses.set(raw, address)
    }
    this.#rawAddress = raw
    this.#lastAddress = address
    return address
  }

  #topics(raw: unknown): ReadonlyArray<string> {
    if (!Array.isArray(raw) || raw.length > MAX_TOPICS)
      throw new MalformedAnswer("the topics of a log should be a list of at most four")
    for (const topic of raw) {
      if (typeof topic !== "string" || topic.length !== HASH_LENGTH || !topic.startsWith("0x"))
        throw new MalformedAnswer("a topic of a log should be 32 bytes in hex")
    }
    return raw
  }

  #timestamp(raw: unknown): number | null {
    if (raw !== this.#rawTime) {
      this.#time = readTimestamp(raw)
      this.#rawTime = raw
    }
    return this.#time
  }
}

/** Reads a log's timestamp; null if the node omits it or sends 0. It is then read from the block. */
const readTimestamp = (raw: unknown): number | null => {
  const timestamp = optionalTimestamp(raw)
  return timestamp === 0 ? null : timestamp
}

const readData = (raw: unknown): string => {
  if (typeof raw === "string" && raw.length % 2 === 0 && raw.startsWith("0x")) return raw
  throw new MalformedAnswer("the data of a log should be bytes in hex")
}

/** The hash of a log's transaction; null if it has none or the hash is unreadable. */
export const transactionHashOf = ({ transactionHash }: Log): string | null =>
  isWordHex(transactionHash) && transactionHash !== ZERO_HASH ? transactionHash.toLowerCase() : null

/** The transaction of a log; null if it has none or the fields are unreadable. The log is an event either way. */
export const transactionOf = (log: Log): { readonly hash: string; readonly index: number } | null => {
  const hash = transactionHashOf(log)
  const index = optionalQuantity(log.transactionIndex)
  return hash === null || index === null ? null : { hash, index }
}

/** Equal for logs of one contract with the same topics and data. */
export const encodedOf = ({ topics, data }: Log): string => `${topics.join()} ${data}`.toLowerCase()

export const transactionIndexOf = (log: Log): number | null => optionalQuantity(log.transactionIndex)

const byTransaction = (a: Log, b: Log): number => (transactionIndexOf(a) ?? 0) - (transactionIndexOf(b) ?? 0)

/**
 * Orders logs by block, index and transaction. Logs of different transactions share an index if their node numbers per
 * transaction; see `renumber`.
 */
export const compareLogs = (a: Log, b: Log): number => a.block - b.block || a.index - b.index || byTransaction(a, b)

/** Numbers all logs of one block consecutively. Returns the same list if no index repeats. */
export const numberedByBlock = (logs: ReadonlyArray<Log>): ReadonlyArray<Log> => {
  if (!logs.some(({ index }, i) => index === logs[i - 1]?.index)) return logs
  let last = -1
  return logs.toSorted(byTransaction).map((log) => {
    last = Math.max(last + 1, log.index)
    return { ...log, index: last }
  })
}

const isSame = (a: Log, b: Log): boolean =>
  a.blockHash === b.blockHash &&
  a.address === b.address &&
  a.data === b.data &&
  a.topics.length === b.topics.length &&
  a.topics.every((topic, i) => topic === b.topics[i]) &&
  a.transactionHash === b.transactionHash

/** Sorts, drops repeats, and checks that the logs of a block agree about its hash. */
const inOrder = (logs: Array<Log>): Logs => {
  let sorted = true
  for (let i = 1; i < logs.length && sorted; i++) sorted = compareLogs(logs[i - 1]!, logs[i]!) < 0
  if (!sorted) logs.sort(compareLogs)
  const once: Array<Log> = sorted ? logs : []
  if (!sorted)
    for (const log of logs) {
      const last = once.at(-1)
      if (last === undefined || compareLogs(last, log) !== 0) once.push(log)
      else if (!isSame(last, log))
        throw new MalformedAnswer(`two different logs have the index ${log.index} in block ${log.block}`)
    }
  for (let i = 1; i < once.length; i++) {
    const a = once[i - 1]!
    const b = once[i]!
    if (a.block === b.block && a.blockHash !== b.blockHash)
      throw new MalformedAnswer(`the logs of block ${b.block} name two different blocks of that number`)
  }
  return { logs: once, duplicates: logs.length - once.length }
}
