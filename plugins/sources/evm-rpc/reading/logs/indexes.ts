// Some nodes give a log an index that has wrapped around below zero, such as 4294967283. A cursor cannot hold it: the
// event would come after the end of its block, so a reorg of the next block would retract it for good.
import { Effect } from "effect"
import { endOf } from "../../../../../core/plugin/index.ts"
import type { LogRouting } from "../../routing/log-routing.ts"
import { RpcFailure } from "../../rpc/errors.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import { FIRST_LOG, type Log } from "../../wire/logs.ts"
import type { BlockLogs } from "./near-head.ts"

/** The highest index whose cursor is before the end of its block. */
const MAX_LOG_INDEX = endOf(0).secondary - FIRST_LOG - 1

export const hasHugeIndex = ({ index }: Log): boolean => index > MAX_LOG_INDEX

const isSelected = (routing: LogRouting, log: Log): boolean =>
  routing.routes(log.topics[0]?.toLowerCase(), log).length > 0 || routing.creations?.isCreation(log) === true

/**
 * Returns why these logs cannot be used if a monitor selects one whose index is too large, and otherwise null. Other
 * logs get no cursor, so their indexes do not matter.
 */
export const indexProblem = (routing: LogRouting, logs: ReadonlyArray<Log>): string | null => {
  const log = logs.find((log) => hasHugeIndex(log) && isSelected(routing, log))
  if (log === undefined) return null
  return `a log in block ${log.block} has the logIndex ${log.index}, which is too large to be true; add another node to urls`
}

/** Fails if the logs have such a problem. Their node is then asked last, so that the retry goes to another. */
export const checkIndexes = Effect.fnUntraced(function* (
  nodes: Nodes,
  routing: LogRouting,
  { logs, by }: BlockLogs,
): Effect.fn.Return<void, RpcFailure> {
  const problem = indexProblem(routing, logs)
  if (problem === null) return
  if (by === null) return yield* new RpcFailure({ kind: "malformed", reason: problem })
  if (nodes.list.length > 1) yield* nodes.bench(by, problem)
  return yield* by.client.failure("malformed", problem)
})
