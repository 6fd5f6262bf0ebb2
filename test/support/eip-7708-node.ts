/*
 * A proxy that makes anvil log payments as EIP-7708 says, from a block on that a test chooses. The bundled anvil does not
 * have those rules. Logs, receipts, blooms and log indices agree with each other, as on a real node.
 */
import { Effect } from "effect"
import { type Hex, pad, toHex } from "viem"
import { bloomOf } from "../../server/devnet/simulated/bloom.ts"
import { TRANSFER_TOPIC } from "../../server/devnet/simulated/transfer.ts"
import type { Anvil } from "./anvil.ts"
import { rpcProxy } from "./rpc-proxy.ts"

export const SYSTEM_ADDRESS = "0xfffffffffffffffffffffffffffffffffffffffe"

interface Log {
  readonly address: string
  readonly topics: ReadonlyArray<string>
  readonly data: string
}

interface Frame {
  readonly type: string
  readonly from: Hex
  readonly to: Hex
  readonly value?: Hex
  readonly error?: string
  readonly calls?: ReadonlyArray<Frame>
  /** `position` is the number of inner calls that came before a log. */
  readonly logs?: ReadonlyArray<Log & { readonly position: Hex }>
}

/** The logs of a call and its inner calls, in order. A payment is logged before the code of its receiver runs. */
const logsOf = ({ type, from, to, value = "0x0", error, calls = [], logs = [] }: Frame): Array<Log> => {
  if (error !== undefined) return []
  const pays = /^(CALL|CREATE2?|SELFDESTRUCT)$/.test(type) && BigInt(value) > 0n && from !== to
  const ownAt = (i: number) =>
    logs
      .filter(({ position }) => Number(position) === i)
      .map(({ address, topics, data }) => ({ address, topics, data }))
  return [
    ...(pays ? [{ address: SYSTEM_ADDRESS, topics: [TRANSFER_TOPIC, pad(from), pad(to)], data: pad(value) }] : []),
    ...calls.flatMap((call, i) => ownAt(i).concat(logsOf(call))),
    ...ownAt(calls.length),
  ]
}

const bloomOfLogs = (logs: ReadonlyArray<Log>) => bloomOf(logs.flatMap(({ address, topics }) => [address, ...topics]))

const allows = (wanted: string | ReadonlyArray<string> | null | undefined, value: string | undefined): boolean =>
  wanted == null || wanted.length === 0 || [wanted].flat().some((one) => one.toLowerCase() === value)

export const startEip7708Node = Effect.fnUntraced(function* (node: Anvil) {
  const send = async (request: object): Promise<any> =>
    (await fetch(node.url, { method: "POST", body: JSON.stringify(request) })).json()
  const call = async (method: string, ...params: ReadonlyArray<unknown>) =>
    (await send({ jsonrpc: "2.0", id: 1, method, params })).result
  let firstBlock = Infinity

  const rewriteReceipts = async (blockHash: string) => {
    const { timestamp: blockTimestamp, number: blockNumber } = await call("eth_getBlockByHash", blockHash, false)
    const receipts: Array<{ readonly transactionHash: string; readonly logs: ReadonlyArray<Log> }> = []
    let index = 0
    for (const receipt of await call("eth_getBlockReceipts", blockHash)) {
      const { transactionHash, transactionIndex } = receipt
      const tracer = { tracer: "callTracer", tracerConfig: { withLog: true } }
      const place = { blockHash, blockNumber, blockTimestamp, transactionHash, transactionIndex, removed: false }
      const logs = logsOf(await call("debug_traceTransaction", transactionHash, tracer))
      for (const log of logs) Object.assign(log, place, { logIndex: toHex(index++) })
      receipts.push({ ...receipt, logs, logsBloom: bloomOfLogs(logs) })
    }
    return receipts
  }
  const rewritten = new Map<string, ReturnType<typeof rewriteReceipts>>()
  const receiptsOf = (blockHash: string) => {
    if (!rewritten.has(blockHash)) {
      const receipts = rewriteReceipts(blockHash)
      rewritten.set(blockHash, receipts)
      // A failure is not kept, or one lost request to anvil would make the block unreadable for good.
      receipts.catch(() => rewritten.delete(blockHash))
    }
    return rewritten.get(blockHash)!
  }
  const logsOfBlock = async (blockHash: string) => (await receiptsOf(blockHash)).flatMap(({ logs }) => logs)

  /** The logs that a filter selects in the blocks since the fork. */
  const newLogs = async ({ blockHash, fromBlock, toBlock, address, topics = [] }: any) => {
    const head = Number(await call("eth_blockNumber"))
    const only = blockHash && (await call("eth_getBlockByHash", blockHash, false)).number
    const numberOf = (tag = "latest") => (tag === "earliest" ? 0 : tag.startsWith("0x") ? Number(tag) : head)
    const logs: Array<Log> = []
    const last = Math.min(numberOf(only ?? toBlock), head)
    for (let block = Math.max(numberOf(only ?? fromBlock), firstBlock); block <= last; block++)
      logs.push(...(await logsOfBlock((await call("eth_getBlockByNumber", toHex(block), false)).hash)))
    const hasTopics = (log: Log) => (topics ?? []).every((wanted: any, i: number) => allows(wanted, log.topics[i]))
    return logs.filter((log) => allows(address, log.address) && hasTopics(log))
  }

  const isNew = (block: string | null | undefined) => Number(block) >= firstBlock
  const rewrite = async (method: string, params: ReadonlyArray<unknown>, result: any): Promise<unknown> => {
    if (method === "eth_getLogs")
      return [...result.filter(({ blockNumber }: any) => !isNew(blockNumber)), ...(await newLogs(params[0]))]
    if (method === "eth_getBlockReceipts" && isNew(result[0]?.blockNumber)) return receiptsOf(result[0].blockHash)
    if (method === "eth_getTransactionReceipt" && isNew(result.blockNumber))
      return (await receiptsOf(result.blockHash)).find((one) => one.transactionHash === result.transactionHash)
    if (method.startsWith("eth_getBlockBy") && isNew(result.number))
      return { ...result, logsBloom: bloomOfLogs(await logsOfBlock(result.hash)) }
    return result
  }

  const { url } = yield* rpcProxy(node.url, async ({ method, params }, forward) => {
    const answer = await forward()
    return answer.result == null ? answer : { result: await rewrite(method, params, answer.result) }
  })
  return {
    url,
    /** Begins the new rules with the next block, and returns its number. */
    fork: Effect.promise(async () => (firstBlock = Number(await call("eth_blockNumber")) + 1)),
  }
})
