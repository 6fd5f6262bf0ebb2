import { Console, Effect, Option } from "effect"
import { Argument, Command, Prompt } from "effect/cli"
import { counted } from "../../../../core/base/for-server.ts"
import { CommandFailed } from "../../client/command-failed.ts"
import { common, print, send } from "../../client/command.ts"
import { operation, type ResultOf } from "../../client/operation.ts"
import { withHelp } from "../../terminal/help.ts"
import { PROGRAM } from "../../terminal/hints.ts"
import { ask, canAsk, switchOf, yesFlag } from "../../terminal/questions.ts"
import { table } from "../../terminal/table.ts"

const REPAIR = operation(`mutation ($action: ID!, $matches: [ID!], $dryRun: Boolean, $byHand: Boolean) {
    repairAction(action: $action, matches: $matches, dryRun: $dryRun, byHand: $byHand) {
      applied reverted recorded unfinished warnings matches { match step reason }
    }
  }`)

type Report = ResultOf<typeof REPAIR>["repairAction"]

const hasWork = ({ applied, reverted, recorded, warnings }: Report): boolean =>
  applied + reverted + recorded + warnings.length > 0

const totalsOf = (report: Report, isDone: boolean): string => {
  const { applied, reverted, recorded } = report
  if (!hasWork(report)) return "there is nothing to repair"
  return isDone
    ? `${applied} applied, ${reverted} reverted, ${recorded} only recorded`
    : `${applied} to apply, ${reverted} to revert, ${recorded} only to record`
}

const describe = (report: Report, isDone: boolean): string => {
  const rows = report.matches.map(({ match, step, reason }) => [match, step.toLowerCase(), reason])
  return [
    ...(rows.length === 0 ? [] : [table(["MATCH", "STEP", "REASON"], rows), ""]),
    totalsOf(report, isDone),
    ...report.warnings.map((text) => `warning: ${text}`),
  ].join("\n")
}

export const repair = Command.make(
  "repair",
  {
    action: Argument.String("ACTION").pipe(
      Argument.withDescription("The name of an action made with Action.whileStanding."),
    ),
    matches: Argument.String("MATCH").pipe(
      Argument.withDescription(
        "Ids of matches or payments, as reconcile prints them. Without ids, it repairs the writes that were lost when your program's database was restored.",
      ),
      Argument.variadic(),
    ),
    dryRun: switchOf("dry-run", "Shows what the repair would do, and changes nothing."),
    byHand: switchOf("by-hand", "Records that you have corrected your tables for these matches, and runs nothing."),
    yes: yesFlag("Repairs without asking."),
    ...common,
  },
  Effect.fnUntraced(function* ({ url, json, action, matches, dryRun, byHand, yes }) {
    const variables = { action: Option.some(action), matches: Option.some(matches), byHand: Option.some(byHand) }
    const request = (isPreview: boolean) =>
      Effect.map(
        send(url, REPAIR, { ...variables, dryRun: Option.some(isPreview) }),
        ({ repairAction }) => repairAction,
      )
    const preview = dryRun || canAsk(yes) ? yield* request(true) : null
    if (preview !== null && dryRun)
      return yield* print(json, preview, `${describe(preview, false)}\nnothing was changed`)
    const mustAsk = preview !== null && hasWork(preview)
    if (mustAsk) {
      yield* (json ? Console.error : Console.log)(describe(preview, false))
      if (!(yield* ask(Prompt.Confirm({ message: `Repair ${action}?`, initial: false }))))
        return yield* new CommandFailed({ reason: "cancelled; nothing was changed" })
    }
    const report = preview === null || mustAsk ? yield* request(false) : preview
    yield* print(json, report, (mustAsk ? totalsOf : describe)(report, report.unfinished === 0))
    if (report.unfinished === 0) return
    return yield* new CommandFailed({
      reason: `${counted(report.unfinished, "run has", "runs have")} not succeeded yet; look for waiting, failed and parked deliveries with \`${PROGRAM} actions list --action ${action} --state STATE\``,
    })
  }),
).pipe(
  withHelp({
    summary: "Runs an action's apply or revert function, so that your tables agree with the chain.",
    examples: ["actions repair credit --dry-run", "actions repair credit MATCH"],
  }),
)
