// server.ts
import { NodeRuntime } from "@effect/platform-node"
import { Config, Effect, Layer } from "effect"
import { Blockwatcher, layerPostgres } from "blockwatcher"
import { GraphqlServer } from "blockwatcher/server"
import { resources } from "./resources.ts"

const main = Effect.gen(function* () {
  const url = yield* Config.Redacted("DATABASE_URL")
  const token = yield* Config.Redacted("BLOCKWATCHER_API_TOKEN")

  const runtime = Blockwatcher.layer({ storage: layerPostgres({ url }), resources })
  const server = GraphqlServer.layer({ port: 4000, token })
  return yield* Layer.launch(Layer.provide(server, runtime))
})

NodeRuntime.runMain(main)
