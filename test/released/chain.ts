import { Effect } from "effect"
import { concat, type Hex, hexToBytes, keccak256, pad, toEventSelector, toFunctionSelector, toHex } from "viem"
import { respond, startReceiver } from "../support/receiver.ts"

// The recorded databases hold this chain's hashes, so it shares no code with the simulated node and must not change.

export const address = (digit: string): Hex => `0x${digit.repeat(40)}`
const word = (value: number) => toHex(value, { size: 32 })
const hashOf = (text: string) => keccak256(toHex(text))

export const TOKEN = address("a")
export const FACTORY = address("f")
export const SENDER = address("9")
export const RECIPIENT = address("1")

export const TRANSFER = "event Transfer(address indexed from, address indexed to, uint256 value)"
export const POOL_CREATED = "event PoolCreated(address indexed pool)"
export const SWAP = "event Swap(uint256 value)"
export const TOTAL_ASSETS = "function totalAssets() view returns (uint256)"

/** Pools by the label of the block that creates them. Each emits a swap in every even block, created or not. */
export const POOLS = new Map([
  [1, address("b")],
  [107, address("c")],
])

export const blockHash = (label: number) => hashOf(`block ${label}`)

const bloomOf = (items: ReadonlyArray<Hex>) => {
  let bloom = 0n
  for (const item of items) {
    const hash = Buffer.from(hexToBytes(keccak256(item)))
    for (const offset of [0, 2, 4]) bloom |= 1n << BigInt(hash.readUInt16BE(offset) % 2048)
  }
  return toHex(bloom, { size: 256 })
}

/** The sender and the recipient of a block's token transfer. */
export interface Parties {
  readonly from: Hex
  readonly to: Hex
}

interface Options {
  /** The parties by label. Any other block's transfer goes from `SENDER` to `RECIPIENT`. */
  readonly transfers?: ReadonlyMap<number, Parties>
  /** The time of a block, in seconds since 1970. By default, each block is one second later than the last. */
  readonly timeOf?: (block: number) => number
}

const makeBlock = (label: number, number: number, parent: number | undefined, options: Options) => {
  const { transfers, timeOf = (block) => 1_700_000_000 + block } = options
  const { from, to } = transfers?.get(label) ?? { from: SENDER, to: RECIPIENT }
  const place = { blockHash: blockHash(label), blockNumber: toHex(number), transactionIndex: "0x0" }
  const value = Math.trunc(label)
  const transactionHash = hashOf(`transaction ${value}`)
  const log = (address: Hex, event: string, indexed: ReadonlyArray<Hex>, data: Hex) => ({
    ...place,
    transactionHash,
    address,
    topics: [toEventSelector(event), ...indexed.map((topic) => pad(topic))],
    data,
    removed: false,
  })
  const created = POOLS.get(label)
  const logs = [
    ...(created === undefined ? [] : [log(FACTORY, POOL_CREATED, [created], "0x")]),
    ...(number % 2 === 0 ? [...POOLS.values()].map((pool) => log(pool, SWAP, [], word(value))) : []),
    log(TOKEN, TRANSFER, [from, to], word(value)),
  ].map((one, index) => Object.assign(one, { logIndex: toHex(index) }))
  const logsBloom = bloomOf(logs.flatMap(({ address, topics }) => topics.concat(address)))
  const call = { ...place, from, to: TOKEN, type: "0x0" }
  const input = concat(["0xa9059cbb", pad(to), word(value)])
  const gasUsed = "0xc350"
  const frame = { type: "CALL", gas: gasUsed, gasUsed }
  const payment = { ...frame, from: TOKEN, to: RECIPIENT, value: toHex(value), input: "0x" }
  return {
    label: value,
    trace: {
      txHash: transactionHash,
      result: { ...frame, from, to: TOKEN, value: "0x0", input, calls: [payment] },
    },
    header: {
      number: place.blockNumber,
      hash: place.blockHash,
      parentHash: parent === undefined ? word(0) : blockHash(parent),
      timestamp: toHex(timeOf(number)),
      miner: address("e"),
      gasUsed,
      gasLimit: "0x1c9c380",
      baseFeePerGas: "0x7",
      logsBloom,
    },
    transaction: {
      ...call,
      hash: transactionHash,
      input,
      value: "0x0",
      nonce: toHex(number),
      gas: gasUsed,
      gasPrice: "0x7",
    },
    receipt: {
      ...call,
      transactionHash,
      status: "0x1",
      contractAddress: null,
      gasUsed,
      cumulativeGasUsed: gasUsed,
      logs,
      logsBloom,
    },
  }
}

type Block = ReturnType<typeof makeBlock>
type Choice = string | ReadonlyArray<string> | null | undefined

