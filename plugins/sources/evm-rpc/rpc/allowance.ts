import { Context } from "effect"

/** How many bytes a read may receive, with counters of its received bytes and its requests. */
export interface Allowance {
  readonly bytes: number
  received: number
  requests: number
}

export const unbounded = (): Allowance => ({ bytes: Number.POSITIVE_INFINITY, received: 0, requests: 0 })

/** The allowance of the current read; null if only the limit per response applies. */
export const Allowance = Context.Reference<Allowance | null>("blockwatcher/evm-rpc/Allowance", {
  defaultValue: () => null,
})
