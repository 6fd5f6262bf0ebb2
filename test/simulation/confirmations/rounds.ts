/* The rounds of a seed with `--confirmations`: those of its schedule that concern the chain or the process, and its own. */
import { Effect } from "effect"
import { restore, type RestoreMode } from "../../../core/storage/backup/restore.ts"
import { happen, mine } from "../chain-events.ts"
import type { Driver } from "../drive.ts"
import { calm } from "../moods.ts"
import { type Round, scheduleOf } from "../schedule.ts"
import { monitorDefinition, sinkDefinition } from "../setup.ts"
import { comesTrue, isQuiet, quietMs, unrest, waitAsItFalls, waitWhile } from "../waits.ts"
import type { Simulation } from "../simulation.ts"
import { ADDED, EDITED, EDITS, EPOCH, lagsOf } from "./setup.ts"

export type Step = (simulation: Simulation, driver: Driver) => Effect.Effect<void, unknown>

const KINDS: ReadonlySet<string> = new Set(["Chain", "Crash", "Stop", "TakeOver", "Rewind", "Pause", "StaleNode"])

/** How long the runtime may take for what it must do, in real ms. A mutant is expected to time out. */
const patienceMs = (simulation: Simulation): number => (simulation.mutant === null ? 120_000 : quietMs(simulation))

const randomOf = ({ waiting }: Simulation) => waiting!.random

const grow = (simulation: Simulation, least: number, most: number): void =>
  mine(simulation, randomOf(simulation), randomOf(simulation).between(least, most))

/** Replaces at least `least` blocks, and perhaps all that the sink `finalized` waits for. */
const reorganise = (simulation: Simulation, least: number): void => {
  const random = randomOf(simulation)
  const depth = random.between(least, lagsOf(simulation.seed).finalized - 1)
  happen(simulation, random, { _tag: "Reorg", depth, longer: random.between(1, 8), same: random.chance(0.3) })
}

const kill = ({ life }: Driver) => Effect.suspend(() => (life.die(), life.bury))

/** Waits until each recipient holds the confirmed chain. It is a violation if one never does. */
export const settle: Step = Effect.fnUntraced(function* (simulation, driver) {
  const waiting = simulation.waiting!
  simulation.moods = calm
  if (!(yield* comesTrue(isQuiet(simulation, driver.life), patienceMs(simulation))))
    simulation.violation(`does not become quiet: ${yield* unrest(simulation, driver.life)}`)
  const left = () => waiting.differences.length
  yield* waitAsItFalls(
    Effect.sync(() => left() === 0),
    left,
    patienceMs(simulation),
  )
  for (const difference of waiting.differences) simulation.violation(difference)
})

const editWait: Step = (simulation, driver) => {
  const wait = randomOf(simulation).pick(EDITS)
  const { confirmations: _, ...others } = EDITED.policies
  const definition = sinkDefinition({ ...EDITED, policies: wait === 0 ? others : { ...others, confirmations: wait } })
  const edit = driver.change(`wait for ${wait}`, ({ resources }) => resources.putSink(definition))
  return simulation.waiting!.editing(EDITED.id, wait, edit)
}

/** Plays a round of the schedule, often after an edit, and with its event in the middle of a release. */
const playRound = (round: Round): Step =>
  Effect.fnUntraced(function* (simulation, driver) {
    const random = randomOf(simulation)
    if (random.chance(0.5)) yield* editWait(simulation, driver)
    const inRelease = { point: `releaseConfirmed:${random.pick(["before", "after"])}`, passing: random.between(1, 8) }
    yield* driver.round({ ...round, trigger: random.chance(0.5) ? inRelease : round.trigger, settles: false })
    if (round.settles) yield* settle(simulation, driver)
  })

const killInRelease = (side: "before" | "after"): Step =>
  Effect.fnUntraced(function* (simulation, driver) {
    const { life } = driver
    yield* settle(simulation, driver)
    simulation.points.arm({ point: `releaseConfirmed:${side}`, passing: randomOf(simulation).between(1, 4) }, () =>
      life.die(),
    )
    grow(simulation, 20, 25)
    if (!(yield* waitWhile(() => !life.isOver, patienceMs(simulation))))
      simulation.violation("the runtime releases nothing")
    simulation.points.disarm()
    yield* kill(driver)
    if (randomOf(simulation).chance(0.5)) reorganise(simulation, 1)
    yield* driver.start
  })

/** A fork that is longer than the journal, while the runtime is idle. */
export const forkDeeply: Step = Effect.fnUntraced(function* (simulation, driver) {
  grow(simulation, 10, 20)
  yield* settle(simulation, driver)
  reorganise(simulation, 16)
  yield* settle(simulation, driver)
})

/** Such a fork while the runtime is down, and so much growth that the orphaned blocks seem final by their numbers. */
export const forkWhileDown: Step = Effect.fnUntraced(function* (simulation, driver) {
  grow(simulation, 10, 20)
  yield* settle(simulation, driver)
  yield* kill(driver)
  reorganise(simulation, 16)
  grow(simulation, 30, 40)
  yield* driver.start
  yield* settle(simulation, driver)
})

