/* The rounds of a seed with `--confirmations`: those of its schedule that concern the chain or the process, and its own. */
import { Effect } from "effect"
import { restore, type RestoreMode } from "../../../core/storage/backup/restore.ts"
import { happen, mine } from "../chain-events.ts"
import type { Driver } from "../drive.ts"
import { calm } from "../moods.ts"
import { type Round, scheduleOf } from "../schedule.ts"
import { monitorDefinition, sinkDefinition } from "../setup.ts"
import { comesTrue, isQuiet, quietMs, unrest, waitAsItFalls, waitWhile } from "../waits.ts"
import type { World } from "../world.ts"
import { ADDED, EDITED, EDITS, EPOCH, lagsOf } from "./setup.ts"

export type Step = (world: World, driver: Driver) => Effect.Effect<void, unknown>

const KINDS: ReadonlySet<string> = new Set(["Chain", "Crash", "Stop", "TakeOver", "Rewind", "Pause", "StaleNode"])

/** How long the runtime may take for what it must do, in real ms. A mutant is expected to time out. */
const patienceMs = (world: World): number => (world.mutant === null ? 120_000 : quietMs(world))

const randomOf = ({ waiting }: World) => waiting!.random

const grow = (world: World, least: number, most: number): void =>
  mine(world, randomOf(world), randomOf(world).between(least, most))

/** Replaces at least `least` blocks, and perhaps all that the sink `finalized` waits for. */
const reorganise = (world: World, least: number): void => {
  const random = randomOf(world)
  const depth = random.between(least, lagsOf(world.seed).finalized - 1)
  happen(world, random, { _tag: "Reorg", depth, longer: random.between(1, 8), same: random.chance(0.3) })
}

const kill = ({ life }: Driver) => Effect.suspend(() => (life.die(), life.bury))

/** Waits until each recipient holds the confirmed chain. It is a violation if one never does. */
export const settle: Step = Effect.fnUntraced(function* (world, driver) {
  const waiting = world.waiting!
  world.moods = calm
  if (!(yield* comesTrue(isQuiet(world, driver.life), patienceMs(world))))
    world.violation(`does not become quiet: ${yield* unrest(world, driver.life)}`)
  const left = () => waiting.differences.length
  yield* waitAsItFalls(
    Effect.sync(() => left() === 0),
    left,
    patienceMs(world),
  )
  for (const difference of waiting.differences) world.violation(difference)
})

const editWait: Step = (world, driver) => {
  const wait = randomOf(world).pick(EDITS)
  const { confirmations: _, ...others } = EDITED.policies
  const definition = sinkDefinition({ ...EDITED, policies: wait === 0 ? others : { ...others, confirmations: wait } })
  const edit = driver.change(`wait for ${wait}`, ({ resources }) => resources.putSink(definition))
  return world.waiting!.editing(EDITED.id, wait, edit)
}

/** Plays a round of the schedule, often after an edit, and with its event in the middle of a release. */
const playRound = (round: Round): Step =>
  Effect.fnUntraced(function* (world, driver) {
    const random = randomOf(world)
    if (random.chance(0.5)) yield* editWait(world, driver)
    const inRelease = { point: `releaseConfirmed:${random.pick(["before", "after"])}`, passing: random.between(1, 8) }
    yield* driver.round({ ...round, trigger: random.chance(0.5) ? inRelease : round.trigger, settles: false })
    if (round.settles) yield* settle(world, driver)
  })

const killInRelease = (side: "before" | "after"): Step =>
  Effect.fnUntraced(function* (world, driver) {
    const { life } = driver
    yield* settle(world, driver)
    world.points.arm({ point: `releaseConfirmed:${side}`, passing: randomOf(world).between(1, 4) }, () => life.die())
    grow(world, 20, 25)
    if (!(yield* waitWhile(() => !life.isOver, patienceMs(world)))) world.violation("the runtime releases nothing")
    world.points.disarm()
    yield* kill(driver)
    if (randomOf(world).chance(0.5)) reorganise(world, 1)
    yield* driver.start
  })

/** A fork that is longer than the journal, while the runtime is idle. */
export const forkDeeply: Step = Effect.fnUntraced(function* (world, driver) {
  grow(world, 10, 20)
  yield* settle(world, driver)
  reorganise(world, 16)
  yield* settle(world, driver)
})

/** Such a fork while the runtime is down, and so much growth that the orphaned blocks seem final by their numbers. */
export const forkWhileDown: Step = Effect.fnUntraced(function* (world, driver) {
  grow(world, 10, 20)
  yield* settle(world, driver)
  yield* kill(driver)
  reorganise(world, 16)
  grow(world, 30, 40)
  yield* driver.start
  yield* settle(world, driver)
})

