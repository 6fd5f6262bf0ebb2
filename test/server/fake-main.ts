import * as NodeServices from "@effect/platform-node/NodeServices"
import { ConfigProvider, Effect, Layer } from "effect"
import { runServer } from "../../server/cli/commands/serve/run.ts"
import { loggingLayer } from "../../server/cli/process/logging.ts"
import { runMain, untilSignal } from "../../server/cli/process/run-main.ts"
import { readEnvironment } from "../../server/environment.ts"
import { FakeEngine } from "./fake-engine.ts"

// The serve command over an engine in memory, whose drain takes as long as the first argument says, in ms.
const drain = Layer.effectDiscard(Effect.addFinalizer(() => Effect.sleep(Number(process.argv[2] ?? 0))))

readEnvironment().pipe(
  Effect.flatMap((environment) => runServer(environment, () => Layer.merge(new FakeEngine().layer, drain))),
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
