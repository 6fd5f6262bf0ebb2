import { Console, Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { counted, formatCount, formatTime } from "../../../core/base/for-server.ts"
import { CommandFailed } from "../client/command-failed.ts"
import { common, print, send } from "../client/command.ts"
import { operation, type ResultOf } from "../client/operation.ts"
import { withHelp } from "../terminal/help.ts"
import { oneLine, table } from "../terminal/table.ts"
import { boundVariables, readRange } from "./backtest/bound.ts"
import { makeProgressLine } from "./backtest/progress.ts"
import type { PositionNoun } from "../../../core/model/for-server.ts"
import { askPositionNoun } from "../client/position-noun.ts"

const FIELDS = `network { state }
  backfill { state sinks from to fromTime toTime next matches again retractions waitingFor error skipped { from to reason } problems
    unknown { id: matchId block sink reason } unknownCount notes }`

const START = operation(`mutation (
    $id: ID!, $from: BigInt, $to: BigInt, $since: DateTime, $until: DateTime, $last: String,
    $sinks: [ID!], $again: Boolean, $sendUnknown: Boolean, $sendMatches: [ID!]
  ) {
    monitor: backfillMonitor(
      id: $id, from: $from, to: $to, since: $since, until: $until, last: $last,
      sinks: $sinks, again: $again, sendUnknown: $sendUnknown, sendMatches: $sendMatches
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

const summaryOf = (job: Backfill, noun: PositionNoun): string => {
  const { state, sinks, from, to, next, matches, skipped } = job
  const remarks = [...job.problems, ...job.notes]
  const reach = state === "DONE" ? `${noun}s ${from} to ${to}` : `${state.toLowerCase()} before ${noun} ${next}`
  const rows = skipped.map((range) => [`${range.from} to ${range.to}`, range.reason])
  const sent = job.again
    ? ` and ${counted(job.retractions, "retraction", "retractions")} for ${sinks.join(", ")}`
    : ` for the feed${sinks.length === 0 ? "" : ` and for ${sinks.join(", ")}`}`
  return [
    `${reach}: ${counted(matches, "match", "matches")}${sent}`,
    ...unknownOf(job),
    ...(remarks.length === 0 ? [] : [remarks.map(oneLine).join("\n")]),
    ...(rows.length === 0 ? [] : [table(["NOT READ", "REASON"], rows)]),
  ].join("\n\n")
}

const periodOf = ({ from, fromTime, toTime }: Backfill): string => {
  const times = [fromTime, toTime].map((time) => (time === null ? "an unknown time" : formatTime(Date.parse(time))))
  return `The period begins at block ${from}. The times of its blocks go from ${times.join(" to ")}.`
}

const failureOf = ({ error, state, problems }: Backfill): string | null => {
  if (error !== null) return error
  if (state === "CANCELLED") return "the backfill was cancelled"
  return problems.length === 0 ? null : "matches may be missing, for the reasons above"
}

/** Shows the progress of a backfill, and returns it when it has ended. */
const follow = Effect.fnUntraced(function* (url: Option.Option<string>, id: string, first: Answer, noun: PositionNoun) {
  const line = yield* makeProgressLine
  for (let { monitor } = first; ; { monitor } = yield* Effect.delay(send(url, SHOW, { id: Option.some(id) }), POLL)) {
    if (monitor === null) return yield* new CommandFailed({ reason: `monitor "${id}" does not exist` })
    const { backfill, network } = monitor
    if (backfill === null) return yield* new CommandFailed({ reason: `monitor "${id}" has no backfill; give --from` })
    if (backfill.state !== "RUNNING") return backfill
    const from = Number(backfill.from)
    const to = Number(backfill.to ?? backfill.from)
    const next = Number(backfill.next)
    const isStopped = network.state === "PAUSED" || network.state === "FAILED"
    const waitingFor = isStopped ? `the network is ${network.state}` : backfill.waitingFor
    if (backfill.to === null && waitingFor === null) continue
    yield* line.show({
      scanned: next - from,
      total: Math.max(1, to - from + 1),
      matches: backfill.matches,
      waitingFor,
      noun,
    })
  }
}, Effect.scoped)

export const backfill = Command.make(
  "backfill",
  {
    id: Argument.String("MONITOR").pipe(Argument.withDescription("The monitor's id.")),
    last: Flag.String("last").pipe(
      Flag.withDescription("The newest confirmed blocks: a time (1w, 3d, 12h, 30m) or a number (5000)."),
      Flag.optional,
    ),
    from: Flag.String("from").pipe(
      Flag.withDescription("Instead of --last: the first block, day (2026-01-31) or time, in UTC."),
      Flag.optional,
    ),
    to: Flag.String("to").pipe(
      Flag.withDescription(
        "With --from: the last block, day or time. By default the last block that the network has read.",
      ),
      Flag.optional,
    ),
    sinks: Flag.String("sink").pipe(
      Flag.withDescription(
        "A sink that gets the matches. Repeat it for more. Without it, matches are only stored and published on the feed.",
      ),
      Flag.atLeast(0),
    ),
    again: Flag.Boolean("again").pipe(
      Flag.withDescription(
        "Also resends matches and retractions that were already delivered, for a receiver that has lost them.",
      ),
      Flag.withDefault(false),
    ),
    cancel: Flag.Boolean("cancel").pipe(Flag.withDescription("Stops the running backfill."), Flag.withDefault(false)),
    sendUnknown: Flag.Boolean("send-unknown").pipe(
      Flag.withDescription(
        "Also sends matches that may already have been delivered. Use it only if the receiver deduplicates by match id.",
      ),
      Flag.withDefault(false),
    ),
    sendMatches: Flag.String("send-match").pipe(
      Flag.withDescription(
        "Sends this match, which an earlier backfill held back as possibly delivered. First check that the receiver does not have it. Repeat it for more.",
      ),
      Flag.atLeast(0),
    ),
    ...common,
  },
  Effect.fnUntraced(function* ({ url, json, id, last, from, to, sinks, again, sendUnknown, sendMatches, cancel }) {
    const starts = Option.isSome(from) || Option.isSome(last)
    if (cancel && starts) {
      return yield* new CommandFailed({
        reason: `give either ${Option.isSome(from) ? "--from" : "--last"} or --cancel`,
      })
    }
    const given = {
      "--sink": sinks.length > 0,
      "--to": Option.isSome(to),
      "--again": again,
      "--send-unknown": sendUnknown,
      "--send-match": sendMatches.length > 0,
    }
    for (const [flag, isGiven] of Object.entries(given)) {
      if (isGiven && !starts)
        return yield* new CommandFailed({ reason: `${flag} needs --from${flag === "--to" ? "" : " or --last"}` })
    }
    const range = starts ? yield* readRange({ last, from, to }) : null
    const first = yield* range !== null
      ? send(url, START, {
          id: Option.some(id),
          last,
          ...boundVariables(range),
          again: Option.some(again),
          sinks: Option.some(sinks),
          sendUnknown: Option.some(sendUnknown),
          sendMatches: Option.some(sendMatches),
        })
      : send(url, cancel ? CANCEL : SHOW, { id: Option.some(id) })
    const noun = yield* askPositionNoun(url, { monitor: id })
    // A backfill can take hours, and its summary names the blocks only at the end.
    if (range !== null && range.from === undefined && first.monitor?.backfill)
      yield* Console.error(periodOf(first.monitor.backfill))
    const ended = yield* follow(url, id, first, noun)
    yield* print(json, ended, summaryOf(ended, noun))
    const reason = failureOf(ended)
    if (reason !== null && !cancel) return yield* new CommandFailed({ reason })
  }),
).pipe(
  withHelp({
    summary: "Scans past blocks for a monitor, and sends sinks the matches they missed.",
    details:
      "The server continues if this command is interrupted. Without --from or --last, it shows the monitor's last backfill.",
    examples: ["backfill deposits --from 19000000 --sink ledger", "backfill deposits --last 2d --sink ledger --again"],
  }),
)
