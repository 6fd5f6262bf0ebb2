/*
 * Shows the reads of a batch in a transaction of MikroORM to its `BatchReads`. MikroORM flushes new and removed entities
 * before a query of their type, but not changed ones, and nothing before raw SQL. Every call goes on as it would have.
 */
import { type EntityManager, Utils } from "@mikro-orm/core"
import { isOwnStatement, joinedTransaction } from "../client/mikro-orm.ts"
import { BatchReads } from "./batch-reads.ts"
import { metaOf } from "./changes.ts"
import type { Methods } from "./guard.ts"
import { inspectQuery, type SqlWatcher, watchKysely, watchQueryBuilder } from "./raw-access.ts"
import { BATCH_READS } from "./read-scope.ts"
import { ReadVersions } from "./read-versions.ts"

/** What watches the reads of one batch, inside and outside its transaction. */
interface Watchers {
  readonly inside: BatchReads
  readonly outside: BatchReads
}

/** The `tx` of each batch, and its forks and savepoints. */
const watched = new WeakMap<EntityManager, Watchers>()

/** A call that a watched manager gets, directly or through one that stands for it, such as `orm.em`. */
interface Call {
  readonly manager: EntityManager
  readonly method: string
  readonly args: ReadonlyArray<unknown>
  readonly reads: BatchReads
  readonly original: () => unknown
}

const sqlWatcher =
  ({ reads, manager }: Call): SqlWatcher =>
  ({ writes, onlyInserts = false }) =>
    writes ? reads.noteNativeWrite(manager, undefined, { onlyInserts }) : reads.noteSql(manager)

const read = (call: Call) => call.reads.watch(call, async () => call.original())

const write = ({ reads, manager, method, args, original }: Call) => {
  const [target] = [args[0]].flat()
  const meta = Utils.isEntity(target) ? metaOf(target) : manager.getMetadata().find(target as never)
  reads.noteNativeWrite(manager, meta, { onlyInserts: method.startsWith("insert") })
  return original()
}

const WATCHED_METHODS: Readonly<Record<string, (call: Call) => unknown>> = {
  ...Object.fromEntries(BATCH_READS.map((method) => [method, read])),
  insert: write,
  insertMany: write,
  upsert: write,
  upsertMany: write,
  nativeUpdate: write,
  nativeDelete: write,
  createQueryBuilder: (call) => watchQueryBuilder(call.original() as Methods, sqlWatcher(call)),
  getKysely: (call) => watchKysely(call.original() as Methods, sqlWatcher(call)),
  execute: (call) => {
    const [query, values] = call.args
    if (!isOwnStatement(values)) sqlWatcher(call)(inspectQuery(query as string))
    return call.original()
  },
  stream: ({ reads, manager, original }) => {
    reads.noteSql(manager)
    return original()
  },
  clear: ({ reads, manager, original }) => {
    reads.noteClear(manager)
    return original()
  },
  fork: ({ manager, original }) => {
    const fork = original() as EntityManager
    watched.set(fork, watched.get(manager)!)
    return fork
  },
}

const wrapped = new WeakSet<object>()

/** Wraps the methods of a class of managers, because the program's services call them on managers of their own. */
const wrapMethods = (prototype: Methods<EntityManager>): void => {
  wrapped.add(prototype)
  for (const [method, watch] of Object.entries(WATCHED_METHODS)) {
    const unwatched = prototype[method]!
    prototype[method] = function (...args) {
      const manager = this.getContext(false)
      const watchers = watched.get(manager)
      if (watchers === undefined) return unwatched.apply(this, args)
      const reads = joinedTransaction(manager) === undefined ? watchers.outside : watchers.inside
      return watch({ manager, method, args, reads, original: () => unwatched.apply(this, args) })
    }
  }
}

/**
 * Watches the reads in the transaction of a batch.
 *
 * @param outside gets the reads of the forks that leave the transaction
 */
export const watchManagerReads = (tx: EntityManager, outside: BatchReads): BatchReads => {
  const prototype: Methods<EntityManager> = Object.getPrototypeOf(tx)
  if (!wrapped.has(prototype)) wrapMethods(prototype)
  const inside = new BatchReads(tx)
  watched.set(tx, { inside, outside })
  const versions = new ReadVersions()
  tx.getEventManager().registerSubscriber({
    onInit: ({ entity }) => versions.note(entity),
    beforeFlush: ({ em }) => inside.checkChanges(em),
    onFlush: ({ uow }) => {
      const entity = versions.findConflict(uow)
      if (entity !== undefined)
        inside.markStale(`another writer changed ${metaOf(entity).className} between two reads of it`)
    },
    afterCreate: ({ entity }) => versions.note(entity),
    afterUpdate: ({ entity, changeSet }) => {
      versions.note(entity)
      inside.noteUpdated(entity, Object.keys(changeSet?.payload ?? {}))
    },
  })
  return inside
}
