/*
 * Answers Ethereum JSON-RPC calls from a simulated chain, as a healthy node would, so that a source can run without a
 * real node. Several nodes can share one chain, and each has its own `View` of it.
 *
 * `answer` works out the node's head, finds the block or transaction that the call names, and writes it in JSON-RPC
 * format. A node shows only canonical blocks up to its head. Calls that read state go to `state.ts`.
 *
 * For example, the chain is at block 100 and the node lags by 2. `eth_blockNumber` returns 98, `eth_getBlockByNumber`
 * returns null for block 99, and `eth_getLogs` for blocks 95 to 100 returns the logs of 95 to 98 without an error.
 */
import type { PendingTransaction, TransactionSpec } from "./pool.ts"
import { type Dialect, flatTraces, nestedTraces, prestateDiff, replayedDiff } from "./traces.ts"
import { logsByTransaction, SENDER, transactionHash, transactionsOf } from "./transactions.ts"
import { answerState, asksForState, blockIndexOf } from "./state.ts"
import type { ChainView, LogSpec, SimulatedBlock } from "./view.ts"

export { SENDER, transactionHash }

export interface MethodError {
  readonly code: number
  readonly message: string
  readonly data?: unknown
}

export type MethodAnswer = { readonly result: unknown } | { readonly error: MethodError }

/** How much of its chain a node shows. */
export interface View {
  readonly chain: ChainView
  /** The number of blocks by which the node lags. */
  readonly lag: number
  /** Whether logs carry `blockTimestamp`. */
  readonly blockTimestamps: boolean
  readonly tags: boolean
  readonly dialect?: Dialect | undefined
}

export const hex = (number: number | bigint): string => `0x${number.toString(16)}`

/** A log in JSON-RPC format. */
const rawLog = (
  block: SimulatedBlock,
  log: LogSpec,
  index: number,
  view: Pick<View, "blockTimestamps">,
): Readonly<Record<string, unknown>> => ({
  address: log.address,
  topics: log.topics,
  data: log.data,
  blockNumber: hex(block.number),
  blockHash: block.hash,
  ...(view.blockTimestamps ? { blockTimestamp: hex(block.timestamp) } : {}),
  transactionHash: log.transaction === null ? null : transactionHash(block, log.transaction ?? index),
  transactionIndex: log.transaction === null ? null : hex(log.transaction ?? index),
  logIndex: hex(index),
  removed: false,
})

const bodyOf = (spec: TransactionSpec) => ({
  type: "0x2",
  from: spec.from ?? SENDER,
  to: spec.to,
  value: hex(spec.value ?? 0),
  input: spec.input ?? "0x",
  ...(spec.nonce === undefined ? {} : { nonce: hex(spec.nonce) }),
  gas: "0x5208",
  maxFeePerGas: "0x77359400",
  maxPriorityFeePerGas: "0x3b9aca00",
})

const rawTransaction = (block: SimulatedBlock, spec: TransactionSpec, index: number) => ({
  blockHash: block.hash,
  blockNumber: hex(block.number),
  transactionIndex: hex(index),
  hash: transactionHash(block, index),
  ...bodyOf(spec),
})

/** A pending transaction in JSON-RPC format. */
export const rawPending = (pending: PendingTransaction) => ({
  blockHash: null,
  blockNumber: null,
  transactionIndex: null,
  hash: pending.hash,
  ...bodyOf(pending),
})

const EMPTY_ROOT = "0x56e81f171bcc55a6ff8345e692c0f86e5b48e01b996cadc001622fb5e363b421"

/** Returns the root of one of a block's lists. The block's hash stands in for that of a list with entries. */
const rootOf = (block: SimulatedBlock, list: ReadonlyArray<unknown>): string =>
  list.length === 0 ? EMPTY_ROOT : block.hash

