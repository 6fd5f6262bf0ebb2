import type { SetTrouble, TroubleCause } from "../../../../core/plugin/index.ts"
import { hasStatus, type RpcFailure } from "./errors.ts"
import { isNodeFault } from "./health.ts"

const REFUSED_KEY = /unauthori[sz]ed|authenticat|forbidden|access denied|\bapi[ -]?key\b|project id/i

/** Null if the failure concerns only one request. */
const causeOf = (failure: RpcFailure): TroubleCause | null => {
  const { kind, reason } = failure
  if (kind === "quota") return "node_rate_limited"
  if (!isNodeFault(kind) && kind !== "wrong-chain") return null
  const refusesKey = hasStatus(failure, 401) || hasStatus(failure, 403) || REFUSED_KEY.test(reason)
  return refusesKey ? "node_refusing_key" : "node_down"
}

/** Tells the metrics what is wrong with a node. A node that fails is not also reported as lagging. */
export class NodeTrouble {
  readonly #set: SetTrouble
  #failure: TroubleCause | null = null
  #lags = false

  constructor(set: SetTrouble) {
    this.#set = set
  }

  /** Records how a request ended; null if it succeeded. */
  answered(failure: RpcFailure | null): void {
    this.#failure = failure === null ? null : causeOf(failure)
    this.#report()
  }

  lags(lags: boolean): void {
    this.#lags = lags
    this.#report()
  }

  #report(): void {
    this.#set(this.#failure ?? (this.#lags ? "node_behind" : null))
  }
}
