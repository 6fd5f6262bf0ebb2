import { readFileSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { waitFor } from "../support/wait.ts"
import { type generateAll, startChains } from "./presets.ts"
import { isSince, recorded, RELEASES } from "./releases.ts"

for (const release of RELEASES.filter((one) => isSince(one, "c8cbbf5")))
  it.live(`the monitors that the presets of ${release} generated still run`, () =>
    Effect.gen(function* () {
      const monitors: Effect.Success<ReturnType<typeof generateAll>> = JSON.parse(
        readFileSync(recorded(release, "presets.json"), "utf8"),
      )
      const { resources, mine } = yield* startChains(release)
      // Other values of a preset can give the same id.
      for (const [i, monitor] of monitors.entries())
        yield* resources.putMonitor({ ...monitor, id: `${monitor.id}-${i}`, sinks: [] })
      const waiting = Effect.map(resources.monitors, (all) => all.filter(({ effectiveFrom }) => effectiveFrom === null))
      yield* waitFor("all are in effect", Effect.andThen(mine, waiting), ({ length }) => length === 0)
      const views = yield* resources.monitors
      assert.lengthOf(views, monitors.length)
      // These take every rise of a balance for a deposit.
      const outdated = views.filter(({ id }) => release === "c8cbbf5" && /^solana-.*-deposits/.test(id))
      assert.deepStrictEqual(
        views.flatMap(({ id, error, warning }) => ((error ?? warning) === null ? [] : [{ id, error }])),
        outdated.map(({ id }) => ({ id, error: null })),
      )
      for (const { warning } of outdated) assert.include(warning, "`received > 0`")
    }),
  )
