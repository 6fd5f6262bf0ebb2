/* Guards the manager that an action gets as `em`, and its forks. */
import { type AnyEntity, type EntityManager, LockMode, Utils, wrap } from "@mikro-orm/core"
import { BATCH_READS } from "./read-scope.ts"
import { changedEntities, isChanged, knownEntities } from "./changes.ts"
import { refuseDiscarding, watchOverwrites } from "./discarding.ts"
import type { StagedRun } from "./staged-run.ts"
import { limitReads } from "./tenant.ts"

export type Methods<This = unknown> = Record<string, (this: This, ...args: Array<any>) => any>

/** The methods of a manager, by what they do. Every other way to read an entity calls one of `READS`. */
export const READS = ["find", "findOne", "count", "countBy", "populate", "refresh"]
export const WRITES = [
  "insert",
  "insertMany",
  "upsert",
  "upsertMany",
  "nativeUpdate",
  "nativeDelete",
  "clone",
  "callRoutine",
]
export const TRANSACTION_STEPS = ["begin", "commit", "rollback", "setTransactionContext"]
export const RAW_ACCESS = ["execute", "createQueryBuilder", "qb", "getKysely", "getConnection", "getDriver"]

const AT_THE_END = "an action's changes are written automatically when it succeeds"

const OF_A_FORK = "a fork is for reading, and its changes are not written: use the EntityManager of the action"

const refuseWrite = (run: StagedRun, method: string): never =>
  run.refuse(`em.${method} writes at once, and ${AT_THE_END}: use em.create, em.persist or em.remove`)

/** Refuses a flush. To leave it out would lose the changes of a fork. */
export const refuseStep = (run: StagedRun, method: string, em: EntityManager): never =>
  run.refuse(em === run.em ? `${AT_THE_END}, in one transaction: leave em.${method} out` : OF_A_FORK)

/** To leave the transaction out is no remedy by itself, because it may have kept concurrent runs apart. */
const refuseTransaction = (run: StagedRun, method: string): never =>
  run.refuse(
    `em.${method} would protect nothing, because ${AT_THE_END}, and no transaction is open until then: ` +
      "leave it out only if the action changes an entity with a version for each decision that it makes",
  )

const refuseRawAccess = (run: StagedRun, method: string): never =>
  run.refuse(`em.${method} bypasses the action's tenant filter and its transaction: use em.find, em.count and the like`)

/** Refuses a pessimistic lock, which needs a transaction. */
const checkLockMode = (run: StagedRun, lockMode: LockMode = LockMode.NONE): void => {
  if (run.phase === "writing" || lockMode <= LockMode.OPTIMISTIC) return
  run.refuse(
    "an action holds no locks: instead of lockMode, give the entity a version (p.integer().version()), and change it",
  )
}

const RUN = Symbol("run")

type Guarded = EntityManager & { [RUN]: StagedRun }

export const isGuarded = (em: EntityManager): boolean => RUN in em

/** Makes the forbidden methods throw, except during the run's flush. This also affects MikroORM's internal calls. */
const refuseWrites = (guarded: Methods<Guarded>, original: Methods): void => {
  const refuseAll = (names: ReadonlyArray<string>, refusal: typeof refuseStep) => {
    for (const name of names) {
      guarded[name] = function (...args) {
        return this[RUN].phase === "writing" ? original[name]!.apply(this, args) : refusal(this[RUN], name, this)
      }
    }
  }
  refuseAll(["flush"], refuseStep)
  refuseAll(["transactional", ...TRANSACTION_STEPS], refuseTransaction)
  refuseAll(WRITES, refuseWrite)
  refuseAll(RAW_ACCESS, refuseRawAccess)
  guarded["fork"] = function (options) {
    const fork: EntityManager = original["fork"]!.call(this, options)
    guard(fork, this[RUN])
    const refuseChange = () => this[RUN].refuse(OF_A_FORK)
    return Object.assign(fork, { persist: refuseChange, remove: refuseChange })
  }
  guarded["withSessionContext"] = function (context, work, on) {
    const connection = on ?? original["getConnection"]!.call(this, "write")
    return original["withSessionContext"]!.call(this, context, work, connection)
  }
  // countBy uses a query builder internally, so it needs an unguarded fork.
  guarded["countBy"] = function (...args) {
    const reader = original["fork"]!.call(this, { keepTransactionContext: true })
    if (this[RUN].limit !== null) limitReads(reader, this[RUN].limit)
    return reader.countBy(...args)
  }
}

