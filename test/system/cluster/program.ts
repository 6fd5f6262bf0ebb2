import * as NodeServices from "@effect/platform-node/NodeServices"
import { Effect, Layer, Schedule, Schema } from "effect"
import { Action, Blockwatcher, Match } from "../../../core/index.ts"
import { runServer } from "../../../server/cli/commands/serve/run.ts"
import { loggingLayer } from "../../../server/cli/process/logging.ts"
import { runMain, untilSignal } from "../../../server/cli/process/run-main.ts"
import { runtimeOptions } from "../../../server/cli/runtime/engine.ts"
import { readEnvironment } from "../../../server/environment.ts"

// `blockwatcher serve` with an action. It runs one at a time, until ACTION_URL answers 2xx.

const call = Action.make({
  name: "call",
  on: Match.of("acted", Schema.Struct({})),
  run: () =>
    Effect.tryPromise(() => fetch(process.env["ACTION_URL"]!)).pipe(
      Effect.repeat({ until: ({ ok }) => ok, schedule: Schedule.spaced(200) }),
      Effect.asVoid,
    ),
})

Effect.gen(function* () {
  const environment = yield* readEnvironment()
  const options = runtimeOptions(environment)
  const settings = { ...options.settings, actionConcurrency: 1 }
  return yield* runServer(environment, (startAfter) =>
    Blockwatcher.layer({ ...options, settings, actions: [call], startAfter }),
  )
}).pipe(Effect.provide(Layer.merge(NodeServices.layer, loggingLayer)), untilSignal, runMain)
