import { Effect, Option } from "effect"
import type { BacktestRange } from "../../../../core/history/backtest/for-server.ts"
import { normaliseTime, parseTime } from "../../../../core/model/for-server.ts"
import { CommandFailed } from "../../client/command-failed.ts"
import { blockOf } from "../../flags/block-flag.ts"

/** Reads `--from` or `--to`: a block, a whole day, or a time. Without a zone it is UTC, in which commands print times. */
export const readBound = (flag: "from" | "to", written: string): Effect.Effect<BacktestRange, CommandFailed> => {
  const text = normaliseTime(written).replace(/\s*Z$/, "")
  if (flag === "to" && ["LATEST", "NOW"].includes(text)) return Effect.succeed({})
  const block = blockOf(written)
  if (Option.isSome(block)) return Effect.succeed({ [flag]: block.value })
  const [key, ofDay] = flag === "from" ? ["since", "00:00"] : ["until", "23:59:59.999"]
  const time = parseTime(text) ?? parseTime(`${text}Z`) ?? parseTime(`${text}T${ofDay}Z`)
  // Block times are whole seconds, so a payment at 14:30:11.8 can be in a block of 14:30:11.
  if (flag === "from") time?.setUTCMilliseconds(0)
  if (time !== null) return Effect.succeed({ [key]: time.getTime() })
  const expected = "a block's number, a day such as 2026-01-31, or a time such as 2026-01-31T14:30"
  return Effect.fail(new CommandFailed({ reason: `--${flag} is ${JSON.stringify(written)}; expected ${expected}` }))
}

/** The flags `--last`, `--from` and `--to`, as they were written. */
type RangeFlags = Readonly<Record<"last" | "from" | "to", Option.Option<string>>>

/** Reads the range of `backtest`, `backfill` or `recheck`. */
export const readRange = Effect.fnUntraced(function* ({
  last,
  from,
  to,
}: RangeFlags): Effect.fn.Return<BacktestRange, CommandFailed> {
  if (Option.isSome(last) ? Option.isSome(from) || Option.isSome(to) : Option.isNone(from)) {
    return yield* new CommandFailed({
      reason: "give either --last (such as 7d or 5000), or --from with an optional --to",
    })
  }
  return {
    ...(Option.isSome(last) && { last: last.value }),
    ...(Option.isSome(from) && (yield* readBound("from", from.value))),
    ...(Option.isSome(to) && (yield* readBound("to", to.value))),
  }
})

const timeOf = (ms: number | undefined) => Option.map(Option.fromUndefinedOr(ms), (at) => new Date(at).toISOString())

/** The bounds of a range as the variables of an operation. */
export const boundVariables = ({ from, to, since, until }: BacktestRange) => ({
  from: Option.fromUndefinedOr(from),
  to: Option.fromUndefinedOr(to),
  since: timeOf(since),
  until: timeOf(until),
})
