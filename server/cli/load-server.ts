import { Effect } from "effect"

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
