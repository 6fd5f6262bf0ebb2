import { Effect, FiberMap, Semaphore } from "effect"
import { repeatForever } from "../../base/repeat-forever.ts"
import { OwnedNetwork } from "../../ownership/owned-network.ts"
import { SupervisedNetwork } from "../supervised-network.ts"
import { runJob } from "./job.ts"

/** The most backfills of a network that read at once. Each has a source and a scratch database. */
const MAX_RUNNING = 4

/**
 * Runs the stored backfills of a network for as long as this process owns it. They outlast the network's pipelines, so
 * that a reorganisation at the head does not make a gate count from the beginning.
 */
export const runBackfills = Effect.gen(function* () {
  const { network, storage } = yield* OwnedNetwork
  const { condition } = yield* SupervisedNetwork
  const fibers = yield* FiberMap.make<string>()
  const turns = yield* Semaphore.make(MAX_RUNNING)
  const follow = Effect.gen(function* () {
    const refreshed = condition.refreshed.next
    const jobs = (yield* storage.backfills([network])).filter(({ state }) => state === "running")
    const runs = new Map(jobs.map((job) => [`${job.monitor} ${job.run}`, job]))
    for (const [name] of Array.from(fibers)) if (!runs.has(name)) yield* FiberMap.remove(fibers, name)
    for (const [name, job] of runs) {
      yield* FiberMap.run(fibers, name, turns.withPermit(runJob(job)), { onlyIfMissing: true })
    }
    yield* refreshed
  })
  return yield* repeatForever("read the network's backfills")(follow)
}).pipe(Effect.scoped)