/** Tells the run of each read, and refuses one that locks, or that misses or overwrites a flushed change. */
const watchReads = (guarded: Methods<Guarded>, original: Methods): void => {
  guarded["lock"] = async function (...args) {
    checkLockMode(this[RUN], args[1])
    return original["lock"]!.apply(this, args)
  }
  for (const name of READS) {
    const read = guarded[name]!
    guarded[name] = async function (...args) {
      const [entityName, where, options] = args
      const run = this[RUN]
      checkLockMode(run, options?.lockMode)
      const meta = name === "populate" || options?.populate ? undefined : this.getMetadata().find(entityName)
      // An entity that is found by its key comes from the manager, with its changes.
      if (name !== "findOne" || meta === undefined || !Utils.extractPK(where, meta, true)) run.checkQuery(meta)
      const overwritten = watchOverwrites(this, name, args)
      const result = await run.notePending(read.apply(this, args))
      if (run.hasDeferredFlush) refuseDiscarding(run, name, overwritten())
      return result
    }
  }
}

/** Tells the run of the entities that its manager will not write. */
const watchStrays = (guarded: Methods<Guarded>, original: Methods): void => {
  const guardedFork = guarded["fork"]!
  guarded["fork"] = function (options) {
    // `RequestContext.create` asks for a fork that stands for the current manager.
    if (options?.useContext === true) return this[RUN].em
    const fork: EntityManager = guardedFork.call(this, { ...options, freshEventManager: false })
    this[RUN].watch(fork)
    return fork
  }
  guarded["clear"] = function () {
    const run = this[RUN]
    if (this === run.em && run.phase === "running") {
      if (run.hasDeferredFlush) refuseDiscarding(run, "clear", changedEntities(this))
      // No snapshot tells a discarded change of a reference or a collection from a later one.
      const isComparable = (entity: object) => !isChanged(this, entity, this.getComparator().prepareEntity(entity))
      run.watch(this, knownEntities(this).values().filter(isComparable))
    }
    original["clear"]!.call(this)
  }
  guarded["merge"] = function (...args) {
    const entity = args.find((argument) => Utils.isEntity(argument))
    if (entity !== undefined && wrap(entity, true).isManaged() && isChanged(this, entity))
      refuseDiscarding(this[RUN], "merge", [entity])
    return original["merge"]!.apply(this, args)
  }
}

/** Lets a change be based on what `em.refresh` has read, for which MikroORM has no event. */
const watchRefreshes = (guarded: Methods<Guarded>): void => {
  const refresh = guarded["refresh"]!
  guarded["refresh"] = async function (...args) {
    const entity: AnyEntity | null = await refresh.apply(this, args)
    if (entity !== null) this[RUN].versions.note(entity)
    return entity
  }
}

/** Tells a run with several events of each read, so that it can check that batching has not changed the result. */
const watchBatchReads = (guarded: Methods<Guarded>): void => {
  const batchReadsOf = ({ [RUN]: run }: Guarded) => (run.phase === "running" ? run.batchReads : undefined)
  for (const method of BATCH_READS) {
    const read = guarded[method]!
    guarded[method] = function (...args) {
      const reads = batchReadsOf(this)
      if (reads === undefined) return read.apply(this, args)
      return this[RUN].notePending(reads.watch({ manager: this, method, args }, () => read.apply(this, args)))
    }
  }
  const { stream, clear } = guarded
  guarded["stream"] = function (...args) {
    batchReadsOf(this)?.noteSql(this)
    return stream!.apply(this, args)
  }
  guarded["clear"] = function () {
    batchReadsOf(this)?.noteClear(this)
    clear!.call(this)
  }
}

/** The prototypes of guarded managers. All runs share them, because wrapping the methods for each costs as much as its write. */
const guardedPrototypes = new WeakMap<Methods, object>()

/** Makes a manager refuse every write that would commit by itself, and report its reads and forks to the run. */
export const guard = (em: EntityManager, run: StagedRun): void => {
  if (run.limit !== null) limitReads(em, run.limit)
  const original: Methods = Object.getPrototypeOf(em)
  if (!guardedPrototypes.has(original)) {
    const prototype: Methods<Guarded> = Object.create(original)
    refuseWrites(prototype, original)
    watchRefreshes(prototype)
    watchReads(prototype, original)
    watchStrays(prototype, original)
    watchBatchReads(prototype)
    guardedPrototypes.set(original, prototype)
  }
  const guarded: Guarded = Object.setPrototypeOf(em, guardedPrototypes.get(original)!)
  guarded[RUN] = run
}
