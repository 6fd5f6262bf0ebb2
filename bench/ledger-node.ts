/* Serves a chain of ledger-chain.ts like a distant node, from a child process that exits with its parent. */
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { json } from "node:stream/consumers"
import { setTimeout as sleep } from "node:timers/promises"
import { CHAINS, type ChainName, hex, makeLedgerChain, numberInHash } from "./ledger-chain.ts"

export interface LedgerNodeTask {
  readonly name: ChainName
  readonly endMs: number
  /** What the node does with a trace while it works on two others. By default it works on all. */
  readonly third?: "queued" | "busy" | "429"
}

interface Call {
  readonly id: number
  readonly method: string
  readonly params: ReadonlyArray<any>
}

type Parts = ReadonlyArray<string | Buffer>

const ROUND_TRIP_MS = 80
const TRACE_MS = 300

/** A network traces this many of the newest blocks before it catches up. They are empty, to keep a run short. */
const RECENT_BLOCKS = 256

const { name, endMs, third } = JSON.parse(process.argv[2]!) as LedgerNodeTask
const chain = makeLedgerChain(name, endMs)

const numberOf = (block: string): number =>
  block.length === 66 ? numberInHash(block) : block.startsWith("0x") ? Number(block) : chain.head

const listOf = (items: ReadonlyArray<Parts>): Parts => ["[", ...items.flatMap((item) => [",", ...item]).slice(1), "]"]

const resultOf = ({ method, params: [first, isFull] }: Call): Parts | null => {
  switch (method) {
    case "eth_chainId":
      return [`"${hex(CHAINS[name].id)}"`]
    case "eth_blockNumber":
      return [`"${hex(chain.head)}"`]
    case "eth_getBlockByNumber":
    case "eth_getBlockByHash":
      if (numberOf(first) > chain.head) return ["null"]
      if (numberOf(first) > chain.head - RECENT_BLOCKS) return [chain.emptyHeader(numberOf(first))]
      return [(isFull ? chain.block : chain.header)(numberOf(first))]
    case "eth_getBlockReceipts":
      return [chain.receipts(numberOf(first))]
    case "eth_getTransactionReceipt":
      return [chain.receipt(first)]
    case "debug_traceBlockByHash":
      return [chain.traces(numberOf(first))]
    case "eth_getLogs": {
      const from = numberOf(first.blockHash ?? first.fromBlock)
      const length = numberOf(first.blockHash ?? first.toBlock) - from + 1
      return listOf(Array.from({ length }, (_, i) => [chain.logs(from + i).subarray(1, -1)]))
    }
    default:
      return null
  }
}

const errorOf = ({ id }: Call, code: number, message: string) =>
  JSON.stringify({ jsonrpc: "2.0", id, error: { code, message } })

const answerOf = (call: Call): Parts => {
  const result = resultOf(call)
  return result === null
    ? [errorOf(call, -32_601, "method not found")]
    : [`{"jsonrpc":"2.0","id":${call.id},"result":`, ...result, "}"]
}

/** When each of two tracers is free, the earlier one first. */
let freeAt: readonly [number, number] = [0, 0]

/** How long a trace takes that is asked for now; null if it is refused. */
const bookTrace = (): number | null => {
  if (third === undefined) return TRACE_MS
  const now = performance.now()
  if (freeAt[0] > now && third !== "queued") return null
  freeAt = [freeAt[1], Math.max(now, freeAt[0]) + TRACE_MS]
  return freeAt[1] - now
}

const server = createServer(async (request, response) => {
  const body = (await json(request)) as Call | Array<Call>
  const call = [body].flat()[0]!
  const workMs = call.method === "debug_traceBlockByHash" ? bookTrace() : 0
  await sleep(ROUND_TRIP_MS + (workMs ?? 0))
  if (workMs === null)
    return void response.writeHead(third === "429" ? 429 : 200).end(errorOf(call, -32_000, "server is busy"))
  const parts = Array.isArray(body) ? listOf(body.map(answerOf)) : answerOf(body)
  response.end(Buffer.concat(parts.map((part) => (typeof part === "string" ? Buffer.from(part) : part))))
})
server.listen(0, "127.0.0.1", () =>
  process.send!({ url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }),
)
process.on("disconnect", () => process.exit())
