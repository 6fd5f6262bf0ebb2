import { Effect, Schedule } from "effect"
import type { Source } from "../../plugin/contract/source.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"
import { blockOrNull } from "./range.ts"

interface CheckedSource {
  readonly source: Source<unknown>
  /** Why what the source reads may not be what the network has read. */
  readonly doubt: string | null
}

/** How long a network gets to follow a reorg, which it may notice only at its next poll or block. */
const REORG_SECONDS = 10

/**
 * Checks that a source serves the newest block that its network has read, and gives it a head that is not before that
 * block. A backtest's source is new, and so trusts its first node. If that were stuck at block 100 while the network has
 * read 900, or served another fork, a ledger that lacks the payments in between would seem complete.
 */
export const onNetworkFork = Effect.fnUntraced(
  function* (source: Source<unknown>, network: string): Effect.fn.Return<CheckedSource, StorageError, Storage> {
    const [end] = yield* (yield* Storage).anchors(network, Number.MAX_SAFE_INTEGER, 1)
    if (end === undefined || source.head === undefined || source.blockAt === undefined) return { source, doubt: null }
    if ((yield* blockOrNull(source, end.primary))?.hash !== end.hash) {
      const doubt = `a node lacks the block ${end.primary} that the network has read, so it lags or serves another fork; mend or remove that node, or let the network read on after a reorg, and run it again`
      return { source, doubt }
    }
    const head = Effect.map(source.head, (own) => ({
      ...own,
      latest: Math.max(own.latest, end.primary),
      confirmed: Math.max(own.confirmed, end.primary),
    }))
    return { source: { ...source, head }, doubt: null }
  },
  (check, _source, network) =>
    Effect.gen(function* () {
      const isPaused = (yield* (yield* Storage).pipeline(network))?.paused
      return yield* Effect.repeat(check, {
        while: ({ doubt }) => doubt !== null && !isPaused,
        schedule: Schedule.spaced("1 second"),
        times: REORG_SECONDS,
      })
    }),
)
