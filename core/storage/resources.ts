/*
 * Reads and changes the stored resources, such as networks, monitors and sinks. Several processes may edit them at
 * once, so all resources share one version number. A change is one transaction:
 *
 * 1. Lock the version, and fail with `StaleResources` if the change was based on another one.
 * 2. Raise the version and log what changes, unless only the values of lists change.
 * 3. Delete and write the rows, and clean up what depends on them, such as the backfill of an edited monitor.
 *
 * For example, two processes at version 7 each edit a monitor. The first commits version 8, and the second gets
 * `StaleResources`. It can then catch up with `resourcesSince`, which uses the log to read only the changed rows.
 */
import { setImmediate } from "node:timers/promises"
import type { EntityManager, LockMode } from "@mikro-orm/core"
import { Clock, Effect, Result, type Schema, Struct } from "effect"
import { errorText } from "../base/error-text.ts"
import { forEachYielding } from "../base/for-each-yielding.ts"
import { canonicalJson } from "../model/canonical.ts"
import { type Problem, under } from "../model/problem.ts"
import {
  MonitorDefinition,
  NetworkDefinition,
  RESOURCE_KINDS,
  type ResourceKind,
  severityOf,
  SinkDefinition,
} from "../model/resource.ts"
import { RouteDefinition, SilenceDefinition } from "../model/routing.ts"
import { addressKey, WatchDefinition } from "../model/watch.ts"
import { decodeConfig } from "../plugin/config/decode-config.ts"
import { logChange, readLog, stampOf } from "./change-log.ts"
import { endSeries } from "./operations/alerts.ts"
import { putAuditRows } from "./operations/audit.ts"
import { noticeRow } from "./operations/fault-alerts.ts"
import { FaultAlertEntity } from "./entities/alerts.ts"
import { keepRevision, severityIn } from "./operations/former-revisions.ts"
import { pinSeverity } from "./operations/match-counts.ts"
import { USED_LISTS } from "./operations/pruned-ranges.ts"
import { cancelReread, endBackfill, endBackfillsOfSink, removeBackfill, startReread } from "./operations/rereads.ts"
import {
  DerivationEntity,
  MonitorEntity,
  NetworkEntity,
  RouteEntity,
  SeedEntity,
  SilenceEntity,
  SinkEntity,
  WatchEntity,
} from "./entities/resources.ts"
import { CounterEntity } from "./entities/rows.ts"
import { StaleResources, StorageError } from "./error.ts"
import { dropHits, removeHits } from "./gate-rows.ts"
import { changeLists, changesOnlyValues, hasStaleList, removeListMarks } from "./lists.ts"
import { removePlots, resetActivity } from "./operations/monitor-activity.ts"
import { type OrmOperation, progressOf, type ResourceOperations, RESOURCES } from "./operations/resources.ts"
import { keepEndingDefinition } from "./operations/set-aside/ended-definitions.ts"
import { removeSinkNotes } from "./operations/sink-activity.ts"
import { execute, select } from "./orm.ts"
import {
  deletedIds,
  type ResourceChanges,
  type ResourceIds,
  type ResourceUpdate,
  type SeedRecord,
  type StampedVersion,
  type Stored,
  type StoredMonitor,
} from "./stored.ts"

export interface Transactions<Manager extends EntityManager> {
  /** Reads from a consistent snapshot. */
  readonly snapshot: <A>(operation: string, work: (em: Manager) => Promise<A>) => Effect.Effect<A, StorageError>
  readonly unit: <A>(operation: string, work: (em: Manager) => Promise<A>) => Effect.Effect<A, StorageError>
}

/** The database-specific parts of a resource change. */
export interface RowChanges<Manager extends EntityManager> {
  /** Reads the version and blocks other changes until the commit. */
  readonly lockVersion: (em: Manager) => Promise<number>
  /** Blocks the writers of the affected networks, and applies `changes.discard`. */
  readonly release: (em: Manager, changes: ResourceChanges, now: number) => Promise<void>
  /** Removes every row keyed by a network. */
  readonly removeNetwork: (em: Manager, network: string) => Promise<void>
  readonly removeReceipts: (em: Manager, sink: string) => Promise<void>
}

interface ResourceRow {
  readonly id: string
  readonly definition: string
  readonly revision: string
}

