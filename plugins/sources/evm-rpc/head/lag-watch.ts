import { Clock, Effect, Metric, Result, type Scope } from "effect"
import { makeTrouble } from "../../../../core/plugin/trouble.ts"
import type { Chain } from "../reading/chain.ts"
import { isUsable, type Nodes, type RpcNode } from "../rpc/nodes.ts"
import type { Header } from "../wire/header.ts"
import { HeadPace } from "./pace.ts"

/** Poll intervals between checks of the other nodes while the head moves. The polled node may be lagging. */
const CHECK_POLLS = 60
/** The same while the polled node lacks an announced block. */
const CHECK_POLLS_OVERDUE = 5

/** Detects a head that has stalled, or that lags the other nodes. */
export interface LagWatch {
  readonly pace: HeadPace
  /**
   * Records the result of a poll. Periodically asks the other nodes, and benches the polled one if they are ahead.
   * Returns whether it was benched.
   */
  readonly polled: (by: RpcNode, latest: Header, isOverdue: boolean) => Effect.Effect<boolean>
  /** Describes a stalled head; null while the head moves. */
  readonly error: Effect.Effect<string | null>
}

const seconds = (ms: number): string => (ms < 10_000 ? `${(ms / 1000).toFixed(1)} s` : `${Math.round(ms / 1000)} s`)

/** Makes the lag watch of one run. Its metric is removed when the scope closes. */
export const makeLagWatch = Effect.fnUntraced(function* (
  chain: Chain,
  nodes: Nodes,
  pollMs: number,
): Effect.fn.Return<LagWatch, never, Scope.Scope> {
  const clock = yield* Clock.Clock
  const started = clock.currentTimeMillisUnsafe()
  const pace = new HeadPace(pollMs, started)
  let checkedAt = started
  /** How long the head must be stalled before the other nodes are asked again. */
  let checkAfterMs = 0
  let newest: { readonly head: number; readonly by: RpcNode } | null = null
  let isReported = false

  yield* exposeAge(() => pace.stillFor(clock.currentTimeMillisUnsafe()))

  const setTrouble = yield* makeTrouble()

  /** Benches the polled node if it still lacks a block that `other` has. */
  const benchIfLagging = Effect.fnUntraced(function* (by: RpcNode, head: number, other: RpcNode, block: number) {
    const again = yield* Effect.result(nodes.on(by, () => chain.headersOn(by, [])))
    if (Result.isSuccess(again) && again.success.latest.number >= block) return false // blocks came in between
    yield* nodes.bench(by, `it is at block ${head} while ${other.client.label} is at ${other.head}`, true)
    return true
  })

  /** Fetches the block itself, because the head that a node claims proves little. */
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
    const isHigher = pace.polled(head, now)
    by.trouble.lags(pace.isLagging(head))
    // Only a poll shows that the chain is silent: without polls, the head also stands still.
    setTrouble(pace.isSilent(now) && !pace.isLagging(head) ? "chain_silent" : null)
    if (isHigher || newest === null) {
      newest = { head, by }
      checkAfterMs = pace.suspiciousMs
    }
    if (isHigher && isReported) {
      isReported = false
      yield* Effect.logInfo(`new blocks are arriving again; the newest at ${by.client.label} is ${head}`)
    }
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

  const error = Effect.suspend(() => {
    if (newest === null || pace.stillFor(clock.currentTimeMillisUnsafe()) < pace.errorAfterMs)
      return Effect.succeed(null)
    const usual = pace.msPerBlock === null ? "" : `, while one usually comes every ${seconds(pace.msPerBlock)}`
    const reason =
      `no node has had a new block since ${new Date(pace.movedAt).toISOString()}${usual}; the newest is ` +
      `${newest.head}, at ${newest.by.client.label}`
    if (isReported) return Effect.succeed(reason)
    isReported = true
    return Effect.as(Effect.logWarning(reason), reason)
  })

  return { pace, polled, error }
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
