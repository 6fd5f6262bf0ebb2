import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"

const openZeppelinMonitor = Command.make(
  "openzeppelin-monitor",
  {
    dir: Argument.String("dir").pipe(Argument.withDescription("Its project, or the config folder in it.")),
    out: Flag.String("out").pipe(Flag.withDescription("The seeds directory to write. No file in it is replaced.")),
  },
  ({ dir, out }) =>
    Effect.flatMap(
      Effect.promise(() => import("./openzeppelin/run.ts")),
      ({ runImport }) => runImport(dir, out),
    ),
).pipe(Command.withDescription("Converts networks, monitors and triggers to seeds, and lists what has no equal."))

export const importCommand = Command.make("import").pipe(
  Command.withDescription("Converts the configuration of another program to seeds."),
  Command.withSubcommands([openZeppelinMonitor]),
)
