/* The monitors that `--more-gates` adds to a seed with rules. Without the flag, a seed plays as it always has. */
import { Effect, Stream } from "effect"
import type { MatchView } from "../../../core/definitions/views.ts"
import type { FoldGate } from "../../core/gates/naive-fold.ts"
import type { Life } from "../life.ts"
import { NETWORK, TOKENS, transfersOf } from "../setup.ts"
import type { World } from "../world.ts"
import { tokenTransfers } from "./events.ts"
import { folded, type Observation } from "./expected.ts"
import { INSIDE_TRANSACTIONS } from "./inside-transactions.ts"
import { ruleDefinition, type RuleMonitor } from "./monitors.ts"

type Transfer = ReturnType<typeof tokenTransfers>[number]

const monitorOf = (
  definition: Omit<RuleMonitor, "selector" | "expected">,
  token: number,
  workedOut: FoldGate,
  observe: (transfer: Transfer) => Partial<Observation>,
): RuleMonitor => ({
  ...definition,
  selector: transfersOf(token),
  expected(chain) {
    const seen = tokenTransfers(chain, token).map((it) => ({ ...it, key: "", holds: true, ...observe(it) }))
    return folded(chain, workedOut, seen)
  },
})

export const MORE_GATES: ReadonlyArray<RuleMonitor> = [
  monitorOf(
    { id: "many-senders", gate: { type: "threshold", count: 3, window: "10m", by: "args.to", distinct: "args.from" } },
    TOKENS.plain,
    { type: "threshold", count: 3, windowMs: 600_000, by: null },
    ({ from, to }) => ({ key: to, distinct: from }),
  ),
  monitorOf(
    { id: "cooldown", gate: { type: "max_once", window: "2m", by: "args.from" } },
    TOKENS.other,
    { type: "max_once", windowMs: 120_000, by: null },
    ({ from }) => ({ key: from }),
  ),
  monitorOf(
    { id: "total", gate: { type: "sum", of: "args.value", above: "units('1.5', 3)", window: "2m", by: null } },
    TOKENS.gated,
    { type: "sum", of: "", above: 1500, window: "120s", by: null },
    ({ value }) => ({ amount: value }),
  ),
  monitorOf(
    { id: "still-large", predicate: "args.value > 500", gate: { type: "edge", by: "args.from", repeat: "1m" } },
    TOKENS.other,
    { type: "edge", by: null, repeatMs: 60_000 },
    ({ from, value }) => ({ key: from, holds: value > 500 }),
  ),
  monitorOf(
    { id: "still-silent", gate: { type: "absence", window: "30s", by: "args.to", repeat: "70s" } },
    TOKENS.other,
    { type: "absence", window: "30s", by: null, repeatMs: 70_000 },
    ({ to }) => ({ key: to }),
  ),
  ...INSIDE_TRANSACTIONS,
]

const placed = ({ id, cursor, event, alert, sum }: MatchView) => JSON.stringify([id, cursor, event, alert, sum])

/**
 * Compares the feed with a backtest of the final chain, and the blocks of reminders with the oracle. The reminder of an
 * edge does not tell a receiver its block.
 */
export const checkMoreGates = Effect.fnUntraced(function* (world: World, { parts }: Life) {
  const { history, monitors } = world.rules!
  const played = MORE_GATES.filter((monitor) => monitors.includes(monitor))
  if (played.length === 0) return
  const to = world.confirmed.number
  const definitions = played.map((monitor) => ruleDefinition(monitor))
  const items = yield* Stream.runCollect(parts!.resources.backtest(definitions, { from: 1, to }))
  const tested = items.flatMap((item) => (item._tag === "BacktestMatch" ? [item.match] : []))
  for (const { id: monitor, expected } of played) {
    const page = yield* parts!.feed.matches({ network: NETWORK, monitor, first: 1000, after: null })
    const shown = page.items.map(({ match }) => match)
    const live = new Set(shown.map(placed))
    const again = new Set(tested.filter((match) => match.monitor === monitor).map(placed))
    for (const text of live.symmetricDifference(again))
      world.violation(`${monitor}: only ${live.has(text) ? "the feed" : "a backtest"} has ${text}`)
    const due = expected(world.chain, history).filter(({ text, block }) => text.includes("reminder") && block <= to)
    const came = shown.filter(({ alert }) => alert?.reminder !== undefined).map(({ cursor }) => cursor.primary)
    if (came.join() !== due.map(({ block }) => block).join())
      world.violation(`${monitor}: reminders came in the blocks ${came}, not in ${due.map(({ block }) => block)}`)
  }
})
