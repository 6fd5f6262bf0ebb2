import { Effect } from "effect"
import type { Chain } from "../../reading/chain.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"

/**
 * Checks that a node serves the head that it claims, and deprioritises it if not. A false head would make recent blocks look
 * safe from reorgs, and would keep the run waiting for blocks that do not exist.
 *
 * @param below earlier blocks that could not be read. If there is another node, this one must serve them too.
 */
export const proveHead = Effect.fnUntraced(function* (
  chain: Chain,
  by: RpcNode,
  latest: Header,
  below: ReadonlyArray<number> = [],
): Effect.fn.Return<void, RpcFailure> {
  if (by.health.benched) return // a successful answer would end its benching
  const { nodes } = chain
  const { headers, latest: newest } = yield* nodes.on(by, () => chain.headersOn(by, [latest.number, ...below]))
  const isAlone = nodes.list.length === 1
  const says = `the node says that its newest block is ${latest.number} (${latest.hash}), and does not have`
  const isReplaced = headers[0] !== null && newest.hash !== latest.hash
  if (headers[0]?.hash !== latest.hash && !isReplaced) {
    if (!isAlone) yield* nodes.bench(by, `${says} it`)
    return yield* by.client.failure("missing", `${says} it`)
  }
  const lacking = below.find((_, i) => headers[1 + i] === null)
  if (lacking !== undefined && !isAlone) yield* nodes.bench(by, `${says} block ${lacking} below it`)
})
