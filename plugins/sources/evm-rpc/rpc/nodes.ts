import type { Effect, Scope } from "effect"
import * as JsonRpc from "../../../shared/json-rpc/index.ts"
import { readQuantity } from "../wire/values.ts"
import { LogTraits } from "./log-traits.ts"
import { RangeLimit } from "./range-size.ts"
import { TraceQueue } from "./trace-queue.ts"

export { isUsable, noteHead, OnSlowFailover } from "../../../shared/json-rpc/index.ts"

/** An EVM node with what was learned about it. */
export interface RpcNode extends JsonRpc.RpcNode<number> {
  readonly range: RangeLimit
  /** How many blocks the node serves in one `eth_getLogs` without a filter, near the head. */
  readonly unfilteredRange: RangeLimit
  /** Whether it supports `eth_getLogs` by block hash. */
  logsByHash: boolean
  readonly logs: LogTraits
  readonly traces: TraceQueue
  /** Whether it supports `eth_getBlockReceipts`. After one success, a refusal concerns only that request. */
  blockReceipts: "unknown" | "answers" | "lacks"
  /** Whether it supports the tags that `confirmations` needs. */
  knowsTags: boolean
  /** Whether any node has served a header with `isExecutedLater`. All nodes of a source share this object. */
  readonly execution: { isLater: boolean }
}

export type Nodes = JsonRpc.Nodes<RpcNode>

/** Forgets what a reorg after `block` may have made untrue. The node's limits, health and traits stay. */
export const forgetFork = (node: RpcNode, block: number): void => {
  JsonRpc.forgetFork(node, block)
  node.logs.forgetFork(block)
}

const askQuantity = (method: string, what: string) => (client: JsonRpc.RpcClient) =>
  client.getWith({ method, params: [] }, (answer) => readQuantity(answer, what))

/** Makes the nodes of an EVM chain. `wrap` makes the client that readers get from a node with its plain client. */
export const makeNodes = (
  clients: ReadonlyArray<JsonRpc.RpcClient>,
  chainId: number,
  maxRange: number,
  wrap = ({ client }: RpcNode) => client,
): Effect.Effect<Nodes, never, Scope.Scope> => {
  const execution = { isLater: false }
  return JsonRpc.makeNodes<number, RpcNode>(
    clients,
    {
      id: chainId,
      identify: askQuantity("eth_chainId", "the chain id"),
      mismatch: (served) =>
        `the node serves chain ${served}, but chain_id is ${chainId}; correct the URL, or chain_id if the network has read nothing yet`,
      head: askQuantity("eth_blockNumber", "the block number"),
    },
    (plain) => {
      const node: RpcNode = {
        ...plain,
        range: new RangeLimit(maxRange),
        unfilteredRange: new RangeLimit(maxRange),
        logsByHash: true,
        logs: new LogTraits(),
        traces: new TraceQueue(),
        blockReceipts: "unknown",
        knowsTags: true,
        execution,
      }
      return Object.assign(node, { client: wrap(node) })
    },
  )
}
