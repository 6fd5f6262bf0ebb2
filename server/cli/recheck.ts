import { Effect, Option, Schema } from "effect"
import { Command, Flag } from "effect/cli"
import { CommandFailed } from "./client/command-failed.ts"
import { common, operation, print, send } from "./client/command.ts"
import { table } from "./client/table.ts"

const range = { from: Schema.String, to: Schema.String }

const RECHECK = operation(
  `mutation ($id: ID!, $last: Int, $from: BigInt, $to: BigInt) {
    recheckNetwork(id: $id, last: $last, from: $from, to: $to) {
      from to checked found unchecked { from to monitor reason } monitors { id checkedFrom }
    }
  }`,
  Schema.Struct({
    recheckNetwork: Schema.Struct({
      ...range,
      checked: Schema.Int,
      found: Schema.Int,
      unchecked: Schema.Array(
        Schema.Struct({ ...range, monitor: Schema.NullOr(Schema.String), reason: Schema.String }),
      ),
      monitors: Schema.Array(Schema.Struct({ id: Schema.String, checkedFrom: Schema.NullOr(Schema.String) })),
    }),
  }),
)

const BEFORE_EFFECT =
  "A monitor is not checked in blocks from before it was created or last changed. To match those, backfill the monitor."

const optionalInt = (name: string, description: string) =>
  Flag.Int(name).pipe(Flag.withDescription(description), Flag.optional)

export const recheck = Command.make(
  "recheck",
  {
    ...common,
    network: Flag.String("network").pipe(Flag.withDescription("The network to check.")),
    last: optionalInt("last", "How many of the most recently read blocks to check. Give this or --from."),
    from: optionalInt("from", "The first block."),
    to: optionalInt("to", "With --from: the last block; by default the last one read."),
  },
  Effect.fnUntraced(function* ({ url, json, network, ...blocks }) {
    const { recheckNetwork: report } = yield* send(url, RECHECK, { id: Option.some(network), ...blocks })
    const summary = `blocks ${report.from} to ${report.to}: ${report.checked} checked, ${report.found} missed matches found${report.found > 0 ? " and queued for delivery" : ""}`
    const starts = report.monitors.map(({ id, checkedFrom }) => [id, checkedFrom ?? "not checked"])
    const rows = report.unchecked.map(({ from, to, monitor, reason }) => [`${from} to ${to}`, monitor ?? "*", reason])
    const parts = [
      summary,
      table(["MONITOR", "CHECKED FROM"], starts),
      ...(starts.every(([, from]) => from === report.from) ? [] : [BEFORE_EFFECT]),
      ...(rows.length === 0 ? [] : [table(["UNCHECKED", "MONITOR", "REASON"], rows)]),
    ]
    yield* print(json, report, parts.join("\n\n"))
    if (rows.length > 0) return yield* new CommandFailed({ reason: "some blocks could not be checked completely" })
  }),
).pipe(Command.withDescription("Makes a running server read blocks again, with receipts, and deliver missed matches."))
