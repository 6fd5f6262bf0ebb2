import { Effect, Option, Struct } from "effect"
import { Command, Flag } from "effect/cli"
import { counted } from "../../../core/base/for-server.ts"
import { CommandFailed } from "../client/command-failed.ts"
import { common, print, send } from "../client/command.ts"
import { operation } from "../client/operation.ts"
import { withHelp } from "../terminal/help.ts"
import { table } from "../terminal/table.ts"
import { boundVariables, readRange } from "./backtest/bound.ts"
import { makeProgressLine } from "./backtest/progress.ts"
import type { PositionNoun } from "../../../core/model/for-server.ts"
import { askPositionNoun } from "../client/position-noun.ts"

const RECHECK =
  operation(`mutation ($id: ID!, $last: String, $from: BigInt, $to: BigInt, $since: DateTime, $until: DateTime) {
    recheckNetwork(id: $id, duration: $last, from: $from, to: $to, since: $since, until: $until) {
      from to checkedCount found unchecked { from to monitor reason } monitors { id: monitor checkedFrom }
    }
  }`)

const JOB = "from to state next matches waitingFor error"

const CANCEL = operation(`mutation ($id: ID!) { cancelRecheck(id: $id) { ${JOB} } }`)

const SHOW = operation(`query ($id: ID!) { network(id: $id) { recheck { ${JOB} } } }`)

const LISTS = operation(`{ lists { id } }`)

/** Shows the progress of the running recheck until it is interrupted. The mutation reports what goes wrong. */
const showProgress = Effect.fnUntraced(function* (
  url: Option.Option<string>,
  id: Option.Option<string>,
  noun: PositionNoun,
) {
  const line = yield* makeProgressLine
  const show = Effect.flatMap(send(url, SHOW, { id }), ({ network }) => {
    const job = network?.recheck
    if (job?.state !== "RUNNING") return Effect.void
    const from = Number(job.from)
    return line.show({ ...job, noun, scanned: Number(job.next) - from, total: Number(job.to) - from + 1 })
  })
  return yield* show.pipe(Effect.ignore, Effect.delay("500 millis"), Effect.forever)
}, Effect.scoped)

const beforeEffect = (noun: PositionNoun): string =>
  `These monitors are not checked in ${noun}s from before they were created or last changed. To match those ${noun}s, backfill them.`

const beforeJoining = (noun: PositionNoun): string =>
  `Lists counted as they were at each ${noun}. To find what an address got before it joined its list, backfill its monitor.`

const optional = (flag: Flag.Flag<string>, description: string) =>
  flag.pipe(Flag.withDescription(description), Flag.optional)

export const recheck = Command.make(
  "recheck",
  {
    network: Flag.String("network").pipe(Flag.withDescription("The network to check.")),
    last: optional(Flag.String("last"), "The most recently read blocks: a time (1w, 3d, 12h, 30m) or a number (5000)."),
    from: optional(Flag.String("from"), "Instead of --last: the first block, day (2026-01-31) or time, in UTC."),
    to: optional(Flag.String("to"), "With --from: the last block, day or time. By default the last block read."),
    cancel: Flag.Boolean("cancel").pipe(Flag.withDescription("Stops the running recheck."), Flag.withDefault(false)),
    ...common,
  },
  Effect.fnUntraced(function* ({ url, json, network, cancel, ...blocks }) {
    const id = Option.some(network)
    const noun = yield* askPositionNoun(url, { network })
    if (cancel) {
      if (Object.values(blocks).some(Option.isSome)) {
        return yield* new CommandFailed({ reason: "give either blocks or --cancel" })
      }
      const { cancelRecheck: job } = yield* send(url, CANCEL, { id })
      const text = `${job.state.toLowerCase()} before ${noun} ${job.next}: ${counted(job.matches, "missed match", "missed matches")} found`
      return yield* print(json, job, job.error === null ? text : `${text}\n${job.error}`)
    }
    const recheckRange = send(url, RECHECK, { id, last: blocks.last, ...boundVariables(yield* readRange(blocks)) })
    const { recheckNetwork: report } = yield* Effect.raceFirst(recheckRange, showProgress(url, id, noun))
    const checked = Number(report.checkedCount)
    const summary = `${noun}s ${report.from} to ${report.to}: ${checked} checked, ${counted(report.found, "missed match", "missed matches")} found${report.found > 0 ? " and queued for delivery" : ""}`
    const later = report.monitors
      .filter(({ checkedFrom }) => checkedFrom !== report.from)
      .map(({ id, checkedFrom }) => [id, checkedFrom ?? "not checked"])
    const rows = report.unchecked.map(({ from, to, monitor, reason }) => [`${from} to ${to}`, monitor ?? "*", reason])
    // If this request fails, the report is still printed, and with the caveat.
    const mayHaveLists = yield* Effect.match(send(url, LISTS, {}), {
      onFailure: () => true,
      onSuccess: ({ lists }) => lists.length > 0,
    })
    const parts = [
      summary,
      ...(later.length === 0 ? [] : [table(["MONITOR", "CHECKED FROM"], later), beforeEffect(noun)]),
      ...(rows.length === 0 ? [] : [table(["UNCHECKED", "MONITOR", "REASON"], rows)]),
      ...(mayHaveLists ? [beforeJoining(noun)] : []),
    ]
    yield* print(json, { ...Struct.omit(report, ["checkedCount"]), checked }, parts.join("\n\n"))
    if (rows.length > 0) return yield* new CommandFailed({ reason: `some ${noun}s could not be checked completely` })
  }),
).pipe(
  withHelp({
    summary: "Reads blocks again, and delivers the matches that were missed.",
    details: "The server reads them with their receipts, and continues if this command is interrupted.",
    examples: ["recheck --network ethereum --last 1000", "recheck --network ethereum --last 2h"],
  }),
)
