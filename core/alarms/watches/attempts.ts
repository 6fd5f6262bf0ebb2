import { Cause, Clock, Effect, FiberMap } from "effect"
import { backoff } from "../../base/backoff.ts"

/** After this time an attempt is slow, and the next may start beside it. Until then only one runs, which spares a limited node. */
const SLOW_AFTER_MS = 15_000
const MAX_RUNNING = 4
/**
 * An attempt that outlasts the timeout of 90 s is being answered, and may take any time. No retry waits for it, and if only
 * such attempts run, one more may start.
 */
const LONG = { afterMs: 100_000, maxRunning: 12 }

/** The first and the longest wait before a failed attempt is repeated. So it is tried at least every five minutes. */
const RETRY = { firstMs: 2_000, longestMs: 300_000 }
/** The pause of all attempts after failures in a row, so that a dead node is not asked once for each address. */
const PAUSE = { firstMs: 100, longestMs: 10_000 }

export type Attempt<R> = Effect.Effect<unknown, { readonly message: string }, R>

/** How often an attempt has failed in a row, why it last did, and when it is tried again. */
export interface Failure {
  readonly count: number
  readonly retryAt: number
  readonly reason: string
  /** How the attempt last failed: quickly, slowly with no other attempt running, or slowly beside another. */
  readonly kind: "quick" | "slow" | "crowded"
}

/** Paces the work that needs one network's nodes. An address that fails or hangs stops no other, and is retried with backoff. */
export const makeAttempts = Effect.fnUntraced(function* (onEnd: () => void) {
  const fibers = yield* FiberMap.make<string>()
  const started = new Map<string, { readonly at: number; hasSharedNode: boolean }>()
  const failures = new Map<string, Failure>()
  let streak = { count: 0, pausedUntil: 0 }

  const failed = Effect.fnUntraced(function* (key: string, cause: Cause.Cause<{ readonly message: string }>) {
    const now = yield* Clock.currentTimeMillis
    const count = (failures.get(key)?.count ?? 0) + 1
    const error = Cause.findErrorOption(cause)
    // The message of a defect may hold a secret.
    const reason = error._tag === "Some" ? error.value.message : "the server's log has an unexpected error"
    if (error._tag === "None") yield* Effect.logError(`could not ${key}`, cause)
    const { at, hasSharedNode } = started.get(key)!
    const kind = now - at < SLOW_AFTER_MS ? "quick" : hasSharedNode ? "crowded" : "slow"
    failures.set(key, { count, reason, kind, retryAt: now + backoff(RETRY.firstMs, RETRY.longestMs, count) })
    const inRow = streak.count + 1
    streak = { count: inRow, pausedUntil: now + backoff(PAUSE.firstMs, PAUSE.longestMs, inRow) }
  })

  const succeeded = (key: string) => {
    failures.delete(key)
    streak = { count: 0, pausedUntil: 0 }
  }

  const retryAtOf = (key: string): number => failures.get(key)?.retryAt ?? 0

  /**
   * Chooses the attempt to start, from the first rank that has one due: an attempt that has not failed, or else the retry
   * that has been due longest.
   *
   * A retry after a crowded failure starts when its rank and the lower ones are idle, and those lower ranks wait for it.
   * Otherwise, on a limited node, four inspections of 40 s would take 160 s together, and time out again and again if their
   * source reports no progress. A retry after a slow failure may hang for good, so it waits for its rank, and no lower rank waits for it.
   */
  const chooseNext = (ranks: ReadonlyArray<ReadonlyMap<string, unknown>>, now: number): string | undefined => {
    const isIdle = (rank: ReadonlyMap<string, unknown>) =>
      !started.entries().some(([key, { at }]) => rank.has(key) && now - at < LONG.afterMs)
    for (const [i, rank] of ranks.entries()) {
      const dueOrRunning = [...rank.keys()].filter((key) => retryAtOf(key) <= now)
      const hasCrowded = dueOrRunning.some((key) => failures.get(key)?.kind === "crowded")
      const mayRetry = { quick: true, crowded: ranks.slice(i).every(isIdle), slow: isIdle(rank) && !hasCrowded }
      const [next] = dueOrRunning
        .filter((key) => !started.has(key) && (!failures.has(key) || mayRetry[failures.get(key)!.kind]))
        .toSorted((a, b) => retryAtOf(a) - retryAtOf(b))
      if (next !== undefined || hasCrowded) return next
    }
    return undefined
  }

  /**
   * Starts one attempt if there is capacity, and gives up the running ones that are in no rank.
   *
   * @param ranks the wanted attempts, the most urgent first, each by a key that completes "could not …"
   */
  const advance = Effect.fnUntraced(function* <R>(...ranks: ReadonlyArray<ReadonlyMap<string, Attempt<R>>>) {
    const wanted = new Map(ranks.flatMap((rank) => [...rank]))
    for (const key of failures.keys()) if (!wanted.has(key)) failures.delete(key)
    for (const key of started.keys()) if (!wanted.has(key)) yield* FiberMap.remove(fibers, key)
    const now = yield* Clock.currentTimeMillis
    const headStartMs = started.size < MAX_RUNNING ? SLOW_AFTER_MS : LONG.afterMs
    const isBusy = started.size >= LONG.maxRunning || started.values().some(({ at }) => now - at < headStartMs)
    if (isBusy || now < streak.pausedUntil) return
    const key = chooseNext(ranks, now)
    if (key === undefined) return
    for (const other of started.values()) other.hasSharedNode = true
    started.set(key, { at: now, hasSharedNode: started.size > 0 })
    const attempt = Effect.matchCauseEffect(wanted.get(key)!, {
      onSuccess: () => Effect.sync(() => succeeded(key)),
      onFailure: (cause) => failed(key, cause),
    })
    const end = Effect.sync(() => {
      started.delete(key)
      onEnd()
    })
    yield* FiberMap.run(fibers, key, Effect.ensuring(attempt, end))
  })

  return { advance, failureOf: (key: string): Failure | undefined => failures.get(key) }
})