/** Decodes the definitions of rows, and appends their errors to `problems`. */
const decode = Effect.fnUntraced(function* <D, Row extends ResourceRow, More>(
  kind: ResourceKind,
  schema: Schema.Codec<D, any>,
  rows: ReadonlyArray<Row>,
  problems: Array<Problem>,
  more?: (row: Row) => More,
) {
  const decoded: Array<Stored<D> & More> = []
  yield* forEachYielding(rows, (row) => {
    const read = Result.flatMap(parse(row.definition), (json) => decodeConfig(schema, json))
    if (Result.isFailure(read)) problems.push(...under(`${kind} "${row.id}"`, read.failure))
    else decoded.push({ definition: read.success, revision: row.revision, ...(more?.(row) as More) })
  })
  return decoded
})

const parse = (definition: string): Result.Result<unknown, ReadonlyArray<Problem>> =>
  Result.try({
    try: () => JSON.parse(definition),
    catch: (error) => [{ path: "", message: `is not JSON: ${errorText(error)}` }],
  })

/**
 * The error for stored definitions that do not validate: rows that were edited by hand, or come from a backup of
 * another version.
 */
const invalid = (problems: ReadonlyArray<Problem>): StorageError => {
  const all = problems.map(({ path, message }) => `\n  ${path}: ${message}`).join("")
  return new StorageError({
    operation: "resources",
    reason: `definitions in the database do not validate, correct or delete their rows:${all}`,
    retryable: false,
  })
}

export const versionIn = async (em: EntityManager, options: { readonly lockMode?: LockMode } = {}): Promise<number> =>
  (await em.findOneOrFail(CounterEntity, { name: RESOURCES }, options)).value

const isEnabled = (definition: string): boolean => (JSON.parse(definition) as MonitorDefinition).enabled

const rowOf = ({ definition, revision }: Stored<{ readonly id: string }>): ResourceRow => ({
  id: definition.id,
  definition: JSON.stringify(definition),
  revision,
})

/** Rows per statement. */
const BATCH = 200

/**
 * Handles items in batches, and lets other fibers run in between, because on SQLite a statement blocks everything else.
 */
const inBatches = async <A>(items: ReadonlyArray<A>, write: (batch: ReadonlyArray<A>) => Promise<void>) => {
  for (let from = 0; from < items.length; from += BATCH) {
    if (from > 0) await setImmediate()
    await write(items.slice(from, from + BATCH))
  }
}

/**
 * Inserts or replaces rows in one statement, without the entities that MikroORM would build and keep. The rows must
 * have different keys.
 */
const upsert = async (em: EntityManager, table: string, key: string, rows: ReadonlyArray<object>): Promise<void> => {
  const columns = Object.keys(rows[0]!)
  const tuple = `(${columns.map(() => "?").join()})`
  await execute(
    em,
    `INSERT INTO ${table} (${columns.join()}) VALUES ${rows.map(() => tuple).join()}
      ON CONFLICT (${key}) DO UPDATE SET ${columns.map((column) => `${column} = excluded.${column}`).join()}`,
    ...rows.flatMap(Object.values),
  )
}

/** The keys that matches are shown by. */
const shownOf = (definition: MonitorDefinition): string => canonicalJson(Struct.omit(definition, ["sinks", "enabled"]))

/** Keeps what the stored matches of a monitor need, before it is replaced or deleted. */
const keepPast = async (
  em: EntityManager,
  { id, network, definition }: ResourceRow & { readonly network: string },
  next?: MonitorDefinition,
): Promise<void> => {
  const before = Result.getOrNull(parse(definition)) as MonitorDefinition | null
  // Once the monitor is enabled again, only the kept revision tells an audit that it ran before.
  const isDisabled = before?.enabled === true && next?.enabled === false
  if (next !== undefined && before !== null && shownOf(before) === shownOf(next) && !isDisabled) return
  const severity = severityIn(definition)
  await keepRevision(em, id, severity)
  await pinSeverity(em, network, id, severity, next?.network === network ? severityOf(next) : null)
}

