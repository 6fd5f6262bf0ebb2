import { Effect } from "effect"
import type { Resources } from "../../../core/index.ts"
import type { Random } from "../../../server/devnet/simulated/random.ts"
import { untilBackfillsEnd } from "../backfill/backfills.ts"
import { mine } from "../chain-events.ts"
import type { Driver } from "../drive.ts"
import { calm } from "../moods.ts"
import type { Round } from "../schedule.ts"
import { JOURNAL_DEPTH, monitorDefinition, type MonitorSetup, TOKENS } from "../setup.ts"
import { becomesQuiet, comesTrue, quietMs } from "../waits.ts"
import type { Simulation } from "../simulation.ts"
import { DEPOSITS, ROUTE } from "./setup.ts"

type Edit = (resources: Resources["Service"], random: Random) => Effect.Effect<unknown, { readonly message: string }>

const deposits = (changes: Partial<MonitorSetup>, enabled = true) =>
  monitorDefinition({ ...DEPOSITS, sinks: [], ...changes }, enabled)

const MISTAKES: ReadonlyArray<readonly [string, Edit]> = Object.entries<Edit>({
  "forget a token": (resources) => resources.putMonitor(deposits({ tokens: [TOKENS.plain] })),
  "raise the limit": (resources, random) => resources.putMonitor(deposits({ above: random.between(600, 900) })),
  "disable the deposits": (resources) => resources.putMonitor(deposits({}, false)),
  "drop the route": (resources) => Effect.catchTag(resources.deleteRoute(ROUTE.id), "NotFound", () => Effect.void),
  "drop a sink of the route": (resources, random) =>
    resources.putRoute({ ...ROUTE, sinks: random.shuffle(ROUTE.sinks).slice(1) }),
})

export const correctMistakes = Effect.fnUntraced(function* (driver: Driver) {
  yield* driver.change("put the route", ({ resources }) => resources.putRoute(ROUTE))
  yield* driver.change("correct the deposits", ({ resources }) => resources.putMonitor(deposits({})))
})

export const startRepair = (driver: Driver, input: Parameters<Resources["Service"]["backfillMonitor"]>[1]) =>
  driver.change(`backfill ${JSON.stringify(input)}`, ({ resources }) => resources.backfillMonitor(DEPOSITS.id, input))

/** Mines until all that happened so far has left the journal, and waits until that is pruned. */
export const leaveJournal = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
  simulation.moods = calm
  mine(simulation, simulation.repairs!.random, JOURNAL_DEPTH + 5)
  yield* becomesQuiet(simulation, driver.life)
  const prunings = () => simulation.points.counts.get("prune:after") ?? 0
  const before = prunings()
  const isPruned = Effect.sync(() => prunings() > before + 1)
  if (!(yield* comesTrue(isPruned, quietMs(simulation)))) simulation.violation("the journal is not pruned")
})

/** Rewinds beyond the journal. Old matches get a second life, or stay retracted if the monitor is wrong just now. */
export const rewindFar = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
  const { random, prunesMatches, guide } = simulation.repairs!
  yield* leaveJournal(simulation, driver)
  yield* guide.backUp
  // Pruned matches cannot be retracted, and the operator heeds that.
  if (!prunesMatches) yield* driver.rewind(JOURNAL_DEPTH + random.between(10, 80))
})

/** Makes a mistake, or corrects all and starts a repair. Returns the round, which then strikes within the repair. */
export const operate = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver, round: Round) {
  const { random, releaseHeld, guide } = simulation.repairs!
  // A fork may then retract what the backup holds.
  if (round.event._tag === "Chain") yield* guide.backUp
  if (random.chance(0.3)) yield* releaseHeld
  if (simulation.committed < 1 || random.chance(0.6)) {
    const [what, edit] = random.pick(MISTAKES)
    yield* driver.change(what, ({ resources }) => edit(resources, random))
    return round
  }
  simulation.moods = calm
  yield* untilBackfillsEnd(simulation, driver.life)
  yield* correctMistakes(driver)
  const sinks = random.shuffle(ROUTE.sinks).slice(random.between(0, 2))
  yield* startRepair(driver, { from: random.between(0, simulation.committed - 1), sinks })
  return {
    ...round,
    trigger: { point: `commitLate:${random.pick(["before", "after"])}`, passing: random.between(1, 3) },
  }
})
