import { Effect } from "effect"
import type { PruneInput } from "../../storage.ts"
import type { QueryFailed } from "../error.ts"
import type { Group } from "../group.ts"
import { PRUNE_ANSWERS } from "./answers.ts"
import { sql } from "./sql.ts"
import { makeSweep } from "./sweep.ts"
import { pruneStates } from "../../alerts/states.ts"
import { runQueries } from "./runner.ts"

type ItemTuple = readonly [pk: number, position: number, monitor: string, primary: number]

const feed = [
  { kind: "match", oldest: sql.oldestMatches, trim: sql.trimMatches },
  { kind: "retracted", oldest: sql.oldestRetracted, trim: sql.trimRetracted },
] as const

/**
 * Trims the oldest feed items of one kind, up to the first that must stay. Returns their number.
 * @param upTo the newest position that may be trimmed
 */
const trimFeed = Effect.fnUntraced(function* (
  { session, network }: Group,
  { kind, oldest, trim }: (typeof feed)[number],
  bound: number,
  upTo: number,
  limit: number,
): Effect.fn.Return<number, QueryFailed> {
  const found = yield* session.all<ItemTuple>(oldest, [network.id, upTo, limit])
  const stays = found.findIndex(([, , , primary]) => primary >= bound)
  const items = stays === -1 ? found : found.slice(0, stays)
  if (items.length === 0) return 0
  const pks = items.map(([pk]) => pk)
  yield* session.run(trim, [pks])
  yield* session.run(sql.deleteMatches, [pks])
  const newest = [...new Map(items.map(([, position, monitor]) => [monitor, position]))]
  yield* session.run(sql.putTrims, [
    network.id,
    kind,
    newest.map(([monitor]) => monitor),
    newest.map(([, position]) => position),
  ])
  return items.length
})

const removeAnchors = Effect.fnUntraced(function* (
  { session, network }: Group,
  bound: number,
  limit: number,
): Effect.fn.Return<number, QueryFailed> {
  const [keep] = yield* session.all<readonly [number]>(sql.newestAnchor, [network.id, bound])
  return keep === undefined ? 0 : yield* session.run(sql.deleteAnchors, [network.id, keep[0], limit])
})

/** Prepares one bounded step of pruning. */
export const makePrune = () => {
  const deliveries = makeSweep(sql.sweep)
  const hits = makeSweep(sql.sweepHits)
  const events = makeSweep(sql.sweepEvents)

  /** Removes finished deliveries, and the matches that nothing else refers to. */
  const sweepDeliveries = Effect.fnUntraced(function* (group: Group, bound: number, limit: number, now: number) {
    const swept = yield* deliveries(group, bound, limit, now)
    if (swept.over.length > 0) {
      yield* group.session.run(sql.deleteDeliveries, [swept.over.map(([, , seq]) => seq)])
      yield* group.session.run(sql.deleteMatches, [[...new Set(swept.over.map(([, matchPk]) => matchPk))]])
      group.network.sweep(bound)
    }
    return swept
  })

  /** Removes hits whose window has passed, measured by the newest hit that no reorganisation can remove. */
  const sweepHits = Effect.fnUntraced(function* (group: Group, bound: number, limit: number, now: number) {
    const { session, network } = group
    const [newest] = yield* session.all<readonly [number]>(sql.newestHit, [network.id, bound])
    if (newest === undefined) return { over: [], atEnd: true }
    const swept = yield* hits(group, bound, limit, now, newest[0])
    if (swept.over.length > 0) yield* session.run(sql.deleteHits, [swept.over.map(([, , pk]) => pk)])
    return swept
  })

  /** Removes events whose deliveries finished before `before`, and the matches that nothing else refers to. */
  const sweepEvents = Effect.fnUntraced(function* (
    group: Group,
    bound: number,
    before: number,
    limit: number,
    now: number,
  ) {
    const swept = yield* events(group, before, limit, now, bound)
    if (swept.over.length > 0) {
      const seqs = swept.over.map(([, seq]) => seq)
      yield* group.session.run(sql.deleteActionDeliveries, [seqs])
      yield* group.session.run(sql.deleteEvents, [seqs])
      yield* group.session.run(sql.deleteMatches, [[...new Set(swept.over.map(([, , matchPk]) => matchPk))]])
    }
    return swept
  })

  return Effect.fnUntraced(function* (
    group: Group,
    input: PruneInput,
    now: number,
  ): Effect.fn.Return<boolean, QueryFailed> {
    const { network } = group
    if (network.checkpoint === null) return false
    const bound = Math.min(network.checkpoint.primary - input.journalDepth, input.keepFrom ?? Infinity)
    const swept = yield* sweepDeliveries(group, bound, input.limit, now)
    const upTo = network.feedPosition - input.feedRetention
    let left = input.limit - swept.scanned
    let removed = swept.over.length
    const remove = (count: number) => {
      left -= count
      removed += count
    }
    for (const kind of feed) {
      if (left > 0) remove(yield* trimFeed(group, kind, bound, upTo, left))
    }
    if (left > 0) remove(yield* removeAnchors(group, bound, left))
    if (left > 0) remove(yield* group.session.run(PRUNE_ANSWERS, [network.id, bound, left]))
    if (left > 0) remove(yield* runQueries(group.session, pruneStates(network, bound, left)))
    if (left <= 0) return true
    const sweptHits = yield* sweepHits(group, bound, left, now)
    const sweptEvents = yield* sweepEvents(group, bound, now - input.actionRetention, left, now)
    const over = sweptHits.over.length + sweptEvents.over.length
    return removed + over > 0 || !swept.atEnd || !sweptHits.atEnd || !sweptEvents.atEnd
  })
}
