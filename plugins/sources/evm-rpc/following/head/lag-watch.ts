import { Clock, Effect, Metric, Result, type Scope } from "effect"
import type { SourcePoll } from "../../../../../core/plugin/index.ts"
import { knownChain } from "../../chains/table.ts"
import type { Chain } from "../../reading/chain.ts"
import { isUsable, type RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import { minesOnDemand } from "./local-or-public.ts"
import { HeadPace } from "./pace.ts"
import { readPastBlocks } from "./regular-blocks.ts"

/** Poll intervals between checks of the other nodes while the head moves. The polled node may be lagging. */
const CHECK_POLLS = 60
/** Poll intervals between checks of the other nodes while the polled node lacks an announced block. */
const CHECK_POLLS_OVERDUE = 5

/** Finds out whether the polled node lags the others. */
export interface LagWatch {
  readonly pace: HeadPace
  /**
   * Records the result of a poll. Periodically asks the other nodes, and deprioritises the polled one if they are ahead.
   * Returns whether it was deprioritised.
   */
  readonly polled: (by: RpcNode, latest: Header, isOverdue: boolean) => Effect.Effect<boolean>
  /** What the runtime needs to judge a head that stands still. */
  readonly rhythmOf: (by: RpcNode, latest: Header) => SourcePoll["rhythm"]
}

/** Makes the lag watch of one run. Its metric is removed when the scope closes. */
export const makeLagWatch = Effect.fnUntraced(function* (
  chain: Chain,
  chainId: number,
  pollMs: number,
): Effect.fn.Return<LagWatch, never, Scope.Scope> {
  const { nodes } = chain
  const clock = yield* Clock.Clock
  const started = clock.currentTimeMillisUnsafe()
  const pace = new HeadPace(pollMs, started)
  let checkedAt = started
  /** How long the head must be stalled before the other nodes are asked again. */
  let checkAfterMs = 0

  yield* exposeAge(() => pace.stillFor(clock.currentTimeMillisUnsafe()))

  /** Deprioritises the polled node if it still lacks a block that `other` has. */
  const benchIfLagging = Effect.fnUntraced(function* (by: RpcNode, head: number, other: RpcNode, block: number) {
    const again = yield* Effect.result(nodes.on(by, () => chain.headersOn(by, [])))
    if (Result.isSuccess(again) && again.success.latest.number >= block) return false // blocks came in between
    yield* nodes.bench(by, `it is at block ${head} while ${other.client.label} is at ${other.head}`, true)
    return true
  })

  /** Fetches a block's header from another node, because the head that a node claims proves little. */
  const blockOf = (other: RpcNode, block: number): Effect.Effect<Header | null> =>
    nodes
      .on(other, () => chain.headersOn(other, [block]))
      .pipe(
        Effect.tap(({ latest }) => Effect.sync(() => other.trouble.lags(pace.isLagging(latest.number)))),
        Effect.map(({ headers }) => headers[0]!),
        Effect.orElseSucceed(() => null),
      )

  const othersThan = (by: RpcNode) => nodes.list.filter((other) => other !== by && isUsable(other))

  /** Asks the others for a block that the polled node should have by now. */
  const askOthers = Effect.fnUntraced(function* (by: RpcNode, head: number, block: number) {
    for (const other of othersThan(by))
      if ((yield* blockOf(other, block)) !== null) return yield* benchIfLagging(by, head, other, block)
    return false
  })

  const polled: LagWatch["polled"] = Effect.fnUntraced(function* (by, latest, isOverdue) {
    const now = clock.currentTimeMillisUnsafe()
    const head = latest.number
    if (pace.polled(head, now)) checkAfterMs = pace.suspiciousMs
    by.trouble.lags(pace.isLagging(head))
    if (nodes.list.length === 1) return false
    const still = pace.stillFor(now)
    if (still >= checkAfterMs) {
      checkAfterMs = still + Math.min(still, CHECK_POLLS * pollMs)
      checkedAt = now
      return yield* askOthers(by, head, head + 1)
    }
    if (now - checkedAt < (isOverdue ? CHECK_POLLS_OVERDUE : CHECK_POLLS) * pollMs) return false
    checkedAt = now
    return yield* askOthers(by, head, head + pace.toleratedBlocks + 1)
  })

  const rhythmOf: LagWatch["rhythmOf"] = (by, latest) => ({
    node: by.client.label,
    blockMs: pace.msPerBlock,
    isNeverIdle: knownChain(chainId)?.idles === "never",
    isOnDemand: minesOnDemand(chainId, by),
    past: readPastBlocks((numbers) => nodes.on(by, () => chain.headersOn(by, numbers)), latest).pipe(
      Effect.orElseSucceed(() => null),
    ),
  })

  return { pace, polled, rhythmOf }
})

/** Registers a gauge for the time since the last new block, computed when it is read. */
const exposeAge = (ms: () => number) =>
  Effect.acquireRelease(
    Effect.map(Effect.context<never>(), (context) =>
      Metric.registerUnsafe(
        Metric.gauge("blockwatcher_rpc_head_age_seconds", { description: "Seconds since a new block was found" }),
        context,
        { get: () => ({ value: ms() / 1000 }), update: () => {}, modify: () => {} },
      ),
    ),
    (registration) => Effect.sync(() => registration.remove()),
  )
