import { Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { blockFlag } from "./block-flag.ts"
import { CommandFailed } from "./client/command-failed.ts"
import { common, print, send } from "./client/command.ts"
import { operation, type ResultOf } from "./client/operation.ts"
import { oneLine } from "./client/table.ts"

const EXPLAIN = operation(`query ($monitor: ID!, $transaction: String, $block: BigInt) {
    explain(monitor: $monitor, transaction: $transaction, block: $block) {
      verdict text summary event matchId deliveries { sink state attempts reason deadLetter }
    }
  }`)

/** The verdict and the event, then a line for each sentence. */
const show = ({ verdict, summary, text }: ResultOf<typeof EXPLAIN>["explain"][number]): string => {
  const lines = oneLine(text).match(/(?:"(?:[^"\\]|\\.)*"|`[^`]*`|.)+?(?:\.(?= [A-Z0-9`])|$)/g) ?? []
  return [`${verdict}${summary === null ? "" : `  ${oneLine(summary)}`}`, ...lines.map((line) => line.trim())].join(
    "\n  ",
  )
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
    yield* print(json, explain, explain.map(show).join("\n\n"))
  }),
).pipe(Command.withDescription("Says why a monitor did or did not fire for a transaction or block."))
