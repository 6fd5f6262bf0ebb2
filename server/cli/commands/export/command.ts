import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import { common } from "../../client/command.ts"
import { onDisk } from "../../flags/output-path.ts"
import { withHelp } from "../../terminal/help.ts"

export const exportCommand = Command.make(
  "export",
  {
    directory: onDisk(Argument.String("DIR")).pipe(Argument.withDescription("A directory without seed files.")),
    ...common,
  },
  (options) =>
    Effect.flatMap(
      Effect.promise(() => import("./run.ts")),
      ({ runExport }) => runExport(options),
    ),
).pipe(
  withHelp({
    summary: "Writes a running server's resources as seed files.",
    details: "Literal secrets become env: references.",
    examples: ["export exported"],
  }),
)
