import { Effect, Predicate, Result } from "effect"
import type { Answer } from "../../rpc/client.ts"
import { mayBeUnsupported, RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { type Log, numberedByBlock, readLogs } from "../../wire/logs.ts"
import { blockReceipts } from "../../wire/receipt.ts"
import { checkNoneOmitted } from "../../wire/receipt-list.ts"
import { isUnknownType } from "../../wire/transaction-types.ts"
import { MalformedAnswer, readHash, readObject } from "../../wire/values.ts"
import { blockByNumber, blockNumbers, changed, lacks } from "../block-reads.ts"
import { heightReader, isOfSkippedHeight } from "../gaps.ts"

/** Consecutive blocks within a range. `hashes` has at least the hash of the range's last block. */
export interface KnownBlocks {
  readonly from: number
  readonly to: number
  /** The last block of the range that they belong to. */
  readonly end: number
  readonly hashes: ReadonlyMap<number, string>
}

/**
 * All logs in the receipts of these blocks. Fails if the node lacks them or is on another fork. If a block's hash is
 * unknown, the hash at the end of its range is checked instead.
 */
export const logsOfReceipts = Effect.fnUntraced(function* (
  node: RpcNode,
  { from, to, end, hashes }: KnownBlocks,
): Effect.fn.Return<ReadonlyArray<Log>, RpcFailure> {
  if (node.blockReceipts === "lacks") return yield* node.client.failure("unsupported", NO_RECEIPTS)
  const numbers = blockNumbers(from, to)
  const areKnown = numbers.every((number) => hashes.has(number))
  const answers = yield* node.client.batch([...numbers.map(blockReceipts), ...(areKnown ? [] : [blockByNumber(end)])])
  if (!areKnown) {
    const header = yield* heightReader(node)(answers.at(-1)!, end)
    if (header === null) return yield* lacks(node, end)
    if (header.hash !== hashes.get(end)) return yield* changed(node, `the node has another block ${end}`)
  }
  const logs: Array<Log> = []
  for (const [i, number] of numbers.entries()) {
    logs.push(...(yield* blockLogs(node, answers[i]!, number, hashes.get(number))))
    yield* Effect.yieldNow
  }
  yield* checkEmpty(
    node,
    numbers.filter((_, i) => isEmptyList(Result.getOrNull(answers[i]!))),
  )
  return logs
})

/** A log as the node sent it, with what a filter needs. */
type RawLog = Pick<Log, "address" | "topics">

const readRawLog = (answer: unknown): RawLog => {
  const { address, topics } = readObject(answer, "a log")
  if (typeof address === "string" && Array.isArray(topics) && topics.every((topic) => typeof topic === "string"))
    return answer as RawLog
  throw new MalformedAnswer("a log should have an address and a list of topics")
}

/** The logs in the `answers` for the receipts of these blocks, as `eth_getLogs` gives them. Fails if the node lacks any. */
export const rawLogsOfReceipts = Effect.fnUntraced(function* (
  node: RpcNode,
  blocks: ReadonlyArray<number | string>,
  answers: ReadonlyArray<Answer>,
): Effect.fn.Return<ReadonlyArray<RawLog>, RpcFailure> {
  const lists: Array<ReadonlyArray<RawLog>> = []
  for (const [i, block] of blocks.entries()) {
    if (typeof block === "number" && (yield* isOfSkippedHeight(node, answers[i]!, block))) continue
    const receipts = yield* Effect.fromResult(answers[i]!)
    if (receipts === null) return yield* noReceipts(node, block)
    lists.push(yield* node.client.read(() => wholeList(receipts).flatMap(logsIn).map(readRawLog)))
  }
  // Who asks by hash has the header, and compares the answer with it.
  const empty = blocks.filter((_, i) => isEmptyList(Result.getOrNull(answers[i]!)))
  yield* checkEmpty(node, empty.filter(Predicate.isNumber))
  return lists.flat()
})

const noReceipts = (node: RpcNode, block: number | string): RpcFailure =>
  node.client.failure(
    "missing",
    `the node has no receipts of block ${block}; if this lasts, add an archive node to urls`,
  )

const isEmptyList = (value: unknown): boolean => Array.isArray(value) && value.length === 0

/** Fails if one of these blocks has logs: some nodes answer `[]` for receipts that they have pruned or not yet stored. */
const checkEmpty = Effect.fnUntraced(function* (node: RpcNode, numbers: ReadonlyArray<number>) {
  const answers = yield* node.client.batch(numbers.map(blockByNumber))
  for (const [i, number] of numbers.entries()) {
    const header = yield* heightReader(node)(answers[i]!, number)
    const hasReceipts = header?.transactions !== 0 && (header?.bloom !== null || header.isExecutedLater)
    if (header === null || hasReceipts) return yield* noReceipts(node, number)
  }
})

const NO_RECEIPTS = "eth_getBlockReceipts: the node does not have the method"

const blockLogs = Effect.fnUntraced(function* (
  node: RpcNode,
  answer: Answer,
  number: number,
  hash: string | undefined,
): Effect.fn.Return<ReadonlyArray<Log>, RpcFailure> {
  if (yield* isOfSkippedHeight(node, answer, number)) return []
  const receipts = yield* Effect.fromResult(answer).pipe(
    Effect.catchIf(mayBeUnsupported, ({ kind, reason }) => {
      // The node has the method, so the refusal concerns only this block.
      if (kind === "refused" && node.blockReceipts === "answers")
        return Effect.fail(new RpcFailure({ kind: "missing", reason }))
      node.blockReceipts = "lacks"
      return Effect.fail(node.client.failure("unsupported", NO_RECEIPTS))
    }),
  )
  node.blockReceipts = "answers"
  if (receipts === null) return yield* lacks(node, number)
  const { logs, blockHash } = yield* node.client.read(() => readReceiptLogs(wholeList(receipts), number))
  if (hash !== undefined && blockHash !== null && blockHash !== hash)
    return yield* changed(node, `the receipts of block ${number} belong to another block of that number`)
  return logs
})

const receiptsIn = (answer: unknown) => {
  if (!Array.isArray(answer)) throw new MalformedAnswer("the receipts of a block should be a list")
  return answer.map((one) => readObject(one, "a receipt"))
}

/** The receipts in an answer to `eth_getBlockReceipts`. Throws `MalformedAnswer` if it shows that some are missing. */
export const wholeList = (answer: unknown) => {
  const receipts = receiptsIn(answer)
  checkNoneOmitted(receipts)
  return receipts
}

/** The logs of a receipt, as the node sent them. Throws `MalformedAnswer`. */
export const logsIn = ({ logs, type }: Readonly<Record<string, unknown>>): ReadonlyArray<unknown> => {
  // A type of transaction that runs no code need not have the list.
  if (logs == null && isUnknownType(type)) return []
  if (!Array.isArray(logs)) throw new MalformedAnswer("the logs of a receipt should be a list")
  return logs
}

/** The logs in a block's receipts, and their common block hash, which is null if there are no receipts. */
export const readReceiptLogs = (receipts: unknown, number: number) => {
  let blockHash: string | null = null
  const raw: Array<unknown> = []
  for (const receipt of receiptsIn(receipts)) {
    const hash = readHash(receipt["blockHash"], "the blockHash of a receipt")
    if (blockHash !== null && hash !== blockHash)
      throw new MalformedAnswer(`the receipts of block ${number} name two different blocks`)
    blockHash = hash
    raw.push(...logsIn(receipt))
  }
  const { logs } = readLogs(raw, number, number)
  if (logs.some((log) => log.blockHash !== blockHash))
    throw new MalformedAnswer(`logs in the receipts of block ${number} name another block`)
  return { logs: numberedByBlock(logs), blockHash }
}
