import { Effect, FiberMap } from "effect"
import { Signal } from "../../base/signal.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { makeNetworkDeriver } from "./network-deriver.ts"
import { makeTargets } from "./targets.ts"

const LOOK_EVERY_MS = 1000

/** Derives the monitors of all watches, with a job for each network that has watched addresses. It never ends. */
export const deriveWatches = Effect.gen(function* () {
  const targets = makeTargets((yield* Engine).catalog.watches)
  const jobs = yield* FiberMap.make<string>()

  const follow = Effect.fnUntraced(function* (network: string) {
    const signal = new Signal()
    const turn = yield* makeNetworkDeriver(network, () => targets().get(network) ?? [], signal.notify)
    return yield* backgroundJob("derive the monitors of watches", turn, { after: () => signal.wait(LOOK_EVERY_MS) })
  }, Effect.scoped)

  const followAll = Effect.gen(function* () {
    for (const [network] of jobs) if (!targets().has(network)) yield* FiberMap.remove(jobs, network)
    for (const network of targets().keys()) yield* FiberMap.run(jobs, network, follow(network), { onlyIfMissing: true })
  })
  return yield* backgroundJob("find the networks of watches", followAll, { after: LOOK_EVERY_MS })
}).pipe(Effect.scoped)
