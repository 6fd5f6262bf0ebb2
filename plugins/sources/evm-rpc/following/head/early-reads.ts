import { Effect } from "effect"
import { type InterestSet, type SourceEvent, startOf } from "../../../../../core/plugin/index.ts"
import type { BackgroundReads } from "../../reading/background-reads.ts"
import { BatchDeferrals } from "../../reading/batch-deferrals.ts"
import { nearBatch } from "../../reading/batches.ts"
import type { Chain, Reading } from "../../reading/chain.ts"
import { withDetails } from "../../reading/details/complete.ts"
import { eventOf } from "../../reading/details/draft.ts"
import { type Children, Factories } from "../../routing/factories.ts"
import { routingOf } from "../../routing/routing.ts"
import { wantsReads } from "../../selectors/details.ts"
import type { Selector } from "../../selectors/selector.ts"
import { type EarlyReader, orLater, RETRY_AGES } from "./first-seen.ts"

/**
 * Stores the `reads` of events in blocks that are not emitted yet. It builds their batch for the interests that have
 * reads, and discards it.
 */
export const earlyReads = (
  chain: Chain,
  interests: Effect.Effect<InterestSet<Selector>>,
  emitted: Factories,
  background: BackgroundReads,
): EarlyReader => {
  // A copy, because the run must discover each child itself in order to record it.
  const factories = new Factories()
  const withReads = Effect.map(interests, (set) => ({
    ...set,
    interests: set.interests.filter(({ selector }) => wantsReads(selector)),
  }))
  const routing = routingOf(withReads, factories)
  /** For each factory, the block of the newest child that was copied from the run. */
  const copiedTo = new WeakMap<Children, number>()

  /** The events that were left unread, by how many reads ago that was. */
  const unread: Array<Set<SourceEvent>> = []

  /** A chain that tries each read of details once, and adds the events whose read may still succeed to `events`. */
  const collectingUnread = (events: Set<SourceEvent>): Chain => ({
    ...chain,
    retrying: (_field, drafts, attempt) =>
      attempt(drafts).pipe(
        Effect.map((failed) => {
          for (const [{ event }, { isGone }] of failed) if (!isGone) events.add(event)
        }),
        Effect.tapError(() => Effect.sync(() => drafts.forEach(({ event }) => events.add(event)))),
      ),
  })

  /**
   * Runs a read of details without making confirmed blocks wait. What fails or hangs is read in the background, and
   * added to `events` if it fails there too.
   */
  const readOrDefer = Effect.fnUntraced(function* (events: Set<SourceEvent>, read: (chain: Chain) => Reading<unknown>) {
    const once = collectingUnread(events)
    const deferred = new BatchDeferrals(
      (id) => background.has(id),
      () => true,
    )
    const { details } = yield* routing
    yield* read(deferred.applyTo(once))
    for (const drafts of Map.groupBy(deferred.drafts, ({ interest, block }) => `${interest.id} ${block.hash}`).values())
      yield* background.readEarly(drafts[0]!.interest.id, withDetails(once, details, { events: drafts.map(eventOf) }))
  })

  const retry = Effect.fnUntraced(function* (events: Set<SourceEvent>) {
    const batch = { events: [...events].toSorted((a, b) => a.cursor.primary - b.cursor.primary) }
    events.clear()
    const { details } = yield* routing
    yield* readOrDefer(events, (chain) => withDetails(chain, details, batch))
  }, orLater)

  const copyChildren = () => {
    for (const own of factories.used) {
      const original = emitted.used.find(({ key }) => key === own.key)
      if (original?.followed !== true) continue
      const { list } = original
      const from = copiedTo.get(own) ?? 0
      for (const child of list.slice(list.findLastIndex(({ block }) => block < from) + 1)) factories.add(own, child)
      copiedTo.set(own, list.at(-1)?.block ?? 0)
      own.followed = true
    }
    // Frees the children of factories that are no longer used.
    factories.takeRecords("all")
  }

  return {
    wants: ({ details }) => details.size > 0 && details.values().some(({ reads }) => reads !== null),
    read: Effect.fnUntraced(function* (headers) {
      // The first routing names the factories, and the second has their children.
      yield* routing
      copyChildren()
      const events = new Set<SourceEvent>()
      const current = yield* routing
      yield* readOrDefer(events, (chain) => nearBatch(chain, headers, current, startOf(headers[0]!.number)))
      unread.unshift(events)
      unread.splice(RETRY_AGES.at(-1)! + 1)
      const due = unread.filter(({ size }, age) => size > 0 && RETRY_AGES.includes(age))
      yield* Effect.forEach(due, retry, { concurrency: "unbounded", discard: true })
    }),
  }
}
