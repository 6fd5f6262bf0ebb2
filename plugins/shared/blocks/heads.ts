import { Effect } from "effect"
import type { SourceRefused } from "../../../core/plugin/index.ts"
import { isUsable, type Nodes, type RpcFailure, type RpcNode } from "../json-rpc/index.ts"

/** The wait for further nodes, after one has answered. */
const OTHERS_MS = 3000

/** The answers of the nodes beside `first`, by default the usable ones. One that fails or is slow is left out. */
export const askOthers = <A, Node extends RpcNode>(
  nodes: Nodes<Node>,
  first: Node,
  ask: (node: Node) => Effect.Effect<A, RpcFailure>,
  isAsked: (node: Node) => boolean = isUsable,
): Effect.Effect<ReadonlyArray<A>> =>
  Effect.partition(
    nodes.list.filter((node) => node !== first && isAsked(node)),
    (node) => Effect.timeoutOrElse(nodes.on(node, ask), { duration: OTHERS_MS, orElse: () => nodes.timedOut(node) }),
    { concurrency: "unbounded" },
  ).pipe(Effect.map(([answers]) => answers))

/** The highest head among the usable nodes, because the preferred one may lag. */
export const highestHead = Effect.fnUntraced(function* <Node extends RpcNode>(
  nodes: Nodes<Node>,
  headOf: (node: Node) => Effect.Effect<number, RpcFailure>,
): Effect.fn.Return<number, RpcFailure | SourceRefused> {
  const first = yield* nodes.use((node) => Effect.map(headOf(node), (head) => ({ node, head })))
  return Math.max(first.head, ...(yield* askOthers(nodes, first.node, headOf)))
})