const putMonitors = async (em: EntityManager, monitors: ReadonlyArray<StoredMonitor>): Promise<void> => {
  const ids = monitors.map(({ definition }) => definition.id)
  const found = await em.find(MonitorEntity, { id: { $in: ids } }, { disableIdentityMap: true })
  const stored = new Map(found.map((row) => [row.id, row]))
  const rows = new Map<string, object>()
  for (const { definition, revision, matchRevision, effectiveFrom, skipped } of monitors) {
    const before = stored.get(definition.id) ?? null
    if (before !== null && before.revision !== revision) await keepPast(em, before, definition)
    const isSameRevision = before?.matchRevision === matchRevision
    if (before !== null && !isSameRevision) {
      await dropHits(em, definition.id)
      await resetActivity(em, definition.id)
    }
    if (before !== null && !(isSameRevision && definition.enabled)) {
      await endSeries(em, definition.id, definition.enabled ? "monitor_edited" : "monitor_disabled")
      await endBackfill(em, definition.id, `the monitor was ${definition.enabled ? "edited" : "disabled"}`)
    }
    if (before !== null && before.network !== definition.network) {
      await removeBackfill(em, definition.id)
      await removePlots(em, definition.id)
    }
    // The stored `effectiveFrom` wins, also if there is none, because the one that this process read may be outdated.
    // Ignore it if the monitor was disabled, because it has missed events since.
    const continued = isSameRevision && isEnabled(before.definition) ? before : null
    const from = definition.enabled && continued !== null ? progressOf(continued).effectiveFrom : effectiveFrom
    // A new monitor has missed all blocks so far. Those that an edited one has missed mean nothing on another network.
    const missed: Partial<Record<"missedFrom" | "missedTo" | "firstMissedTo", number | null | undefined>> =
      before === null ? { missedFrom: 0 } : before.network === definition.network ? before : {}
    rows.set(definition.id, {
      id: definition.id,
      network: definition.network,
      definition: JSON.stringify(definition),
      revision,
      match_revision: matchRevision,
      effective_primary: from?.primary ?? null,
      effective_secondary: from?.secondary ?? null,
      skipped: (continued === null ? skipped && JSON.stringify(skipped) : continued.skipped) ?? null,
      missed_from: missed.missedFrom ?? null,
      missed_to: missed.missedTo ?? from?.primary ?? null,
      first_missed_to: missed.firstMissedTo ?? null,
    })
  }
  await upsert(em, "monitors", "id", [...rows.values()])
}

/**
 * Notes from where monitors have followed their lists. An edit resets `effectiveFrom`, but a backfill must still know
 * that.
 */
const noteListUse = async (em: EntityManager, ids: ReadonlyArray<string>): Promise<void> => {
  await execute(
    em,
    `INSERT INTO pruned_matches AS r (network, monitor, period, from_primary, to_primary, details)
      SELECT network, id, ${USED_LISTS}, effective_primary + 1, -1, '{}' FROM monitors
      WHERE id IN (${ids.map(() => "?").join()}) AND effective_primary IS NOT NULL
      ON CONFLICT (network, monitor, period) DO UPDATE SET from_primary = excluded.from_primary
      WHERE excluded.from_primary < r.from_primary`,
    ...ids,
  )
}

const putSeeds = async (em: EntityManager, seeds: ReadonlyArray<SeedRecord>): Promise<void> => {
  const rows = new Map(
    seeds.map(({ kind, id, path, hash, base }) => [`${kind} ${id}`, { kind, id, path, hash, ...(base && { base }) }]),
  )
  for (const alike of Map.groupBy(rows.values(), (row) => "base" in row).values())
    await upsert(em, "seeds", "kind, id", alike)
}

const changeWatches = async (em: EntityManager, changes: ResourceChanges): Promise<void> => {
  for (const id of changes.deleteWatches ?? []) await em.nativeDelete(WatchEntity, { id })
  for (const watch of changes.putWatches ?? [])
    await em.upsert(WatchEntity, { ...rowOf(watch), canonical: JSON.stringify(watch.canonical) })
  await inBatches(changes.deleteDerivations ?? [], async (ids) => {
    await em.nativeDelete(DerivationEntity, { id: { $in: [...ids] } })
  })
  await inBatches(changes.putDerivations ?? [], (some) =>
    upsert(
      em,
      "derivations",
      "id",
      some.map((one) => ({ id: addressKey(one), derivation: JSON.stringify(one) })),
    ),
  )
}

