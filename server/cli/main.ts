import * as NodeServices from "@effect/platform-node/NodeServices"
import { ConfigProvider, Console, Effect, Layer } from "effect"
import { CliOutput, Command } from "effect/cli"
import { version } from "../package.ts"
import { loadCommands } from "./commands.ts"
import { followingDotEnv, loadDotEnv } from "./process/dot-env.ts"
import { loggingLayer } from "./process/logging.ts"
import { runMain } from "./process/run-main.ts"
import { helpText } from "./terminal/help-text.ts"
import { PROGRAM } from "./terminal/hints.ts"

// Not through the log: the file can configure the log, and some commands print JSON.
const dotEnv = loadDotEnv()
for (const warning of dotEnv.warnings) console.error(`blockwatcher: ${warning}`)
if (dotEnv.problem !== undefined) {
  console.error(`blockwatcher: ${dotEnv.problem}`)
  process.exit(1)
}

/**
 * Prints help, the version and usage errors. An error gets only a pointer to --help, whose text would scroll it out of
 * view.
 */
const usageLayer = Layer.succeed(CliOutput.Presenter, {
  present: (event) => {
    if (event._tag === "Version") return CliOutput.defaultPresenter.present(event)
    if (event._tag === "Help") return Console.log(helpText(event.helpDoc, event.commandPath))
    const lines = event.errors.map(({ message }) => `blockwatcher: ${message}`)
    return Console.error(
      [...lines, `Run ${[PROGRAM, ...event.commandPath.slice(1)].join(" ")} --help for usage.`].join("\n"),
    )
  },
} satisfies CliOutput.Presenter)

const blockwatcher = await loadCommands(process.argv.slice(2))

blockwatcher.pipe(
  Command.run({ version }),
  Effect.provide(Layer.mergeAll(NodeServices.layer, loggingLayer, usageLayer, ConfigProvider.layer(followingDotEnv()))),
  runMain,
)
