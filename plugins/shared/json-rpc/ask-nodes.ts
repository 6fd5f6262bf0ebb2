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
  /**
   * The block in which a transaction has succeeded that another fork had at `primary`, or null if it has in none. It fails
   * if the node cannot tell.
   */
  readonly findTransaction: (node: Node, hash: string, primary: number) => Effect.Effect<number | null, RpcFailure>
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
        const primary = transaction === null ? null : yield* questions.findTransaction(node, transaction, block.primary)
        const found = primary === null ? null : yield* questions.hashAt(node, primary)
        const minedIn = found === null ? undefined : { primary: primary!, hash: found }
        // The node may have changed its fork between the answers.
        return { hash, hasEnd: hasEnd && (yield* isAtEnd), hasTransaction: primary !== null, minedIn }
      })
      return yield* Effect.forEach(nodes.list, (node) => nodes.on(node, ask), { concurrency: "unbounded" })
    },
    (asked) => orUnavailable(asked),
  )
