import { Effect, Option } from "effect"
import { Command, Flag } from "effect/cli"
import { periodMs } from "../../../../core/model/for-server.ts"
import { readAddress } from "../../client/address.ts"
import { failed } from "../../client/command-failed.ts"
import { common, print } from "../../client/command.ts"
import { withHelp } from "../../terminal/help.ts"
import { readRange } from "../backtest/bound.ts"
import { readNamedColumns } from "./rows/columns.ts"
import { ROWS_HELP } from "./rows/limits.ts"
import { failureOf, reportText } from "./text.ts"

const optional = (name: string, description: string) =>
  Flag.String(name).pipe(Flag.withDescription(description), Flag.optional)

const MAX_GRACE_MS = 3_600_000

export const reconcile = Command.make(
  "reconcile",
  {
    network: Flag.String("network").pipe(Flag.withDescription("The network whose chain is read.")),
    action: optional(
      "action",
      "The action that keeps the ledger. Without --rows, this checks the payments passed to the action, not your table.",
    ),
    sink: optional("sink", "Instead of --action: the sink that sends to the ledger. It needs --rows."),
    rows: optional("rows", ROWS_HELP),
    columns: Flag.String("columns").pipe(
      Flag.withDescription("Maps fields to the column names in --rows, as in amount=value,address=to_address."),
      Flag.atLeast(0),
    ),
    last: optional("last", "The newest confirmed blocks: a time (1w, 3d, 12h, 30m) or a number (5000)."),
    from: optional("from", "Instead of --last: the first block, day (2026-01-31) or time, in UTC."),
    to: optional("to", "With --from: the last block, day or time. By default the newest confirmed block."),
    grace: optional(
      "grace",
      "How many seconds a delivery may take to show in the ledger. A difference is checked again after that time. By default 60.",
    ),
    receipts: Flag.Boolean("receipts").pipe(
      Flag.withDescription("Also reads every block's receipts, to find logs that the node omits."),
      Flag.withDefault(false),
    ),
    strict: Flag.Boolean("strict").pipe(
      Flag.withDescription(
        "Checks each credit against its receipt or a fresh trace, and fails if the rows leave out a column, such as the amount.",
      ),
      Flag.withDefault(false),
    ),
    ...common,
  },
  Effect.fnUntraced(function* ({
    url,
    json,
    network,
    action,
    sink,
    rows,
    columns,
    grace,
    receipts,
    strict,
    ...blocks
  }) {
    const [ledger, other] = [
      ...Option.toArray(action).map((name) => ({ kind: "action" as const, name })),
      ...Option.toArray(sink).map((name) => ({ kind: "sink" as const, name })),
    ]
    if (ledger === undefined || other !== undefined) return yield* failed("give either --action, or --sink with --rows")
    if (columns.length > 0 && Option.isNone(rows))
      return yield* failed("--columns needs --rows, whose headings it names")
    const seconds = Option.getOrElse(grace, () => "60")
    const graceMs = /^\d+(\.\d+)?s?$/.test(seconds) ? 1000 * Number.parseFloat(seconds) : periodMs(seconds)
    if (!(graceMs >= 0 && graceMs <= MAX_GRACE_MS))
      return yield* failed(`--grace is ${JSON.stringify(seconds)}; expected 0 to 3600 seconds, such as 60`)
    const request = {
      network,
      ledger,
      rows: Option.getOrNull(rows),
      columns: yield* Effect.mapError(Effect.fromResult(readNamedColumns(columns)), (problem) => failed(problem)),
      range: yield* readRange(blocks),
      graceMs,
      receipts,
      strict,
    }
    const server = yield* readAddress(url)
    // Loaded lazily to keep --help fast.
    const { reconcileLedger } = yield* Effect.promise(() => import("./run.ts"))
    const report = yield* reconcileLedger(server, { ...request, namesServer: Option.isSome(url) })
    yield* print(json, report, reportText(report, request.rows !== null))
    if (!report.clean) return yield* failed(failureOf(report))
  }),
).pipe(
  withHelp({
    summary: "Compares a ledger with the chain, and suggests repairs.",
    details:
      "It changes nothing. It exits with 0 only if it has read the whole range, compared all that it was given, and found no difference.",
    examples: [
      "reconcile --network eth --action credit --last 2d",
      "reconcile --network eth --sink ledger --rows deposits.csv --strict --from 21000000",
    ],
  }),
)
