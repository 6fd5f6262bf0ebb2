/*
 * The viem client that a plugin's function gets. A function must give the same result whenever it runs for a block, so
 * this client acts as a node whose chain ends at that block, and which only reads.
 *
 * `answer` takes each JSON-RPC request, counts it against the session's limit, and translates it into reads of the
 * session, which holds the block. Tags such as `latest` mean that block. Calls to Multicall3's `aggregate3` are taken
 * apart, so they also work on a chain without that contract. Any method that `answer` does not list is refused.
 *
 * For example, a function runs for block 100 while the head is at 500. `getBlockNumber` gives 100, the logs of blocks
 * 90 to 200 end at 100, and block 101 and its transactions are not found. A balance at block 101 is read at block 100.
 */
import { Predicate } from "effect"
import {
  createPublicClient,
  custom,
  decodeFunctionData,
  encodeFunctionResult,
  type Hex,
  multicall3Abi,
  type PublicClient,
} from "viem"
import { formatCount } from "../../../../../core/plugin/index.ts"
import { type StateRequest, stateRequest } from "../../selectors/reads/request.ts"
import { toQuantity } from "../../wire/values.ts"
import { blockByHash, blockByNumber } from "../block-reads.ts"
import { revertData, singleCall } from "../state/calls.ts"
import type { Session } from "./session.ts"

const MULTICALL = "0xca11bde05977b3631167028862be2a173976ca11"
const AGGREGATE3 = "0x82ad56cb"

/** The most blocks whose logs a function can ask for in one request. */
const MAX_LOG_BLOCKS = 100_000

type Json = Readonly<Record<string, unknown>>

interface CallResult {
  readonly success: boolean
  readonly returnData: Hex
}

const FORMATS = {
  "an address": /^0x[0-9a-f]{40}$/i,
  "a hash": /^0x[0-9a-f]{64}$/i,
  "a number": /^0x[0-9a-f]{1,64}$/i,
  "whole bytes": /^0x[0-9a-f]*$/i,
}

/**
 * Checks that a function's parameter is hex of the expected form, and returns it in lower case. Such values are packed
 * into shared calls, where a malformed one would shift the others.
 */
const hexOf = (value: unknown, what: keyof typeof FORMATS): string => {
  if (typeof value === "string" && FORMATS[what].test(value) && (what === "a number" || value.length % 2 === 0))
    return value.toLowerCase()
  throw new TypeError(`expected ${what} in hex, but found ${String(value)}`)
}

const isOnFork = async (session: Session, number: number, hash: unknown): Promise<boolean> =>
  number < session.block.number
    ? ((await session.call(blockByNumber(number))) as Json)["hash"] === hash
    : hash === session.block.hash

/** The number that a block parameter names. Every tag but `earliest` is the session's block. */
const numberOf = async (session: Session, at: unknown): Promise<number> => {
  if (at === "earliest") return 0
  if (at == null || (typeof at === "string" && !at.startsWith("0x"))) return session.block.number
  if (!Predicate.isObject(at)) return Number(hexOf(at, "a number"))
  if (at["blockHash"] === undefined) return numberOf(session, at["blockNumber"])
  const hash = hexOf(at["blockHash"], "a hash")
  if (hash === session.block.hash) return session.block.number
  const number = Number(((await session.call(blockByHash(hash))) as Json)["number"])
  if (await isOnFork(session, number, hash)) return number
  throw new RangeError(`block ${hash} does not precede block ${session.block.number}`)
}

const distanceOf = async (session: Session, at: unknown): Promise<number> =>
  Math.max(0, session.block.number - (await numberOf(session, at)))

const readWord = async (session: Session, kind: StateRequest["kind"], address: unknown, at: unknown, slot = "") =>
  (await session.state(stateRequest(kind, hexOf(address, "an address"), slot, await distanceOf(session, at))))!

const quantityOf = (word: string): string => `0x${BigInt(word).toString(16)}`

/**
 * Makes a function's call to a contract. The checked read decides whether it reverts, but keeps no reason, so that
 * takes a further plain call.
 */
const execute = async (session: Session, request: StateRequest): Promise<CallResult> => {
  const answer = await session.state(request)
  if (answer !== null) return { success: true, returnData: answer as Hex }
  const call = singleCall(request, toQuantity(session.block.number - request.blocksAgo))
  const plain = await session.call({ ...call, resultOfError: (error) => call.resultOfError!(error) && { data: error } })
  if (typeof plain !== "string") return { success: false, returnData: revertData(plain) }
  if (request.kind !== "view") return { success: false, returnData: "0x" }
  // It may write, which a shared call forbids.
  return execute(session, stateRequest("call", request.address, request.data, request.blocksAgo))
}

/**
 * Answers a call of Multicall3's `aggregate3` by making its calls. Shared calls do that work, so the chain need not
 * have the contract.
 */
const aggregate = async (session: Session, data: Hex, back: number): Promise<CallResult> => {
  const decoded = decodeFunctionData({ abi: multicall3Abi, data })
  const calls = decoded.functionName === "aggregate3" ? decoded.args[0] : []
  const result = await Promise.all(
    calls.map(async ({ target, callData }, i) => {
      if (i > 0) await session.count()
      return execute(session, stateRequest("view", target.toLowerCase(), callData, back))
    }),
  )
  const returnData = encodeFunctionResult({ abi: multicall3Abi, functionName: "aggregate3", result })
  return result.find(({ success }, i) => !success && !calls[i]!.allowFailure) ?? { success: true, returnData }
}

