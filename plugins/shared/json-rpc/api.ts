/** JSON-RPC for sources, beginning with `connectNodes`. Import it as `blockwatcher/plugin/json-rpc`. */

export { parseJson } from "./body.ts"
export type { RpcClient } from "./client.ts"
export {
  type Checkpoint,
  hasNodeUrl,
  NODE_SECRETS,
  nodeFields,
  pollIntervalField,
  type Start,
  startField,
} from "./config.ts"
export type { NodeConfig } from "./endpoints.ts"
export {
  type Classified,
  type FailureKind,
  MalformedAnswer,
  type NodeError,
  RpcFailure,
  standardKind,
  unavailable,
} from "./errors.ts"
export { type ChainCheck, type Choice, type Nodes, noteHead, type RpcNode } from "./nodes.ts"
export { spareRequestsOf, type Step } from "./source.ts"
export { configuredStart } from "./start.ts"
export type { Answer, Call, Dialect } from "./transport.ts"
export { type ConnectedNodes, connectNodes, findStart, pollNodes, retryBriefly } from "./written.ts"
