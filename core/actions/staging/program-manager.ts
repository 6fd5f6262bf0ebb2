/*
 * Makes the program's own manager, which its services and repositories hold, stand for the action's manager during a run.
 * Outside a run, every method does what MikroORM made it do.
 */
import { type EntityManager, IsolationLevel, type MikroORM, TransactionPropagation } from "@mikro-orm/core"
import { errorText } from "../../base/error-text.ts"
import { shortened } from "../../base/text.ts"
import { joinedRun } from "../client/mikro-orm.ts"
import { callWithin } from "../store/async-context.ts"
import type { BatchReads } from "./batch-reads.ts"
import { changedEntities, metaOf } from "./changes.ts"
import { currentRun } from "./contexts.ts"
import { refuseDiscarding, watchOverwrites } from "./discarding.ts"
import { checkLockMode, isGuarded, type Methods, READS, refuseWrite, TRANSACTION_STEPS, WRITES } from "./guard.ts"
import { watchForOtherRuns } from "./kept-entities.ts"
import { inspectQuery, type SqlWatcher, watchConnection, watchKysely, watchQueryBuilder } from "./raw-access.ts"
import { BATCH_READS } from "./read-scope.ts"
import type { StagedRun } from "./staged-run.ts"

/** A call of a method of one of the program's managers, during a run. */
interface Call {
  readonly run: StagedRun
  readonly em: EntityManager
  /** The manager for which `em` stands: the action's, or a fork that the program has made. */
  readonly resolved: EntityManager
  readonly name: string
  readonly args: ReadonlyArray<any>
  /** Calls MikroORM's method, by default with `args`. */
  readonly original: (args?: ReadonlyArray<unknown>) => any
}

const joinsRun = ({ run, resolved }: Call): boolean => resolved === run.em

/** What checks a read of a batch that is not in the transaction of a client, and so cannot see the batch's changes. */
const batchReadsOf = ({ run, resolved }: Call): BatchReads | undefined =>
  run.phase === "running" && joinedRun(resolved) === undefined ? run.batchReads : undefined

/** Refuses a write that commits by itself, unless it goes through a fork. */
const beforeWrite = (call: Call): void => {
  const { run, resolved, name } = call
  if (joinsRun(call)) refuseWrite(run, name)
  run.unwatch(resolved)
  if (resolved === resolved.config.get("context")(resolved.name))
    run.reports.outsideWrite("a RequestContext of its own")
}

const sqlWatcher = (call: Call): SqlWatcher => ({
  onStatement: ({ writes }) => {
    if (writes) return beforeWrite(call)
    batchReadsOf(call)?.noteSql(call.resolved)
    if (joinsRun(call)) call.run.checkQuery()
  },
  onProtection: (keywords) => {
    if (joinsRun(call)) call.run.reports.ignoredProtection(`"${keywords}" in SQL`)
  },
})

const write = (call: Call) => {
  beforeWrite(call)
  return call.original()
}

/** Passes a call on to the action's manager. A chain such as `persist(…).flush()` continues on the program's manager. */
const onActionsManager = (call: Call) => {
  if (!joinsRun(call)) return call.original()
  const result = (call.run.em as unknown as Methods)[call.name]!(...call.args)
  return result === call.run.em ? call.em : result
}

/** Reads through the action's manager, and refuses to overwrite one of its changes. */
const read = async (call: Call): Promise<unknown> => {
  const overwritten = watchOverwrites(call.run.em, call.name, call.args)
  const result: unknown = await onActionsManager(call)
  refuseDiscarding(call.run, call.name, overwritten())
  return result
}

/** Reads through a fork that the program has made. */
const readApart = (call: Call): unknown => {
  const { resolved: manager, name: method, args } = call
  const reads = BATCH_READS.includes(method) ? batchReadsOf(call) : undefined
  return reads === undefined ? call.original() : reads.watch({ manager, method, args }, call.original)
}

const stream = (call: Call): unknown => {
  batchReadsOf(call)?.noteSql(call.resolved)
  return call.original()
}

const clear = (call: Call) => {
  const { run, name } = call
  if (joinsRun(call) && run.phase === "running") refuseDiscarding(run, name, changedEntities(run.em))
  return onActionsManager(call)
}

/** Makes a fork that writes outside the run. The run watches it until its first write, to notice a forgotten flush. */
const fork = (call: Call): EntityManager => {
  const { run, args, original } = call
  if (!joinsRun(call)) {
    const nested: EntityManager = original()
    run.programForks.add(nested)
    return nested
  }
  const forked: EntityManager = callWithin(undefined, () => original([{ ...args[0], cloneEventManager: true }]))
  forked.getEventManager().registerSubscriber({ onLoad: ({ entity }) => run.noteLoaded(forked, entity) })
  run.watch(forked)
  run.programForks.add(forked)
  return forked
}

/** Leaves a flush to the run's commit, which does not write what the program's manager had loaded before the run. */
const deferFlush = ({ run, em }: Call): void => {
  const own = new Set(changedEntities(run.em))
  const lost = changedEntities(em).find((entity) => !own.has(entity))
  if (lost !== undefined)
    run.refuse(
      `an entity ${metaOf(lost).className} from before this run was changed: find it again in each run, instead of keeping it`,
    )
  run.deferFlush(own)
  for (const entity of own) watchForOtherRuns(entity, run)
}

