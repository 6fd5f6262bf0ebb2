import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { CommandFailed } from "../client/command-failed.ts"
import { common, print, send } from "../client/command.ts"
import { operation, type ResultOf } from "../client/operation.ts"
import { blockFlag } from "../flags/block-flag.ts"
import { withHelp } from "../terminal/help.ts"
import { oneLine } from "../terminal/table.ts"

const EXPLAIN = operation(`query ($monitor: ID!, $transaction: String, $block: BigInt) {
    explain(monitor: $monitor, transaction: $transaction, block: $block) {
      verdict text summary event matchId deliveries { sink state attempts reason deadLetter }
    }
  }`)

/** A line for each event with its verdict, then one for each sentence of the explanation that they share. */
const show = (alike: ResultOf<typeof EXPLAIN>["explain"]): string => {
  const events = alike.map(({ verdict, summary }) => `${verdict}${summary === null ? "" : `  ${oneLine(summary)}`}`)
  const lines = oneLine(alike[0]!.text).match(/(?:"(?:[^"\\]|\\.)*"|`[^`]*`|.)+?(?:\.(?= [A-Z0-9`])|$)/g) ?? []
  return [...events, ...lines.map((line) => `  ${line.trim()}`)].join("\n")
}

export const explain = Command.make(
  "explain",
  {
    monitor: Argument.String("MONITOR").pipe(Argument.withDescription("The monitor's id.")),
    tx: Flag.String("tx").pipe(
      Flag.withDescription("The transaction's hash, or an explorer's link to it."),
      Flag.optional,
    ),
    block: blockFlag("block").pipe(Flag.withDescription("Instead of --tx: the block's number."), Flag.optional),
    ...common,
  },
  Effect.fnUntraced(function* ({ monitor, tx, block, url, json }) {
    if (Option.isSome(tx) === Option.isSome(block))
      return yield* new CommandFailed({
        reason: "give either --tx with a transaction's hash, or --block with a number",
      })
    const { explain } = yield* send(url, EXPLAIN, { monitor: Option.some(monitor), transaction: tx, block })
    const groups = Map.groupBy(explain, ({ text }) => text).values()
    yield* print(json, explain, Array.from(groups, show).join("\n\n"))
  }),
).pipe(
  withHelp({
    summary: "Says why a monitor did or did not match a transaction or block.",
    examples: ["explain large-usdc --tx HASH"],
  }),
)
