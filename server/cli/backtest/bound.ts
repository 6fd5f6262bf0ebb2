import { Effect, Option } from "effect"
import type { BacktestRange } from "../../../core/history/backtest/range.ts"
import { parseTime } from "../../../core/model/time.ts"
import { blockOf } from "../block-flag.ts"
import { CommandFailed } from "../client/command-failed.ts"

/** Reads `--from` or `--to`: a block, a whole day, or a time. Without a zone it is UTC, in which commands print times. */
export const readBound = (flag: "from" | "to", written: string): Effect.Effect<BacktestRange, CommandFailed> => {
  const text = written.trim().replace(/\s*UTC$/i, "")
  const block = blockOf(text)
  if (Option.isSome(block)) return Effect.succeed({ [flag]: block.value })
  const [key, ofDay] = flag === "from" ? ["since", "00:00"] : ["until", "23:59:59.999"]
  const time = parseTime(text) ?? parseTime(`${text}Z`) ?? parseTime(`${text}T${ofDay}Z`)
  if (time !== null) return Effect.succeed({ [key]: time.getTime() })
  const expected = "a block's number, a day such as 2026-01-31, or a time such as 2026-01-31T14:30"
  return Effect.fail(new CommandFailed({ reason: `--${flag} is ${JSON.stringify(written)}; expected ${expected}` }))
}