const callOf = (session: Session, transaction: Json, back: number, overrides: ReadonlyArray<unknown>) => {
  const { to, data: given, ...options } = transaction
  const address = to == null ? "" : hexOf(to, "an address")
  const data = hexOf(given ?? "0x", "whole bytes")
  const extras = JSON.stringify([options, ...overrides])
  if (address === "" || extras !== "[{}]") {
    const request = stateRequest("call", address, data, back)
    return execute(session, { ...request, key: `${request.key} ${extras}`, written: { transaction, overrides } })
  }
  if (address === MULTICALL && data.startsWith(AGGREGATE3)) return aggregate(session, data as Hex, back)
  return execute(session, stateRequest("view", address, data, back))
}

const blockAt = async (session: Session, at: unknown, isFull: unknown) => {
  const number = await numberOf(session, at)
  if (number > session.block.number) return null
  return session.call(
    { method: "eth_getBlockByNumber", params: [toQuantity(number), isFull === true] },
    (block) => Predicate.isObject(block) && Number(block["number"]) === number && fits(session, number, block["hash"]),
  )
}

const fits = ({ block }: Session, number: number, hash: unknown) => number !== block.number || hash === block.hash

/** Fetches a transaction or receipt by its hash; null if it is of a later block than the session's. */
const fetchMined = async (session: Session, method: string, hash: unknown) => {
  const call = { method, params: [hexOf(hash, "a hash")] }
  const found = (await session.call(call, (one) => Predicate.isObject(one) && one["blockNumber"] != null)) as Json
  const number = Number(found["blockNumber"])
  if (number > session.block.number) return null
  if (await isOnFork(session, number, found["blockHash"])) return found
  // That node's index is stale.
  const { hash: expected } = (await session.call(blockByNumber(number))) as Json
  return session.call(call, (one) => Predicate.isObject(one) && one["blockHash"] === expected)
}

const anyOf = (value: unknown, what: keyof typeof FORMATS): ReadonlyArray<string> | null => {
  const values = [value].flat()
  return values.length === 0 || values.some((one) => one == null) ? null : values.map((one) => hexOf(one, what))
}

const logsOf = async (session: Session, { blockHash, fromBlock, toBlock, address, topics }: Json) => {
  const from = await numberOf(session, blockHash == null ? fromBlock : { blockHash })
  const to = blockHash == null ? Math.min(session.block.number, await numberOf(session, toBlock)) : from
  if (from > to) return []
  if (to - from > MAX_LOG_BLOCKS)
    throw new RangeError(`logs can be read for ${formatCount(MAX_LOG_BLOCKS)} blocks at once; raise fromBlock`)
  const filter = {
    address: anyOf(address, "an address"),
    topics: Array.isArray(topics) ? topics.map((topic) => anyOf(topic, "a hash")) : [],
  }
  return (await session.logs({ from, to, ...filter })).map(({ block, index, timestamp, ...log }) => ({
    ...log,
    blockNumber: toQuantity(block),
    blockTimestamp: timestamp === null ? null : toQuantity(timestamp),
    logIndex: toQuantity(index),
    removed: false,
  }))
}

const answer = async (session: Session, chainId: number, method: string, params: ReadonlyArray<unknown>) => {
  await session.count()
  const [first, second, ...rest] = params
  switch (method) {
    case "eth_chainId":
      return toQuantity(chainId)
    case "eth_blockNumber":
      return toQuantity(session.block.number)
    case "eth_call": {
      const { success, returnData } = await callOf(session, first as Json, await distanceOf(session, second), rest)
      if (success) return returnData
      throw Object.assign(new Error("execution reverted"), { code: 3, data: returnData })
    }
    case "eth_getBalance":
      return quantityOf(await readWord(session, "balance", first, second))
    case "eth_getTransactionCount":
      return quantityOf(await readWord(session, "nonce", first, second))
    case "eth_getStorageAt":
      return readWord(session, "storage", first, rest[0], `0x${hexOf(second, "a number").slice(2).padStart(64, "0")}`)
    case "eth_getCode": {
      const size = Number(await readWord(session, "code", first, second))
      const call = { method, params: [first, toQuantity(session.block.number - (await distanceOf(session, second)))] }
      return size === 0 ? "0x" : session.call(call, (code) => typeof code === "string" && code.length === 2 + 2 * size)
    }
    case "eth_getBlockByNumber":
      return blockAt(session, first, second)
    case "eth_getBlockByHash":
      return blockAt(session, { blockHash: first }, second)
    case "eth_getTransactionByHash":
    case "eth_getTransactionReceipt":
      return fetchMined(session, method, first)
    case "eth_getLogs":
      return logsOf(session, first as Json)
    default:
      throw new TypeError(`the client is read-only and fixed to a block, so it refuses ${method}`)
  }
}

export const clientOf = (session: Session, chainId: number): PublicClient =>
  createPublicClient({
    chain: {
      id: chainId,
      name: `chain ${chainId}`,
      nativeCurrency: { name: "coin", symbol: "coin", decimals: 18 },
      rpcUrls: { default: { http: [] } },
      contracts: { multicall3: { address: MULTICALL } },
    },
    // A contract could otherwise name any URL, and viem would fetch it past the egress policy.
    ccipRead: false,
    transport: custom(
      { request: ({ method, params = [] }) => answer(session, chainId, method, params) },
      { retryCount: 0 },
    ),
    // viem's own keeps each client's block number in a cache that it never clears.
  }).extend(() => ({
    getBlockNumber: () => session.count().then(() => BigInt(session.block.number)),
  })) as unknown as PublicClient
