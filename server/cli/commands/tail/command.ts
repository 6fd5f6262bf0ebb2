import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { common } from "../../client/command.ts"
import { untilSignal } from "../../process/run-main.ts"
import { withHelp } from "../../terminal/help.ts"

const only = (name: string) =>
  Flag.String(name).pipe(Flag.withDescription(`Only the messages of this ${name}.`), Flag.optional)

export const tail = Command.make(
  "tail",
  {
    network: only("network"),
    monitor: only("monitor"),
    severity: Flag.Literals("severity", ["info", "warning", "critical"]).pipe(
      Flag.withDescription("Only the messages of this severity. Repeat it for several."),
      Flag.atLeast(0),
    ),
    last: Flag.Int("last").pipe(
      Flag.withDescription("How many earlier matches to show first, 0 to 1000 (default 10)."),
      Flag.withDefault(10),
    ),
    url: common.url,
    json: Flag.Boolean("json").pipe(
      Flag.withDescription(
        "Prints one JSON object per line. Its type is match, retracted, or reset after a restore from a backup.",
      ),
      Flag.withDefault(false),
    ),
  },
  Effect.fnUntraced(function* (options) {
    // Loaded lazily to keep --help fast.
    const { runTail } = yield* Effect.promise(() => import("./run.ts"))
    yield* untilSignal(runTail(options))
  }),
).pipe(
  withHelp({
    summary: "Shows matches and retractions as they happen.",
    examples: ["tail", "tail --severity critical --last 50"],
  }),
)
