import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { onDisk } from "../../flags/output-path.ts"
import { withHelp } from "../../terminal/help.ts"

const openZeppelinMonitor = Command.make(
  "openzeppelin-monitor",
  {
    dir: Argument.String("DIR").pipe(
      Argument.withDescription("The OpenZeppelin Monitor project, or its config folder."),
    ),
    out: onDisk(Flag.String("out")).pipe(
      Flag.withDescription("The seeds directory to write. No file in it is replaced."),
    ),
  },
  ({ dir, out }) =>
    Effect.flatMap(
      Effect.promise(() => import("./openzeppelin/run.ts")),
      ({ runImport }) => runImport(dir, out),
    ),
).pipe(
  withHelp({
    summary: "Converts the configuration of OpenZeppelin Monitor to seed files.",
    details: "It reads networks, monitors and triggers, and lists whatever it cannot convert.",
    examples: ["import openzeppelin-monitor ../monitor --out my-seeds"],
  }),
)

export const importCommand = Command.make("import").pipe(
  Command.withDescription("Converts another program's configuration to seed files."),
  Command.withSubcommands([openZeppelinMonitor]),
)
