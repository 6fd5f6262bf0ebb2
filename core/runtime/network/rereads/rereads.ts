import { Cause, Effect, Exit, FiberMap, Semaphore } from "effect"
import { backoff } from "../../../base/backoff.ts"
import { errorText } from "../../../base/error-text.ts"
import { backgroundJob } from "../../../plugin/background-job.ts"
import { OwnedNetwork } from "../../../flow/ownership/owned-network.ts"
import type { Reread } from "../../../storage/storage.ts"
import { SupervisedNetwork } from "../supervised-network.ts"
import { attemptBackfill } from "./backfill/job.ts"
import { attemptRecheck } from "./recheck/job.ts"

/** The most backfills of a network that read at once. Each has a source and a scratch database. */
const MAX_BACKFILLS = 4

const nameOf = ({ monitor, run }: Reread): string => `${monitor} ${run}`

const readRunning = Effect.gen(function* () {
  const { network, storage } = yield* OwnedNetwork
  const running = (yield* storage.rereads([network])).filter(({ state }) => state === "running")
  return new Map(running.map((job) => [nameOf(job), job]))
})

/** Attempts a job from what is stored, until it has ended or its run is no longer the stored one. */
const runJob = Effect.fnUntraced(function* (first: Reread) {
  const { condition } = yield* SupervisedNetwork
  /** Returns whether the job still runs. */
  const attempt = Effect.gen(function* () {
    const job = (yield* readRunning).get(nameOf(first))
    if (job?.recheck === null) yield* Effect.annotateLogs(attemptBackfill(job), { monitor: job.monitor })
    else if (job !== undefined) yield* attemptRecheck(job)
    return (yield* readRunning).has(nameOf(first))
  }).pipe(Effect.catchTag("StepRefused", () => Effect.succeed(true)))
  const label = first.recheck === null ? `the backfill of monitor ${first.monitor}` : "the recheck"
  for (let attempts = 1; ; attempts++) {
    const exit = yield* Effect.exit(attempt)
    if (Exit.isFailure(exit)) {
      yield* Effect.logWarning(`${label} stopped: ${errorText(Cause.squash(exit.cause))}; it starts again`)
    } else if (!exit.value) break
    yield* Effect.sleep(backoff(50, 5_000, attempts))
  }
  // A rollback may have left a new run, and a paused network opens no pipeline that would announce it.
  condition.refreshed.notify()
})

/**
 * Runs the stored rereads of a network for as long as this process owns it. They outlast the network's pipelines, so
 * that a reorg at the head does not make a gate count from the beginning.
 */
export const runRereads = Effect.gen(function* () {
  const { condition } = yield* SupervisedNetwork
  const fibers = yield* FiberMap.make<string>()
  const permits = yield* Semaphore.make(MAX_BACKFILLS)
  const follow = Effect.gen(function* () {
    const refreshed = condition.refreshed.next
    const jobs = yield* readRunning
    condition.awaited = [...jobs.values()].flatMap(({ monitor, to }) => (to === null ? monitor : []))
    for (const [name] of Array.from(fibers)) if (!jobs.has(name)) yield* FiberMap.remove(fibers, name)
    for (const [name, job] of jobs) {
      const run = job.recheck === null ? permits.withPermit(runJob(job)) : runJob(job)
      yield* FiberMap.run(fibers, name, run, { onlyIfMissing: true })
    }
    return { refreshed }
  })
  return yield* backgroundJob("read the network's backfills and rechecks", follow, {
    after: ({ refreshed }) => refreshed,
  })
}).pipe(Effect.scoped)
