import type { Effect, Stream } from "effect"
import type { BacktestProgress, BacktestSkipped } from "../../../../core/history/backtest/for-server.ts"
import type { Seed } from "../../../../core/definitions/for-server.ts"
import type { CommandFailed } from "../../client/command-failed.ts"
import type { PositionNoun } from "../../../../core/model/for-server.ts"

export interface ShownMatch {
  readonly _tag: "BacktestMatch"
  readonly block: number
  readonly time: number | null
  readonly payload: string
  readonly emission: string | null
  /** The sentence of the match's message. */
  readonly text: Effect.Effect<string>
}

export type Skipped = Pick<BacktestSkipped, "_tag" | "from" | "to" | "count" | "reason">

/** What the command needs of a backtest, from a server or from its own engine. */
export type Item = ShownMatch | Skipped | BacktestProgress

/** A monitor that the user named: a definition in a file, or an id that a server knows. */
export type Named = Seed | string

export interface Run {
  readonly id: string
  readonly noun: PositionNoun
  readonly items: Stream.Stream<Item, CommandFailed>
}
