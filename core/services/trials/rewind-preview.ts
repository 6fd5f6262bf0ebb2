/* A rewind reads old blocks with today's definitions. This finds where the result differs from what sinks have. */
import { type Duration, Effect, Result, Stream } from "effect"
import type { Catalog } from "../../definitions/catalog/catalog.ts"
import { awaitSlice } from "../../history/feed/time-slices.ts"
import { NetworkMarks } from "../../flow/lists/network-marks.ts"
import { type Cursor, isAfter, nextOf } from "../../model/cursor.ts"
import { covers, overlap } from "../../model/ranges.ts"
import { OUTBOX_SINK } from "../../storage/events.ts"
import { INHERITED, isFixed, type ListMark } from "../../storage/operations/lists.ts"
import type { PrunedHistory } from "../../storage/operations/pruned-ranges.ts"
import type { MatchToRetract } from "../../storage/operations/rewind-preview.ts"
import { Storage } from "../../storage/storage.ts"
import type { Backtests } from "./backtests.ts"
import { Engine } from "../../runtime/engine/engine.ts"
import { type Finding, type RewindCause, type RewindPreview, toWarnings } from "../resources/rewind-warnings.ts"

/** The sinks that a monitor reaches at any severity. One that is gone or disabled has none. */
const liveSinksOf = (catalog: Catalog, network: string, monitor: string): ReadonlyArray<string> =>
  catalog.sinksOf(network, monitor) === null
    ? []
    : catalog.effectiveSinks(catalog.monitors.get(monitor)!.stored.definition)

const PAGE = 500

/** How long the chain is read to count matches that are not stored. Rewinds are often needed when nodes are unwell. */
const COUNT_WITHIN = "10 seconds"

interface Rewind {
  readonly network: string
  readonly to: Cursor
  /** How far the network has read. */
  readonly committed: Cursor
  /** What is pruned of each monitor's history. */
  readonly pruned: ReadonlyMap<string, PrunedHistory>
  readonly marks: ReadonlyArray<ListMark>
  /** Whether any action has a call that is not `safe`. All count, because one can emit events for another. */
  readonly hasChangingCalls: boolean
}

const at = (sinks: ReadonlyArray<string>, cause: RewindCause) => sinks.map((sink) => [cause, sink] as const)

/** Those of a match's sinks that could repeat a call to a provider. */
const callingSinks = ({ hasChangingCalls }: Rewind, sinks: ReadonlyArray<string>) =>
  sinks.filter((sink) => hasChangingCalls && sink === OUTBOX_SINK)

/**
 * Lists why a rewind would change what sinks have of one stored match, each cause with its sink. A cause without a sink
 * concerns only the feed.
 */
const changesOf = (
  catalog: Catalog,
  { network, pruned }: Rewind,
  { monitor, revision, cursor }: MatchToRetract,
  recorded: ReadonlyArray<string>,
): ReadonlyArray<readonly [RewindCause, sink?: string]> => {
  const live = liveSinksOf(catalog, network, monitor)
  // Where a release before 0.4.0 has pruned the deliveries, a rollback presumes that today's sinks have the match.
  const isPresumed = covers(pruned.get(monitor)?.earlierDeliveries ?? [], cursor.primary)
  const had = isPresumed ? [...new Set([...recorded, ...live])] : recorded
  const everywhere = (cause: RewindCause) => (had.length === 0 ? [[cause] as const] : at(had, cause))
  const entry = catalog.monitors.get(monitor)
  if (entry === undefined) return everywhere("MONITOR_DELETED")
  if (entry.stored.definition.network !== network) return everywhere("MONITOR_MOVED")
  if (!entry.stored.definition.enabled) return everywhere("MONITOR_DISABLED")
  if (Result.isFailure(entry.active)) return everywhere("MONITOR_INVALID")
  const removed = had.filter((sink) => !live.includes(sink))
  const added = live.filter((sink) => !had.includes(sink))
  const others =
    entry.stored.matchRevision === revision
      ? at(added, "SINK_ADDED")
      : everywhere("MONITOR_EDITED").filter(([, sink]) => sink === undefined || live.includes(sink))
  return [...at(removed, "SINK_REMOVED"), ...others]
}

