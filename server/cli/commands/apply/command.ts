import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { common } from "../../client/command.ts"
import { withHelp } from "../../terminal/help.ts"
import { yesFlag } from "../../terminal/questions.ts"

const flag = (name: string, description: string) =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(false))

export const apply = Command.make(
  "apply",
  {
    directory: Argument.String("DIR").pipe(Argument.withDescription("A seeds directory.")),
    dryRun: flag("dry-run", "Shows the difference, or why it is refused, and changes nothing."),
    prune: flag("prune", "Deletes the resources that the directory lacks, except lists."),
    pruneLists: flag("prune-lists", "Deletes the lists that the directory lacks."),
    yes: yesFlag("Deletes without asking."),
    ...common,
  },
  (options) =>
    Effect.flatMap(
      Effect.promise(() => import("./run.ts")),
      ({ runApply }) => runApply(options),
    ),
).pipe(
  withHelp({
    summary: "Applies a seeds directory to a running server.",
    details: "It creates and changes resources in one transaction, and deletes only with --prune or --prune-lists.",
    examples: ["apply my-seeds --dry-run", "apply my-seeds --prune"],
  }),
)
