import { spawn } from "node:child_process"
import { existsSync, globSync } from "node:fs"
import { extname, join } from "node:path"
import { Config, Console, Effect, FileSystem, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { RESERVED_NAMES } from "../../../../core/plugin/for-server.ts"
import { CommandFailed } from "../../client/command-failed.ts"
import { withHelp } from "../../terminal/help.ts"
import { filesOf, type Kind, KINDS, usageOf } from "./templates.ts"
import { onDisk } from "../../flags/output-path.ts"

const create = Command.make(
  "new",
  {
    kind: Argument.Literals("KIND", KINDS).pipe(Argument.withDescription("sink, source or function.")),
    name: Argument.String("NAME").pipe(Argument.withDescription("The name that resources use for it.")),
    dir: onDisk(Flag.String("dir")).pipe(
      Flag.withDescription("The plugin directory. By default BLOCKWATCHER_PLUGINS_DIR, or else my-plugins."),
      Flag.optional,
    ),
  },
  Effect.fnUntraced(function* ({ kind, name, dir }) {
    const fileSystem = yield* FileSystem.FileSystem
    const configured = yield* Config.String("BLOCKWATCHER_PLUGINS_DIR").pipe(Config.withDefault(""))
    const directory = Option.getOrElse(dir, () => configured) || "my-plugins"
    const folder = join(directory, name)
    const reason = nameProblem(kind, name, folder)
    if (reason !== null) return yield* new CommandFailed({ reason })
    yield* fileSystem.makeDirectory(folder, { recursive: true })
    for (const [file, text] of Object.entries(filesOf(kind, name)))
      yield* fileSystem.writeFileString(join(folder, file), text)
    return yield* Console.log(
      [
        `Wrote the ${kind} plugin ${join(folder, "index.ts")} and its test.`,
        `  test it  npx blockwatcher plugin test ${quoted(folder)}`,
        `  load it  BLOCKWATCHER_PLUGINS_DIR=${quoted(directory)} npx blockwatcher serve`,
        `  use it   ${usageOf(kind, name)}`,
      ].join("\n"),
    )
  }),
).pipe(withHelp({ summary: "Writes a working plugin with its test.", examples: ["plugin new sink my-sink"] }))

const quoted = (path: string): string => (/\s/.test(path) ? `"${path}"` : path)

const nameProblem = (kind: Kind, name: string, folder: string): string | null => {
  if (!/^[A-Za-z0-9][\w.-]{0,127}$/.test(name)) {
    return `the name ${JSON.stringify(name)} must be 1 to 128 letters, digits, '-', '_' or '.', starting with a letter or digit; use --dir for the directory`
  }
  if (kind === "function" && /^\d/.test(name)) return `the name of a function must start with a letter, unlike ${name}`
  if (RESERVED_NAMES.includes(name)) return `${name} is a built-in plugin; choose another name`
  const existing = ["", ".ts", ".js", ".mjs"].map((extension) => folder + extension).find((path) => existsSync(path))
  return existing === undefined ? null : `${existing} already exists; choose another name`
}

const TEST_IMPORTS = new URL(`./test-imports${extname(import.meta.url)}`, import.meta.url).href

const test = Command.make(
  "test",
  { folder: Argument.String("FOLDER").pipe(Argument.withDescription("The plugin's folder.")) },
  Effect.fnUntraced(function* ({ folder }) {
    const files = globSync("**/*.test.{ts,js,mjs}", { cwd: folder, exclude: ["**/node_modules"] })
    if (files.length === 0)
      return yield* new CommandFailed({ reason: `${folder} is not a folder with *.test.ts, .js or .mjs files` })
    return yield* Effect.callback<void, CommandFailed>((resume, signal) => {
      const args = [...process.execArgv, "--import", TEST_IMPORTS, "--test", "--test-isolation=none", ...files]
      spawn(process.execPath, args, { cwd: folder, stdio: "inherit", signal })
        .on("error", ({ message }) => resume(new CommandFailed({ reason: `the tests cannot start: ${message}` })))
        .on("exit", (code) => resume(code === 0 ? Effect.void : new CommandFailed({ reason: "the tests failed" })))
    })
  }),
).pipe(
  withHelp({
    summary: "Runs a plugin's tests.",
    details: "They get the packages that the server gives a plugin, so nothing needs installing.",
    examples: ["plugin test my-plugins/my-sink"],
  }),
)

export const plugin = Command.make("plugin").pipe(
  Command.withDescription("Creates and tests plugins."),
  Command.withSubcommands([create, test]),
)
