import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { withHelp } from "../../terminal/help.ts"

const flag = (name: string, description: string) =>
  Flag.Boolean(name).pipe(Flag.withDefault(false), Flag.withDescription(description))

export const check = Command.make(
  "check",
  {
    directory: Argument.String("DIR").pipe(
      Argument.withDescription("The seeds directory. By default BLOCKWATCHER_SEEDS_DIR."),
      Argument.optional,
    ),
    noSecrets: flag("no-secrets", "Reads no secrets, so env: and file: references need not resolve."),
    strict: flag("strict", "Fails if there is a warning."),
  },
  (options) =>
    Effect.flatMap(
      Effect.promise(() => import("./run.ts")),
      ({ runCheck }) => runCheck(options),
    ),
).pipe(
  withHelp({
    summary: "Validates the variables and seed files, and starts nothing.",
    details: "It covers the BLOCKWATCHER_ and OTEL_ variables and the tokens file.",
    examples: ["check", "check my-seeds --no-secrets --strict"],
  }),
)
