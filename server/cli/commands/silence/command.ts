import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { common } from "../../client/command.ts"
import { withHelp } from "../../terminal/help.ts"

const optional = (name: string, description: string) =>
  Flag.String(name).pipe(Flag.withDescription(description), Flag.optional)

const repeated = (name: string, description: string) =>
  Flag.String(name).pipe(Flag.withDescription(`${description} Repeat it for more.`), Flag.atLeast(0))

const toggle = (name: string, description: string) =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(false))

export const silence = Command.make(
  "silence",
  {
    ids: Argument.String("MONITOR").pipe(Argument.withDescription("The monitors to silence."), Argument.variadic()),
    duration: optional("for", "For how long, such as 30m, 2h or 1w (default 1h, or all day with --from tomorrow)."),
    until: optional("until", "Instead of --for: a time with its zone, such as 2030-01-31T18:00Z."),
    from: optional(
      "from",
      "Starts later: tomorrow (at 0:00 on this machine), a delay such as 2h, or a time with its zone.",
    ),
    comment: optional("comment", "Why the silence exists."),
    list: toggle("list", "Lists the silences instead."),
    end: repeated("end", "Ends the silence with this id instead."),
    addresses: repeated("address", "Silences the monitors of this contract or wallet."),
    watches: repeated("watch", "Silences the monitors of this watch."),
    networks: repeated("network", "Silences the monitors of this network."),
    all: toggle("all", "Silences every monitor."),
    keys: repeated("key", "Only this value of what the monitor's gate groups by, such as one address."),
    sinks: repeated("sink", "Only at this destination."),
    monitors: repeated("monitor", "The same as MONITOR."),
    ...common,
  },
  Effect.fnUntraced(function* (options) {
    // Loaded lazily to keep --help fast.
    const { runSilence } = yield* Effect.promise(() => import("./run.ts"))
    yield* runSilence(options)
  }),
).pipe(
  withHelp({
    summary: "Mutes alarms for a while, such as during planned work.",
    details: "It applies only to destinations, such as Slack. It also lists and ends silences.",
    examples: ["silence large-usdc --for 2h --comment Rebalancing", "silence --list"],
  }),
)
