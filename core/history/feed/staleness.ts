/*
 * Decides whether a reader of the feed can continue from its positions without missing an item.
 *
 * A reader has a position in each network: the number of the last item that it has read. That position becomes *stale* if:
 *
 * - Retention has deleted a later item that the reader's filter would have shown. A *trim* records the newest deleted
 *   position for one monitor and kind.
 * - The database was restored from a backup, which renumbers the feed (see across-restore.ts).
 *
 * The reader then gets a `StalePosition` instead of a silent gap. Its token `oldest` restarts the stale networks at their
 * oldest item. For example, a reader is at 120 in mainnet and at 45 in base, and mainnet's matches are trimmed up to 150.
 * `oldest` keeps 45 for base, and has no position for mainnet.
 *
 * A network in which a reader has no position is read from its oldest item. Its trims are a gap too, unless the token has a
 * *waiver*, which accepts the network's trims up to some position. Only a reader that is not *strict* accepts them all.
 */
import { Effect } from "effect"
import { Storage } from "../../storage/storage.ts"
import type { FeedState } from "../../storage/feed-item.ts"
import { StalePosition } from "../../definitions/error.ts"
import { crossed, crossingOf, mustCross, withoutNetwork } from "./across-restore.ts"
import { type ItemFilter, wouldShow } from "./item-filter.ts"
import { encodePosition, type Positions, type Token } from "./position.ts"

/**
 * The name under which a token keeps a network's waiver among its positions. No network can have this name.
 *
 * A waiver cannot simply be the reader's position, because matches and retractions are trimmed separately. If a retraction
 * at 400 is trimmed while the matches at 100 to 399 are kept, the reader must start at 100 and still accept the trim at 400.
 */
export const waiverOf = (network: string): string => `@@${network}`

/**
 * The position after which a reader must get every item of a network, so that a later trim is a gap. Undefined if no
 * trim there is a gap for this reader.
 */
export const neededAfter = (positions: Positions, { strict }: ItemFilter, network: string): number | undefined => {
  const position = positions.get(network)
  if (!strict) return position
  const waiver = positions.get(waiverOf(network))
  return Math.max(position ?? 0, waiver ?? 0)
}

const lastTrimOf = ({ trims }: FeedState): number => trims.reduce((last, trim) => Math.max(last, trim.position), 0)

/** The positions of a token. Paging reads each network that it has yet to reach from its oldest item, so it waives those. */
export const withWaiversOfPaging = ({ positions, bound }: Token): Positions => {
  const unreached = [...(bound ?? [])].filter(([network]) => !positions.has(network))
  return new Map([...positions, ...unreached.map(([network, end]) => [waiverOf(network), end] as const)])
}

/** Lowers each waiver to the last trim so far, so that a subscriber which starts now is told of any later one. */
export const withNarrowWaivers = (positions: Positions, states: ReadonlyArray<FeedState>): Positions => {
  const narrowed = new Map(positions)
  for (const state of states) {
    const name = waiverOf(state.network)
    const waiver = positions.get(name)
    if (waiver !== undefined) narrowed.set(name, Math.min(waiver, lastTrimOf(state)))
  }
  return narrowed
}

/** The positions of a reader that starts at the oldest retained items. A strict reader accepts the trims so far. */
export const oldestOf = (states: ReadonlyArray<FeedState>, { strict }: ItemFilter): Positions => {
  if (!strict) return new Map()
  const trimmed = states.filter(({ trims }) => trims.length > 0)
  return new Map(trimmed.map((state) => [waiverOf(state.network), lastTrimOf(state)]))
}

/** Whether an item after `position` was trimmed that the filter would have shown. */
const hasGapAfter = (position: number, filter: ItemFilter, { network, trims }: FeedState): boolean =>
  trims.some((trim) => trim.position > position && wouldShow(filter, network, trim))

const isStaleIn = (state: FeedState, positions: Positions, filter: ItemFilter): boolean => {
  if (mustCross(positions, state)) return true
  const completeAfter = neededAfter(positions, filter, state.network)
  return completeAfter !== undefined && hasGapAfter(completeAfter, filter, state)
}

/** Returns an error if the reader's position is stale in any network, and null if it can read on. */
export const staleness = (
  positions: Positions,
  filter: ItemFilter,
  states: ReadonlyArray<FeedState>,
): StalePosition | null => {
  const stale = states.filter((state) => isStaleIn(state, positions, filter))
  if (stale.length === 0) return null

  let restarted = new Map(positions)
  for (const { network } of stale) restarted = withoutNetwork(restarted, network)
  if (!filter.strict) return new StalePosition({ oldest: encodePosition(filter, restarted) })

  // Trimming goes on while an operator looks into the gap, so the waiver reaches to the end of the feed.
  for (const { network, position: newest } of stale) restarted.set(waiverOf(network), newest)
  const networks = stale.map(({ network }) => network)
  return new StalePosition({ oldest: encodePosition(filter, restarted), networks })
}

/**
 * Like `staleness`, but the error also tells a subscriber how to continue after a restore, in the networks where that
 * leaves no gap. A *reset* tells it to forget a network's matches after a cursor, and `resume` is its renumbered position.
 *
 * The position of each reset is renumbered only in the networks up to its own. A subscriber that crashes between two resets
 * is therefore told of the remaining ones again.
 */
export const stalenessWithResets: typeof staleness = (positions, filter, states) => {
  const error = staleness(positions, filter, states)
  if (error === null) return null

  let renumbered = positions
  const resets = []
  for (const state of states) {
    if (!mustCross(positions, state)) continue
    const crossing = crossingOf(positions, state)
    if (crossing === null || hasGapAfter(crossing.position, filter, state)) continue
    renumbered = crossed(renumbered, state, crossing)
    if (crossing.after !== null)
      resets.push({ network: state.network, after: crossing.after, position: encodePosition(filter, renumbered) })
  }

  const canResume = renumbered !== positions
  if (!canResume) return error
  return new StalePosition({ oldest: error.oldest, resets, resume: encodePosition(filter, renumbered) })
}

/**
 * Fails if a network of a Stream was deleted with items that it had not read. Other subscribers are not told, because they
 * may follow monitors that come and go.
 */
export const requireNoneDeleted = Effect.fnUntraced(function* (positions: Positions, filter: ItemFilter) {
  const { monitors } = filter
  if (monitors === undefined) return
  const unread = (yield* (yield* Storage).deletedItems()).filter(
    ({ network, monitor, position }) => monitors.has(monitor) && position > (positions.get(network) ?? Infinity),
  )
  if (unread.length === 0) return
  const passed = new Map(positions)
  for (const { network, position } of unread) passed.set(network, Math.max(position, passed.get(network)!))
  const networks = [...new Set(unread.map(({ network }) => network))]
  return yield* new StalePosition({ oldest: encodePosition(filter, passed), networks })
})
