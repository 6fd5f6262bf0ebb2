import { Array as Arr, Effect, Result } from "effect"
import { Allowance } from "../../../../shared/json-rpc/index.ts"
import type { LogFilter } from "../../routing/log-filter.ts"
import type { Answer, Call } from "../../rpc/client.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import { type Log, readLogs } from "../../wire/logs.ts"
import { blockReceipts, transactionReceipt } from "../../wire/receipt.ts"
import { toQuantity } from "../../wire/values.ts"
import { changed, transactionHashes } from "../block-reads.ts"
import { getLogs, refusalOf } from "./get-logs.ts"
import { readReceiptLogs, wholeList } from "./from-receipts.ts"

type BlockId = Pick<Header, "number" | "hash">

/** Whether the node would answer the same call in the same way again. */
export const isRefusal = ({ kind }: RpcFailure): boolean =>
  kind === "refused" || kind === "unsupported" || kind === "too-many" || kind === "range"

/** Sends calls that check an answer. Their answers are dropped at once, so they do not count against the memory of a range. */
export const sendChecks = (node: RpcNode, calls: ReadonlyArray<Call>): Effect.Effect<ReadonlyArray<Answer>> =>
  node.client.batch(calls).pipe(
    Effect.catch((failure) => Effect.succeed(calls.map(() => Result.fail(failure)))),
    Effect.provideService(Allowance, null),
  )

/** Selects one block in `eth_getLogs`. */
export const onlyBlock = (number: number) => ({ fromBlock: toQuantity(number), toBlock: toQuantity(number) })

export const NO_FILTER: LogFilter = { address: null, topics: [] }

/** All logs of each block, as the node numbers them; null where it refuses. */
export const unfilteredLogs = Effect.fnUntraced(function* (
  node: RpcNode,
  blocks: ReadonlyArray<BlockId>,
): Effect.fn.Return<ReadonlyArray<ReadonlyArray<Log> | null>, RpcFailure> {
  // The answers would then come from receipts, which cannot confirm themselves.
  const isRefused = () => refusalOf(node, NO_FILTER) !== undefined
  const calls = blocks.map(({ number }) => getLogs(NO_FILTER, onlyBlock(number)))
  const answers = isRefused() ? [] : yield* sendChecks(node, calls)
  if (isRefused()) return blocks.map(() => null)
  return yield* Effect.forEach(
    blocks,
    Effect.fnUntraced(function* ({ number, hash }, i) {
      const answer = answers[i]!
      if (Result.isFailure(answer)) return isRefusal(answer.failure) ? null : yield* answer.failure
      const { logs } = yield* node.client.read(() => readLogs(answer.success, number, number))
      if (logs.some(({ blockHash }) => blockHash !== hash))
        return yield* changed(node, `the logs of block ${number} belong to another block of that number`)
      return logs
    }),
  )
})

/** Logs from receipts; `none` if the node lacks the receipts, `unusable` if it does not let us find out. */
export type ReceiptLogs = ReadonlyArray<Log> | "none" | "unusable"

/**
 * Turns a failed read of receipts into `none` or `unusable`, unless the node is down or over its quota. Event monitors
 * must work without receipts.
 */
const orUnusable = (read: Effect.Effect<ReceiptLogs, RpcFailure>): Effect.Effect<ReceiptLogs, RpcFailure> =>
  Effect.catchIf(
    read,
    ({ kind }) => kind !== "quota" && kind !== "unreachable",
    ({ kind }) => Effect.succeed<ReceiptLogs>(kind === "missing" ? "none" : "unusable"),
  )

/** All logs in the receipts of a block. */
export const logsInReceipts = Effect.fnUntraced(function* (
  node: RpcNode,
  { number, hash }: BlockId,
): Effect.fn.Return<ReceiptLogs, RpcFailure> {
  if (node.blockReceipts === "lacks") return "unusable"
  const [answer] = yield* sendChecks(node, [blockReceipts(number)])
  if (Result.isSuccess(answer!)) node.blockReceipts = "answers"
  else if (answer!.failure.kind === "unsupported" && node.blockReceipts === "unknown") node.blockReceipts = "lacks"
  const receipts = yield* Effect.fromResult(answer!)
  const { logs, blockHash } = yield* node.client.read(() => readReceiptLogs(wholeList(receipts ?? []), number))
  if (blockHash === null) return "none"
  return blockHash === hash ? logs : "unusable"
}, orUnusable)

const RECEIPTS_AT_ONCE = 4

/** Some logs of a block, if it has any, from the receipts of single transactions. */
export const sampleReceipts = Effect.fnUntraced(function* (
  node: RpcNode,
  block: BlockId,
): Effect.fn.Return<ReceiptLogs, RpcFailure> {
  let isComplete = true
  for (const hashes of Arr.chunksOf(yield* transactionHashes(node, block), RECEIPTS_AT_ONCE)) {
    const answers = yield* Effect.fromResult(Result.all(yield* sendChecks(node, hashes.map(transactionReceipt))))
    const receipts = answers.filter((answer) => answer !== null)
    const { logs, blockHash } = yield* node.client.read(() => readReceiptLogs(receipts, block.number))
    if (blockHash !== block.hash) return blockHash === null ? "none" : "unusable"
    if (logs.length > 0) return logs
    isComplete &&= receipts.length === hashes.length
  }
  return isComplete ? [] : "none"
}, orUnusable)
