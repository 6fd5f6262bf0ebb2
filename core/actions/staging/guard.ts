/* Guards the manager that an action gets as `em`, and its forks. */
import { type AnyEntity, type EntityManager, LockMode, Utils, wrap } from "@mikro-orm/core"
import { StagingRefused } from "../error.ts"
import { changedEntities, isChanged, knownEntities, metaOf } from "./changes.ts"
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
const RAW_ACCESS = ["execute", "createQueryBuilder", "qb", "getKysely", "getConnection", "getDriver"]

const AT_THE_END = "an action's changes are written automatically when it succeeds"

const OF_A_FORK = "a fork is for reading, and its changes are not written: use the EntityManager of the action"

export const refuse = (reason: string): never => {
  throw new StagingRefused({ reason })
}

export const refuseWrite = (method: string): never =>
  refuse(
    `em.${method} writes at once, and ${AT_THE_END}: use em.create, em.persist or em.remove, or orm.em.fork() for a write that every rerun may repeat`,
  )

/** Refuses a flush or a step of a transaction. To leave it out would lose the changes of a fork. */
export const refuseStep = (method: string, em: EntityManager, run: StagedRun): never =>
  refuse(em === run.em ? `${AT_THE_END}, in one transaction: leave em.${method} out` : OF_A_FORK)

const refuseRawAccess = (method: string): never =>
  refuse(`em.${method} bypasses the action's tenant filter and its transaction: use em.find, em.count and the like`)

const refuseDiscarding = (method: string, changed: AnyEntity | undefined): void => {
  if (changed === undefined) return
  refuse(
    `em.${method} would discard a change of ${metaOf(changed).className}, because ${AT_THE_END}: call it before the change`,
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
        return this[RUN].phase === "writing" ? original[name]!.apply(this, args) : refusal(name, this, this[RUN])
      }
    }
  }
  refuseAll(["flush", "transactional", ...TRANSACTION_STEPS], refuseStep)
  refuseAll(WRITES, refuseWrite)
  refuseAll(RAW_ACCESS, refuseRawAccess)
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

/** Tells the run of each read, and refuses one that misses or overwrites a change. */
const watchReads = (guarded: Methods<Guarded>): void => {
  for (const name of READS) {
    const read = guarded[name]!
    guarded[name] = async function (...args) {
      const [entityName, where, options] = args
      const run = this[RUN]
      if (run.phase === "running" && options?.lockMode > LockMode.OPTIMISTIC)
        refuse(
          "an action holds no locks: instead of lockMode, give the entity a version (p.integer().version()), and change it",
        )
      const meta = name === "populate" || options?.populate ? undefined : this.getMetadata().find(entityName)
      // An entity that is found by its key comes from the manager, with its changes.
      if (name !== "findOne" || meta === undefined || !Utils.extractPK(where, meta, true)) run.checkQuery(meta)
      const mayOverwrite = name === "refresh" || options?.refresh === true
      const changed = mayOverwrite ? changedEntities(this) : []
      const result = await run.notePending(read.apply(this, args))
      if (changed.length > 0)
        refuseDiscarding(name, [...new Set(changed).difference(new Set(changedEntities(this)))][0])
      return result
    }
  }
}

/** Tells the run of the entities that its manager will not write. */
const watchStrays = (guarded: Methods<Guarded>, original: Methods): void => {
  guarded["fork"] = function (options) {
    // `RequestContext.create` asks for a fork that stands for the current manager.
    if (options?.useContext === true) return this[RUN].em
    const fork: EntityManager = original["fork"]!.call(this, { ...options, freshEventManager: false })
    guard(fork, this[RUN])
    this[RUN].watch(fork)
    return Object.assign(fork, { persist: () => refuse(OF_A_FORK), remove: () => refuse(OF_A_FORK) })
  }
  guarded["clear"] = function () {
    if (this === this[RUN].em && this[RUN].phase === "running") {
      refuseDiscarding("clear", changedEntities(this)[0])
      this[RUN].watch(this, knownEntities(this))
    }
    original["clear"]!.call(this)
  }
  guarded["merge"] = function (...args) {
    const entity = args.find((argument) => Utils.isEntity(argument))
    if (entity !== undefined && wrap(entity, true).isManaged() && isChanged(this, entity))
      refuseDiscarding("merge", entity)
    return original["merge"]!.apply(this, args)
  }
}

/** The prototypes of guarded managers. All runs share them, because wrapping the methods for each costs as much as its write. */
const guardedPrototypes = new WeakMap<Methods, Methods<Guarded>>()

/** Makes a manager refuse every write that would commit by itself, and report its reads and forks to the run. */
export const guard = (em: EntityManager, run: StagedRun): void => {
  if (run.limit !== null) limitReads(em, run.limit)
  const original: Methods = Object.getPrototypeOf(em)
  if (!guardedPrototypes.has(original)) {
    const prototype: Methods<Guarded> = Object.create(original)
    refuseWrites(prototype, original)
    watchReads(prototype)
    watchStrays(prototype, original)
    guardedPrototypes.set(original, prototype)
  }
  const guarded: Guarded = Object.setPrototypeOf(em, guardedPrototypes.get(original)!)
  guarded[RUN] = run
}
