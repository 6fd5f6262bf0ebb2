import { Cause, Clock, Effect, FiberMap } from "effect"
import { backoff } from "../../base/backoff.ts"

/** How long a running attempt holds up the next. Until then only one runs at a time, which spares a limited node. */
const OVERTAKE_MS = 15_000
const MAX_RUNNING = 4

const RETRY = { firstMs: 2_000, longestMs: 300_000 }
/** The pause of all attempts after failures in a row, so that a dead node is not asked once for each address. */
const PAUSE = { firstMs: 100, longestMs: 10_000 }

export type Attempt<R> = Effect.Effect<unknown, { readonly message: string }, R>

/** How often an attempt has failed in a row, why it last did, and when it is tried again. */
export interface Failure {
  readonly count: number
  readonly retryAt: number
  readonly reason: string
}

/** Paces the work that needs one network's nodes. Each address fails or hangs alone, and is retried with backoff. */
export const makeAttempts = Effect.fnUntraced(function* (onEnd: () => void) {
  const fibers = yield* FiberMap.make<string>()
  const started = new Map<string, number>()
  const failures = new Map<string, Failure>()
  let streak = { count: 0, pausedUntil: 0 }

  const failed = Effect.fnUntraced(function* (key: string, cause: Cause.Cause<{ readonly message: string }>) {
    const now = yield* Clock.currentTimeMillis
    const count = (failures.get(key)?.count ?? 0) + 1
    const error = Cause.findErrorOption(cause)
    // The message of a defect may hold a secret.
    const reason = error._tag === "Some" ? error.value.message : "the server's log has an unexpected error"
    if (error._tag === "None") yield* Effect.logError(`could not ${key}`, cause)
    failures.set(key, { count, reason, retryAt: now + backoff(RETRY.firstMs, RETRY.longestMs, count) })
    const inRow = streak.count + 1
    streak = { count: inRow, pausedUntil: now + backoff(PAUSE.firstMs, PAUSE.longestMs, inRow) }
  })

  const succeeded = (key: string) => {
    failures.delete(key)
    streak = { count: 0, pausedUntil: 0 }
  }

  /**
   * Starts one attempt if there is room, and gives up the running ones that are in no rank. It takes the first rank
   * that has an attempt ready, and in it the attempt that has failed least often.
   *
   * @param ranks the wanted attempts, the most urgent first, each by a key that completes "could not …"
   */
  const advance = Effect.fnUntraced(function* <R>(...ranks: ReadonlyArray<ReadonlyMap<string, Attempt<R>>>) {
    const wanted = new Map(ranks.flatMap((rank) => [...rank]))
    for (const key of failures.keys()) if (!wanted.has(key)) failures.delete(key)
    for (const key of started.keys()) if (!wanted.has(key)) yield* FiberMap.remove(fibers, key)
    const now = yield* Clock.currentTimeMillis
    const isBusy = started.size >= MAX_RUNNING || started.values().some((at) => now - at < OVERTAKE_MS)
    if (isBusy || now < streak.pausedUntil) return
    const [key] = ranks.flatMap((rank) =>
      [...rank.keys()]
        .filter((one) => !started.has(one) && (failures.get(one)?.retryAt ?? 0) <= now)
        .toSorted((a, b) => (failures.get(a)?.count ?? 0) - (failures.get(b)?.count ?? 0)),
    )
    if (key === undefined) return
    started.set(key, now)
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
