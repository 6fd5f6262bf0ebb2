import { Clock, Effect, Metric, Result, type Scope } from "effect"
import { makeTrouble } from "../../../../core/plugin/index.ts"
import type { Chain } from "../reading/chain.ts"
import { isUsable, type RpcNode } from "../rpc/nodes.ts"
import type { Header } from "../wire/header.ts"
import { isLocalNode, NEVER_IDLE } from "./known-chains.ts"
import { HeadPace } from "./pace.ts"
import { HALT_MS, longestPauseMs, regularBlockMs } from "./regular-blocks.ts"

/** Poll intervals between checks of the other nodes while the head moves. The polled node may be lagging. */
const CHECK_POLLS = 60
/** The same while the polled node lacks an announced block. */
const CHECK_POLLS_OVERDUE = 5
/** The first head of a run is as old as its timestamp says, up to this. Test chains have arbitrary times. */
const CREDIBLE_AGE_MS = 600_000
/** A block whose timestamp is further from its arrival has a made-up time. */
const CLOCK_TOLERANCE_MS = 30_000

/** Detects a head that has stalled, or that lags the other nodes. */
export interface LagWatch {
  readonly pace: HeadPace
  /**
   * Records the result of a poll. Periodically asks the other nodes, and deprioritises the polled one if they are ahead.
   * Returns whether it was deprioritised.
   */
  readonly polled: (by: RpcNode, latest: Header, isOverdue: boolean) => Effect.Effect<boolean>
  /** Describes a stalled head; null while the head moves. */
  readonly error: Effect.Effect<string | null>
  /** When a poll must find out whether the chain has halted, or Infinity. The wait between polls can be too long for that. */
  readonly dueAt: () => number
}

/** The highest head so far. */
interface Newest {
  readonly head: number
  readonly by: RpcNode
  /** When it came, in ms. */
  readonly at: number
  /** Found out once the next block is overdue. */
  rhythm?: Rhythm | undefined
}

interface Rhythm {
  /** The block time, if the blocks are known to be regular. */
  readonly regularMs: number | null
  /** A pause of this length is normal, whatever the polls have measured. */
  readonly pauseMs: number
}

const arrivalOf = ({ timestamp }: Header, now: number): number => {
  const age = now - (timestamp ?? 0) * 1000
  return age > 0 && age <= CREDIBLE_AGE_MS ? now - age : now
}

const seconds = (ms: number): string => (ms < 10_000 ? `${(ms / 1000).toFixed(1)} s` : `${Math.round(ms / 1000)} s`)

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
  let newest: Newest | null = null
  let isReported = false

  yield* exposeAge(() => pace.stillFor(clock.currentTimeMillisUnsafe()))

  const setTrouble = yield* makeTrouble()

  /** Deprioritises the polled node if it still lacks a block that `other` has. */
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

  /** Reads headers only for an overdue block, so a chain that moves costs no requests. A failure is retried by the next poll. */
  const readRhythm = Effect.fnUntraced(function* (by: RpcNode, latest: Header, arrivedAt: number) {
    // A local chain may be idle for any time, unless its blocks have come on a timer.
    const isLocal = yield* isLocalNode(chainId, by)
    const followsClock = Math.abs(arrivedAt - (latest.timestamp ?? 0) * 1000) <= CLOCK_TOLERANCE_MS
    if (isLocal && !followsClock) return { regularMs: null, pauseMs: Infinity }
    const isNeverIdle = !isLocal && NEVER_IDLE.has(chainId)
    if (isNeverIdle && pace.isStalled(clock.currentTimeMillisUnsafe())) return { regularMs: null, pauseMs: 0 }
    const read = (numbers: ReadonlyArray<number>) =>
      Effect.map(
        nodes.on(by, () => chain.headersOn(by, numbers)),
        ({ headers }) => headers,
      )
    const regularMs = yield* regularBlockMs(read, latest)
    if (isLocal) return { regularMs, pauseMs: Infinity }
    return { regularMs, pauseMs: isNeverIdle || regularMs !== null ? 0 : yield* longestPauseMs(read, latest) }
  })

  const isHalted = ({ rhythm, at }: Newest, now: number): boolean =>
    rhythm !== undefined && (rhythm.regularMs !== null || (pace.isStalled(now) && now - at >= rhythm.pauseMs))

  const polled: LagWatch["polled"] = Effect.fnUntraced(function* (by, latest, isOverdue) {
    const now = clock.currentTimeMillisUnsafe()
    const head = latest.number
    const isHigher = pace.polled(head, now)
    by.trouble.lags(pace.isLagging(head))
    if (isHigher || newest === null) {
      newest = { head, by, at: newest === null ? arrivalOf(latest, now) : now }
      checkAfterMs = pace.suspiciousMs
    }
    if (now - newest.at >= HALT_MS || pace.isStalled(now))
      newest.rhythm ??= yield* Effect.orElseSucceed(readRhythm(by, latest, newest.at), () => undefined)
    // Only a poll shows that the chain is silent: without polls, the head also stands still.
    setTrouble(isHalted(newest, now) && !pace.isLagging(head) ? "chain_silent" : null)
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
    if (newest === null || !isHalted(newest, clock.currentTimeMillisUnsafe())) return Effect.succeed(null)
    const blockMs = newest.rhythm?.regularMs ?? pace.msPerBlock
    const usual = blockMs === null ? "" : `, while one usually comes every ${seconds(blockMs)}`
    const reason =
      `no node has had a new block since ${new Date(newest.at).toISOString()}${usual}; the newest is ` +
      `${newest.head}, at ${newest.by.client.label}`
    if (isReported) return Effect.succeed(reason)
    isReported = true
    return Effect.as(Effect.logWarning(reason), reason)
  })

  const dueAt = () => {
    const at = newest === null ? Infinity : newest.at + HALT_MS
    return at > clock.currentTimeMillisUnsafe() ? at : Infinity
  }

  return { pace, polled, error, dueAt }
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
