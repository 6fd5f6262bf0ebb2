/* Keeps the owners of a collection in data/owners.db, and lets sales.html subscribe to its sales. */
import { mkdirSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { NodeRuntime } from "@effect/platform-node"
import { Console, Effect, Layer, Redacted, Stream } from "effect"
import { Feed } from "blockwatcher"
import { GraphqlServer } from "blockwatcher/server"
import { monitors, sales } from "./monitors.ts"
import { Owners } from "./owners.ts"
import { runtime } from "./runtime.ts"

/** It is public, because sales.html has it too. All that it allows is to read the sales. */
const PAGE_TOKEN = "storefront-public-token"

mkdirSync("data", { recursive: true })
const owners = new Owners(new DatabaseSync("data/owners.db"))

/** If another process has written first, `apply` refuses a batch, and a new Stream continues from that position. */
const follow = Stream.suspend(() =>
  Feed.batches(monitors, { from: "beginning", after: owners.position(), ifChanged: "rebuild" }),
).pipe(
  Stream.runForEachWhile((batch) => Effect.sync(() => owners.apply(batch))),
  Effect.forever,
)

const server = GraphqlServer.layer({
  port: Number(process.env["BLOCKWATCHER_PORT"] ?? 4000),
  authenticate: async (token) =>
    Redacted.value(token) === PAGE_TOKEN ? { name: "storefront", scope: "subscribe", monitors: [sales.id] } : null,
})

const printPage = GraphqlServer.use(({ url }) =>
  Console.log(`Open ${import.meta.resolve("./sales.html")}?port=${new URL(url).port}`),
)

printPage.pipe(Effect.andThen(follow), Effect.provide(Layer.provideMerge(server, runtime)), NodeRuntime.runMain)
