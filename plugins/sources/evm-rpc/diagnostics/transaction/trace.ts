import { Effect, Result } from "effect"
import { inOrderOfHealth } from "../../../../shared/json-rpc/index.ts"
import { requestTrace } from "../../reading/traces/requests.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import type { Calls } from "../../reading/traces/parsing/frames.ts"
import { TRACE_METHODS } from "../../reading/traces/parsing/methods.ts"

export interface Trace {
  readonly calls: Calls
  /** The trace as the node sent it. */
  readonly answer: unknown
}

const TIMEOUT_S = 20

/** The first whole trace that a node gives, or else why there is none. */
export const traceOf = (nodes: Nodes, hash: string): Effect.Effect<Trace | string> =>
  Effect.gen(function* () {
    let reason: string | undefined
    for (const method of TRACE_METHODS) {
      for (const node of inOrderOfHealth(nodes.list)) {
        const asking = Effect.flatMap(requestTrace(node, method.ofTransaction(hash)), (answer) =>
          node.client.read(() => ({ answer, calls: method.readTransaction(answer, hash) })),
        )
        // A node that cannot trace is not unhealthy.
        const result = Result.flatMap(
          yield* Effect.result(nodes.consult(node, () => Effect.result(asking))),
          (one) => one,
        )
        if (Result.isFailure(result)) reason ??= result.failure.reason
        else if (result.success.calls !== null) return { ...result.success, calls: result.success.calls }
      }
    }
    return reason ?? "the trace is missing or incomplete"
  }).pipe(
    Effect.timeoutOrElse({
      duration: TIMEOUT_S * 1000,
      orElse: () => Effect.succeed(`no answer within ${TIMEOUT_S} s`),
    }),
  )
