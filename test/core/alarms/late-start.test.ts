import { it } from "@effect/vitest"
import { Context, Deferred, Effect, Layer } from "effect"
import { layerSqlite, Storage } from "../../../core/index.ts"
import { resourcesOf, runOver } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"
import { A, makePlugins, NETWORK, watchOf } from "./stored.ts"

it.live("a watch that is stored before the networks start is inspected once they run, as in a server", () =>
  Effect.gen(function* () {
    const storage = Context.get(yield* Layer.build(layerSqlite({ path: ":memory:" })), Storage)
    const start = yield* Deferred.make<void>()
    // The networks start one after another, so the last does not run yet when the work on watches begins.
    const networks = [...Array.from({ length: 20 }, (_, i) => ({ ...NETWORK, id: `earlier-${i}` })), NETWORK]
    const runtime = yield* runOver(storage, {
      plugins: makePlugins().plugins,
      resources: { networks, watches: [watchOf("w", A)] },
      startAfter: Deferred.await(start),
    })
    yield* Deferred.succeed(start, undefined)
    // This source inspects nothing, so an attempt shows as the address's error.
    yield* waitFor("an inspection is tried", resourcesOf(runtime).watches, ([one]) => one!.addresses[0]!.error !== null)
  }),
)
