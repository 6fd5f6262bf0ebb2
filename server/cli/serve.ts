import { Console, Effect } from "effect"
import { Command } from "effect/cli"
import { type EnvironmentDefaults, readEnvironment } from "../environment.ts"
import { untilSignal } from "./run-main.ts"

/**
 * Loads the engine and the control plane lazily. That takes a second or more, which should not delay --help or errors
 * in the environment.
 */
export const loadServer = Effect.promise(async () => {
  const [{ engineLayer }, { runServer }, { checkSeeds }] = await Promise.all([
    import("./engine.ts"),
    import("./run-server.ts"),
    import("../seeds.ts"),
  ])
  return { engineLayer, runServer, checkSeeds }
})

export const serve = Command.make("serve", {}, () =>
  Effect.gen(function* () {
    const environment = yield* readEnvironment()
    const { engineLayer, runServer } = yield* loadServer
    return yield* runServer(environment, engineLayer(environment))
  }).pipe(untilSignal),
).pipe(Command.withDescription("Runs the server, configured by the BLOCKWATCHER_ variables."))

const defaults: EnvironmentDefaults = { database: { kind: "memory" }, seedsDir: null }

export const check = Command.make(
  "check",
  {},
  Effect.fnUntraced(function* () {
    const environment = yield* readEnvironment(defaults)
    if (environment.seedsDir === null) return yield* Console.log("The environment is fine; no seeds directory is set.")
    const { seedsDir } = environment
    const { engineLayer, checkSeeds } = yield* loadServer
    // Uses an empty in-memory database and never starts its networks, so the real database is not touched.
    const engine = engineLayer({ ...environment, database: { kind: "memory" }, cluster: undefined })(Effect.never)
    const files = yield* checkSeeds(seedsDir).pipe(Effect.provide(engine))
    return yield* Console.log(`The environment is fine, and so are ${files.length} seed files in ${seedsDir}.`)
  }),
).pipe(
  Command.withDescription(
    "Validates the BLOCKWATCHER_ and OTEL_ variables, the tokens file and the seed files without starting anything.",
  ),
)