const SEPARATE_PROPAGATIONS = new Set([TransactionPropagation.REQUIRES_NEW, TransactionPropagation.NOT_SUPPORTED])

/** The isolation levels that a run keeps, although each of its reads is a transaction of its own. */
const KEPT_LEVELS = new Set([IsolationLevel.READ_UNCOMMITTED, IsolationLevel.READ_COMMITTED])

/** How much of the program's error a refusal quotes, so that its advice fits into a delivery's reason. */
const MAX_QUOTED = 500

/** Runs the program's transaction as a part of the run's, unless the program asks for a separate one. */
const transactional = async (call: Call): Promise<unknown> => {
  const [work, options] = call.args
  if (SEPARATE_PROPAGATIONS.has(options?.propagation)) return call.em.fork().transactional(work, options)
  if (options?.isolationLevel && !KEPT_LEVELS.has(options.isolationLevel))
    call.run.reports.ignoredProtection(`em.transactional with the level ${options.isolationLevel}`)
  try {
    const result: unknown = await work(call.em)
    deferFlush(call)
    return result
  } catch (error) {
    call.run.forbidCommit(
      `em.transactional failed, and within an action it cannot be rolled back alone: check before you call it (${shortened(errorText(error), MAX_QUOTED)})`,
    )
    throw error
  }
}

const bareConnection = (call: Call) => {
  if (!joinsRun(call)) return call.original()
  return watchConnection(call.original(), {
    ...sqlWatcher(call),
    onStatement: ({ writes }) => {
      if (writes) call.run.reports.outsideWrite(`em.${call.name}()`)
      else batchReadsOf(call)?.noteSql(call.resolved)
    },
  })
}

const createQueryBuilder = (call: Call) =>
  watchQueryBuilder(call.original(), sqlWatcher(call), (lockMode) => {
    if (joinsRun(call)) checkLockMode(call.run, lockMode)
  })

const each = (names: ReadonlyArray<string>, method: (call: Call) => unknown) =>
  Object.fromEntries(names.map((name) => [name, method]))

/** What each method of the program's managers does during a run. */
const DURING_A_RUN: Readonly<Record<string, (call: Call) => unknown>> = {
  // The first two call `find` on the manager that they stand for.
  ...each(["findAndCount", "findByCursor", ...READS], (call) =>
    joinsRun(call) ? call.run.notePending(read(call)) : readApart(call),
  ),
  stream,
  ...each(["persist", "remove", "merge", "lock"], onActionsManager),
  clear,
  ...each(TRANSACTION_STEPS, (call) => (joinsRun(call) ? onActionsManager(call) : write(call))),
  ...each(WRITES, write),
  ...each(["getConnection", "getDriver"], bareConnection),
  fork,
  transactional: (call) => (joinsRun(call) ? call.run.notePending(transactional(call)) : write(call)),
  // A service also serves requests, where it must flush.
  flush: async (call) => (joinsRun(call) ? deferFlush(call) : write(call)),
  createQueryBuilder,
  getKysely: (call) => watchKysely(call.original(), sqlWatcher(call)),
  execute: async (call) => {
    inspectQuery(call.args[0], sqlWatcher(call))
    return joinsRun(call) ? callWithin(undefined, call.original) : call.original()
  },
}

/** Wraps the methods of a class of managers, because the program may hold any number of its instances. */
const wrapMethods = (prototype: Methods<EntityManager>): void => {
  for (const [name, duringARun] of Object.entries(DURING_A_RUN)) {
    const method = prototype[name]!
    prototype[name] = function (...args) {
      const run = currentRun()
      // During the flush, an entity's hook writes in the run's transaction.
      const isInFlush = run?.phase === "writing" && name !== "fork"
      if (run?.em.config !== this.config || isGuarded(this) || isInFlush) return method.apply(this, args)
      const original: Call["original"] = (given = args) => method.call(this, ...given)
      return duringARun({ run, em: this, resolved: this.getContext(false), name, args, original })
    }
  }
}

/** Makes MikroORM take the action's manager for the current one during a run. */
const resolveToRuns = ({ config, em }: MikroORM): void => {
  const ofRequest = config.get("context")
  config.set("context", (name: string) => {
    const run = currentRun()
    const request = ofRequest(name)
    if (run?.em.config !== config) return request
    return request !== undefined && run.programForks.has(request) ? request : run.em
  })
  // MikroORM tells contexts apart by name alone, so a request on another database of the program would replace this one.
  const getContext = em.getContext.bind(em)
  em.getContext = (validate) => {
    const resolved = getContext(validate)
    return resolved.config === config ? resolved : callWithin(currentRun(), () => getContext(validate))
  }
}

const prepared = new WeakSet<object>()

/** Lets the managers of `orm` join the runs of actions from now on. */
export const joinManagersToRuns = (orm: MikroORM): void => {
  const prototype: Methods<EntityManager> = Object.getPrototypeOf(orm.em)
  if (!prepared.has(prototype)) wrapMethods(prototype)
  if (!prepared.has(orm)) resolveToRuns(orm)
  prepared.add(prototype).add(orm)
}
