import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { CommandFailed } from "../client/command-failed.ts"
import { common, print, send } from "../client/command.ts"
import { operation } from "../client/operation.ts"
import { withHelp } from "../terminal/help.ts"
import { oneLine } from "../terminal/table.ts"

const TEST_SINK = operation(
  `mutation ($id: ID!, $monitor: ID) { testSink(id: $id, monitor: $monitor) { result reason } }`,
)

export const testSink = Command.make(
  "test-sink",
  {
    id: Argument.String("SINK").pipe(Argument.withDescription("The sink's id.")),
    monitor: Flag.String("monitor").pipe(
      Flag.withDescription("Gives the message this monitor's title, severity and labels."),
      Flag.optional,
    ),
    ...common,
  },
  Effect.fnUntraced(function* ({ url, json, id, monitor }) {
    const { testSink: check } = yield* send(url, TEST_SINK, { id: Option.some(id), monitor })
    const answer = check.reason === null ? "" : `: ${oneLine(check.reason)}`
    if (json || check.result === "GOOD") yield* print(json, check, `sink ${id} accepted a test message${answer}`)
    if (check.result === "GOOD") return
    return yield* new CommandFailed({ reason: oneLine(`sink ${id}: ${check.reason} (${check.result})`) })
  }),
).pipe(
  withHelp({
    summary: "Posts a test message to a webhook, or to a destination such as Slack.",
    examples: ["test-sink slack"],
  }),
)
