import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { common } from "./client/command.ts"
import { yesFlag } from "./questions.ts"

const flag = (name: string, description: string) =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(false))

export const apply = Command.make(
  "apply",
  {
    ...common,
    directory: Argument.String("DIR").pipe(Argument.withDescription("A seeds directory.")),
    dryRun: flag("dry-run", "Shows the difference, or why it is refused, and changes nothing."),
    prune: flag("prune", "Deletes the resources that the directory lacks, except lists."),
    pruneLists: flag("prune-lists", "Deletes the lists that the directory lacks."),
    yes: yesFlag("Deletes without asking."),
  },
  (options) =>
    Effect.flatMap(
      Effect.promise(() => import("./apply/run.ts")),
      ({ runApply }) => runApply(options),
    ),
).pipe(Command.withDescription("Makes a running server's resources equal to a seeds directory, in one transaction."))
