import { Effect } from "effect"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import { blockByHash, blockByNumber, headerAt, headerOrNull, lacks } from "../block-reads.ts"
import { heightReader, isBlock } from "../gaps.ts"
import type { BlockId } from "./block-proof.ts"

/**
 * The blocks that lie these distances before a block, on its fork. For a height that the chain skipped, it is the
 * block before that height.
 */
export const earlierBlocks = Effect.fnUntraced(function* (
  node: RpcNode,
  { number, hash }: BlockId,
  distances: ReadonlyArray<number>,
) {
  const own = blockByNumber(number)
  const answers = yield* node.client.batch([own, ...distances.map((back) => blockByNumber(number - back)), own])
  const [first, last] = [yield* headerAt(node, answers[0]!, number), yield* headerAt(node, answers.at(-1)!, number)]
  if (first?.hash !== hash || last?.hash !== hash) return yield* lacks(node, number)
  const heightAt = heightReader(node, last)
  const blocks = new Map<number, Header>()
  for (const [i, back] of distances.entries()) {
    const height = yield* heightAt(answers[i + 1]!, number - back)
    const header =
      height === null || isBlock(height) ? height : yield* headerOrNull(node, blockByHash(height.hash), () => false)
    if (header === null || (back === 1 && header.hash !== last.parentHash)) return yield* lacks(node, number - back)
    blocks.set(back, header)
  }
  return blocks
})
