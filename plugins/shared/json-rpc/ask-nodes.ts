import { Effect } from "effect"
import type { Source, SourceRefused } from "../../../core/plugin/index.ts"
import { orUnavailable, type RpcFailure } from "./errors.ts"
import type { Nodes, RpcNode } from "./nodes.ts"

/** How a source asks one node about its canonical chain. */
interface NodeQuestions<Node> {
  /** Whether the nodes serve the chain with this CAIP-2 id. */
  readonly isChain: (id: string) => Effect.Effect<boolean, RpcFailure | SourceRefused>
  /** The hash of a block, or null if the node has not reached it. */
  readonly hashAt: (node: Node, primary: number) => Effect.Effect<string | null, RpcFailure>
  /** Whether a transaction, which another fork had at `primary`, has succeeded. It fails if the node cannot tell. */
  readonly hasTransaction: (node: Node, hash: string, primary: number) => Effect.Effect<boolean, RpcFailure>
}

/** Makes a source's `askNodes`. */
export const askingNodes = <Node extends RpcNode>(
  nodes: Nodes<Node>,
  questions: NodeQuestions<Node>,
): NonNullable<Source<unknown>["askNodes"]> =>
  Effect.fnUntraced(
    function* ({ block, transaction, chain, end }) {
      if (chain !== null && !(yield* questions.isChain(chain))) return null
      const ask = Effect.fnUntraced(function* (node: Node) {
        const isAtEnd = Effect.map(questions.hashAt(node, end.primary), (found) => found === end.hash)
        const hasEnd = yield* isAtEnd
        const hash = yield* questions.hashAt(node, block.primary)
        if (hash === null || hash === block.hash) return { hash, hasEnd, hasTransaction: false }
        const hasTransaction =
          transaction !== null && (yield* questions.hasTransaction(node, transaction, block.primary))
        // The node may have changed its fork between the answers.
        return { hash, hasEnd: hasEnd && (yield* isAtEnd), hasTransaction }
      })
      return yield* Effect.forEach(nodes.list, (node) => nodes.on(node, ask), { concurrency: "unbounded" })
    },
    (asked) => orUnavailable(asked),
  )
