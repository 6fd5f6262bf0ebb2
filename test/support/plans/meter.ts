import type { Item, RpcCall } from "../../../server/devnet/simulated/fault.ts"
import { blockIndexOf, STATE_METHODS } from "../../../server/devnet/simulated/state.ts"
import { DAY_MS } from "../constants.ts"
import { type Denial, type Plan, type PlanName, PLANS, priceOf } from "./catalog.ts"

/** What a plan must know of the chain to judge a call. */
export interface Heights {
  readonly head: number
  readonly numberOf: (hash: string) => number | undefined
}

/** The block whose state, logs or receipts a call asks for: a number, a tag or a hash. */
export const blockOf = ({ method, params }: RpcCall): string | undefined => {
  if (method === "eth_getLogs") return params[0].blockHash ?? params[0].fromBlock
  if (method !== "eth_getBlockReceipts" && !STATE_METHODS.has(method)) return undefined
  const at = params[method === "eth_getBlockReceipts" ? 0 : blockIndexOf(method)]
  return at?.blockHash ?? at?.blockNumber ?? at
}

export const isHash = (block: string | undefined): block is `0x${string}` => block?.length === 66

const heightOf = (block: string | undefined, { head, numberOf }: Heights): number => {
  if (isHash(block)) return numberOf(block) ?? head
  return block === "earliest" ? 0 : block?.startsWith("0x") ? Number(block) : head
}

const add = (counts: Map<string, number>, method: string) => counts.set(method, (counts.get(method) ?? 0) + 1)

const sum = (counts: ReadonlyMap<string, number>, weigh: (method: string) => number) =>
  [...counts].reduce((total, [method, count]) => total + count * weigh(method), 0)

const failed = (id: unknown, { code, message }: Denial): Item => ({ jsonrpc: "2.0", id, error: { code, message } })

/** Enforces a plan, and counts what it is asked. */
export class Meter {
  /** It may be replaced at any time. */
  plan: Plan
  /** Calls by method, including the refused ones. */
  readonly counts = new Map<string, number>()
  readonly refused = new Map<string, number>()
  /** HTTP requests. A batch counts as one. */
  requests = 0
  /** Units of the current quota. Raise it to exhaust the quota. */
  spent = 0
  readonly #now: () => number
  #periodStart: number
  #bucket = { used: 0, at: 0 }

  constructor(plan: PlanName | Plan, now: () => number) {
    this.plan = typeof plan === "string" ? PLANS[plan] : plan
    this.#now = now
    this.#periodStart = now()
  }

  /** The calls of one method, or of all. */
  calls(method?: string): number {
    return sum(this.counts, (one) => Number(method === undefined || one === method))
  }

  /** The price of all counted calls, on this plan or on another. */
  units(plan: PlanName | Plan = this.plan): number {
    return sum(this.counts, (method) => priceOf(typeof plan === "string" ? PLANS[plan] : plan, method))
  }

  /** Starts the counts anew. The quota and the rate are not affected. */
  reset(): void {
    this.counts.clear()
    this.refused.clear()
    this.requests = 0
  }

  /** Counts a request, and returns the denial of each call that the plan does not serve. */
  screen(calls: ReadonlyArray<RpcCall>, heights: Heights): ReadonlyArray<Denial | undefined> {
    const { batch } = this.plan
    this.requests++
    return calls.map((call) => {
      add(this.counts, call.method)
      if (batch !== undefined && calls.length > batch.max) return batch.denial
      return this.#charge(call.method) ?? this.#denialOf(call, heights)
    })
  }

  /** Writes the HTTP response to a screened request. `served` has the node's answer to each call that was not denied. */
  respond(
    calls: ReadonlyArray<RpcCall & { readonly id: unknown }>,
    isBatch: boolean,
    screened: ReadonlyArray<Denial | undefined>,
    served: ReadonlyArray<Item>,
  ): { readonly status: number; readonly body: string } {
    const { batch, results } = this.plan
    const byId = new Map(served.map((item) => [item.id, item]))
    const denials = calls.map(({ id, method }, i) => {
      const logs = method === "eth_getLogs" ? byId.get(id)?.result : undefined
      const denial =
        screened[i] ?? (results && Array.isArray(logs) && logs.length > results.max ? results.denial : null)
      if (denial !== null) add(this.refused, method)
      return denial
    })
    const status = denials.includes(null) ? 200 : (denials[0]?.status ?? 200)
    if (batch?.errors === "one" && calls.length > batch.max)
      return { status, body: JSON.stringify(failed(null, batch.denial)) }
    const items = calls.map(({ id }, i) => (denials[i] ? failed(id, denials[i]) : byId.get(id)))
    return { status, body: JSON.stringify(isBatch ? items : items[0]) }
  }

  #charge(method: string): Denial | undefined {
    const { quota, rate } = this.plan
    const [now, price] = [this.#now(), priceOf(this.plan, method)]
    if (quota !== undefined && now - this.#periodStart >= quota.days * DAY_MS)
      [this.#periodStart, this.spent] = [now, 0]
    if (quota !== undefined && this.spent >= quota.max) return quota.denial
    if (rate !== undefined) {
      const left = Math.max(0, this.#bucket.used - ((now - this.#bucket.at) * rate.perSecond) / 1000)
      const used = left + (rate.weights?.[method] ?? price)
      if (used > rate.max) return rate.denial
      this.#bucket = { used, at: now }
    }
    this.spent += price
    return undefined
  }

  #denialOf(call: RpcCall, heights: Heights): Denial | undefined {
    const { lacks, noLogs, needsAddress, range, state, history } = this.plan
    const { method, params } = call
    if (lacks.methods.test(method)) return lacks.denial(method)
    const from = heightOf(blockOf(call), heights)
    if (method === "eth_getLogs") {
      const [{ address = [], blockHash, toBlock }] = params
      const to = heightOf(blockHash ?? toBlock, heights)
      if (noLogs !== undefined) return noLogs
      if (needsAddress !== undefined && (address ?? []).length === 0) return needsAddress
      if (range !== undefined && to - from + 1 > range.max) return range.denial(from, to)
    }
    const kept = STATE_METHODS.has(method) ? state : history
    return kept !== undefined && from <= heights.head - kept.max ? kept.denial : undefined
  }
}
