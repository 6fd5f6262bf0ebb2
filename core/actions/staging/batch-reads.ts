// oxlint-disable no-underscore-dangle -- MikroORM's names
/*
 * Notices when batching changes what an action reads.
 *
 * A manager keeps its changes until it is flushed, so the database does not know what the earlier events of a batch have
 * done. Suppose an account has 100, and an action sums its entries before each of five withdrawals of 60. Each sum is 100,
 * and all five pass. Such a run is *stale*: it is discarded, and its events run one at a time.
 *
 * We cannot see where one event's code ends and the next one's begins, so the rules go by the order of reads and changes:
 *
 * 1. A lookup by primary key gives the manager's own entity, with its changes. It is stale only if it misses or overwrites
 *    that entity, or finds one that is removed or that a filter may now hide.
 * 2. Any other query is stale if a table that it may read has changes.
 * 3. Several queries are also stale if their table changes later, because the events may be handled side by side, as with
 *    `Promise.all`. A single `find` is how an action loads what its whole batch needs, so that one is allowed.
 * 4. MikroORM hides an entity whose relation points to one that a filter hides. So any read is stale if the run changes what
 *    the filter of a related type tests.
 *
 * A stale read does not throw, because the action might not await it, and an unhandled rejection ends the process.
 */
import { type AnyEntity, type EntityManager, type EntityMetadata, helper } from "@mikro-orm/core"
import { Effect } from "effect"
import { type ChangedTables, changedTables, isNew, removalSpreads, tableOf } from "./changed-tables.ts"
import { isChanged, knownEntities, metaOf, removedEntities } from "./changes.ts"
import { type Read, type ReadScope, scopeOf } from "./read-scope.ts"

/** Ends the run of a batch whose reads may have missed the changes of its earlier events. */
export class StaleBatch extends Error {
  override readonly name = "StaleBatch"
}

/** Stands for the tables of a statement that we do not understand. */
export const ANY_TABLE = "*"

/** How many entities the checks of one run may look at. That takes about a second, so single runs are then faster. */
const MAX_COST = 3_000_000

/** The methods whose results MikroORM may keep and give out again without a query, as `Collection.loadCount` does. */
const KEPT_RESULTS = new Set(["count", "countBy", "populate"])

/** Watches the reads of one run with several events. */
export class BatchReads {
  /** The manager that holds the run's changes. */
  readonly #em: EntityManager
  /** Whether that manager has a transaction, in which queries see what it has flushed. */
  readonly #hasTransaction: boolean
  /** How often each table was queried, for rule 3. */
  readonly #queries = new Map<string, number>()
  /** The tables in which a lookup has found nothing. */
  readonly #missed = new Set<string>()
  /** The tables that were written without the manager's entities, as by `nativeUpdate`. */
  readonly #bypassed = new Set<string>()
  /** The properties that filters have tested of the entities that a read refers to, by their table. */
  readonly #filteredRelatives = new Map<string, ReadonlySet<string>>()
  /** The properties of each entity that a flush has written. The manager still gives out one that a filter now hides. */
  readonly #flushed = new Map<AnyEntity, ReadonlySet<string>>()
  readonly #tablesRead = new Set<string>()
  #cost = 0
  #staleReason: string | undefined

  constructor(em: EntityManager) {
    this.#em = em
    this.#hasTransaction = em.isInTransaction()
  }

  /** Fails a run if it has turned out stale. That replaces its own failure, which a stale read may have caused. */
  failIfStale<A, E, R>(run: Effect.Effect<A, E, R>): Effect.Effect<A, E | StaleBatch, R> {
    return Effect.flatMap(Effect.exit(run), (exit): Effect.Effect<A, E | StaleBatch> => {
      return this.#staleReason === undefined ? exit : Effect.fail(new StaleBatch(this.#staleReason))
    })
  }

  get tablesRead(): ReadonlySet<string> {
    return this.#tablesRead
  }

