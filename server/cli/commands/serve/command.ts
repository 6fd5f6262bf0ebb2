import { Effect } from "effect"
import { Command } from "effect/cli"
import { readEnvironment } from "../../../environment.ts"
import { untilSignal } from "../../process/run-main.ts"
import { withHelp } from "../../terminal/help.ts"

/**
 * Loads the engine and the control plane lazily. That takes a second or more, which should not delay --help or errors
 * in the environment.
 */
export const loadServer = Effect.promise(async () => {
  const [{ engineLayer, runtimeOptions }, { runServer }, { checkSeeds }] = await Promise.all([
    import("../../runtime/engine.ts"),
    import("./run.ts"),
    import("../../../seeds.ts"),
  ])
  return { engineLayer, runtimeOptions, runServer, checkSeeds }
})

export const serve = Command.make("serve", {}, () =>
  Effect.gen(function* () {
    const environment = yield* readEnvironment()
    const { engineLayer, runServer } = yield* loadServer
    return yield* runServer(environment, engineLayer(environment))
  }).pipe(untilSignal),
).pipe(
  withHelp({
    summary: "Runs the server.",
    details:
      "It is configured by the BLOCKWATCHER_ variables in the environment or in .env, such as BLOCKWATCHER_SEEDS_DIR, BLOCKWATCHER_PLUGINS_DIR, BLOCKWATCHER_DATABASE_URL and BLOCKWATCHER_PORT.",
  }),
)
