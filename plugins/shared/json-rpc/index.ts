/** What users' plugins get, and the parts below it that only built-in ones use. Those may change. */

export * from "./api.ts"
export { Allowance, inReadSpan, unbounded } from "./allowance.ts"
export { askingNodes } from "./ask-nodes.ts"
export { retryRpc, SOONEST_CHECK_MS, waitAfter, waitToCheckAgain } from "./backoff.ts"
export { makeClients } from "./client.ts"
export { between, orElse } from "./config.ts"
export {
  addressOf,
  type Endpoint,
  HTTP,
  resolveEndpoints,
  separateCredentials,
  urlOrReference,
  WEB_SOCKET,
} from "./endpoints.ts"
export {
  hasStatus,
  INVALID_PARAMS,
  isTooLarge,
  isTransient,
  mayBeOutage,
  mayBeUnsupported,
  namesQuota,
  orUnavailable,
  type RangeHint,
  saysOneOf,
  UnexpectedResult,
  withRemedy,
  wordsOf,
} from "./errors.ts"
export { inOrderOfHealth } from "./health.ts"
export { half, LearnedLimit, RepeatedFailures } from "./learned-limit.ts"
export { forgetFork, isUsable, makeNodes, OnSlowFailover } from "./nodes.ts"
export { RateLimit } from "./rate-limit.ts"
// Built-in sources pass only Effects, so these take the place of the versions in written.ts.
export { connectNodes, pollNodes, retryBriefly, retryReporting } from "./source.ts"
export { findEarliest, findStart, readStart } from "./start.ts"
export { makeTransport, type Unread } from "./transport.ts"
export { inBackground, type Meter, SpareMeter, sparingly, urgently } from "./rate-limit.ts"
