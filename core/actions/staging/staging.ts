import { type EntityManager, FlushMode } from "@mikro-orm/core"
import { StagingRefused } from "../error.ts"
import type { Session } from "../store/session.ts"
import type { Store } from "../store/store.ts"
import { checkFlush } from "./check-flush.ts"
import { type NewRow, newRows } from "./inserts.ts"
import { checkLoaded, limitReads, type TenantLimit } from "./tenant.ts"

/** Collects the writes of one run, to commit them afterwards. */
export interface Staging {
  /** The action's EntityManager. */
  readonly em: EntityManager
  /**
   * Writes the staged changes in the session's transaction and returns whether there were any. Throws if an entity was
   * changed concurrently or belongs to another tenant. The staging cannot be reused.
   */
  readonly flush: (session: Session) => Promise<boolean>
  /** The staged changes as rows, if inserting them has the same effect as `flush`. */
  readonly newRows: () => ReadonlyArray<NewRow> | null
}

const AT_THE_END = "an action's changes are written automatically when it succeeds"

/** The EntityManager methods that an action must not call, with the error message for each. */
const refused: Readonly<Record<string, string>> = {
  ...Object.fromEntries(
    ["flush", "transactional", "begin", "commit", "rollback", "setTransactionContext"].map((name) => [
      name,
      `${AT_THE_END}, in one transaction: leave em.${name} out`,
    ]),
  ),
  ...Object.fromEntries(
    ["insert", "insertMany", "upsert", "upsertMany", "nativeUpdate", "nativeDelete", "clone", "callRoutine"].map(
      (name) => [name, `em.${name} writes at once, and ${AT_THE_END}: use em.create, em.persist or em.remove`],
    ),
  ),
  ...Object.fromEntries(
    ["execute", "createQueryBuilder", "qb", "getKysely", "getConnection", "getDriver"].map((name) => [
      name,
      `em.${name} bypasses the action's tenant filter and its transaction: use em.find, em.count and the like`,
    ]),
  ),
}

const OF_A_FORK = "a fork is for reading, and its changes are not written: use the EntityManager of the action"

const refuseFork = (): never => {
  throw new StagingRefused({ reason: OF_A_FORK })
}

type Phase = { name: "running" | "writing" }

type Methods = Readonly<Record<string, (...args: ReadonlyArray<any>) => any>>

const RUN = Symbol("run")

type Guarded = EntityManager & { [RUN]: { readonly phase: Phase; readonly limit: TenantLimit | null } }

const guardedPrototypes = new WeakMap<Methods, object>()

/**
 * The prototype of a guarded EntityManager. All runs share it, because wrapping twenty methods for each costs as much
 * as its write.
 */
const guardedPrototype = (original: Methods): object => {
  const known = guardedPrototypes.get(original)
  if (known !== undefined) return known
  const guarded = Object.create(original) as Record<string, (this: Guarded, ...args: Array<unknown>) => unknown>
  for (const [name, reason] of Object.entries(refused)) {
    if (!(name in original)) continue
    guarded[name] = function (...args) {
      if (this[RUN].phase.name === "running") throw new StagingRefused({ reason })
      return original[name]!.apply(this, args)
    }
  }
  guarded["fork"] = function (options) {
    const forked: EntityManager = original["fork"]!.call(this, options)
    guard(forked, this[RUN])
    return Object.assign(forked, { persist: refuseFork, remove: refuseFork })
  }
  guarded["withSessionContext"] = function (context, work, on) {
    return original["withSessionContext"]!.call(
      this,
      context,
      work,
      on ?? original["getConnection"]!.call(this, "write"),
    )
  }
  // countBy uses a query builder internally, so it needs an unguarded fork.
  guarded["countBy"] = function (...args) {
    const reader = original["fork"]!.call(this, { keepTransactionContext: true })
    if (this[RUN].limit !== null) limitReads(reader, this[RUN].limit)
    return reader.countBy(...args)
  }
  guardedPrototypes.set(original, guarded)
  return guarded
}

/** Makes the forbidden methods throw until the write phase. This also affects MikroORM's internal calls. */
const guard = (em: EntityManager, run: Guarded[typeof RUN]): void => {
  if (run.limit !== null) limitReads(em, run.limit)
  const guarded: Guarded = Object.setPrototypeOf(em, guardedPrototype(Object.getPrototypeOf(em) as Methods))
  guarded[RUN] = run
}

/** Creates a run's EntityManager. It sees only the tenant's entities, or all if there is no tenant. */
export const stage = (store: Store, tenant: string | null): Staging => {
  const phase: Phase = { name: "running" }
  const limit = tenant === null ? null : { tenant, property: store.tenantProperty }
  const em = store.orm.em.fork({ flushMode: FlushMode.COMMIT, cloneEventManager: true })
  let changed = false
  em.getEventManager().registerSubscriber({
    onLoad: ({ meta, entity }) => {
      if (limit !== null) checkLoaded(meta, entity, limit)
    },
    onFlush: async ({ em: flushing, uow }) => {
      // Also catches flushes that bypass em.flush.
      if (phase.name === "running") throw new StagingRefused({ reason: refused["flush"]! })
      changed ||= uow.getChangeSets().length + uow.getCollectionUpdates().length + uow.getExtraUpdates().size > 0
      await checkFlush(flushing, uow, limit, store.database, () => {
        const reader = store.orm.em.fork({ flushMode: FlushMode.COMMIT })
        reader.setTransactionContext(flushing.getTransactionContext())
        return reader
      })
    },
  })
  guard(em, { phase, limit })
  return {
    em,
    // The tenant checks and the program's subscribers need a flush.
    newRows: () => (limit === null && em.getEventManager().getSubscribers().size === 1 ? newRows(em) : null),
    flush: async ({ on }) => {
      phase.name = "writing"
      em.setTransactionContext(on)
      await em.flush()
      return changed
    },
  }
}
