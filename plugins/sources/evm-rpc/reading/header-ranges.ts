import { Effect } from "effect"
import type { Answer, Call } from "../rpc/client.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import type { Header } from "../wire/header.ts"
import { blockByNumber, blockNumbers, changed, lacks } from "./block-reads.ts"
import { heightReader } from "./gaps.ts"

/** Reads the answers for consecutive heights, and checks that each links to the one before. */
export const readLinkedHeaders = Effect.fnUntraced(function* (
  node: RpcNode,
  answers: ReadonlyArray<Answer>,
  from: number,
): Effect.fn.Return<ReadonlyArray<Header>, RpcFailure> {
  const heightAt = heightReader(node)
  const found: Array<Header> = []
  for (const [i, answer] of answers.entries()) {
    const next = yield* heightAt(answer, from + i)
    if (next === null) return yield* lacks(node, from + i)
    if (i > 0 && found[i - 1]!.hash !== next.parentHash)
      return yield* changed(node, `block ${next.number} does not follow block ${next.number - 1}`)
    found.push(next)
  }
  return found
})

/** The calls for the headers `from` to `to`. */
export const callsForHeaders = (from: number, to: number): ReadonlyArray<Call> =>
  blockNumbers(from, to).map(blockByNumber)

/** The headers `from` to `to`, skipped heights included, each linked to the one before. */
export const headersInRange = (
  node: RpcNode,
  from: number,
  to: number,
): Effect.Effect<ReadonlyArray<Header>, RpcFailure> =>
  Effect.flatMap(node.client.batch(callsForHeaders(from, to)), (answers) => readLinkedHeaders(node, answers, from))
