import { Context, Effect, type Tracer } from "effect"
import { inSpan } from "../../../core/plugin/index.ts"

/** How many bytes a read may receive, with counters of its received bytes and its requests. */
export interface Allowance {
  readonly bytes: number
  received: number
  requests: number
}

export const unbounded = (): Allowance => ({ bytes: Number.POSITIVE_INFINITY, received: 0, requests: 0 })

/** The allowance of the current read; null if only the limit per response applies. */
export const Allowance = Context.Reference<Allowance | null>("blockwatcher/json-rpc/Allowance", {
  defaultValue: () => null,
})

/** Runs a read of the blocks `from` to `to` within its allowance, in its own span if tracing is on. */
export const inReadSpan = <A, E, R>(
  { from, to }: { readonly from: number; readonly to: number },
  allowance: Allowance,
  read: (span: Tracer.Span | null) => Effect.Effect<A, E, R>,
): Effect.Effect<A, E, R> =>
  inSpan(
    "read blocks",
    () => ({
      kind: "client",
      attributes: { "rpc.system.name": "jsonrpc", "blockwatcher.block.from": from, "blockwatcher.block.to": to },
    }),
    (span) => {
      const reading = Effect.provideService(read(span), Allowance, allowance)
      if (span === null) return reading
      const count = Effect.sync(() => span.attribute("blockwatcher.rpc.requests", allowance.requests))
      return Effect.ensuring(reading, count)
    },
  )
