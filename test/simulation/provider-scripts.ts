// Scripts for mutants that random faults of nodes catch only by luck, which every new kind of fault changes.
import { Effect } from "effect"
import { omitsLogs } from "../../server/devnet/simulated/faults/logs.ts"
import { drops } from "../../server/devnet/simulated/faults/transport.ts"
import { transfer } from "../../server/devnet/simulated/transfer.ts"
import { created } from "../support/factory.ts"
import type { Driver } from "./drive.ts"
import { calm } from "./moods.ts"
import { FIRST_CHILD } from "./setup.ts"
import type { Simulation } from "./simulation.ts"

/** Mines a few blocks, and waits until the runtime has finished with them. */
const catchUp = (driver: Driver) =>
  driver.round({
    bursts: [3],
    moods: calm,
    trigger: { point: "commitBatch:after", passing: 1 },
    event: { _tag: "Chain", events: [] },
    settles: true,
  })

/** Every node leaves out some logs of the past, which only the audit can find. */
export const omittedPast = Effect.fnUntraced(function* ({ providers, seed }: Simulation, driver: Driver) {
  providers!.heal()
  const repairs = providers!.nodes.map((node) => providers!.misbehave(node, omitsLogs(seed)))
  yield* driver.start
  yield* catchUp(driver)
  for (const repair of repairs) repair()
})

export const firstNodeDown = Effect.fnUntraced(function* ({ providers }: Simulation, driver: Driver) {
  providers!.heal()
  yield* driver.start
  yield* catchUp(driver)
  const repair = providers!.misbehave(providers!.nodes[0]!, drops())
  yield* catchUp(driver)
  repair()
})

/** A reorg removes the creation of a contract, whose address logs after a restart. */
export const orphanedCreation = Effect.fnUntraced(function* ({ providers, chain }: Simulation, driver: Driver) {
  const child = FIRST_CHILD + 1000
  providers!.heal()
  yield* driver.start
  const { number } = chain.head
  chain.mine(1, [created(child)])
  yield* catchUp(driver)
  const depth = chain.head.number - number
  chain.reorg(depth, { length: depth + 1, logs: () => [] })
  yield* catchUp(driver)
  yield* driver.life.stop
  yield* driver.start
  chain.mine(1, [transfer(child, 1, 2, 1000)])
  yield* catchUp(driver)
})
