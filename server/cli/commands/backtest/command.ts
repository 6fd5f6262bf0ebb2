import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { CommandFailed } from "../../client/command-failed.ts"
import { common } from "../../client/command.ts"
import { onDisk } from "../../flags/output-path.ts"
import { withHelp } from "../../terminal/help.ts"
import { readRange } from "./bound.ts"

const optional = <A>(flag: Flag.Flag<A>, description: string) =>
  flag.pipe(Flag.withDescription(description), Flag.optional)

export const backtest = Command.make(
  "backtest",
  {
    monitor: Argument.String("FILE|ID").pipe(Argument.withDescription("A monitor's seed file, or its id.")),
    last: optional(Flag.String("last"), "The newest confirmed blocks: a time (1w, 3d, 12h, 30m) or a number (5000)."),
    from: optional(Flag.String("from"), "Instead of --last: the first block, day (2026-01-31) or time, in UTC."),
    to: optional(Flag.String("to"), "With --from: the last block, day or time. By default the newest confirmed block."),
    seeds: optional(
      Flag.String("seeds"),
      "Runs without a server, using the networks and lists in this seeds directory.",
    ),
    saveTest: optional(
      onDisk(Flag.String("save-test")),
      "Saves the results to this new file, as a test that blockwatcher test can run.",
    ),
    url: common.url,
    json: Flag.Boolean("json").pipe(Flag.withDescription("Prints one match per line."), Flag.withDefault(false)),
  },
  Effect.fnUntraced(function* ({ monitor, seeds, url, json, saveTest, ...blocks }) {
    const range = yield* readRange(blocks)
    if (Option.isSome(seeds) && Option.isSome(url)) {
      return yield* new CommandFailed({ reason: "give either --seeds, which needs no server, or --url" })
    }
    // Loaded lazily to keep --help fast.
    const { runCommand } = yield* Effect.promise(() => import("./run.ts"))
    yield* runCommand({
      monitor,
      range,
      seeds: Option.getOrNull(seeds),
      url,
      json,
      testFile: Option.getOrNull(saveTest),
    })
  }),
).pipe(
  withHelp({
    summary: "Shows what a monitor would have matched in past blocks.",
    details: "It stores and sends nothing.",
    examples: ["backtest large-usdc --last 7d", "backtest my-seeds/monitors/large-usdc.yaml --from 2026-01-31"],
  }),
)