/** Writes a set of changes in the current transaction. */
const apply = async <Manager extends EntityManager>(
  em: Manager,
  { release, removeNetwork, removeReceipts }: RowChanges<Manager>,
  changes: ResourceChanges,
  now: number,
): Promise<void> => {
  await release(em, changes, now)
  for (const ending of changes.endingDefinitions ?? []) await keepEndingDefinition(em, ending, now)
  await inBatches(changes.deleteMonitors ?? [], async (ids) => {
    for (const row of await em.find(MonitorEntity, { id: { $in: [...ids] } }, { disableIdentityMap: true }))
      await keepPast(em, row)
    for (const id of ids) {
      await removeHits(em, id)
      await endSeries(em, id, "monitor_deleted")
      await removeBackfill(em, id)
      await resetActivity(em, id)
      await removePlots(em, id)
    }
    await em.nativeDelete(MonitorEntity, { id: { $in: [...ids] } })
  })
  for (const id of changes.deleteSinks ?? []) {
    await removeReceipts(em, id)
    await endBackfillsOfSink(em, id)
    await removeSinkNotes(em, id)
    await em.nativeDelete(SinkEntity, { id })
  }
  for (const id of changes.deleteNetworks ?? []) {
    await removeNetwork(em, id)
    await em.nativeDelete(NetworkEntity, { id })
  }
  for (const id of changes.deleteRoutes ?? []) await em.nativeDelete(RouteEntity, { id })
  for (const id of changes.deleteSilences ?? []) await em.nativeDelete(SilenceEntity, { id })
  for (const network of changes.putNetworks ?? []) await em.upsert(NetworkEntity, rowOf(network))
  for (const sink of changes.putSinks ?? []) await em.upsert(SinkEntity, rowOf(sink))
  for (const route of changes.putRoutes ?? []) await em.upsert(RouteEntity, rowOf(route))
  for (const silence of changes.putSilences ?? []) await em.upsert(SilenceEntity, rowOf(silence))
  for (const { id, paused } of changes.pauseSinks ?? []) await em.nativeUpdate(SinkEntity, { id }, { paused })
  await inBatches(changes.listUsers ?? [], (ids) => noteListUse(em, ids))
  await inBatches(changes.putMonitors ?? [], (monitors) => putMonitors(em, monitors))
  for (const { id, skipped } of changes.putSkipped ?? [])
    await em.nativeUpdate(MonitorEntity, { id }, { skipped: JSON.stringify(skipped) })
  for (const job of changes.cancelRereads ?? []) await cancelReread(em, job)
  for (const job of changes.startRereads ?? []) await startReread(em, job, now)
  await changeWatches(em, changes)
  for (const notice of changes.notices ?? []) await em.insert(FaultAlertEntity, noticeRow(notice))
  await changeLists(em, changes, now)
  // Only now, because another network may have inherited them.
  for (const id of changes.deleteNetworks ?? []) await removeListMarks(em, id)
  for (const kind of RESOURCE_KINDS) {
    await inBatches(deletedIds(changes, kind), async (ids) => {
      await em.nativeUpdate(SeedEntity, { kind, id: { $in: [...ids] } }, { path: "" })
    })
  }
  await inBatches(changes.seeds ?? [], (seeds) => putSeeds(em, seeds))
}

interface MonitorRow extends ResourceRow {
  readonly match_revision: string
  readonly effective_primary: number | string | null
  readonly effective_secondary: number | string | null
  readonly skipped: string | null
}

const progressIn = ({ match_revision, effective_primary, effective_secondary, skipped }: MonitorRow) =>
  progressOf({
    matchRevision: match_revision,
    effectivePrimary: effective_primary === null ? null : Number(effective_primary),
    effectiveSecondary: effective_secondary === null ? null : Number(effective_secondary),
    skipped,
  })

/** The rows of `from` with these ids, or else all, ordered by id. Plain rows, because entities take long to build. */
const rowsOf = async <Row = ResourceRow>(em: EntityManager, from: string, ids: ReadonlyArray<string> | undefined) => {
  const rows: Array<unknown> = ids === undefined ? [...(await select(em, `SELECT * FROM ${from} ORDER BY id`))] : []
  await inBatches(ids?.toSorted() ?? [], async (some) => {
    rows.push(
      ...(await select(em, `SELECT * FROM ${from} WHERE id IN (${some.map(() => "?").join()}) ORDER BY id`, ...some)),
    )
  })
  return rows as ReadonlyArray<Row>
}

