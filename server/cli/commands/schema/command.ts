import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { onDisk } from "../../flags/output-path.ts"
import { withHelp } from "../../terminal/help.ts"

export const schema = Command.make(
  "schema",
  {
    out: onDisk(Flag.String("out")).pipe(
      Flag.withDescription("The directory to write to. Earlier schemas there are replaced."),
    ),
  },
  ({ out }) =>
    Effect.flatMap(
      Effect.promise(() => import("./write.ts")),
      ({ runSchema }) => runSchema(out),
    ),
).pipe(
  withHelp({
    summary: "Writes JSON Schemas of seed files and tests, for editors.",
    details: "They include the plugins in BLOCKWATCHER_PLUGINS_DIR.",
    examples: ["schema --out my-seeds/.schemas"],
  }),
)
