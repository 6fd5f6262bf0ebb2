import { Clock, Effect, Fiber, FiberSet, Latch, Scope } from "effect"
import { Shutdown } from "../../storage/shutdown.ts"
import { persistently } from "../../delivery/repeat-forever.ts"
import type { Claim } from "../store/claim.ts"
import type { StoreFailed } from "../store/error.ts"
import type { Store } from "../store/store.ts"
import { readBacklog } from "../store/views.ts"
import { claimJobs } from "./claims.ts"
import { type Backlog, exposeBacklog } from "./metrics.ts"
import { type InRunner, processJob, type Running } from "./process.ts"
import type { Job } from "./job.ts"
import { makeSweep } from "./sweep.ts"
import { releaseAbandoned, tryUnreadableAgain } from "./recovery.ts"

export interface RunnerOptions extends Running {
  /** The stores that hold events. */
  readonly stores: ReadonlyArray<Store>
  /** The unique id of this process. */
  readonly holder: string
  /** How many deliveries run at once. The same number again may be waiting for their commit. */
  readonly concurrency: number
  /** How long a stop waits for running actions, in ms. */
  readonly drainTimeoutMs: number
  /** How long an event is kept after all its deliveries have finished, in ms. */
  readonly retentionMs: number
}

export interface Runner {
  /** Checks for due deliveries now. */
  readonly wake: Effect.Effect<void>
}

/** The polling interval while idle. Other processes commit events without waking this runner. */
const IDLE_MS = { least: 250, most: 1_000 }

/** The longest wait for half of the slots to become free, in ms. Runs may take minutes. */
const GATHER_MS = 50

const RECOVERY_EVERY = "1 second"
const UNREADABLE_EVERY = "1 minute"
const BACKLOG_EVERY = "2 seconds"
const SWEEP_EVERY = "10 seconds"

/** How long releasing the remaining deliveries may take after the drain, in ms. */
const CLOSE_MS = 2_000

/**
 * Runs the deliveries of all stores. When the scope closes, running actions get the drain timeout to finish, and the
 * remaining deliveries are released.
 */
export const startRunner = Effect.fnUntraced(function* (
  options: RunnerOptions,
): Effect.fn.Return<Runner, never, Scope.Scope> {
  const { stores, written, registry, holder, concurrency } = options
  const limits: Claim["limits"] = new Map([...registry.actions].map(([name, { timeoutMs }]) => [name, timeoutMs]))
  const own = yield* Scope.make()
  const runs = yield* FiberSet.make<void>().pipe(Scope.provide(own))
  const wanted = Latch.makeUnsafe(true)
  const wake = Effect.sync(() => void wanted.openUnsafe())

  /** The claimed deliveries, and those that use a concurrency slot. A run that waits for its commit uses none. */
  const taken = { held: 0, places: 0 }
  // A concurrency of 1 means strictly one at a time, including the commit.
  const most = concurrency === 1 ? 1 : 2 * concurrency
  const room = (): number => Math.min(concurrency - taken.places, most - taken.held)
  const process = (job: Job): Effect.Effect<void> => {
    taken.held++
    taken.places++
    const over = Effect.sync(() => {
      taken.held--
      taken.places--
      wanted.openUnsafe()
    })
    return Effect.ensuring(processJob(job, inRunner), over)
  }
  const inRunner: InRunner = {
    ...options,
    withoutSlot: (commit) =>
      Effect.suspend(() => {
        taken.places--
        wanted.openUnsafe()
        return Effect.ensuring(
          commit,
          Effect.sync(() => void taken.places++),
        )
      }),
  }

  /** Claims deliveries for the free slots. Returns whether it found any. */
  const claimAll = Effect.gen(function* () {
    let any = false
    for (const store of stores) {
      const limit = room()
      if (limit <= 0) break
      const jobs = yield* Effect.uninterruptible(
        Effect.gen(function* () {
          const claimed = yield* claimJobs(store, written, { holder, limits, limit })
          for (const job of claimed) {
            yield* options.changed(job, "running", null)
            yield* FiberSet.run(runs, process(job))
          }
          return claimed
        }),
      )
      any ||= jobs.length > 0
    }
    return any
  })

  /** Claim in batches: one delivery costs as much as many. */
  const untilHalfFree: Effect.Effect<void> = Effect.suspend(() => {
    if (2 * room() >= concurrency) return Effect.void
    wanted.closeUnsafe()
    return Effect.andThen(wanted.await, untilHalfFree)
  })

  let idle = IDLE_MS.least
  const work = Effect.gen(function* () {
    wanted.closeUnsafe()
    // Let the runs that committed together free their slots first.
    yield* Effect.yieldNow
    yield* Effect.timeoutOption(untilHalfFree, GATHER_MS)
    const any = yield* claimAll
    idle = any ? IDLE_MS.least : Math.min(idle * 2, IDLE_MS.most)
    if (any && room() > 0) return
    yield* Effect.timeoutOption(wanted.await, idle)
  })

  const forAll = (each: (store: Store) => Effect.Effect<boolean, StoreFailed>) =>
    Effect.flatMap(Effect.forEach(stores, each), (any) => (any.includes(true) ? wake : Effect.void))

  let backlog: Backlog = { waiting: 0, oldestSeconds: 0 }
  yield* exposeBacklog(() => backlog)
  const measureBacklog = Effect.gen(function* () {
    const now = yield* Clock.currentTimeMillis
    const all = yield* Effect.forEach(stores, (store) =>
      store.read("read the backlog", (session) => readBacklog(session)),
    )
    const since = Math.min(...all.map(({ oldest }) => oldest ?? now))
    const waiting = all.reduce((sum, { waiting: own }) => sum + own, 0)
    backlog = { waiting, oldestSeconds: Math.max(0, now - since) / 1000 }
  })

  const loops = yield* Effect.forkScoped(
    Effect.all(
      [
        persistently("run actions")(work),
        persistently("release the deliveries of stopped runners")(
          Effect.andThen(forAll(releaseAbandoned), Effect.sleep(RECOVERY_EVERY)),
        ),
        persistently("try unreadable payloads again")(
          Effect.andThen(
            forAll((store) => tryUnreadableAgain(store, registry)),
            Effect.sleep(UNREADABLE_EVERY),
          ),
        ),
        ...stores.map((store) => {
          const sweep = makeSweep(store, written, options.retentionMs)
          return persistently("remove expired events")(Effect.andThen(sweep, Effect.sleep(SWEEP_EVERY)))
        }),
        persistently("measure the backlog of actions")(Effect.andThen(measureBacklog, Effect.sleep(BACKLOG_EVERY))),
      ],
      { concurrency: "unbounded", discard: true },
    ),
  )
  yield* Effect.addFinalizer((exit) =>
    Effect.gen(function* () {
      yield* Fiber.interrupt(loops)
      yield* Effect.timeoutOption(FiberSet.awaitEmpty(runs), (yield* Shutdown).limit(options.drainTimeoutMs))
      // Detached, so that an uninterruptible action cannot block the program's exit.
      const closing = yield* Effect.forkDetach(Scope.close(own, exit))
      yield* Effect.timeoutOption(Fiber.await(closing), CLOSE_MS)
    }),
  )
  return { wake }
})
