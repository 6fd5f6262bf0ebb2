// main.ts
import { NodeRuntime } from "@effect/platform-node"
import { Effect, Stream } from "effect"
import { Blockwatcher, Feed, layerSqlite, type StreamError } from "blockwatcher"
import { apply, balanceOf, reset, savedPosition } from "./ledger.ts"
import { local, transfers } from "./resources.ts"

const follow = (): Effect.Effect<void, StreamError, Feed> =>
  Feed.stream(transfers, { from: "beginning", after: savedPosition() }).pipe(
    Stream.runForEach((item) =>
      Effect.sync(() => {
        apply(item)
        const { to, value } = item.event.args
        console.log(`${item.type}: ${value} to ${to}, who now has ${balanceOf(to)}`)
      }),
    ),
    Effect.catchTag("StalePosition", (error) => {
      if (error.resume === undefined) return Effect.fail(error)
      reset(error.resets, error.resume)
      return follow()
    }),
  )

const runtime = Blockwatcher.layer({
  storage: layerSqlite({ path: "data/watch.db" }),
  resources: { networks: [local], monitors: [transfers] },
})

follow().pipe(Effect.provide(runtime), NodeRuntime.runMain)
