import { describe, it } from "@effect/vitest"
import { Effect, Layer, References } from "effect"
import { layer as layerPostgres } from "../../../../core/storage/postgres/service.ts"
import { layerSqlite } from "../../../../core/storage/sqlite/layer.ts"
import { isLong } from "../../../support/seed.ts"
import { newDatabase } from "../../../support/shared-postgres.ts"
import { playDeferrals } from "./deferrals.ts"
import { IN_MINUTES, IN_SECONDS, playHistory } from "./histories.ts"

/** `runs` counts each gate of a history. A lineup plays its `share` of them. */
const DATABASES = [
  { name: "SQLite", runs: isLong ? 10_000 : 300, storage: layerSqlite({ path: ":memory:" }) },
  { name: "PostgreSQL", runs: isLong ? 1_200 : 36, storage: Layer.unwrap(Effect.map(newDatabase, layerPostgres)) },
]

for (const { name, runs, storage } of DATABASES) {
  describe(`gates on ${name}`, { tags: [name] }, () => {
    it.live.each([
      { kinds: "alerts and sums", lineup: IN_SECONDS, share: 1 },
      {
        kinds: "reminders, distinct values, functions and other spellings",
        lineup: IN_MINUTES,
        share: isLong ? 0.06 : 0.3,
      },
    ])(
      "$kinds equal a naive fold in random histories of batches, kills, late events, reorgs and pruning",
      ({ lineup, share }) =>
        Effect.gen(function* () {
          for (let history = 0; history * lineup.gates.length < runs * share; history++)
            yield* playHistory(history, lineup)
        }).pipe(Effect.provide(storage), Effect.provideService(References.MinimumLogLevel, "None")),
      isLong ? 1_800_000 : 600_000,
    )

    it.live(
      "the gates of deferred events equal a naive fold, and fire and remind in the same blocks as on time",
      () =>
        Effect.gen(function* () {
          for (let history = 0; history < runs / (isLong ? 100 : 15); history++) yield* playDeferrals(history)
        }).pipe(Effect.provide(storage), Effect.provideService(References.MinimumLogLevel, "None")),
      600_000,
    )
  })
}
