import { Effect } from "effect"
import { Conflict, NotFound, Refused } from "../../definitions/error.ts"
import { RANGE } from "../../history/backtest/items.ts"
import { type BacktestRange, checkRange, resolveRange } from "../../history/backtest/range.ts"
import type { Engine } from "../../runtime/engine/engine.ts"

/**
 * Finds the blocks of a backfill or recheck whose range is given as a backtest's is, such as by dates or a duration. `to`
 * stays open unless the range has an end, and a date never ends after `lastRead`, the last block that the network has read.
 */
export const blocksOfPeriod = Effect.fnUntraced(
  function* (
    { catalog, secondarySources }: Engine["Service"],
    id: string,
    range: BacktestRange,
    lastRead: number | null,
  ) {
    yield* checkRange(range)
    const network = catalog.networks.get(id)?.definition
    if (network === undefined) return yield* new NotFound({ resource: `network "${id}"` })
    const { from, to, problem } = yield* resolveRange(yield* secondarySources.build(network), range, lastRead)
    if (problem !== null) {
      const message = `${problem}; add a node that has the earlier blocks, or give block ${from} as from`
      return yield* new Refused({ resource: RANGE, problems: [{ path: "", message }] })
    }
    return { from, to: range.until === undefined ? range.to : Math.max(from, Math.min(to, lastRead ?? to)) }
  },
  Effect.scoped,
  Effect.catchTag(
    ["SourceRefused", "SourceUnavailable"],
    ({ reason }) => new Conflict({ reason: `the blocks of this period could not be found: ${reason}` }),
  ),
)