/** Such a fork during or after a catch-up, whose ranges leave few anchors. */
const forkWhileCatchingUp: Step = Effect.fnUntraced(function* (simulation, driver) {
  yield* kill(driver)
  grow(simulation, 80, 120)
  const step = randomOf(simulation).pick(["commitBatch", "releaseConfirmed"])
  let hasForked = false
  simulation.points.arm({ point: `${step}:after`, passing: randomOf(simulation).between(1, 2) }, () => {
    reorganise(simulation, lagsOf(simulation.seed).finalized - 20)
    hasForked = true
  })
  yield* driver.start
  if (!(yield* waitWhile(() => !hasForked, patienceMs(simulation))))
    simulation.violation(`the runtime never reached ${step}`)
  simulation.points.disarm()
  yield* settle(simulation, driver)
})

/** Such a fork after a restart, when the runtime has pruned its journal before any node has answered. */
export const forkAfterOutage: Step = Effect.fnUntraced(function* (simulation, driver) {
  const prunings = () => simulation.points.counts.get("prune:after") ?? 0
  // No match waits in these blocks, so only the wait itself keeps them in the journal.
  simulation.chain.mine(lagsOf(simulation.seed).finalized + EPOCH)
  yield* settle(simulation, driver)
  yield* kill(driver)
  simulation.moods = { ...calm, rpc: { failing: 1 } }
  const before = prunings()
  yield* driver.start
  if (!(yield* waitWhile(() => prunings() === before, patienceMs(simulation))))
    simulation.violation("the runtime never prunes")
  yield* kill(driver)
  simulation.moods = calm
  happen(simulation, randomOf(simulation), {
    _tag: "Reorg",
    depth: lagsOf(simulation.seed).finalized - 1,
    longer: 1,
    same: false,
  })
  yield* driver.start
  yield* settle(simulation, driver)
})

/** Backfills a new monitor for a sink whose live matches wait meanwhile. */
export const backfill: Step = Effect.fnUntraced(function* (simulation, driver) {
  grow(simulation, 10, 20)
  yield* settle(simulation, driver)
  yield* driver.change("add a monitor", ({ resources }) => resources.putMonitor(monitorDefinition(ADDED)))
  yield* driver.change("backfill it", ({ resources }) =>
    resources.backfillMonitor(ADDED.id, { from: 1, sinks: ADDED.sinks }),
  )
  simulation.waiting!.hasAdded = true
  const jobs = Effect.orDie(driver.life.parts!.resources.backfills)
  const hasEnded = Effect.map(jobs, (all) => all.every(({ state }) => state !== "RUNNING"))
  if (!(yield* comesTrue(hasEnded, patienceMs(simulation)))) simulation.violation("the backfill does not end")
  yield* settle(simulation, driver)
})

/** Takes a backup while matches wait, lets the runtime send them, and restores the backup after a fork has orphaned some. */
export const restoreBackup = (mode: RestoreMode): Step =>
  Effect.fnUntraced(function* (simulation, driver) {
    const { maintenance, folder } = simulation.database
    const file = `${folder}/backup-${simulation.lives.length}`
    const isLost = mode === "new-generation"
    grow(simulation, 15, 20)
    yield* settle(simulation, driver)
    if (isLost) simulation.waiting!.doubtMatches()
    yield* maintenance.backUp(file, { beforeUpgrade: false })
    // Only a reset takes back the matches that a lost database has found. The folder `restore` simulates those.
    if (isLost) simulation.chain.mine(10)
    else grow(simulation, 10, 10)
    yield* settle(simulation, driver)
    yield* driver.life.stop
    yield* restore(maintenance, file, mode)
    simulation.log(`restored the backup (${mode})`)
    yield* simulation.rewinding
    if (randomOf(simulation).chance(0.8)) reorganise(simulation, 18)
    yield* driver.start
    yield* settle(simulation, driver)
  })

/** Plays these steps, and then confirms every match. They must include `backfill`, or it is played last. */
export const playSteps = (steps: ReadonlyArray<Step>): Step =>
  Effect.fnUntraced(function* (simulation, driver) {
    yield* driver.start
    for (const step of steps.includes(backfill) ? steps : [...steps, backfill]) {
      if (simulation.violations.length > 0) break
      yield* step(simulation, driver)
    }
    simulation.chain.mine(lagsOf(simulation.seed).finalized + EPOCH)
    yield* settle(simulation, driver)
  })

export const playConfirmations: Step = (simulation, driver) => {
  const rounds = scheduleOf(simulation.seed).filter(({ event }) => KINDS.has(event._tag))
  const own = [
    killInRelease("before"),
    killInRelease("after"),
    forkDeeply,
    forkWhileDown,
    forkWhileCatchingUp,
    forkAfterOutage,
    backfill,
    restoreBackup("auto"),
    restoreBackup("new-generation"),
  ]
  return playSteps(randomOf(simulation).shuffle([...rounds.map(playRound), ...own]))(simulation, driver)
}