const seedsOf = (kind: ResourceKind) => `(SELECT * FROM seeds WHERE kind = '${kind}') s`

const readSeeds = async (em: EntityManager, ids: ResourceIds | null): Promise<ReadonlyArray<SeedRecord>> => {
  const seeds: Array<ReadonlyArray<SeedRecord>> = []
  if (ids === null) seeds.push((await select(em, "SELECT * FROM seeds ORDER BY kind, id")) as ReadonlyArray<SeedRecord>)
  else for (const kind of RESOURCE_KINDS) seeds.push(await rowsOf<SeedRecord>(em, seedsOf(kind), ids[kind]))
  return seeds.flat().map(({ base, ...record }) => (base ? { ...record, base } : record))
}

/** The resources, read and changed through MikroORM. */
export const makeResources = <Manager extends EntityManager>(
  { snapshot, unit }: Transactions<Manager>,
  rows: RowChanges<Manager>,
): Pick<ResourceOperations, OrmOperation> => {
  const since = Effect.fnUntraced(function* (
    known: StampedVersion | null,
  ): Effect.fn.Return<ResourceUpdate, StorageError> {
    const stored = yield* snapshot("resources", async (em) => {
      const version = await versionIn(em)
      const { stamp, ids } = await readLog(em, known, version)
      return {
        version,
        stamp,
        ids,
        networks: await rowsOf(em, "networks", ids?.network),
        monitors: await rowsOf<MonitorRow>(em, "monitors", ids?.monitor),
        sinks: await rowsOf<ResourceRow & { readonly paused: string | null }>(em, "sinks", ids?.sink),
        routes: await rowsOf(em, "routes", ids?.route),
        silences: await rowsOf(em, "silences", ids?.silence),
        watches: await rowsOf<ResourceRow & { readonly canonical: string }>(em, "watches", ids?.watch),
        derivations: await rowsOf<{ readonly derivation: string }>(em, "derivations", ids?.derivation),
        seeds: await readSeeds(em, ids),
      }
    })
    const problems: Array<Problem> = []
    const update: ResourceUpdate = {
      ...stored,
      networks: yield* decode("network", NetworkDefinition, stored.networks, problems),
      monitors: yield* decode("monitor", MonitorDefinition, stored.monitors, problems, progressIn),
      sinks: yield* decode("sink", SinkDefinition, stored.sinks, problems, ({ paused }) => ({ paused })),
      routes: yield* decode("route", RouteDefinition, stored.routes, problems),
      silences: yield* decode("silence", SilenceDefinition, stored.silences, problems),
      watches: yield* decode("watch", WatchDefinition, stored.watches, problems, ({ canonical }) => ({
        canonical: JSON.parse(canonical),
      })),
      derivations: stored.derivations.map(({ derivation }) => JSON.parse(derivation)),
    }
    return problems.length === 0 ? update : yield* invalid(problems)
  })

  const change = (changes: ResourceChanges, now: number): Effect.Effect<number, StorageError | StaleResources> =>
    unit("change", async (em) => {
      const current = await rows.lockVersion(em)
      if (changes.basedOn !== undefined && changes.basedOn !== current) return Result.fail(new StaleResources())
      if (changes.stamps !== undefined && changes.stamps.basedOn !== (await stampOf(em, current))) {
        return Result.fail(new StaleResources())
      }
      if (await hasStaleList(em, changes)) return Result.fail(new StaleResources())
      const next = changesOnlyValues(changes) ? current : current + 1
      await em.nativeUpdate(CounterEntity, { name: RESOURCES }, { value: next })
      if (next !== current) await logChange(em, next, changes)
      await apply(em, rows, changes, now)
      await putAuditRows(em, changes.audit ?? [])
      return Result.succeed(next)
    }).pipe(Effect.flatMap((changed) => Effect.fromResult(changed)))

  return {
    resources: Effect.map(since(null), Struct.omit(["stamp", "ids", "seeds"])),
    resourcesSince: since,
    seeds: snapshot("seeds", (em) => readSeeds(em, null)),
    change: (changes) => Effect.flatMap(Clock.currentTimeMillis, (now) => change(changes, now)),
  }
}