/** A block in JSON-RPC format, with its transactions or their hashes. */
export const rawBlock = (block: SimulatedBlock, full: boolean): Readonly<Record<string, unknown>> => ({
  number: hex(block.number),
  hash: block.hash,
  parentHash: block.parentHash,
  timestamp: hex(block.timestamp),
  logsBloom: block.logsBloom,
  miner: SENDER,
  gasUsed: "0x5208",
  gasLimit: "0x1c9c380",
  baseFeePerGas: "0x7",
  transactionsRoot: rootOf(block, transactionsOf(block)),
  transactions: transactionsOf(block).map((spec, index) =>
    full ? rawTransaction(block, spec, index) : transactionHash(block, index),
  ),
  ...(block.withdrawals && {
    withdrawalsRoot: rootOf(block, block.withdrawals),
    withdrawals: block.withdrawals.map(({ to, gwei }) => ({ address: to, amount: hex(gwei) })),
  }),
})

const STATUS = { success: "0x1", reverted: "0x0" } as const

const rawReceipt = (block: SimulatedBlock, spec: TransactionSpec, index: number, view: View) => {
  const logs = logsByTransaction(block).get(index) ?? []
  const { status = "success" } = spec
  return {
    blockHash: block.hash,
    blockNumber: hex(block.number),
    transactionHash: transactionHash(block, index),
    transactionIndex: hex(index),
    from: spec.from ?? SENDER,
    to: spec.to,
    ...(status === null ? {} : { status: STATUS[status] }),
    contractAddress: spec.creates ?? null,
    logs: logs.map((at) => rawLog(block, block.logs[at]!, at, view)),
  }
}

const rawReceipts = (block: SimulatedBlock, view: View) =>
  transactionsOf(block).map((spec, index) => rawReceipt(block, spec, index, view))

/** A filter of `eth_getLogs` and of subscriptions. */
export interface Filter {
  readonly address?: string | ReadonlyArray<string>
  readonly topics?: ReadonlyArray<string | null | ReadonlyArray<string>>
  readonly fromBlock?: string
  readonly toBlock?: string
  readonly blockHash?: string
}

const holds = (wanted: string | null | undefined | ReadonlyArray<string>, value: string | undefined): boolean => {
  if (wanted === null || wanted === undefined) return true
  const list = typeof wanted === "string" ? [wanted] : wanted
  return value !== undefined && list.some((one) => one.toLowerCase() === value.toLowerCase())
}

const matches = (filter: Filter, log: LogSpec): boolean =>
  holds(filter.address, log.address) && (filter.topics ?? []).every((topic, i) => holds(topic, log.topics[i]))

const failure = (code: number, message: string): MethodAnswer => ({ error: { code, message } })

/** A block's logs that match a filter, in JSON-RPC format. */
export const logsOf = (view: Pick<View, "blockTimestamps">, block: SimulatedBlock, filter: Filter) =>
  block.logs.flatMap((log, index) => (matches(filter, log) ? [rawLog(block, log, index, view)] : []))

const result = (value: unknown): MethodAnswer => ({ result: value })

const block = (found: SimulatedBlock | undefined, full: unknown): MethodAnswer =>
  result(found === undefined ? null : rawBlock(found, full === true))

/** The number of the newest block that the node shows. */
export const headOf = ({ chain, lag }: Pick<View, "chain" | "lag">): number => {
  let head = Math.max(0, chain.head.number - lag)
  while (chain.at(head)?.isSkipped) head--
  return head
}

/** The newest transaction with this hash that the node shows. */
const findTransaction = (view: View, hash: string) => {
  for (let number = headOf(view); number >= 0; number--) {
    const block = view.chain.at(number)
    if (block === undefined) continue
    for (let index = 0; index < Math.max(block.transactions.length, block.logs.length); index++)
      if (transactionHash(block, index) === hash) return { block, index, spec: transactionsOf(block)[index]! }
  }
  return null
}

const poolContent = (chain: ChainView): MethodAnswer => {
  const pending: Record<string, Record<string, unknown>> = {}
  for (const one of chain.pool.pending) (pending[one.from] ??= {})[one.nonce] = rawPending(one)
  return result({ pending, queued: {} })
}

