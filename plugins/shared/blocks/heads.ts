import { Clock, Effect } from "effect"
import { formatTime } from "../../../core/plugin/index.ts"
import { isUsable, type Nodes, type RpcFailure, type RpcNode } from "../json-rpc/index.ts"

/** The wait for further nodes, after one has answered. */
const OTHERS_MS = 3000

/** The answers of the usable nodes beside `first`. One that fails or is slow is left out. */
export const askOthers = <A>(
  nodes: Nodes,
  first: RpcNode,
  ask: (node: RpcNode) => Effect.Effect<A, RpcFailure>,
): Effect.Effect<ReadonlyArray<A>> =>
  Effect.partition(
    nodes.list.filter((node) => node !== first && isUsable(node)),
    (node) => Effect.timeoutOrElse(nodes.on(node, ask), { duration: OTHERS_MS, orElse: () => nodes.timedOut(node) }),
    { concurrency: "unbounded" },
  ).pipe(Effect.map(([answers]) => answers))

/**
 * Makes a check for every polled head. It says that the head has not moved for `limitMs`, or returns null.
 *
 * @param unit what the chain counts, such as `block`
 */
export const watchStandstill = (unit: string, limitMs: number): ((head: number) => Effect.Effect<string | null>) => {
  let last: { readonly head: number; readonly since: number } | undefined
  return (head) =>
    Effect.map(Clock.currentTimeMillis, (now) => {
      if (last?.head !== head) last = { head, since: now }
      if (now - last.since < limitMs) return null
      return `no node has gone beyond ${unit} ${head} since ${formatTime(last.since)}; check that the nodes have peers, or add one to urls`
    })
}
