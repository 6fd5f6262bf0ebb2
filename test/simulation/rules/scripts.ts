import { Effect } from "effect"
import { Random } from "../../../server/devnet/simulated/random.ts"
import { happen, mine } from "../chain-events.ts"
import type { Driver } from "../drive.ts"
import { calm } from "../moods.ts"
import { waitWhile } from "../waits.ts"
import type { Simulation } from "../simulation.ts"
import { edit, EDIT_KINDS, type EditKind } from "./edits.ts"

/** The durable steps that change samples, lists or gates, and what makes a runtime take each. */
const CAUSES: Readonly<Record<string, EditKind | "reorg" | "time">> = {
  change: "deposits",
  putAnswers: "own",
  commitBatch: "vaults",
  commitLate: "since",
  closeListMarks: "deposits",
  lowerListMarks: "since",
  startSeries: "monitor",
  removeKeys: "vaults",
  setListVersion: "vaults",
  invalidate: "reorg",
  retract: "reorg",
  rewind: "reorg",
  prune: "time",
}

const ATTEMPTS = 40

/** In real ms: for reading new blocks, for the steps that follow that, and for a periodic step. */
const PATIENCE_MS = { read: 10_000, follow: 30, time: 1_000 }

/** The points at which a seed kills its runtime: before or after each step. The next seed has the other sides. */
export const killPoints = (seed: number): ReadonlyArray<string> =>
  new Random(seed, "kills").shuffle(
    Object.keys(CAUSES).map((step, i) => `${step}:${(seed + i) % 2 === 0 ? "before" : "after"}`),
  )

/** Leads the runtime to a point, kills it there, and starts another. It is a violation if the point is not reached. */
export const killAt = Effect.fnUntraced(function* (
  simulation: Simulation,
  driver: Driver,
  random: Random,
  point: string,
) {
  const { life } = driver
  const cause = CAUSES[point.split(":")[0]!]!
  const reorganise = () =>
    happen(simulation, random, { _tag: "Reorg", depth: random.between(4, 15), longer: 1, same: false })
  simulation.log(`round: kill at ${point}`)
  simulation.moods = calm
  simulation.points.arm({ point, passing: 1 }, () => life.die())
  for (let attempt = 0; attempt < ATTEMPTS && !life.isOver; attempt++) {
    mine(simulation, random, random.between(1, 4))
    if (cause !== "time") yield* edit(simulation, driver, random, cause === "reorg" ? random.pick(EDIT_KINDS) : cause)
    if (cause === "reorg") reorganise()
    yield* waitWhile(() => !life.isOver && simulation.committed < simulation.confirmed.number, PATIENCE_MS.read)
    yield* waitWhile(() => !life.isOver, cause === "time" ? PATIENCE_MS.time : PATIENCE_MS.follow)
  }
  simulation.points.disarm()
  if (!life.isOver) return simulation.violation(`the runtime never reached ${point}`)
  yield* life.bury
  if (random.chance(0.4)) reorganise()
  if (simulation.rules!.readsRanges && random.chance(0.25)) mine(simulation, random, random.between(70, 130))
  yield* driver.start
})

/** A short script that replaces a seed's rounds. */
export const killsOnly = (points: ReadonlyArray<string>) =>
  Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
    const random = new Random(simulation.seed, "script")
    yield* driver.start
    for (const point of points) {
      mine(simulation, random, 10)
      yield* waitWhile(() => simulation.committed < simulation.confirmed.number, PATIENCE_MS.read)
      yield* killAt(simulation, driver, random, point)
    }
    mine(simulation, random, 10)
  })

/** A script without kills, which would discard the blocks that were read ahead of a change. */
export const editsOnly = (kind: EditKind, count: number) =>
  Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
    const random = new Random(simulation.seed, "script")
    yield* driver.start
    for (let i = 0; i < count; i++) {
      mine(simulation, random, 3)
      yield* waitWhile(() => simulation.committed < simulation.confirmed.number, PATIENCE_MS.read)
      yield* edit(simulation, driver, random, kind)
    }
    mine(simulation, random, 10)
  })
