import { Effect, Option } from "effect"
import { Argument, Command } from "effect/cli"
import { withHelp } from "../../terminal/help.ts"

export const test = Command.make(
  "test",
  {
    target: Argument.String("DIR").pipe(
      Argument.withDescription("The seeds directory, or one file in its tests/. By default BLOCKWATCHER_SEEDS_DIR."),
      Argument.optional,
    ),
  },
  Effect.fnUntraced(function* ({ target }) {
    // Loaded lazily to keep --help fast.
    const { runTests } = yield* Effect.promise(() => import("./run.ts"))
    yield* runTests(Option.getOrNull(target))
  }),
).pipe(
  withHelp({
    summary: "Runs the tests of monitors.",
    details: "They are in tests/ in the seeds directory, and need no node, secret or database.",
    examples: ["test"],
  }),
)