/** Such a fork during or after a catch-up, whose ranges leave few anchors. */
const forkWhileCatchingUp: Step = Effect.fnUntraced(function* (world, driver) {
  yield* kill(driver)
  grow(world, 80, 120)
  const step = randomOf(world).pick(["mint", "releaseConfirmed"])
  let hasForked = false
  world.points.arm({ point: `${step}:after`, passing: randomOf(world).between(1, 2) }, () => {
    reorganise(world, lagsOf(world.seed).finalized - 20)
    hasForked = true
  })
  yield* driver.start
  if (!(yield* waitWhile(() => !hasForked, patienceMs(world)))) world.violation(`the runtime never reached ${step}`)
  world.points.disarm()
  yield* settle(world, driver)
})

/** Such a fork after a restart, when the runtime has pruned its journal before any node has answered. */
export const forkAfterOutage: Step = Effect.fnUntraced(function* (world, driver) {
  const prunings = () => world.points.counts.get("prune:after") ?? 0
  // No match waits in these blocks, so only the wait itself keeps them in the journal.
  world.chain.mine(lagsOf(world.seed).finalized + EPOCH)
  yield* settle(world, driver)
  yield* kill(driver)
  world.moods = { ...calm, rpc: { failing: 1 } }
  const before = prunings()
  yield* driver.start
  if (!(yield* waitWhile(() => prunings() === before, patienceMs(world)))) world.violation("the runtime never prunes")
  yield* kill(driver)
  world.moods = calm
  happen(world, randomOf(world), { _tag: "Reorg", depth: lagsOf(world.seed).finalized - 1, longer: 1, same: false })
  yield* driver.start
  yield* settle(world, driver)
})

/** Backfills a new monitor for a sink whose live matches wait meanwhile. */
export const backfill: Step = Effect.fnUntraced(function* (world, driver) {
  grow(world, 10, 20)
  yield* settle(world, driver)
  yield* driver.change("add a monitor", ({ resources }) => resources.putMonitor(monitorDefinition(ADDED)))
  yield* driver.change("backfill it", ({ resources }) =>
    resources.backfillMonitor(ADDED.id, { from: 1, sinks: ADDED.sinks }),
  )
  world.waiting!.hasAdded = true
  const jobs = Effect.orDie(driver.life.parts!.resources.backfills)
  const hasEnded = Effect.map(jobs, (all) => all.every(({ state }) => state !== "RUNNING"))
  if (!(yield* comesTrue(hasEnded, patienceMs(world)))) world.violation("the backfill does not end")
  yield* settle(world, driver)
})

/** Takes a backup while matches wait, lets the runtime send them, and restores the backup after a fork has orphaned some. */
export const restoreBackup = (mode: RestoreMode): Step =>
  Effect.fnUntraced(function* (world, driver) {
    const { maintenance, folder } = world.database
    const file = `${folder}/backup-${world.lives.length}`
    const isLost = mode === "new-generation"
    grow(world, 15, 20)
    yield* settle(world, driver)
    if (isLost) world.waiting!.doubtMatches()
    yield* maintenance.backUp(file, { beforeUpgrade: false })
    // Only a reset takes back the matches that a lost database has found. The folder `restore` simulates those.
    if (isLost) world.chain.mine(10)
    else grow(world, 10, 10)
    yield* settle(world, driver)
    yield* driver.life.stop
    yield* restore(maintenance, file, mode)
    world.log(`restored the backup (${mode})`)
    yield* world.rewinding
    if (randomOf(world).chance(0.8)) reorganise(world, 18)
    yield* driver.start
    yield* settle(world, driver)
  })

/** Plays these steps, and then confirms every match. They must include `backfill`, or it is played last. */
export const playSteps = (steps: ReadonlyArray<Step>): Step =>
  Effect.fnUntraced(function* (world, driver) {
    yield* driver.start
    for (const step of steps.includes(backfill) ? steps : [...steps, backfill]) {
      if (world.violations.length > 0) break
      yield* step(world, driver)
    }
    world.chain.mine(lagsOf(world.seed).finalized + EPOCH)
    yield* settle(world, driver)
  })

export const playConfirmations: Step = (world, driver) => {
  const rounds = scheduleOf(world.seed).filter(({ event }) => KINDS.has(event._tag))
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
  return playSteps(randomOf(world).shuffle([...rounds.map(playRound), ...own]))(world, driver)
}
