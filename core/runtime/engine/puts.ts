import { Clock, Effect, Struct } from "effect"
import type { CheckedSet } from "../../definitions/check/definitions.ts"
import { withDisabledBlocks } from "../../definitions/consequences/disabled-monitors.ts"
import { lostSinks } from "../../definitions/consequences/lost-sinks.ts"
import { risksOfChange } from "../../definitions/consequences/dropped-addresses.ts"
import { findArrivals } from "../../definitions/moves/arrivals.ts"
import { findInheritances } from "../../definitions/moves/inherited-lists.ts"
import { judgeMoves } from "../../definitions/moves/judge.ts"
import { notesOfDeleted } from "../../definitions/moves/chains.ts"
import { pendingNotices } from "../../definitions/consequences/notices.ts"
import type { Deleted } from "../../definitions/seeds/prune.ts"
import { shortenedWaitNotice, shortenedWaits } from "../../definitions/consequences/shortened-waits.ts"
import { logWarnings } from "../../definitions/warnings/warnings.ts"
import { consequencesOf } from "../../definitions/watches/consequences.ts"
import { silencesEndedBy } from "../../definitions/watches/ended-silences.ts"
import { unwatchedNotice } from "../../definitions/watches/unwatched.ts"
import { loadSkipped } from "../../flow/pipeline/skipped.ts"
import type { StaleResources, StorageError } from "../../storage/error.ts"
import { deletionsOf, type SeedRecord } from "../../storage/stored.ts"
import { apply, type EngineParts, reopenedBy } from "./apply.ts"
import { coverageStartsOf } from "./coverage-starts.ts"
import { networksWithHandover } from "./handovers.ts"
import type { Writer } from "./writer.ts"

/**
 * Stores checked definitions in one transaction, and applies them to what runs in this process. The derived monitors
 * of the addresses that leave their watches go in the same transaction, with the silences that selected only them.
 * @param guard runs the change, and tells it whose pipelines are closed already
 */
export const put = Effect.fnUntraced(function* <E>(
  parts: EngineParts,
  writer: Writer,
  given: CheckedSet,
  seeds: ReadonlyArray<SeedRecord>,
  named: Deleted,
  guard: (
    take: (closed: ReadonlyArray<string>) => Effect.Effect<ReadonlyArray<string>, StaleResources | StorageError>,
  ) => Effect.Effect<ReadonlyArray<string>, E>,
) {
  const { catalog, supervisors } = parts
  const starts = yield* coverageStartsOf(parts, given)
  const { derivations, deleteDerivations, orphans, unwatched, ...derived } = consequencesOf(
    catalog,
    { ...given, derivations: [...(given.derivations ?? []), ...starts] },
    named.watch,
    seeds,
  )
  const notices = [
    ...(given.notices ?? []),
    ...(unwatched.length > 0 ? [unwatchedNotice(unwatched, named.watch)] : []),
    ...(yield* shortenedWaits(parts, given, named)).map(shortenedWaitNotice),
  ]
  const set = {
    ...Struct.omit(given, ["leftOver"]),
    derivations,
    monitors: given.monitors.filter(({ stored }) => !orphans.has(stored.definition.id)),
  }
  const ended = silencesEndedBy(catalog, unwatched.length > 0 ? orphans : new Set()).difference(
    new Set(set.silences.map(({ definition }) => definition.id)),
  )
  const deleted = { ...named, monitor: named.monitor.union(orphans), silence: named.silence.union(ended) }
  const deletes = Object.values(deleted).some(({ size }) => size > 0)
  if (!deletes && [...Object.values(set), seeds].every(({ length }) => length === 0)) return
  const toReopen = yield* reopenedBy(parts, set.sinks)
  /**
   * The networks of the monitors in this set that were disabled until now. A batch that is still being committed must
   * not set the new `effectiveFrom` of such a monitor.
   */
  const reenabled = set.monitors.flatMap(({ stored: { definition } }) =>
    catalog.monitors.get(definition.id)?.stored.definition.enabled === false ? [definition.network] : [],
  )
  const listUsers = set.monitors.flatMap(({ stored: { definition } }) => {
    const before = catalog.monitors.get(definition.id)?.active
    return before?._tag === "Success" && before.success.compiled.lists !== undefined ? [definition.id] : []
  })
  const arrivals = findArrivals(parts, given, deleted)
  const take = Effect.fnUntraced(function* (closed: ReadonlyArray<string>) {
    const moves = yield* judgeMoves(parts, set, deleted, arrivals)
    const risks = yield* risksOfChange(parts, set, deleted)
    const gaps = yield* withDisabledBlocks(parts, set, moves.gaps)
    yield* writer.commit({
      ...(deletes && deletionsOf(deleted)),
      putNetworks: set.networks,
      putSinks: set.sinks,
      lists: set.lists,
      putMonitors: set.monitors.map(({ stored: monitor }) => monitor),
      putSkipped: gaps.map(({ id, skipped }) => ({ id, skipped })),
      listUsers,
      putRoutes: set.routes,
      putSilences: set.silences,
      inheritances: yield* findInheritances(parts, arrivals),
      putWatches: set.watches,
      putDerivations: derivations,
      deleteDerivations,
      seeds: [...seeds, ...derived.seeds, ...moves.notes, ...(yield* notesOfDeleted(parts, deleted.network))],
      notices: pendingNotices(catalog, parts.sinks, notices, yield* Clock.currentTimeMillis),
    })
    for (const { tracked, skipped } of gaps) if (tracked) loadSkipped(tracked, skipped)
    for (const [id, text] of moves.unfinal) catalog.unfinalNetworks.set(id, text)
    for (const { text } of notices) yield* Effect.logInfo(text)
    for (const text of moves.warnings) yield* Effect.logWarning(text)
    yield* parts.riskLog.logChange(risks)
    for (const id of ended) yield* Effect.logInfo(`silence ${id} has ended, because its monitors are deleted`)
    const lost = lostSinks(catalog, set, deleted)
    const routesBefore = catalog.routes.changes
    const reopened = toReopen.map((networks) => networks.filter((network) => !closed.includes(network)))
    const affected = yield* apply(parts, { ...set, reopened, deleted, deleteDerivations })
    const cause = catalog.routes.changes === routesBefore ? "monitors" : "routes"
    for (const text of lost) yield* Effect.logWarning(`after a change of ${cause}, ${text}`)
    return affected
  })
  const affected = yield* guard((closed) => {
    // Neither network of a move may read on between its judgement and the commit.
    const ofMoves = arrivals.flatMap(({ leaves, network }) => (leaves.length === 0 ? [] : [...leaves, network.id]))
    const ofHandovers = networksWithHandover(catalog, set.monitors, deleted.monitor)
    const stopped = [...new Set([...ofMoves, ...ofHandovers]).difference(new Set(closed))]
    const change = [...new Set(reenabled)].reduce(
      (inner, network) => supervisors.get(network)?.reenableMonitors(inner) ?? inner,
      take([...closed, ...stopped]),
    )
    return supervisors.withoutPipeline(stopped, change, { drains: true })
  })
  yield* logWarnings(parts, set)
  yield* supervisors.refresh(affected)
})
