import { Console, Effect, Option } from "effect"
import { Argument, Command, Prompt } from "effect/cli"
import { counted } from "../../../../core/base/for-server.ts"
import { failed } from "../../client/command-failed.ts"
import { common, print, send } from "../../client/command.ts"
import { operation, type ResultOf } from "../../client/operation.ts"
import { withHelp } from "../../terminal/help.ts"
import { PROGRAM } from "../../terminal/hints.ts"
import { ask, canAsk, switchOf, yesFlag } from "../../terminal/questions.ts"
import { oneLine } from "../../terminal/table.ts"

const RETIRE = operation(`mutation ($action: ID!, $dryRun: Boolean, $force: Boolean) {
    retireAction(action: $action, dryRun: $dryRun, force: $force) { action cancelled unconfirmed spared warning }
  }`)

type Report = ResultOf<typeof RETIRE>["retireAction"]

const sparedLines = ({ action, spared }: Report): ReadonlyArray<string> =>
  spared === 0
    ? []
    : [
        `${counted(spared, "delivery has called a provider, and stays", "deliveries have called a provider, and stay")}; ` +
          `see \`${PROGRAM} actions list --action ${action}\`, and check with the provider`,
      ]

const countsOf = ({ cancelled, unconfirmed }: Report) => ({
  deliveries: counted(cancelled, "delivery", "deliveries"),
  matches: counted(unconfirmed, "unconfirmed match", "unconfirmed matches"),
})

const describePlan = (report: Report): string => {
  const { deliveries, matches } = countsOf(report)
  return [
    `${report.action} would get no more events: ${deliveries} to cancel, ${matches} to drop`,
    ...sparedLines(report),
    ...(report.warning === null ? [] : [`warning: ${report.warning}`]),
  ]
    .map(oneLine)
    .join("\n")
}

const describeOutcome = (report: Report): string => {
  const { deliveries, matches } = countsOf(report)
  return [`${report.action} is retired: ${deliveries} cancelled, ${matches} dropped`, ...sparedLines(report)]
    .map(oneLine)
    .join("\n")
}

export const retire = Command.make(
  "retire",
  {
    action: Argument.String("NAME").pipe(Argument.withDescription("The name of an action that no process runs.")),
    dryRun: switchOf("dry-run", "Shows what it would cancel, and changes nothing."),
    force: switchOf(
      "force",
      "Retires the action even if it has applied matches or pending retractions. Those matches will never be reverted.",
    ),
    yes: yesFlag("Retires without asking."),
    ...common,
  },
  Effect.fnUntraced(function* ({ url, json, action, dryRun, force, yes }) {
    const request = (isPreview: boolean) =>
      Effect.map(
        send(url, RETIRE, { action: Option.some(action), force: Option.some(force), dryRun: Option.some(isPreview) }),
        ({ retireAction }) => retireAction,
      )
    const preview = yield* request(true)
    if (dryRun) return yield* print(json, preview, `${describePlan(preview)}\nnothing was changed`)
    const lacksForce = preview.warning !== null && !force
    if (lacksForce || !yes) yield* (json ? Console.error : Console.log)(describePlan(preview))
    if (lacksForce) return yield* failed(`nothing was changed: pass --force to retire ${action} despite the warning`)
    if (!yes) {
      if (!canAsk(yes))
        return yield* failed(`nothing was changed: there is no terminal to ask; pass --yes to retire ${action}`)
      if (!(yield* ask(Prompt.Confirm({ message: `Retire ${action}?`, initial: false }))))
        return yield* failed("cancelled; nothing was changed")
    }
    const report = yield* request(false)
    yield* print(json, report, describeOutcome(report))
  }),
).pipe(
  withHelp({
    summary: "Unsubscribes an action that you removed, and cancels its unfinished deliveries.",
    details: 'If you only renamed the action, list its old name in the option "formerly" instead.',
    examples: ["actions retire mail --dry-run", "actions retire mail"],
  }),
)
