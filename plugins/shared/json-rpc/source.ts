import { Clock, Effect, type Scope } from "effect"
import {
  Egress,
  type PluginRefused,
  type Secrets,
  type SourceError,
  type SourceOutcome,
  type SourceRefused,
  type SourceRun,
  SpareRequests,
} from "../../../core/plugin/index.ts"
import { retryRpc } from "./backoff.ts"
import { makeClients } from "./client.ts"
import { type NodeConfig, resolveEndpoints } from "./endpoints.ts"
import { type RpcFailure, unavailable } from "./errors.ts"
import { type ChainCheck, forgetFork, makeNodes, type Nodes, OnSlowFailover } from "./nodes.ts"
import type { Dialect } from "./transport.ts"

/** Makes the nodes of a config. Nothing is sent yet. */
export const connectNodes = Effect.fnUntraced(function* (
  config: NodeConfig,
  dialect: Dialect,
  chain: ChainCheck,
): Effect.fn.Return<Nodes, PluginRefused, Egress | Secrets | Scope.Scope> {
  const { nodes: endpoints } = yield* resolveEndpoints(config)
  const clients = makeClients(yield* Egress, endpoints, dialect, config.requests_per_second, yield* SpareRequests)
  return yield* makeNodes(clients, chain, (node) => node)
})

/** A source's `spareRequests`: backtests get what the network leaves of each node's rate limit. */
export const spareRequestsOf =
  ({ list }: Pick<Nodes, "list">): SpareRequests =>
  (node, wanted) =>
    list[node]?.client.rate.takeSpare(wanted) ?? Effect.succeed(wanted)

/** Reads fail while the chain reorganises, so missing blocks are reported only after this many failures in a row. */
const SILENT_FAILURES = 3

/** Repeats a read until it succeeds or the source is refused, and reports why it waits. */
export const retryReporting = <A>(
  read: Effect.Effect<A, RpcFailure | SourceRefused>,
  report: (reason: string) => Effect.Effect<void>,
): Effect.Effect<A, SourceRefused> =>
  retryRpc(read, (failure, failures) => {
    if (failure._tag === "SourceRefused") return Effect.fail(failure)
    return failure.kind !== "missing" || failures >= SILENT_FAILURES ? report(failure.reason) : Effect.void
  })

const ATTEMPTS = 4

/**
 * Retries a read, and gives up after a few attempts. It is for a read that somebody waits for, such as a piece of a
 * scan.
 */
export const retryBriefly = <A>(read: Effect.Effect<A, RpcFailure | SourceRefused>): Effect.Effect<A, SourceError> =>
  retryRpc(read, (failure, failures): Effect.Effect<void, SourceError> => {
    if (failure._tag === "SourceRefused") return Effect.fail(failure)
    return failures >= ATTEMPTS ? unavailable(failure) : Effect.void
  })

/** How a step of `pollNodes` ended: there is more to read, all is read, or the run is over. */
export type Step = "more" | "idle" | SourceOutcome

/**
 * A source's `run`: repeats `step`, and waits for `intervalMs` when it is idle. A step that fails is tried again, and
 * its reason is the network's error until one succeeds. From then on, that is `trouble`.
 */
export const pollNodes = Effect.fnUntraced(function* (
  { list }: Pick<Nodes, "list">,
  run: Pick<SourceRun<unknown>, "trouble">,
  intervalMs: number,
  step: Effect.Effect<Step, RpcFailure | SourceRefused>,
  trouble: () => string | null = () => null,
): Effect.fn.Return<SourceOutcome, SourceRefused> {
  let reported: string | null = null
  const report = (reason: string | null) =>
    Effect.suspend(() => {
      if (reason === reported) return Effect.void
      reported = reason
      return run.trouble(reason)
    })
  for (;;) {
    const next = yield* retryReporting(Effect.provideService(step, OnSlowFailover, report), report)
    yield* report(trouble())
    if (next === "more") continue
    if (next !== "idle") {
      if (next._tag === "Invalidated") for (const node of list) forgetFork(node, next.from.primary)
      return next
    }
    const now = yield* Clock.currentTimeMillis
    for (const { client } of list) client.rate.idle(now)
    yield* Effect.sleep(intervalMs)
  }
})
