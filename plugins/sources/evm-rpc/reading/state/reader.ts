import { Effect, Result } from "effect"
import type { SourceRefused } from "../../../../../core/plugin/error.ts"
import { isTransient, RpcFailure } from "../../rpc/errors.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import { type BlockId, readOnNode } from "./node-reader.ts"
import { exceedsLimit, hasDropped, lacksState } from "./refusals.ts"
import type { StateAnswers, StateRequest, Unread } from "../../selectors/reads/request.ts"

/**
 * Reads the state after a block. What one node leaves unanswered is asked of the next, once, so a read that no node
 * serves does not affect the others.
 */
export const readState = Effect.fnUntraced(function* (
  nodes: Nodes,
  block: BlockId,
  requests: ReadonlyArray<StateRequest>,
): Effect.fn.Return<StateAnswers, SourceRefused> {
  const open = new Map(requests.map((request) => [request.key, request]))
  const answers = new Map<string, string | null>()
  const unread = new Map<string, Unread>()
  if (open.size === 0) return { answers, unread }
  const dropped = new Set<RpcNode>()
  const refusing = new Set<RpcNode>()
  const limiting = new Set<RpcNode>()

  const ask = Effect.fnUntraced(function* (node: RpcNode) {
    const failures: Array<RpcFailure> = []
    const read = yield* Effect.result(readOnNode(node, block, [...open.values()]))
    if (Result.isFailure(read)) failures.push(read.failure)
    else
      for (const [key, answer] of read.success)
        if (Result.isFailure(answer)) failures.push(answer.failure)
        else {
          answers.set(key, answer.success)
          open.delete(key)
        }
    const [failure] = failures
    if (failure === undefined) return
    if (failures.every(lacksState)) {
      if (yield* hasDropped(node, block.number, failure)) dropped.add(node)
    } else if (failure.kind === "unreachable" || failure.kind === "quota") return yield* failure
    else if (!failures.some(isTransient)) refusing.add(node)
    if (failures.every(exceedsLimit)) limiting.add(node)
    // Refusing a read must not bench a node that serves blocks and logs.
    return yield* new RpcFailure({ kind: "missing", reason: failure.reason })
  })

  const reason = yield* nodes.use(ask, { from: block.number }).pipe(
    Effect.as(null),
    Effect.catchTag("RpcFailure", (failure) => Effect.succeed(failure.reason)),
  )
  if (reason !== null) {
    const remaining = nodes.list.filter((node) => !node.isForked && !dropped.has(node))
    const isGone = dropped.size > 0 && remaining.length === 0
    const isTemporary = remaining.some((node) => !refusing.has(node))
    const exceedsLimits = limiting.size > 0 && remaining.every((node) => limiting.has(node))
    for (const key of open.keys()) unread.set(key, { isGone, isTemporary, exceedsLimits, reason })
  }
  return { answers, unread }
})
