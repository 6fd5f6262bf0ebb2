import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { layerSqlite } from "../../../../core/storage/sqlite/layer.ts"
import { Storage } from "../../../../core/storage/storage.ts"
import { makeStepper } from "./stepper.ts"

/** Reads two blocks without their events, and counts how often all series of the network are read afterwards. */
const setUp = Effect.gen(function* () {
  const storage = yield* Storage
  let reads = 0
  const alertSeries: typeof storage.alertSeries = (network) => {
    reads++
    return storage.alertSeries(network)
  }
  const stepper = yield* makeStepper("net", [{ gate: { type: "edge", by: "key" } }]).pipe(
    Effect.provideService(Storage, { ...storage, alertSeries }),
  )
  const readings = ["a", "b"].map((key) => ({ key, value: 1 }))
  for (const [i, reading] of readings.entries()) stepper.chain.add(i + 1, [reading])
  yield* stepper.read(stepper.chain.head, { isSeen: () => false })
  reads = 0
  const alerts = Effect.map(stepper.matches, (all) => all.map(({ alert }) => `${alert!.key} ${alert!.status}`))
  return { ...stepper, storage, readings, alerts, reads: () => reads }
})

const inMemory = Effect.provide(layerSqlite({ path: ":memory:" }))

describe("a late batch", () => {
  it.live("fires alerts without reading all series of its network", () =>
    Effect.gen(function* () {
      const { readings, late, alerts, reads } = yield* setUp
      for (const reading of readings) yield* late(reading)
      assert.deepStrictEqual(yield* alerts, ["a firing", "b firing"])
      assert.strictEqual(reads(), 0)
    }).pipe(inMemory),
  )

  it.live("notices by itself that the series of its monitor has ended", () =>
    Effect.gen(function* () {
      const { readings, late, alerts, storage, putMonitors } = yield* setUp
      yield* late(readings[0]!)
      yield* storage.change({ deleteMonitors: ["net-0"] })
      yield* putMonitors
      yield* late(readings[1]!)
      assert.deepStrictEqual(yield* alerts, ["a firing", "a resolved", "b firing"])
    }).pipe(inMemory),
  )
})
