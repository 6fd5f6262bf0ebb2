import { Cause, Clock, Effect, Exit, Metric, Predicate, Record, type Scope } from "effect"
import { backgroundJob } from "../plugin/background-job.ts"
import { makeTrouble } from "../plugin/trouble.ts"
import { codeOf, StorageError } from "./error.ts"
import type { StorageOperations } from "./storage.ts"

const SECONDS = [0.001, 0.005, 0.025, 0.1, 0.5, 2.5, 10]

/** How long in ms a failed operation counts as a sign of an outage if it is not tried again. Retries come sooner. */
const FORGET_MS = 20_000

const SIZE_EVERY = "30 seconds"

/** The kinds of outage, in order of precedence. */
const OUTAGES = ["disk_full", "down", "locked"] as const
type Outage = (typeof OUTAGES)[number]

const causeOf = ({ cause, retryable }: StorageError): Outage | "other" => {
  const code = codeOf(cause)
  if (/^(SQLITE_FULL|SQLITE_IOERR_SHMSIZE|53100)$/.test(code)) return "disk_full"
  if (/^(SQLITE_BUSY\w*|SQLITE_LOCKED\w*|55P03|40P01|40001)$/.test(code)) return "locked"
  return retryable ? "down" : "other"
}

const errors = (cause: Outage | "other") =>
  Metric.counter("blockwatcher_storage_errors_total", {
    description: "Database operations that failed, by cause: locked, down, disk_full or other.",
    incremental: true,
    attributes: { cause },
  })

const size = Metric.gauge("blockwatcher_database_size_bytes", {
  description: "The size of the database on disk, with SQLite's WAL. It is read every 30 s.",
})

/** Wraps every operation, so that metrics show its latency, its errors and whether the database is in trouble. */
export const withMetrics = Effect.fnUntraced(function* (
  storage: StorageOperations,
  sizeInBytes: Effect.Effect<number, unknown>,
): Effect.fn.Return<StorageOperations, never, Scope.Scope> {
  const context = yield* Effect.context<never>()
  const clock = yield* Clock.Clock
  const setTrouble = yield* makeTrouble()
  for (const cause of [...OUTAGES, "other"] as const) errors(cause).updateUnsafe(0, context)

  // During an outage the last size stays, and the other operations report the error.
  const readSize = Effect.ignore(Effect.flatMap(sizeInBytes, (bytes) => Metric.update(size, bytes)))
  yield* readSize
  yield* Effect.forkScoped(backgroundJob("measure the database", readSize, { before: SIZE_EVERY }))

  /**
   * The current failures, by operation and network, because a locked or full database still serves reads, and some
   * writes.
   */
  const failing = new Map<string, { readonly cause: Outage; readonly at: number }>()

  const track = (key: string, exit: Exit.Exit<unknown, unknown>) => {
    const now = clock.currentTimeMillisUnsafe()
    const error = Exit.isFailure(exit) ? Cause.squash(exit.cause) : null
    if (error instanceof StorageError) {
      const cause = causeOf(error)
      errors(cause).updateUnsafe(1, context)
      if (cause !== "other") failing.set(key, { cause, at: now })
    } else if (error === null) {
      for (const [other, { at }] of failing) if (other === key || now - at > FORGET_MS) failing.delete(other)
    }
    const outage = OUTAGES.find((wanted) => failing.values().some(({ cause }) => cause === wanted))
    setTrouble(outage === undefined ? null : `database_${outage}`)
  }

  const wrap = (member: unknown, operation: string): unknown => {
    const seconds = Metric.histogram("blockwatcher_storage_operation_seconds", {
      description: "How long database operations take, by operation, including the wait for their turn.",
      boundaries: SECONDS,
      attributes: { operation },
    })
    const measure = (result: unknown, owner?: unknown) => {
      if (!Effect.isEffect(result)) return result
      return Effect.suspend(() => {
        const start = performance.now()
        return Effect.onExit(result, (exit) => {
          seconds.updateUnsafe((performance.now() - start) / 1000, context)
          if (Exit.isFailure(exit) || failing.size > 0) {
            track(Predicate.hasProperty(owner, "network") ? `${operation} ${String(owner.network)}` : operation, exit)
          }
          return Effect.void
        })
      })
    }
    return Predicate.isFunction(member)
      ? (...args: ReadonlyArray<unknown>) => measure(member(...args), args[0])
      : measure(member)
  }

  // Each member keeps its type, which TypeScript cannot follow through the mapping.
  return Record.map<string, unknown, unknown>({ ...storage }, wrap) as unknown as StorageOperations
})