export const makeRewindPreview = Effect.fnUntraced(function* (backtests: Backtests) {
  const { catalog, sinks: registry } = yield* Engine
  const storage = yield* Storage

  const ofStored = Effect.fnUntraced(function* (rewind: Rewind) {
    const findings = new Map<string, Finding>()
    let retracted = 0
    let after: Pick<MatchToRetract, "cursor" | "pk"> | undefined = { cursor: rewind.to, pk: Number.MAX_SAFE_INTEGER }
    while (after !== undefined) {
      const page: ReadonlyArray<MatchToRetract> = yield* storage.matchesToRetract(rewind.network, after, PAGE)
      for (const match of page) {
        if (match.sinks === null) continue
        retracted++
        const { monitor, cursor } = match
        const repeats = at(callingSinks(rewind, match.sinks), "CALLS_REPEATED")
        for (const [cause, sink] of [...changesOf(catalog, rewind, match, match.sinks), ...repeats]) {
          const key = [monitor, cause, sink].join()
          const { from = cursor.primary, matches } = findings.get(key) ?? {}
          const sinks = sink === undefined ? [] : [sink]
          findings.set(key, { monitor, cause, sinks, matches: (matches ?? 0) + 1, from, to: cursor.primary })
        }
      }
      after = page[PAGE - 1]
      yield* awaitSlice
    }
    return { retracted, findings: [...findings.values()] }
  })

  const ofPruned = ({ network, to, committed, pruned }: Rewind): ReadonlyArray<Finding> =>
    [...pruned].flatMap(([monitor, history]) => {
      const within = { from: nextOf(to), to: committed.primary }
      const blocks = overlap(history.matches, within)
      if (blocks === null) return []
      const ids = registry.all().map(({ definition }) => definition.id)
      const holders = ids.filter((sink) => overlap(history.ofSink(sink), within) !== null)
      const sinks = [...new Set([...holders, ...liveSinksOf(catalog, network, monitor)])]
      return [{ monitor, cause: "NOT_STORED", sinks, matches: null, ...blocks }]
    })

  /** Counts each monitor's matches from `after` to its own end. It leaves out those whose blocks could not all be read. */
  const countMatches = (
    after: Cursor,
    ends: ReadonlyMap<string, Cursor>,
    marks: Rewind["marks"],
    within: Duration.Input,
  ) => {
    // Only the network's owner has its marks in memory.
    const lists = new NetworkMarks()
    for (const mark of marks) lists.add(mark)
    const timeline = lists.forBackfill(nextOf(after))
    const counts = new Map(Array.from(ends.keys(), (id) => [id, 0]))
    const to = ends.values().reduce((last, { primary }) => Math.max(last, primary), 0)
    return Stream.runForEach(backtests.request([...ends.keys()], { from: nextOf(after), to }, timeline), (item) =>
      Effect.sync(() => {
        if (item._tag === "BacktestSkipped") return item.monitor === null ? counts.clear() : counts.delete(item.monitor)
        if (item._tag !== "BacktestMatch") return
        const { monitor, cursor } = item.match
        const isWithin = isAfter(cursor, after) && !isAfter(cursor, ends.get(monitor)!)
        if (isWithin && counts.has(monitor)) counts.set(monitor, counts.get(monitor)! + 1)
      }),
    ).pipe(
      Effect.as(counts),
      Effect.timeout(within),
      Effect.orElseSucceed(() => new Map<string, number>()),
    )
  }

  const ofNewerMonitors = Effect.fnUntraced(function* (
    { network, to, committed, marks }: Rewind,
    countWithin: Duration.Input,
  ) {
    const ends = new Map<string, Cursor>()
    for (const { id, effectiveFrom } of yield* storage.monitorProgress([network])) {
      const runs = catalog.sinksOf(network, id) !== null && Result.isSuccess(catalog.monitors.get(id)!.active)
      if (runs && isAfter(effectiveFrom ?? committed, to)) ends.set(id, effectiveFrom ?? committed)
    }
    if (ends.size === 0) return []
    const counts = yield* countMatches(to, ends, marks, countWithin)
    return Array.from(ends, ([monitor, end]): Finding => ({
      monitor,
      cause: "BEFORE_EFFECTIVE_FROM",
      sinks: liveSinksOf(catalog, network, monitor),
      matches: counts.get(monitor) ?? null,
      from: nextOf(to),
      to: end.primary,
    })).filter(({ matches }) => matches !== 0)
  })

  /**
   * Finds the monitors whose lists have grown since the rewind's target. An added value counts in all blocks that are
   * read again, while a removed one still counts up to its removal.
   */
  const ofLists = ({ network, to, committed, marks }: Rewind) => {
    const from = nextOf(to)
    const later = marks.filter(
      (mark) => !isFixed(mark) && mark.removesFrom !== INHERITED && mark.addsFrom > from && from <= committed.primary,
    )
    const grownUntil = new Map<string, number>()
    for (const [list, own] of Map.groupBy(later, (mark) => mark.list)) {
      // `addedBy` returns null if the entries have added more values than its limit, here 0.
      const hasGrown = catalog.lists.all.get(list)?.addedBy(new Set(own.map(({ seq }) => seq)), 0) === null
      if (hasGrown)
        grownUntil.set(
          list,
          own.reduce((last, { addsFrom }) => Math.max(last, addsFrom - 1), from),
        )
    }
    return catalog.enabledMonitorsOf(network).flatMap(({ stored: { definition }, active }): ReadonlyArray<Finding> => {
      const uses = Result.getOrUndefined(active)?.compiled.lists?.uses ?? []
      const ends = uses.flatMap(({ list }) => grownUntil.get(list) ?? [])
      if (ends.length === 0) return []
      const sinks = catalog.effectiveSinks(definition)
      return [{ monitor: definition.id, cause: "LIST_GREW", sinks, matches: null, from, to: Math.max(...ends) }]
    })
  }

  return Effect.fnUntraced(function* (network: string, to: Cursor, countWithin: Duration.Input = COUNT_WITHIN) {
    const pruned = new Map<string, PrunedHistory>()
    for (const monitor of yield* storage.prunedMonitors(network, nextOf(to))) {
      pruned.set(monitor, yield* storage.prunedHistory(network, monitor))
    }
    const marks = yield* storage.listMarks([network], 0, Number.MAX_SAFE_INTEGER)
    const committed = (yield* storage.pipeline(network))?.committed ?? to
    const rewind = { network, to, pruned, marks, committed, hasChangingCalls: yield* storage.hasChangingCalls() }
    const { retracted, findings } = yield* ofStored(rewind)
    const others = [...ofPruned(rewind), ...(yield* ofNewerMonitors(rewind, countWithin)), ...ofLists(rewind)]
    const settingAside = new Set((yield* storage.allEndedDefinitions(network)).map(({ definition }) => definition.id))
    return { retracted, warnings: toWarnings([...findings, ...others], settingAside) } satisfies RewindPreview
  })
})
