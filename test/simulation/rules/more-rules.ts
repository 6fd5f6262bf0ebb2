import { Effect, Predicate, Stream } from "effect"
import type { MatchView } from "../../../core/definitions/views.ts"
import type { Life } from "../life.ts"
import type { Simulation } from "../simulation.ts"
import { INSIDE_TRANSACTIONS } from "./inside-transactions.ts"
import { EDITED, ruleDefinition, type RuleMonitor } from "./monitors.ts"
import { MORE_GATES } from "./more-gates.ts"
import { OTHER_READS } from "./other-reads.ts"

/** The monitors that `--more-rules` adds to a seed with rules. Without the flag, a seed plays as it always has. */
export const MORE_RULES: ReadonlyArray<RuleMonitor> = [...MORE_GATES, ...INSIDE_TRANSACTIONS, ...OTHER_READS]

/** A backtest knows only the last version of a monitor and of its lists. */
const isConstant = ({ id, selector, keys, isReadAgain }: RuleMonitor): boolean =>
  id !== EDITED.id &&
  keys === undefined &&
  isReadAgain === undefined &&
  !Predicate.hasProperty(selector["each"], "list")

/** The fields that are null in an event if its node omitted them. A backtest runs when all nodes are well. */
const OMITTED_BY_NODES: ReadonlySet<string> = new Set(["timestamp", "transaction"])

const textOf = ({ id, cursor, event, alert, sum }: MatchView, hasFaultyNodes: boolean) =>
  JSON.stringify([id, cursor, event, alert, sum], (key, value) =>
    hasFaultyNodes && OMITTED_BY_NODES.has(key) ? undefined : value,
  )

/**
 * Compares the feed with a backtest of the final chain, and the blocks of reminders with the oracle. The reminder of an
 * edge does not tell a receiver its block.
 */
export const checkMoreRules = Effect.fnUntraced(function* (
  simulation: Simulation,
  { parts }: Life,
  feed: ReadonlyArray<MatchView>,
) {
  const { history, monitors } = simulation.rules!
  const played = monitors.filter(isConstant)
  const placed = (match: MatchView) => textOf(match, simulation.providers !== null)
  const to = simulation.confirmed.number
  const definitions = played.map((monitor) => ruleDefinition(monitor))
  const items = yield* Stream.runCollect(parts!.resources.backtest(definitions, { from: 1, to }))
  const tested = items.flatMap((item) => (item._tag === "BacktestMatch" ? [item.match] : []))
  for (const rule of played) {
    const monitor = rule.id
    const shown = feed.filter((match) => match.monitor === monitor)
    const live = new Set(shown.map(placed))
    const again = new Set(tested.filter((match) => match.monitor === monitor).map(placed))
    for (const text of live.symmetricDifference(again))
      simulation.violation(`${monitor}: only ${live.has(text) ? "the feed" : "a backtest"} has ${text}`)
    const due = rule
      .expected(simulation.chain, history)
      .filter(({ text, block }) => text.includes("reminder") && block <= to)
    const came = shown.filter(({ alert }) => alert?.reminder !== undefined).map(({ cursor }) => cursor.primary)
    if (came.join() !== due.map(({ block }) => block).join())
      simulation.violation(`${monitor}: reminders came in the blocks ${came}, not in ${due.map(({ block }) => block)}`)
  }
})
