// main.ts
import { NodeRuntime } from "@effect/platform-node"
import { Console, Effect, Stream } from "effect"
import { Blockwatcher, Feed, layerSqlite } from "blockwatcher"
import { largeTransfers, resources } from "./resources.ts"

const runtime = Blockwatcher.layer({ storage: layerSqlite({ path: "data/watch.db" }), resources })

Feed.stream(largeTransfers, { from: "now" }).pipe(
  Stream.runForEach(({ type, event }) => Console.log(type, event.args.value, "to", event.args.to)),
  Effect.provide(runtime),
  NodeRuntime.runMain,
)
