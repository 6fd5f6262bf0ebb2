import { Effect } from "effect"
import { Argument, Command } from "effect/cli"
import { common } from "./client/command.ts"

export const exportCommand = Command.make(
  "export",
  { ...common, directory: Argument.String("DIR").pipe(Argument.withDescription("A directory without seeds.")) },
  (options) =>
    Effect.flatMap(
      Effect.promise(() => import("./export/run.ts")),
      ({ runExport }) => runExport(options),
    ),
).pipe(Command.withDescription("Writes a running server's resources as seeds. Literal secrets become env: references."))
