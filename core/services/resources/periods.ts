import { Effect } from "effect"
import { formatTime } from "../../base/format.ts"
import { Conflict, NotFound, Refused } from "../../definitions/error.ts"
import { RANGE } from "../../history/backtest/items.ts"
import { type BacktestRange, blockOrNull, checkRange, headOrNull, resolveRange } from "../../history/backtest/range.ts"
import { SourceUnavailable } from "../../plugin/contract/error.ts"
import type { Source } from "../../plugin/contract/source.ts"
import type { Engine } from "../../runtime/engine/engine.ts"

/**
 * Fails if a range reaches beyond the head of a node that is behind its chain. With a node that is 20 days behind, the last
 * two days would otherwise be those of three weeks ago.
 */
const requireReached = Effect.fnUntraced(function* (source: Source<unknown>, { last, since, until }: BacktestRange) {
  const head = yield* headOrNull(source)
  const staleness = yield* head?.staleness ?? Effect.succeed(null)
  if (head === null || staleness === null) return
  const reached = (yield* blockOrNull(source, head.confirmed))?.time ?? -Infinity
  if (last === undefined && (until ?? since ?? reached) <= reached) return
  return yield* new SourceUnavailable({ reason: `${staleness}; let the node catch up, or give the numbers of blocks` })
})

/**
 * Finds the blocks of a backfill or recheck whose range is given as a backtest's is, such as by dates or a duration. `to`
 * stays open unless the range has an end, and a date never ends after `lastRead`, the last block that the network has read.
 */
export const blocksOfPeriod = Effect.fnUntraced(
  function* (
    { catalog, plugins, secondarySources }: Engine["Service"],
    id: string,
    range: BacktestRange,
    lastRead: number | null,
  ) {
    yield* checkRange(range)
    const network = catalog.networks.get(id)?.definition
    if (network === undefined) return yield* new NotFound({ resource: `network "${id}"` })
    const source = yield* secondarySources.build(network)
    yield* requireReached(source, range)
    const margin = plugins.source(network.module)?.sinceMargin
    const { from, to, fromTime, problem } = yield* resolveRange(source, range, lastRead, margin)
    if (problem !== null) {
      // The advice names no block, from which `again` would send new matches from before the network's start.
      const later = fromTime === null ? "later" : `after ${formatTime(fromTime)}`
      const message = `${problem}; add a node that has the earlier blocks, or begin the period ${later}`
      return yield* new Refused({ resource: RANGE, problems: [{ path: "", message }] })
    }
    const end = Math.max(from, Math.min(to, lastRead ?? to))
    const timeOf = (primary: number) =>
      Effect.map(blockOrNull(source, primary), (block) => block?.minedAt ?? block?.time ?? null)
    const times = { fromTime: yield* timeOf(from), toTime: yield* timeOf(end) }
    return { from, to: range.until === undefined ? range.to : end, times }
  },
  Effect.scoped,
  Effect.catchTag(
    ["SourceRefused", "SourceUnavailable"],
    ({ reason }) => new Conflict({ reason: `the blocks of this period could not be found: ${reason}` }),
  ),
)
