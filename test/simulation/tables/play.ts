/*
 * A program keeps a table from `Feed.batches` on two networks, and in some seeds also a set of matches from `Feed.stream`.
 * Meanwhile the chains fork, nodes go down, processes are killed, releases overlap and are rolled back, readers stall, and an
 * operator edits, rewinds, backfills and restores (steps.ts).
 *
 * After each batch, the table must equal some fork up to its last row, and no insert may meet a double. After a live batch
 * on quiet chains, and in the end, it must equal the chains. Releases must not write in turn (books.ts), and no sink may get
 * history (service.ts).
 *
 * It plays on SQLite in the deterministic world, and on a PostgreSQL cluster in real time.
 */
import { Effect, Scope } from "effect"
import { Random } from "../../../server/devnet/simulated/random.ts"
import type { Postgres } from "../../support/postgres.ts"
import { temporaryDatabase } from "../database.ts"
import { Books } from "./books.ts"
import { startChain } from "./chain.ts"
import { Oracle } from "./oracle.ts"
import { drawHabits } from "./releases.ts"
import type { Scene } from "./scene.ts"
import { Service } from "./service.ts"
import { makeSteps, type Stage } from "./steps.ts"

const LIGHT_STEPS = 7

/** One of so many seeds ends with thousands of matches, which cost more than all its other steps. */
const CROWDED_EVERY = 40

const play = async (seed: number, stage: Stage, hasFailed: () => boolean) => {
  const { scene, service } = stage
  const random = scene.randomFor("order")
  const { light, heavy, start, pause, check, crowdedStall } = makeSteps(stage)
  // Any thirteen seeds in a row play each of the heavy steps.
  const heavySteps = Object.entries(heavy)
  const drawn = random.shuffle([
    heavySteps[seed % heavySteps.length]!,
    random.pick(heavySteps),
    ...Array.from({ length: LIGHT_STEPS }, () => random.pick(Object.entries(light))),
  ])
  const ending = seed % CROWDED_EVERY === 0 ? { crowdedStall, check } : { check }
  const steps = [...Object.entries({ start, check }), ...drawn, ...Object.entries(ending)]
  try {
    for (const [name, step] of steps) {
      if (hasFailed()) return
      scene.log(`step: ${name}`)
      await step()
      await pause()
    }
  } finally {
    await service.end("kill")
  }
}

/** Plays a seed, and returns its violations. Without PostgreSQL, call it within `inWorld`. */
export const playTables = (
  seed: number,
  trace: (line: string) => void,
  reached: Set<string>,
  postgres: Postgres | undefined,
): Promise<ReadonlyArray<string>> =>
  Effect.gen(function* () {
    const violations: Array<string> = []
    const began = performance.now()
    const log = (text: string) => trace(`${(performance.now() - began).toFixed(2).padStart(9)} ${text}`)
    const scene: Scene = {
      isCluster: postgres !== undefined,
      pollMs: postgres === undefined ? 1000 : 150,
      randomFor: (stream) => new Random(seed, stream),
      log,
      reach: (name) => {
        log(`* ${name}`)
        reached.add(name)
      },
      report: (violation) => {
        log(`VIOLATION ${violation}`)
        violations.push(violation)
      },
    }
    const habits = drawHabits(scene.randomFor("habits"))
    log(JSON.stringify(habits))
    const oracle = new Oracle([yield* startChain(scene, "eth", 1), yield* startChain(scene, "base", 8453)])
    const setup = { scene, habits, oracle, books: new Books(scene, oracle) }
    const database = Scope.provide(temporaryDatabase(postgres), yield* Effect.scope)
    const stage = {
      ...setup,
      service: new Service(setup, yield* database),
      newDatabase: () => Effect.runPromise(database),
    }
    yield* Effect.promise(() => play(seed, stage, () => violations.length > 0))
    return violations
  }).pipe(Effect.scoped, Effect.runPromise)
