import { toHex } from "viem"
import { type Intercept, UNKNOWN_METHOD } from "../../../../../../support/rpc-proxy.ts"
import { type Dialect, extraHash, flatten, type Frame } from "./dialects.ts"

/** The method that a node is traced by, with all the trace methods that it has. */
export const METHODS = {
  debug_traceBlockByHash: /^debug_/,
  trace_block: /^trace_/,
  debug_traceTransaction: /^debug_traceTransaction$/,
}

type Ask = (method: string, ...params: ReadonlyArray<any>) => Promise<any>

/** Asks a node whose chain no longer changes, and each question only once. Rejects with the node's error. */
export const askOnce = (url: string): Ask => {
  const answers = new Map<string, Promise<any>>()
  const post = async (body: string) => {
    const response = await fetch(url, { method: "POST", body, headers: { "content-type": "application/json" } })
    const { result, error }: any = await response.json()
    if (error !== undefined) throw error
    return result
  }
  return (method, ...params) => {
    const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params })
    if (!answers.has(body)) answers.set(body, post(body))
    return answers.get(body)!
  }
}

/** Refuses every tracer but `callTracer`, so that nothing shows how one transaction changed balances. */
export const withOnlyCallTracer =
  (ask: Ask): Ask =>
  (method, ...params) =>
    method.startsWith("debug_") && params[1]?.tracer !== "callTracer"
      ? Promise.reject(Object.assign(new Error("only callTracer is supported"), { code: -32_602 }))
      : ask(method, ...params)

const WITH_LOGS = { tracer: "callTracer", tracerConfig: { withLog: true } }

/** Answers as a node of a dialect would. */
export const inDialect = (ask: Ask, { rewrite, extra }: Dialect): Ask => {
  /** The extra transactions of the blocks that were served, by hash. Each also serves as its own receipt. */
  const extras = new Map<string, object>()
  const extrasOf = ({ hash: blockHash, number: blockNumber, transactions }: any) => {
    if (extra === undefined) return []
    const hash = extraHash(blockHash)
    const place = { blockHash, blockNumber, transactionIndex: toHex(transactions.length) }
    const one = { ...extra.fields, ...place, hash, transactionHash: hash, status: "0x1", logs: [] }
    extras.set(hash, one)
    return [one]
  }
  const blockAt = (at: string) => ask(at.length === 66 ? "eth_getBlockByHash" : "eth_getBlockByNumber", at, false)
  const traceOf = async (hash: string): Promise<Frame> =>
    extras.has(hash) ? extra!.trace : rewrite(await ask("debug_traceTransaction", hash, WITH_LOGS))
  const tracesOf = (block: any) =>
    Promise.all(
      [...block.transactions, ...extrasOf(block).map(({ hash }) => hash)].map(async (txHash: string) => ({
        txHash,
        result: await traceOf(txHash),
      })),
    )

  return async (method, ...params) => {
    const [at, option] = params
    if (method.startsWith("debug_") && option?.tracer !== "callTracer") return ask(method, ...params)
    switch (method) {
      case "eth_getBlockByHash":
      case "eth_getBlockByNumber": {
        const block = await ask(method, ...params)
        if (block === null) return null
        const added = extrasOf(block).map((one) => (option === true ? one : one.hash))
        return { ...block, transactions: [...block.transactions, ...added] }
      }
      case "eth_getBlockReceipts":
        return [...(await ask(method, at)), ...extrasOf(await blockAt(at))]
      case "eth_getTransactionByHash":
      case "eth_getTransactionReceipt":
        return extras.get(at) ?? ask(method, at)
      case "debug_traceTransaction":
        return traceOf(at)
      case "debug_traceBlockByHash":
        return tracesOf(await blockAt(at))
      case "trace_block": {
        const block = await blockAt(at)
        const place = { blockHash: block.hash, blockNumber: Number(block.number) }
        return (await tracesOf(block)).flatMap(({ txHash, result }, i) =>
          flatten(result).map((item) => ({ ...item, ...place, transactionHash: txHash, transactionPosition: i })),
        )
      }
      default:
        return ask(method, ...params)
    }
  }
}

/** Answers calls by `ask`, with only the trace methods that fit `allowed`. */
export const answering =
  (ask: Ask, allowed: RegExp): Intercept =>
  ({ method, params }) =>
    method.includes("trace") && !allowed.test(method)
      ? UNKNOWN_METHOD
      : ask(method, ...params).then(
          (result) => ({ result }),
          ({ code = -32_603, message }) => ({ error: { code, message } }),
        )
