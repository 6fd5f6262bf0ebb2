import { resolve } from "node:path"
import { Config, Effect } from "effect"
import { shellWord } from "../../../core/base/for-server.ts"
import { packageRoot } from "../../package.ts"

/* For the commands that a command suggests. */

/** How the user runs this program. npm and npx set `npm_command`, and put the program on the path only while they run it. */
export const PROGRAM = process.env["npm_command"] === undefined ? "blockwatcher" : "npx blockwatcher"

export const configuredSeeds = Config.String("BLOCKWATCHER_SEEDS_DIR").pipe(
  Config.withDefault(""),
  Effect.map((directory) => directory || null),
)

export const isSameDirectory = (one: string, other: string | null): boolean =>
  other !== null && resolve(one) === resolve(other)

/** The shell command that starts a server on these seeds, given the directory that the environment names. */
export const serveCommand = (directory: string, configured: string | null): string =>
  (isSameDirectory(directory, configured) ? "" : `BLOCKWATCHER_SEEDS_DIR=${shellWord(directory)} `) +
  (isSameDirectory(".", packageRoot) ? "npm run serve" : "npx blockwatcher serve")
