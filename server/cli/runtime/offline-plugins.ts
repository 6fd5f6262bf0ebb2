import { resolve } from "node:path"
import { Config, Effect, FileSystem, Layer } from "effect"
import { Plugins } from "../../../core/services/for-server.ts"
import { failed } from "../client/command-failed.ts"

const PLUGINS_DIR = "BLOCKWATCHER_PLUGINS_DIR"

/**
 * The layer with the given built-in plugins and those of the user's plugins directory. Other variables are not read,
 * because they may name secrets that only the server has.
 */
export const offlinePlugins = (builtIn: ReadonlyArray<URL>) =>
  Layer.unwrap(
    Effect.gen(function* () {
      const own = yield* Config.String(PLUGINS_DIR).pipe(Config.withDefault(""))
      if (own !== "" && (yield* Effect.isFailure((yield* FileSystem.FileSystem).readDirectory(own))))
        return yield* failed(`${PLUGINS_DIR} is ${JSON.stringify(own)}: expected a directory that exists`)
      return Plugins.layer({ plugins: [], directories: own === "" ? builtIn : [...builtIn, resolve(own)] })
    }),
  )
