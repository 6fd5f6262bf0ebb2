/* Keeps the owners of a collection in data/owners.db, and lets sales.html subscribe to its sales. */
import { mkdirSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { NodeRuntime } from "@effect/platform-node"
import { Effect, Layer, Redacted, Stream } from "effect"
import { Feed, type StreamError } from "blockwatcher"
import { GraphqlServer } from "blockwatcher/server"
import { monitors, sales } from "./monitors.ts"
import { Owners } from "./owners.ts"
import { runtime } from "./runtime.ts"

/** It is public, because sales.html has it too. All that it allows is to read the sales. */
const PAGE_TOKEN = "storefront-public-token"

mkdirSync("data", { recursive: true })
const owners = new Owners(new DatabaseSync("data/owners.db"))

const follow = (): Effect.Effect<void, StreamError, Feed> =>
  Feed.stream(monitors, { from: "beginning", after: owners.position() }).pipe(
    Stream.runForEach((item) => Effect.sync(() => owners.apply(item))),
    Effect.catchTag("StalePosition", (error) => {
      const { resets = [], resume } = error
      // Without `resume`, items are missing. The owners would be wrong, so the program stops.
      if (resume === undefined) return Effect.fail(error)
      // blockwatcher's database was restored from a backup, and reads the blocks since then again.
      owners.reset(resets, resume)
      return follow()
    }),
  )

const server = GraphqlServer.layer({
  port: Number(process.env["PORT"] ?? 4000),
  authenticate: async (token) =>
    Redacted.value(token) === PAGE_TOKEN ? { name: "storefront", scope: "subscribe", monitors: [sales.id] } : null,
})

follow().pipe(Effect.provide(Layer.provideMerge(server, runtime)), NodeRuntime.runMain)
