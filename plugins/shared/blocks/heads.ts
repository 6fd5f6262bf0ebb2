import { Effect } from "effect"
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
