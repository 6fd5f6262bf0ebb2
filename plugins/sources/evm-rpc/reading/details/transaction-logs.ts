// A missing log is what monitors alert on, so a receipt counts only if nothing shows that it lacks one.
import { Effect, Result } from "effect"
import type { SourceRefused } from "../../../../../core/plugin/index.ts"
import type { LogFilter } from "../../routing/log-filter.ts"
import { RpcFailure } from "../../rpc/errors.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import { Bloom, bloomBitsOnce, readBloom } from "../../wire/bloom.ts"
import type { Header } from "../../wire/header.ts"
import { identityOf, newLogs } from "../../wire/log-identity.ts"
import { encodedOf, type Log, readLogs, transactionHashOf } from "../../wire/logs.ts"
import type { TransactionReceipt } from "../../wire/receipt.ts"
import { areDigits, MalformedAnswer } from "../../wire/values.ts"
import { blockByNumber, headerOrNull, lacks } from "../block-reads.ts"
import { admits } from "../logs/bloom-check.ts"
import { getLogs, readAnswers } from "../logs/get-logs.ts"
import { receiptsOf } from "../receipts.ts"
import type { BlockId } from "../state/block-proof.ts"

/** A transaction whose logs are wanted. */
export interface WantedLogs {
  readonly hash: string
  /** The `contentOf` logs that it is known to have. */
  readonly known: ReadonlyArray<string>
  /** The logs that matter. */
  readonly filters: ReadonlyArray<LogFilter>
}

/** Tells a log from the others of its transaction, whatever index a node gives it. */
export const contentOf = (address: string, encoded: string): string => `${address} ${encoded}`

/**
 * Reads the logs of a receipt. Throws `MalformedAnswer` if one is missing, is not hex or belongs to another
 * transaction.
 */
const logsIn = (receipt: TransactionReceipt, { number, hash: blockHash }: BlockId, { hash, known }: WantedLogs) => {
  const { logs } = readLogs(receipt.logs, number, number)
  const refuse = (what: string) => new MalformedAnswer(`the receipt of transaction ${hash} ${what}`)
  for (const [i, log] of logs.entries()) {
    if (log.blockHash !== blockHash || (transactionHashOf(log) ?? hash) !== hash)
      throw refuse("has a log of another block or transaction")
    if (![...log.topics, log.data].every((hex) => areDigits(hex, 2))) throw refuse("has a log that is not hex")
    if (log.index !== logs[0]!.index + i) throw refuse(`lacks log ${logs[0]!.index + i}`)
  }
  const present = new Set(logs.map((log) => contentOf(log.address, encodedOf(log))))
  if (!known.every((content) => present.has(content))) throw refuse("lacks the log that was selected")
  return logs
}

/**
 * The bloom of a receipt's own logs. Null if it has none, or one that says nothing about it: some chains set every bit,
 * or repeat the block's.
 */
export const ownBloom = ({ logsBloom }: TransactionReceipt, header: Header): Bloom | null => {
  const hex = readBloom(logsBloom)
  if (hex === null || (hex === header.bloom && header.transactions !== 1)) return null
  const bloom = new Bloom(hex)
  return bloom.byChance === 1 ? null : bloom
}

const bitsOf = (logs: ReadonlyArray<Log>) =>
  bloomBitsOnce([...new Set(logs.flatMap(({ address, topics }) => [address, ...topics]))])

/** Fails unless the logs of a receipt are complete. Without a bloom of its own, `eth_getLogs` must agree with it. */
export const provenLogs = Effect.fnUntraced(function* (
  node: RpcNode,
  header: Header,
  wanted: WantedLogs,
  receipt: TransactionReceipt | undefined,
): Effect.fn.Return<ReadonlyArray<Log>, RpcFailure> {
  const { hash, filters } = wanted
  const missing = (what: string) => node.client.failure("missing", `the receipt of transaction ${hash} ${what}`)
  if (receipt === undefined) return yield* missing("is missing")
  const logs = yield* node.client.read(() => logsIn(receipt, header, wanted))
  const bloom = ownBloom(receipt, header)
  if (bloom !== null) {
    const lacksSome = filters.some((filter) => admits(bloom, filter)) && bloom.exceeds(bitsOf(logs))
    return lacksSome ? yield* missing("lacks logs that its bloom announces") : logs
  }
  const open = filters.filter((filter) => header.bloom === null || admits(new Bloom(header.bloom), filter))
  if (open.length === 0 || receipt.status === "reverted") return logs
  const answers = yield* node.client.batch(open.map((filter) => getLogs(filter, { blockHash: header.hash })))
  const answered = yield* readAnswers(node, answers, header.number, header.number)
  const own = answered.filter((log) => transactionHashOf(log) === hash)
  if (newLogs(logs.map(identityOf), own).length > 0) return yield* missing("lacks logs that eth_getLogs returns")
  return logs
})

/**
 * Turns a failure into `missing`, unless the node is down or over its quota. A refused or bad receipt must not bench a
 * node that serves blocks and logs.
 */
const unlessDown = (failure: RpcFailure): RpcFailure =>
  failure.kind === "unreachable" || failure.kind === "quota"
    ? failure
    : new RpcFailure({ kind: "missing", reason: failure.reason })

/**
 * All logs of transactions of one block, by hash. What one node does not prove is asked of the next. `failure` says why
 * some are left out.
 */
export const transactionLogs = Effect.fnUntraced(function* (
  nodes: Nodes,
  block: BlockId,
  wanted: ReadonlyArray<WantedLogs>,
): Effect.fn.Return<
  { readonly found: ReadonlyMap<string, ReadonlyArray<Log>>; readonly failure: RpcFailure | null },
  SourceRefused
> {
  const found = new Map<string, ReadonlyArray<Log>>()
  const ask = Effect.fnUntraced(function* (node: RpcNode) {
    const header = yield* headerOrNull(node, blockByNumber(block.number), () => false)
    if (header?.hash !== block.hash) return yield* lacks(node, block.number)
    const transactions = wanted.filter(({ hash }) => !found.has(hash))
    const receipts = yield* receiptsOf(node, [{ header, transactions, keepsLogs: true }])
    let failure: RpcFailure | null = null
    for (const one of transactions) {
      const logs = yield* Effect.result(provenLogs(node, header, one, receipts.get(one)))
      if (Result.isSuccess(logs)) found.set(one.hash, logs.success)
      else failure ??= logs.failure
    }
    if (failure !== null) return yield* failure
  }, Effect.mapError(unlessDown))
  const failure = yield* nodes.use(ask, { from: block.number }).pipe(
    Effect.as(null),
    Effect.catchTag("RpcFailure", (failure) => Effect.succeed(failure)),
  )
  return { found, failure }
})
