import { backoff, type SetTrouble, type TroubleCause } from "../../../core/plugin/index.ts"
import { LONGEST_RETRY_AFTER_MS } from "./backoff.ts"
import { type FailureKind, hostRemedyFor, refusesKey, type RpcFailure } from "./errors.ts"

/** A node's recent failures and successes. Times are in ms since 1970. */
export interface Health {
  /** Failures since the last long run of successes. */
  readonly failures: number
  /** Successes since the last failure. */
  readonly successes: number
  /** The time before which the node is not preferred. After it, the node must first answer a probe. */
  readonly benchedUntil: number
  readonly benched: boolean
  /** The end of the node's `Retry-After`. */
  readonly notBefore: number
}

export const healthy: Health = { failures: 0, successes: 0, benchedUntil: 0, benched: false, notBefore: 0 }

const FIRST_BENCH_MS = 1000
/**
 * The longest that a failing node is left aside, unless it asks for longer. So the trouble of a node that is no longer
 * used can outlast its cause by this much.
 */
const LONGEST_BENCH_MS = 120_000

/** Failures are reset only after this many successes in a row, so a flapping node is deprioritised longer each time. */
const FORGIVEN_AFTER = 20

/** Deprioritises a node for twice as long as last time, and at least for its `Retry-After`. */
export const afterFailure = (health: Health, now: number, retryAfterMs = 0): Health => {
  const benchMs = backoff(FIRST_BENCH_MS, LONGEST_BENCH_MS, health.failures + 1)
  const asked = Math.min(retryAfterMs, LONGEST_RETRY_AFTER_MS)
  return {
    failures: health.failures + 1,
    successes: 0,
    benchedUntil: now + Math.max(benchMs, asked),
    benched: true,
    notBefore: now + asked,
  }
}

/** Returns a node's health after a success, which ends the benching at once. The failure count is reset later. */
export const afterSuccess = (health: Health): Health => {
  if (health.failures === 0) return health
  const successes = health.successes + 1
  if (successes >= FORGIVEN_AFTER) return healthy
  return { ...healthy, failures: health.failures, successes }
}

/** Whether a failure shows that the node is unhealthy. Other failures concern only one request. */
export const isNodeFault = (kind: FailureKind): boolean =>
  kind === "unreachable" || kind === "malformed" || kind === "quota" || kind === "overload" || kind === "refused"

/** Healthy nodes first, in the configured order; then deprioritised ones, by the end of their benching. */
export const inOrderOfHealth = <P extends { readonly health: Health }>(nodes: ReadonlyArray<P>): ReadonlyArray<P> => [
  ...nodes.filter(({ health }) => !health.benched),
  ...nodes.filter(({ health }) => health.benched).toSorted((a, b) => a.health.benchedUntil - b.health.benchedUntil),
]

/**
 * Returns the cause under which a failure is reported as the node's trouble, or null if it concerns only one request.
 */
const causeOf = (failure: RpcFailure): TroubleCause | null => {
  const { kind } = failure
  if (kind === "quota") return "node_rate_limited"
  if (!isNodeFault(kind) && kind !== "wrong-chain") return null
  return refusesKey(failure) ? "node_refusing_key" : "node_down"
}

/** Tells the metrics what is wrong with a node. A node that fails is not also reported as lagging. */
export class NodeTrouble {
  readonly #set: SetTrouble
  #failure: TroubleCause | null = null
  /** What no waiting will repair: the node serves another chain, or refuses its host name. */
  #detail: string | undefined
  #lags = false

  constructor(set: SetTrouble) {
    this.#set = set
  }

  /** Records how a request ended; null if it succeeded. */
  answered(failure: RpcFailure | null): void {
    this.#failure = failure === null ? null : causeOf(failure)
    if (failure?.kind !== "wrong-chain") this.#detail = failure === null ? undefined : hostRemedyFor(failure)
    this.#report()
  }

  /** Records that the node serves another chain. Its fault then says which, because no waiting will repair that. */
  servesOtherChain(mismatch: string): void {
    this.#failure = "node_down"
    this.#detail = mismatch
    this.#report()
  }

  lags(lags: boolean): void {
    this.#lags = lags
    this.#report()
  }

  #report(): void {
    this.#set(this.#failure ?? (this.#lags ? "node_behind" : null), this.#detail)
  }
}