interface Filter {
  readonly blockHash?: string
  readonly fromBlock?: string
  readonly toBlock?: string
  readonly address?: Choice
  readonly topics?: ReadonlyArray<Choice>
}

interface Call {
  readonly id: unknown
  readonly method: string
  readonly params?: ReadonlyArray<unknown>
}

const allows = (choice: Choice, value: string | undefined) => {
  const values = [choice ?? []].flat()
  return values.length === 0 || values.some((one) => one.toLowerCase() === value)
}

const failure = (message: string) => ({ error: { code: -32_000, message } })

/** This node runs no code. Every contract's assets are the block's label plus the first digit of its address. */
const callResult = ({ to, data }: { readonly to?: string; readonly data?: string }, { label }: Block) => {
  if (to === undefined) return { error: { code: -32_602, message: "a call needs the address of a contract" } }
  if (data !== toFunctionSelector(TOTAL_ASSETS)) return failure("execution reverted")
  return { result: word(label + Number(to.slice(0, 3))) }
}

const answer = (blocks: ReadonlyArray<Block>, droppedState: number, { method, params = [] }: Call) => {
  const [first, second] = params
  const numberOf = (tag = "latest") => (tag.startsWith("0x") ? Number(tag) : tag === "latest" ? blocks.length - 1 : 0)
  const find = (id: unknown) => blocks.find(({ header }) => header.hash === id) ?? blocks[numberOf(String(id))] ?? null
  const atState = (id: unknown, read: (block: Block) => object) => {
    const block = find((id as { readonly blockHash?: string }).blockHash ?? id)
    if (block === null) return failure("header not found")
    return Number(block.header.number) <= droppedState ? failure("missing trie node") : read(block)
  }
  switch (method) {
    case "eth_chainId":
      return { result: toHex(31_337) }
    case "eth_blockNumber":
      return { result: toHex(blocks.length - 1) }
    case "eth_getBlockByNumber":
    case "eth_getBlockByHash": {
      const block = find(first)
      return {
        result: block && { ...block.header, transactions: [second ? block.transaction : block.transaction.hash] },
      }
    }
    case "eth_getBlockReceipts": {
      const block = find(first)
      return { result: block && [block.receipt] }
    }
    case "eth_getTransactionReceipt":
      return { result: blocks.find(({ transaction }) => transaction.hash === first)?.receipt ?? null }
    case "eth_getLogs": {
      const { blockHash, fromBlock, toBlock, address, topics = [] } = first as Filter
      const range = blockHash ? [find(blockHash)] : blocks.slice(numberOf(fromBlock), numberOf(toBlock) + 1)
      if (range.includes(null)) return failure("unknown block")
      const logs = range.flatMap((block) => block!.receipt.logs).filter((log) => allows(address, log.address))
      return { result: logs.filter((log) => topics.every((topic, i) => allows(topic, log.topics[i]))) }
    }
    case "eth_call":
      return atState(second, (block) => callResult(first as object, block))
    case "eth_getBalance":
      return atState(second, ({ label }) => ({ result: toHex(1000 + label) }))
    case "eth_getStorageAt":
      return atState(params[2], ({ label }) => ({ result: word(2000 + label) }))
    case "eth_getCode":
      return atState(second, () => ({ result: "0xfe" }))
    case "debug_traceBlockByHash":
      return atState(first, ({ trace }) => ({ result: [trace] }))
    default:
      return { error: { code: -32_601, message: `the method ${method} does not exist` } }
  }
}

/**
 * A node whose chain is a list of labels. A label decides a block's hash, its state, and the value of its one transfer.
 * A fraction changes only the hash, so the block 3.1 mines the transaction of the block 3 again.
 */
export const startNode = Effect.fnUntraced(function* (labels: ReadonlyArray<number>, options: Options = {}) {
  const makeBlocks = (chain: ReadonlyArray<number>) =>
    chain.map((label, i) => makeBlock(label, i, chain[i - 1], options))
  let blocks = makeBlocks(labels)
  let droppedState = -1
  let callsHang = false
  let isDown = false
  const server = yield* startReceiver()
  const reply = (call: Call) => ({ jsonrpc: "2.0", id: call.id, ...answer(blocks, droppedState, call) })
  server.always((request) => {
    if (isDown) return respond(503)
    if (callsHang && request.body.includes("eth_call")) return { kind: "hang" }
    const calls = JSON.parse(request.body.toString()) as Call | Array<Call>
    const body = JSON.stringify(Array.isArray(calls) ? calls.map(reply) : reply(calls))
    return respond(200, { headers: { "content-type": "application/json" }, body })
  })
  return {
    url: server.origin,
    setChain: (next: ReadonlyArray<number>) => void (blocks = makeBlocks(next)),
    dropStateUpTo: (block: number) => void (droppedState = block),
    hangCalls: () => void (callsHang = true),
    goDown: () => void (isDown = true),
  }
})
