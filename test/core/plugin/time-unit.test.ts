import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { faults } from "../../../core/index.ts"
import { waitForCheckpoint } from "../../support/network.ts"
import { startRuntime } from "../../support/runtime.ts"
import { definitions, transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"

it.live.each([
  { time: 1.8e9, units: ["seconds"] },
  { time: 1.8e15, units: ["microseconds"] },
  { time: 1.8e18, units: ["nanoseconds"] },
  { time: 1.8e12, units: [] },
  { time: 0, units: [] },
  { time: null, units: [] },
])("a network whose source gives the time $time goes on, and warns of $units", ({ time, units }) =>
  Effect.gen(function* () {
    const feed = new ScriptedFeed()
    feed.append([{ ...transfer(1), time }], [])
    const resources = definitions([{ id: "mine", deliver: () => Effect.void }])
    const runtime = yield* startRuntime({ plugins: [scriptedSource(feed)], resources })
    yield* waitForCheckpoint(runtime, "test", 2)
    const warnings = (yield* Effect.provide(faults, runtime)).filter(({ cause }) => cause === "network_warning")
    assert.deepStrictEqual(
      warnings.map(({ text }) => /looks like (\w+).*milliseconds/.exec(text)?.[1]),
      units,
    )
  }),
)
