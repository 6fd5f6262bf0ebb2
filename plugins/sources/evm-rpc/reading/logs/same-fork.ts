import { Effect } from "effect"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import type { Log } from "../../wire/logs.ts"
import { blockByNumber, changed, lacks } from "../block-reads.ts"
import { heightReader } from "../gaps.ts"

export type BlockOfLog = Pick<Log, "block" | "blockHash">

type KnownBlock = Pick<Header, "number" | "hash">

/**
 * The most blocks with logs in a range that are each verified. In a range with more, the last log of an answer stands
 * for those before it.
 */
const VERIFIED_BLOCKS = 8

export const checkHash = (node: RpcNode, log: BlockOfLog, block: KnownBlock): Effect.Effect<void, RpcFailure> =>
  log.blockHash === block.hash
    ? Effect.void
    : Effect.fail(changed(node, `the logs of block ${log.block} belong to another block of that number`))

/** One log of each block if there are few blocks. Otherwise the logs whose timestamp needs a header anyway. */
export const logsToVerify = (logs: ReadonlyArray<Log>): ReadonlyArray<Log> => {
  const firsts = logs.filter(({ block }, i) => i === 0 || block !== logs[i - 1]!.block)
  return firsts.length <= VERIFIED_BLOCKS ? firsts : logs.filter(({ timestamp }) => timestamp === null)
}

/** Fails unless these blocks are on the fork that ends in `end`. Returns their timestamps. */
export const verifyBlocks = Effect.fnUntraced(function* (
  node: RpcNode,
  logs: ReadonlyArray<BlockOfLog>,
  end: KnownBlock,
  known: ReadonlyArray<Header> = [],
): Effect.fn.Return<ReadonlyMap<number, number | null>, RpcFailure> {
  const headers = new Map(known.map((header) => [header.number, header]))
  const missing = logs.map(({ block }) => block).filter((number) => !headers.has(number))
  if (missing.length > 0) {
    // This request may reach the machine on the other fork too. Its last block then reveals that.
    const numbers = [...new Set(missing).add(end.number)]
    const answers = yield* node.client.batch(numbers.map(blockByNumber))
    const heightAt = heightReader(node)
    for (const [i, number] of numbers.entries())
      headers.set(number, (yield* heightAt(answers[i]!, number)) ?? (yield* lacks(node, number)))
    if (headers.get(end.number)!.hash !== end.hash)
      return yield* changed(node, `the node has another block ${end.number}`)
  }
  const other = logs.find(({ block, blockHash }) => headers.get(block)!.hash !== blockHash)
  if (other !== undefined) yield* checkHash(node, other, headers.get(other.block)!)
  return new Map(Array.from(headers, ([number, { timestamp }]) => [number, timestamp]))
})
