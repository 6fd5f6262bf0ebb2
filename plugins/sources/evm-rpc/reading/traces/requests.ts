import { Effect, Result } from "effect"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Calls } from "./parsing/frames.ts"
import type { TraceCall, TraceMethod } from "./parsing/methods.ts"
import { mayRefuseTimeout, refusalOf } from "./parsing/refusals.ts"
import { callUnlessRefused } from "./refused-methods.ts"

/** Concurrent requests for the traces of single transactions. */
const AT_ONCE = 4

/** A node is not asked for further transactions once it has failed on this many more than it has traced. */
const FAILURES = 8

const isUnsupported = (failure: RpcFailure): boolean => refusalOf(failure) === "unsupported"

/** Sends a call for traces, and again without its options if the node may have refused them. */
export const requestTrace = (node: RpcNode, call: TraceCall): Effect.Effect<unknown, RpcFailure> => {
  const needsPlain = (failure: RpcFailure) => call.plain !== undefined && mayRefuseTimeout(failure)
  return Effect.catchIf(
    callUnlessRefused(node, call, (failure) => isUnsupported(failure) || needsPlain(failure)),
    needsPlain,
    () => callUnlessRefused(node, call.plain!, isUnsupported),
  )
}

/** What a node gave for a transaction: its calls, nothing or only some of them (null), or a failure. */
export type TraceResult = Result.Result<Calls | null, RpcFailure>

/** Whether a failure is about the node or the block, and not about one transaction. */
export const concernsAll = (failure: RpcFailure): boolean =>
  failure.kind === "quota" ||
  (failure.kind === "unreachable" && failure.timedOut !== true) ||
  ["unsupported", "pruned"].includes(refusalOf(failure))

/** Traces transactions one by one. Those that are not asked for any more get the failure that ended it. */
export const traceEach = Effect.fnUntraced(function* (
  node: RpcNode,
  method: TraceMethod,
  hashes: ReadonlyArray<string>,
) {
  const outcomes = new Map<string, TraceResult>()
  let excess = 0
  let last: TraceResult | null = null
  const trace = Effect.fnUntraced(function* (hash: string) {
    const outcome: TraceResult =
      last ??
      (yield* requestTrace(node, method.ofTransaction(hash)).pipe(
        Effect.flatMap((answer) => node.client.read(() => method.readTransaction(answer, hash))),
        Effect.result,
      ))
    outcomes.set(hash, outcome)
    excess += Result.getOrNull(outcome) === null ? 1 : -1
    if (excess >= FAILURES || (Result.isFailure(outcome) && concernsAll(outcome.failure))) last ??= outcome
  })
  // The first goes alone, because it shows whether the node has the method.
  for (const some of [hashes.slice(0, 1), hashes.slice(1)])
    yield* Effect.forEach(some, trace, { concurrency: AT_ONCE, discard: true })
  return outcomes
})
