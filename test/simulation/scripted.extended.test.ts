import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect } from "effect"
import { endOf } from "../../core/index.ts"
import { Random } from "../../server/devnet/simulated/random.ts"
import { mine } from "./chain-events.ts"
import type { Driver } from "./drive.ts"
import { keyOfLetter, listLetters } from "./letters.ts"
import { runSeed } from "./run-seed.ts"
import { NETWORK } from "./setup.ts"
import { startLife } from "./start-life.ts"
import { isQuiet, comesTrue } from "./waits.ts"
import type { Simulation } from "./simulation.ts"

/** A simulation of one node. */
const SEED = 8

const until = (condition: Effect.Effect<boolean>) =>
  Effect.map(comesTrue(condition, 30_000), (held) => assert.isTrue(held))

describe("the simulation finds no violation", () => {
  it("when a runtime is frozen right after its claim, and thawed after another took over", async () => {
    const script = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
      const frozen = simulation.points.arm({ point: "claim:after", passing: 1 }, (life) => life.freeze())
      yield* Effect.forkChild(startLife(simulation))
      const old = yield* Deferred.await(frozen)
      yield* driver.start
      yield* until(isQuiet(simulation, driver.life))
      old.thaw()
      const networks = Effect.suspend(() => old.parts?.resources.networks ?? Effect.succeed([]))
      yield* until(Effect.map(Effect.orDie(networks), ([network]) => network?.state === "STANDBY"))
      yield* old.stop
      mine(simulation, new Random(SEED, "script"), 10)
    })
    assert.deepStrictEqual(await runSeed(SEED, { script }), [])
  })

  it("when a retraction stays dead because its match is canonical again, and that match's letter is discarded", async () => {
    const script = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
      yield* driver.start
      const { resources, letters } = driver.life.parts!
      const quiet = until(isQuiet(simulation, driver.life))
      const block = simulation.chain.head.number
      yield* quiet
      simulation.receivers.get("plain")!.missedRetraction = true
      yield* resources.pauseSink("plain")
      mine(simulation, new Random(SEED, "script"), 10)
      yield* quiet
      simulation.takenBack.rewindBegins(block)
      yield* resources.rewindNetwork(NETWORK, endOf(block))
      const dead = Effect.map(Effect.orDie(listLetters(simulation, driver.life)), (all) =>
        all.filter(({ sink }) => sink === "plain"),
      )
      yield* until(Effect.map(dead, (all) => all.some(({ kind }) => kind === "retracted")))
      yield* quiet
      for (const letter of (yield* dead).filter(({ kind }) => kind === "match")) {
        simulation.discarded.add(`plain ${keyOfLetter(letter)}`)
        yield* letters.discard(letter.id)
      }
    })
    assert.deepStrictEqual(await runSeed(SEED, { script }), [])
  })
})