  /** Makes a read of the run's manager or of one of its forks, and checks it. */
  async watch<A>(read: Read, perform: () => Promise<A>): Promise<A> {
    if (this.#staleReason !== undefined) return perform()
    const scope = await scopeOf(read)
    const tables = scope === undefined ? [ANY_TABLE] : [scope.meta, ...scope.joined].map(tableOf)
    if (scope !== undefined) this.#noteFilteredRelatives(scope)
    if (scope?.keys === undefined) {
      if (scope !== undefined) await this.#flushAutomatically(read.manager, scope.meta)
      this.#noteQuery(read.manager, tables, KEPT_RESULTS.has(read.method))
      return perform()
    }
    for (const table of tables) this.#tablesRead.add(table)
    this.#checkBeforeLookup(read.manager, scope)
    const result = await perform()
    this.#checkAfterLookup(scope, new Set([result ?? []].flat() as Array<AnyEntity>))
    return result
  }

  /** Notes a read that may depend on any table, such as raw SQL. */
  noteSql(manager: EntityManager): void {
    this.#noteQuery(manager, [ANY_TABLE], false)
  }

  /** Notes a write that leaves the manager's entities as they were. Without `meta`, it may be to any table. */
  noteNativeWrite(manager: EntityManager, meta: EntityMetadata | undefined, { onlyInserts = false } = {}): void {
    const table = meta === undefined ? ANY_TABLE : tableOf(meta)
    if (this.#queryCount(table) > 1) this.markStale("it reads a table, and then writes to it")
    if (onlyInserts) return
    this.#bypassed.add(table)
    // Its condition is a query too.
    this.#noteQuery(manager, [table], false)
  }

  /** Notes `em.clear`, which would drop the changes of earlier events. */
  noteClear(manager: EntityManager): void {
    if (manager !== this.#em) return
    const [changed] = this.#scan(manager).names.values()
    if (changed !== undefined) this.markStale(`it calls em.clear after changing ${changed}`)
  }

  /** Notes that a flush within the run has updated these properties of an entity. */
  noteUpdated(entity: AnyEntity, properties: ReadonlyArray<string>): void {
    this.#flushed.set(entity, new Set([...(this.#flushed.get(entity) ?? []), ...properties]))
  }

  /** Applies the rules that depend on all changes. It is called before a manager's changes are written. */
  checkChanges(manager: EntityManager): void {
    if (this.#staleReason !== undefined) return
    this.#checkFilteredRelatives(manager)
    if (this.#queries.size + this.#missed.size === 0) return
    const { names, unlisted } = this.#scan(manager)
    for (const [table, name] of names) {
      if (this.#queryCount(table) > 1) this.markStale(`it queries for what its changes of ${name} may affect`)
      if (unlisted.has(table) && this.#missed.has(table))
        this.markStale(`it looks up ${name}, and creates one that cannot be found by its key yet`)
    }
  }

  markStale(reason: string): void {
    this.#staleReason ??= reason
  }

  #scan(manager: EntityManager): ChangedTables {
    const changed = changedTables(new Set([this.#em, manager]))
    this.#cost += changed.cost
    if (this.#cost > MAX_COST) this.markStale("it makes too many queries with too many loaded entities to check them")
    return changed
  }

  #queryCount(table: string): number {
    return (this.#queries.get(table) ?? 0) + (table === ANY_TABLE ? 0 : (this.#queries.get(ANY_TABLE) ?? 0))
  }

  /** Makes the flush that MikroORM would make before this query, so that its changes do not count as missed. */
  async #flushAutomatically(manager: EntityManager, meta: EntityMetadata): Promise<void> {
    if (this.#hasTransaction) await manager.tryFlush(meta.class, {})
  }

  #noteQuery(manager: EntityManager, tables: ReadonlyArray<string>, isResultKept: boolean): void {
    if (this.#staleReason !== undefined) return
    const { names, spreading } = this.#scan(manager)
    // A kept result can serve several events. In a transaction, any other query sees what was flushed before it.
    let uses = this.#hasTransaction ? 0 : 1
    if (isResultKept) uses = 2
    for (const table of tables) {
      this.#tablesRead.add(table)
      const missed = spreading ?? (table === ANY_TABLE ? names.values().next().value : names.get(table))
      if (missed !== undefined) this.markStale(`it queries for what its changes of ${missed} may affect`)
      if (uses > 0) this.#queries.set(table, (this.#queries.get(table) ?? 0) + uses)
    }
  }

  #noteFilteredRelatives({ filteredRelatives }: ReadScope): void {
    for (const [meta, properties] of filteredRelatives) {
      const table = tableOf(meta)
      this.#tablesRead.add(table)
      this.#filteredRelatives.set(table, new Set([...(this.#filteredRelatives.get(table) ?? []), ...properties]))
    }
  }

  /** Applies rule 4. */
  #checkFilteredRelatives(manager: EntityManager): void {
    if (this.#filteredRelatives.size === 0) return
    for (const entity of knownEntities(manager)) {
      const meta = metaOf(entity)
      const properties = this.#filteredRelatives.get(tableOf(meta))
      if (properties === undefined || isNew(entity)) continue
      if (this.#isBypassed(meta) || this.#hasChanged(entity, [...properties]))
        return this.markStale(
          `it changes what a filter of ${meta.className} tests, and reads entities that refer to it`,
        )
    }
  }

  #isBypassed(meta: EntityMetadata): boolean {
    return this.#bypassed.has(ANY_TABLE) || this.#bypassed.has(tableOf(meta))
  }

  /** The entities with these keys that the run's manager already has. */
  #knownAmong({ meta, keys = [], schema }: ReadScope): ReadonlyArray<AnyEntity> {
    const unitOfWork = this.#em.getUnitOfWork(false)
    return keys.flatMap((key) => unitOfWork.getById(meta.class, key as never, schema) ?? [])
  }

  #checkBeforeLookup(manager: EntityManager, scope: ReadScope): void {
    const { meta, joined, filtered, refreshes, skipsCache } = scope
    const known = this.#knownAmong(scope)
    for (const removed of [...new Set([this.#em, manager])].flatMap(removedEntities)) {
      const type = metaOf(removed)
      if (known.includes(removed) || joined.has(type) || removalSpreads(type))
        return this.markStale(`it looks up ${meta.className} after removing ${type.className}`)
    }
    for (const entity of known) {
      if (this.#isBypassed(meta) && !skipsCache && helper(entity).isInitialized())
        this.markStale(`it looks up a loaded ${meta.className} again after a write in SQL`)
      if (refreshes && isChanged(this.#em, entity)) this.markStale(`it refreshes ${meta.className} after changing it`)
      if (this.#hasChanged(entity, filtered))
        this.markStale(`it looks up ${meta.className} after changing what its filter tests`)
    }
  }

  #hasChanged(entity: AnyEntity, properties: ReadonlyArray<string>): boolean {
    if (properties.length === 0) return false
    if (isNew(entity)) return true
    const comparator = this.#em.getComparator()
    const original = helper(entity).__originalEntityData ?? {}
    const changes = comparator.diffEntities(metaOf(entity).class, original, comparator.prepareEntity(entity))
    return properties.some((name) => name in changes || this.#flushed.get(entity)?.has(name))
  }

  #checkAfterLookup(scope: ReadScope, found: ReadonlySet<AnyEntity>): void {
    const { meta, keys = [] } = scope
    const missesChange = this.#knownAmong(scope).some((entity) => !found.has(entity) && isChanged(this.#em, entity))
    // The database may match a key that the manager does not, such as an address in another case.
    const findsRemoved = removedEntities(this.#em).some((entity) => found.has(entity))
    if (missesChange || findsRemoved) this.markStale(`it looks up ${meta.className} in the database after changing it`)
    if (found.size < keys.length) this.#missed.add(tableOf(meta))
  }
}
