import { existsSync, readFileSync } from "node:fs"
import * as NodeServices from "@effect/platform-node/NodeServices"
import { ConfigProvider, Effect, Layer } from "effect"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import alertmanager from "../../plugins/sinks/alertmanager/index.ts"
import discord from "../../plugins/sinks/discord/index.ts"
import pagerduty from "../../plugins/sinks/pagerduty/index.ts"
import slack from "../../plugins/sinks/slack/index.ts"
import telegram from "../../plugins/sinks/telegram/index.ts"
import webhook from "../../plugins/sinks/webhook/index.ts"
import { engineLayer, runtimeOptions } from "../../server/cli/runtime/engine.ts"
import { loggingLayer } from "../../server/cli/process/logging.ts"
import { runMain, untilSignal } from "../../server/cli/process/run-main.ts"
import { runServer } from "../../server/cli/commands/serve/run.ts"
import { readEnvironment } from "../../server/environment.ts"
import { lateFinding, makeFailpoints } from "./failpoints.ts"

// `blockwatcher serve` with a failpoint. The file that FAILPOINT names is read at the start, if it exists, and on
// each SIGUSR2. If FINDS_LATE is set, the source finds some events late.

const file = process.env["FAILPOINT"] ?? ""
const failpoints = makeFailpoints()
const read = () => failpoints.set(JSON.parse(readFileSync(file, "utf8")))

process.on("SIGUSR2", read)
if (existsSync(file)) read()

Effect.gen(function* () {
  const environment = yield* readEnvironment()
  const options = runtimeOptions(environment)
  const decorated = {
    ...options,
    storage: failpoints.storage(options.storage),
    // The first plugin with a name wins.
    plugins: [
      process.env["FINDS_LATE"] === undefined ? evmRpc : lateFinding(evmRpc),
      ...[webhook, slack, discord, telegram, pagerduty, alertmanager].map(failpoints.sink),
    ],
  }
  return yield* runServer(environment, engineLayer(environment, decorated))
}).pipe(
  Effect.provide(
    Layer.mergeAll(
      NodeServices.layer,
      loggingLayer,
      ConfigProvider.layer(ConfigProvider.fromEnv({ preserveEmptyStrings: true })),
    ),
  ),
  untilSignal,
  runMain,
)
