import { assert, it } from "@effect/vitest"
import { Clock, Context, Effect, Layer } from "effect"
import { faults, layerSqlite, Storage } from "../../../../core/index.ts"
import { resourcesOf, runOver } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"
import { lease } from "../../storage/builders.ts"
import { A, B, derive, makePlugins, NETWORK, watchOf } from "./stored.ts"

it.live("an address is a critical fault while the owner of its network derives nothing for it", () =>
  Effect.gen(function* () {
    let skippedMs = 0
    const real = yield* Clock.Clock
    const now = () => real.currentTimeMillisUnsafe() + skippedMs
    const clock = Object.assign(Object.create(real), {
      currentTimeMillisUnsafe: now,
      currentTimeMillis: Effect.sync(now),
    })
    const storage = Context.get(yield* Layer.build(layerSqlite({ path: ":memory:" })), Storage)
    yield* storage.claim(NETWORK.id, lease("an older server", { ms: 1e12 }))
    const starting = runOver(storage, { plugins: makePlugins().plugins, resources: { networks: [NETWORK] } })
    const runtime = yield* Effect.provideService(starting, Clock.Clock, clock)
    const resources = resourcesOf(runtime)
    const ofWatch = Effect.map(Effect.provideContext(faults, runtime), (all) =>
      all.filter(({ kind }) => kind === "watch"),
    )

    yield* resources.putWatch(watchOf("w", A, B))
    yield* derive({ storage, resources }, ["w", A], ["a"])
    assert.isEmpty(yield* ofWatch)
    const later = Effect.andThen(
      Effect.sync(() => (skippedMs += 600_000)),
      ofWatch,
    )
    const [fault] = yield* waitFor("there is a fault", later, ({ length }) => length > 0)
    assert.include(fault, { severity: "critical", resource: "w" })
    assert.match(fault!.text, new RegExp(`^${B} on test is not judged yet: .*older release`))

    yield* derive({ storage, resources }, ["w", B], ["b"])
    assert.isEmpty(yield* ofWatch)
  }),
)
