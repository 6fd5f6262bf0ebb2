/*
 * Makes the program's own manager, which its services and repositories hold, stand for the action's manager during a run.
 * It then follows the same rules, so it refuses transactions, locks and SQL. The one difference is `flush`, which a service
 * needs for its requests: it is left to the run's commit. Outside a run, every method does what MikroORM made it do.
 */
import { type AnyEntity, type EntityManager, helper, type MikroORM } from "@mikro-orm/core"
import { joinedRun } from "../client/mikro-orm.ts"
import { callWithin } from "../store/async-context.ts"
import { changedEntities, metaOf } from "./changes.ts"
import { currentRun } from "./contexts.ts"
import { refuseDiscarding, watchOverwrites } from "./discarding.ts"
import { isGuarded, type Methods, RAW_ACCESS, READS, TRANSACTION_STEPS, WRITES } from "./guard.ts"
import { watchForOtherRuns } from "./kept-entities.ts"
import { refuseOtherConnections } from "./other-connections.ts"
import { BATCH_READS } from "./read-scope.ts"
import type { StagedRun } from "./staged-run.ts"

/** A call of a method of one of the program's managers, during a run. */
interface Call {
  readonly run: StagedRun
  readonly em: EntityManager
  readonly name: string
  readonly args: ReadonlyArray<any>
}

/** Passes a call on to the action's manager. A chain such as `persist(…).flush()` continues on the program's manager. */
const forward = ({ run, em, name, args }: Call) => {
  const result = (run.em as unknown as Methods)[name]!(...args)
  return result === run.em ? em : result
}

/** Reads through the action's manager, and refuses to overwrite one of its changes. */
const read = async (call: Call): Promise<unknown> => {
  const overwritten = watchOverwrites(call.run.em, call.name, call.args)
  const result: unknown = await forward(call)
  refuseDiscarding(call.run, call.name, overwritten())
  return result
}

const clear = (call: Call) => {
  const { run, name } = call
  if (run.phase === "running") refuseDiscarding(run, name, changedEntities(run.em))
  return forward(call)
}

/** Whether only the database can give a new entity its primary key, or another value that identifies it. */
const lacksKey = (entity: AnyEntity): boolean => {
  if (helper(entity).isManaged()) return false
  const generated = metaOf(entity).props.filter(
    ({ autoincrement, unique, defaultRaw }) => autoincrement || (unique && defaultRaw),
  )
  return !helper(entity).hasPrimaryKey() || generated.some(({ name }) => entity[name] === undefined)
}

/** Leaves a flush to the run's commit, unless the code after it could miss a key or a change. */
const deferFlush = async ({ run, em }: Call): Promise<void> => {
  const own = new Set(changedEntities(run.em))
  const lost = changedEntities(em).find((entity) => !own.has(entity))
  if (lost !== undefined)
    run.refuse(
      `an entity ${metaOf(lost).className} from before this run was changed: find it again in each run, instead of keeping it`,
    )
  const keyless = own.values().find(lacksKey)
  if (keyless !== undefined)
    run.refuse(
      `em.flush cannot give a new ${metaOf(keyless).className} its key, because an action's changes are written when ` +
        "it succeeds: set the key yourself, or leave the flush out",
    )
  run.deferFlush(own)
  for (const entity of own) watchForOtherRuns(entity, run)
}

const each = (names: ReadonlyArray<string>, method: (call: Call) => unknown) =>
  Object.fromEntries(names.map((name) => [name, method]))

/** What each method of the program's managers does during a run. */
const DURING_A_RUN: Readonly<Record<string, (call: Call) => unknown>> = {
  ...each(["persist", "remove", "merge", "lock", "stream", "fork", "transactional"], forward),
  ...each([...TRANSACTION_STEPS, ...WRITES, ...RAW_ACCESS], forward),
  // The first two call `find` on the manager that they stand for.
  ...each(["findAndCount", "findByCursor", ...READS], (call) => call.run.notePending(read(call))),
  clear,
  flush: deferFlush,
}

const UNCHECKED_QUERIES = new Set(["stream", "execute", "createQueryBuilder", "getKysely"])

/** Calls a manager that does not stand for the action's, such as a fork from before the run. It cannot see a batch's changes. */
const callApart = ({ run, em: manager, name: method, args }: Call, original: () => any): unknown => {
  const reads = run.phase === "running" && joinedRun(manager) === undefined ? run.batchReads : undefined
  if (reads === undefined) return original()
  if (UNCHECKED_QUERIES.has(method)) reads.noteSql(manager)
  return BATCH_READS.includes(method) ? reads.watch({ manager, method, args }, original) : original()
}

/** Wraps the methods of a class of managers, because the program may hold any number of its instances. */
const wrapMethods = (prototype: Methods<EntityManager>): void => {
  for (const [name, duringARun] of Object.entries(DURING_A_RUN)) {
    const method = prototype[name]!
    prototype[name] = function (...args) {
      const run = currentRun()
      // During the flush, an entity's hook writes in the run's transaction.
      if (run?.em.config !== this.config || run.phase === "writing" || isGuarded(this)) return method.apply(this, args)
      const resolved = this.getContext(false)
      if (resolved === run.em) return duringARun({ run, em: this, name, args })
      return callApart({ run, em: resolved, name, args }, () => method.apply(this, args))
    }
  }
}

/** Makes MikroORM take the action's manager for the current one during a run. */
const resolveToRuns = ({ config, em }: MikroORM): void => {
  const ofRequest = config.get("context")
  config.set("context", (name: string) => {
    const run = currentRun()
    return run?.em.config === config ? run.em : ofRequest(name)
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
  refuseOtherConnections(orm.em)
  prepared.add(prototype).add(orm)
}