/** Handles a call as a healthy node would. */
export const answer = (view: View, method: string, params: ReadonlyArray<any>): MethodAnswer => {
  const { chain } = view
  const head = headOf(view)
  const visible = (block: SimulatedBlock | undefined) =>
    block !== undefined && !block.isSkipped && block.number <= head && chain.isCanonical(block) ? block : undefined
  const find = (tag: string): SimulatedBlock | undefined => {
    if (tag === "latest") return chain.at(head)
    if (tag === "earliest") return chain.at(0)
    const number = tag === "safe" ? chain.safe : tag === "finalized" ? chain.finalized : Number(tag)
    return number === null ? undefined : visible(chain.at(number))
  }

  if (asksForState(method, params)) {
    const at = params[blockIndexOf(method)]
    const found = at?.blockHash === undefined ? find(at) : visible(chain.byHash(at.blockHash))
    return found === undefined ? failure(-32000, "header not found") : answerState(found, method, params)
  }
  switch (method) {
    case "eth_chainId":
      return result(hex(chain.chainId))
    case "eth_blockNumber":
      return result(hex(head))
    case "eth_getBlockByNumber":
      if (!view.tags && (params[0] === "safe" || params[0] === "finalized"))
        return failure(-32602, `invalid block tag ${params[0]}`)
      return block(find(params[0]), params[1])
    case "eth_getBlockByHash":
      return block(visible(chain.byHash(params[0])), params[1])
    case "eth_getBlockReceipts": {
      const found = visible(chain.byHash(params[0])) ?? find(params[0])
      return result(found === undefined ? null : rawReceipts(found, view))
    }
    case "eth_getTransactionReceipt": {
      const found = findTransaction(view, params[0])
      return result(found && rawReceipt(found.block, found.spec, found.index, view))
    }
    case "eth_getTransactionByHash": {
      const pending = chain.pool.byHash(params[0])
      if (pending !== undefined) return result(rawPending(pending))
      const found = findTransaction(view, params[0])
      return result(found && rawTransaction(found.block, found.spec, found.index))
    }
    case "debug_traceBlockByHash": {
      const found = visible(chain.byHash(params[0]))
      return found === undefined
        ? failure(-32000, `block ${params[0]} not found`)
        : result(nestedTraces(found, view.dialect))
    }
    case "trace_block": {
      const found = find(params[0])
      return result(found === undefined ? [] : flatTraces(found, view.dialect).flat())
    }
    case "debug_traceTransaction": {
      const found = findTransaction(view, params[0])
      if (params[1]?.tracer === "prestateTracer") return result(found && prestateDiff(found.spec))
      return result(found && nestedTraces(found.block, view.dialect)[found.index]!.result)
    }
    case "trace_transaction": {
      const found = findTransaction(view, params[0])
      return result(found && flatTraces(found.block, view.dialect)[found.index])
    }
    case "trace_replayTransaction": {
      const found = findTransaction(view, params[0])
      return result(found && replayedDiff(found.spec))
    }
    case "txpool_content":
      return poolContent(chain)
    case "eth_getLogs": {
      const filter = params[0] as Filter
      if (filter.blockHash !== undefined) {
        const found = visible(chain.byHash(filter.blockHash))
        return found === undefined ? failure(-32000, "unknown block") : result(logsOf(view, found, filter))
      }
      const from = find(filter.fromBlock ?? "latest")?.number ?? Number(filter.fromBlock)
      const to = Math.min(head, Number(filter.toBlock ?? head))
      const logs: Array<unknown> = []
      for (let number = from; number <= to; number++) {
        const block = chain.at(number)
        if (block !== undefined) logs.push(...logsOf(view, block, filter))
      }
      return result(logs)
    }
    default:
      return failure(-32601, `the method ${method} does not exist/is not available`)
  }
}
