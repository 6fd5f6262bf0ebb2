/** JSON-RPC for sources: transport, batching, rate limits, node health and failover. Begin with `connectNodes`. */

export { Allowance, inReadSpan, unbounded } from "./allowance.ts"
export { retryRpc, SOONEST_CHECK_MS, waitAfter, waitToCheckAgain } from "./backoff.ts"
export { parseJson } from "./body.ts"
export { makeClients, type RpcClient } from "./client.ts"
export {
  between,
  type Checkpoint,
  confirmationsField,
  hasNodeUrl,
  NODE_SECRETS,
  nodeFields,
  orElse,
  pollIntervalField,
  type Start,
  startField,
} from "./config.ts"
export {
  type Endpoint,
  HTTP,
  listUrls,
  type NodeConfig,
  resolveEndpoint,
  separateCredentials,
  urlOrReference,
  WEB_SOCKET,
} from "./endpoints.ts"
export {
  type Classified,
  type FailureKind,
  hasStatus,
  INVALID_PARAMS,
  isTooLarge,
  isTransient,
  MalformedAnswer,
  mayBeOutage,
  mayBeUnsupported,
  namesQuota,
  type NodeError,
  type RangeHint,
  RpcFailure,
  standardKind,
  unavailable,
  withRemedy,
  wordsOf,
} from "./errors.ts"
export { inOrderOfHealth } from "./health.ts"
export { half, LearnedLimit, RepeatedFailures } from "./learned-limit.ts"
export {
  type ChainCheck,
  type Choice,
  forgetFork,
  isUsable,
  makeNodes,
  type Nodes,
  noteHead,
  OnSlowFailover,
  type RpcNode,
} from "./nodes.ts"
export { RateLimit } from "./rate-limit.ts"
export { connectNodes, pollNodes, retryBriefly, retryReporting, spareRequestsOf, type Step } from "./source.ts"
export { configuredStart, findStart, readStart, type StartReads } from "./start.ts"
export { type Answer, type Call, type Dialect, makeTransport, type Unread } from "./transport.ts"
