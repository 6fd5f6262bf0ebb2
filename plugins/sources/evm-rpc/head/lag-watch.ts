import { Clock, Effect, Metric, Result, type Scope } from "effect"
import type { Chain } from "../reading/chain.ts"
import { isUsable, type Nodes, type RpcNode } from "../rpc/nodes.ts"
import type { Header } from "../wire/header.ts"
import { HeadPace } from "./pace.ts"

/** Polls after which other providers are asked where they are although the head moves: the one that is polled may be behind. */
const CHECK_POLLS = 60
/** The same where a block was announced that the polled one does not have. */
const CHECK_POLLS_OVERDUE = 5

/** Notices heads that stand still or stay behind. */
export interface LagWatch {
  readonly pace: HeadPace
  /**
   * Takes note of what a poll found. Now and then it asks the others, and leaves the polled one
   * aside if they are further; answers whether it did.
   */
  readonly polled: (by: RpcNode, latest: Header, isOverdue: boolean) => Effect.Effect<boolean>
  /** What is wrong with the head that is known, or null. */
  readonly error: Effect.Effect<string | null>
}

const seconds = (ms: number): string => (ms < 10_000 ? `${(ms / 1000).toFixed(1)} s` : `${Math.round(ms / 1000)} s`)

/** Makes the watch of one run; its metric ends with the scope. */
export const makeLagWatch = Effect.fnUntraced(function* (
  chain: Chain,
  nodes: Nodes,
  pollMs: number,
): Effect.fn.Return<LagWatch, never, Scope.Scope> {
  const clock = yield* Clock.Clock
  const started = clock.currentTimeMillisUnsafe()
  const pace = new HeadPace(pollMs, started)
  let checkedAt = started
  /** How long the head has to stand still until the others are asked next. */
  let checkAfterMs = 0
  let newest: { readonly head: number; readonly by: RpcNode } | null = null
  let isReported = false

  yield* exposeAge(() => pace.stillFor(clock.currentTimeMillisUnsafe()))

  /** Another provider has a block: leaves the polled one aside if that does not have it by now. */
  const benchIfLagging = Effect.fnUntraced(function* (by: RpcNode, head: number, other: RpcNode, block: number) {
    const again = yield* Effect.result(nodes.on(by, () => chain.headersOn(by, [])))
    if (Result.isSuccess(again) && again.success.latest.number >= block) return false // blocks came in between
    yield* nodes.bench(by, `it is at block ${head} while ${other.client.label} is at ${other.head}`, true)
    return true
  })

  /** Asks another provider for a block: what it says is its newest one proves little; the block itself does. */
  const blockOf = (other: RpcNode, block: number): Effect.Effect<Header | null> =>
    nodes
      .on(other, () => chain.headersOn(other, [block]))
      .pipe(
        Effect.map(({ headers }) => headers[0]!),
        Effect.orElseSucceed(() => null),
      )

  const othersThan = (by: RpcNode) => nodes.list.filter((other) => other !== by && isUsable(other))

  /** Asks the others for a block that the polled provider should have by now. */
  const askOthers = Effect.fnUntraced(function* (by: RpcNode, head: number, block: number) {
    for (const other of othersThan(by))
      if ((yield* blockOf(other, block)) !== null) return yield* benchIfLagging(by, head, other, block)
    return false
  })

  const polled: LagWatch["polled"] = Effect.fnUntraced(function* (by, latest, isOverdue) {
    const now = clock.currentTimeMillisUnsafe()
    const head = latest.number
    const isHigher = pace.polled(head, now)
    if (isHigher || newest === null) {
      newest = { head, by }
      checkAfterMs = pace.suspiciousMs
    }
    if (isHigher && isReported) {
      isReported = false
      yield* Effect.logInfo(`new blocks come again; the newest at ${by.client.label} is ${head}`)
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
      `no node has a new block since ${new Date(pace.movedAt).toISOString()}${usual}; the newest is ` +
      `${newest.head}, at ${newest.by.client.label}`
    if (isReported) return Effect.succeed(reason)
    isReported = true
    return Effect.as(Effect.logWarning(reason), reason)
  })

  return { pace, polled, error }
})

/** Shows for how long no new block was found, read when it is asked for. */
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
