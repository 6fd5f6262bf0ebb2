import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { blockFlag } from "./block-flag.ts"
import { counted, formatCount } from "../../core/base/format.ts"
import { makeProgressLine } from "./backtest/progress.ts"
import { CommandFailed } from "./client/command-failed.ts"
import { common, print, send } from "./client/command.ts"
import { operation, type ResultOf } from "./client/operation.ts"
import { oneLine, table } from "./client/table.ts"
import { withHelp } from "./help.ts"

const FIELDS = `network { state }
  backfill { state sinks from to next matches waitingFor error skipped { from to reason } problems
    unknown { id block sink reason } unknownCount notes }`

const START =
  operation(`mutation ($id: ID!, $from: BigInt!, $to: BigInt, $sinks: [ID!], $sendUnknown: Boolean, $sendMatches: [ID!]) {
    monitor: backfillMonitor(
      id: $id, from: $from, to: $to, sinks: $sinks, sendUnknown: $sendUnknown, sendMatches: $sendMatches
    ) { ${FIELDS} }
  }`)
const CANCEL = operation(`mutation ($id: ID!) { monitor: cancelBackfill(id: $id) { ${FIELDS} } }`)
const SHOW = operation(`query ($id: ID!) { monitor(id: $id) { ${FIELDS} } }`)

type Answer = ResultOf<typeof SHOW>
type Backfill = NonNullable<NonNullable<Answer["monitor"]>["backfill"]>

const POLL = "250 millis"

const unknownOf = ({ unknown, unknownCount }: Backfill): ReadonlyArray<string> => {
  if (unknown.length === 0) return []
  const rows = unknown.map(({ id, block, sink, reason }) => [id, block, sink, reason])
  const more = unknownCount - unknown.length
  return [
    table(["NOT SENT", "BLOCK", "SINK", "REASON"], rows),
    ...(more === 0
      ? []
      : [`${formatCount(more)} more are not listed; to see them, backfill from block ${unknown.at(-1)!.block}`]),
  ]
}

const summaryOf = (job: Backfill): string => {
  const { state, sinks, from, to, next, matches, skipped } = job
  const remarks = [...job.problems, ...job.notes]
  const reach = state === "DONE" ? `blocks ${from} to ${to}` : `${state.toLowerCase()} before block ${next}`
  const rows = skipped.map((range) => [`${range.from} to ${range.to}`, range.reason])
  return [
    `${reach}: ${counted(matches, "match", "matches")} for the feed${sinks.length === 0 ? "" : ` and for ${sinks.join(", ")}`}`,
    ...unknownOf(job),
    ...(remarks.length === 0 ? [] : [remarks.map(oneLine).join("\n")]),
    ...(rows.length === 0 ? [] : [table(["NOT READ", "REASON"], rows)]),
  ].join("\n\n")
}

const failureOf = ({ error, state, problems }: Backfill): string | null => {
  if (error !== null) return error
  if (state === "CANCELLED") return "the backfill was cancelled"
  return problems.length === 0 ? null : "matches may be missing, for the reasons above"
}

/** Shows the progress of a backfill, and returns it when it has ended. */
const follow = Effect.fnUntraced(function* (url: Option.Option<string>, id: string, first: Answer) {
  const line = yield* makeProgressLine
  for (let { monitor } = first; ; { monitor } = yield* Effect.delay(send(url, SHOW, { id: Option.some(id) }), POLL)) {
    if (monitor === null) return yield* new CommandFailed({ reason: `monitor "${id}" does not exist` })
    const { backfill, network } = monitor
    if (backfill === null) return yield* new CommandFailed({ reason: `monitor "${id}" has no backfill; give --from` })
    if (backfill.state !== "RUNNING") return backfill
    const [from, to, next] = [Number(backfill.from), Number(backfill.to ?? backfill.from), Number(backfill.next)]
    const isStopped = network.state === "PAUSED" || network.state === "FAILED"
    const waitingFor = isStopped ? `the network is ${network.state}` : backfill.waitingFor
    if (backfill.to === null && waitingFor === null) continue
    yield* line.show({ scanned: next - from, total: Math.max(1, to - from + 1), matches: backfill.matches, waitingFor })
  }
}, Effect.scoped)

export const backfill = Command.make(
  "backfill",
  {
    id: Argument.String("MONITOR").pipe(Argument.withDescription("The monitor's id.")),
    from: blockFlag("from").pipe(
      Flag.withDescription("The first block. Without it, the command shows the monitor's last backfill."),
      Flag.optional,
    ),
    to: blockFlag("to").pipe(
      Flag.withDescription("The last block. By default the last that the network has read."),
      Flag.optional,
    ),
    sinks: Flag.String("sink").pipe(
      Flag.withDescription("A sink that gets the matches. Repeat it for more. Without any, only the feed does."),
      Flag.atLeast(0),
    ),
    cancel: Flag.Boolean("cancel").pipe(Flag.withDescription("Stops the running backfill."), Flag.withDefault(false)),
    sendUnknown: Flag.Boolean("send-unknown").pipe(
      Flag.withDescription(
        "Also sends the matches that a sink may have under the same id. Only for receivers that key on a match's id.",
      ),
      Flag.withDefault(false),
    ),
    sendMatches: Flag.String("send-match").pipe(
      Flag.withDescription("The id of an unknown match that the receiver's records lack. Repeat it for more."),
      Flag.atLeast(0),
    ),
    ...common,
  },
  Effect.fnUntraced(function* ({ url, json, id, from, to, sinks, sendUnknown, sendMatches, cancel }) {
    if (cancel && Option.isSome(from)) return yield* new CommandFailed({ reason: "give either --from or --cancel" })
    const given = {
      "--sink": sinks.length > 0,
      "--to": Option.isSome(to),
      "--send-unknown": sendUnknown,
      "--send-match": sendMatches.length > 0,
    }
    for (const [flag, isGiven] of Object.entries(given)) {
      if (isGiven && Option.isNone(from)) return yield* new CommandFailed({ reason: `${flag} needs --from` })
    }
    const first = yield* Option.isSome(from)
      ? send(url, START, {
          id: Option.some(id),
          from,
          to,
          sinks: Option.some(sinks),
          sendUnknown: Option.some(sendUnknown),
          sendMatches: Option.some(sendMatches),
        })
      : send(url, cancel ? CANCEL : SHOW, { id: Option.some(id) })
    const ended = yield* follow(url, id, first)
    yield* print(json, ended, summaryOf(ended))
    const reason = failureOf(ended)
    if (reason !== null && !cancel) return yield* new CommandFailed({ reason })
  }),
).pipe(
  withHelp({
    summary: "Sends sinks the past matches of a monitor that they lack.",
    details: "The server goes on if this command is interrupted.",
    examples: ["backfill deposits --from 19000000 --sink ledger"],
  }),
)
