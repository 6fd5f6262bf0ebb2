/*
 * Rolling deploys, in which two releases of the exchange share its databases while blocks and requests arrive. Each step
 * rolls its change out and back, so each release owns the networks once while the other one runs.
 */
import { Resources } from "../../../../core/index.ts"
import { sleep } from "../../world/scheduler.ts"
import { CUSTOMERS } from "../chains/chain.ts"
import type { Instance } from "../instance.ts"
import { ALWAYS } from "../oracle.ts"
import { type Scene, type Stage, STEP_MS, type Steps } from "../scene.ts"
import { type Lineup, RENAMED, USUAL_LINEUP, WAYS } from "./actions.ts"
import type { Customers } from "./customers.ts"

/** The customer who is never listed. Only the monitors that a deploy adds report these payments, so no other hides a loss. */
const PARTNER = 5

/** What the deploys change, and what the ledger reads. */
export interface Rollout {
  /** What the next process starts with. */
  lineup: Lineup
  /** The payouts that were requested while a process had the action `acknowledge`, and that it must get. */
  readonly toAcknowledge: Set<string>
  /** What the operator does with each action's possible duplicates. Any other action must need no operator. */
  readonly duplicates: Map<string, "retry" | "cancel">
  /** The actions and event types that were dropped on purpose. The operator cancels what is left of them. */
  readonly dropped: Set<string>
  /** Whether the operator looks for a fault that asks for a former name, and has found one. */
  formerName: "not needed" | "may be missed" | "missed"
}

/** A little more than the time in which an owner on SQLite notices the monitors that another process has stored. */
const SYNC_MS = 1100

export const makeDeploys = (scene: Scene, stage: Stage, customers: Customers, rollout: Rollout): Steps => {
  const { layout, oracle, log } = scene
  const { server, chain, check } = stage
  const random = scene.randomFor("deploys")
  /** The way of all withdrawals, if a step needs work for one action. */
  let way: (typeof WAYS)[number] | undefined
  let mustAcknowledge = false

  /** Mines a deposit of the partner, and sends a request to these processes. */
  const giveWork = (instances: ReadonlyArray<Instance>) => {
    chain.pay(PARTNER, 0)
    const payout = customers.withdraw(instances, way)
    if (mustAcknowledge) rollout.toAcknowledge.add(payout)
  }

  const overlap = async (...instances: ReadonlyArray<Instance>) => {
    for (let left = 2; left > 0; left--) {
      giveWork(instances)
      await sleep(random.between(0.5 * STEP_MS, 1.5 * STEP_MS))
      if (random.chance(0.3)) chain.fork(random.between(1, 3))
    }
  }

  const start = async (change: Partial<Lineup>) => {
    rollout.lineup = { ...rollout.lineup, ...change }
    log(`the lineup: ${JSON.stringify(rollout.lineup)}`)
    await server.start()
    return server.instance
  }

  /** Stops or kills a process in the middle of its work. */
  const end = async (instance: Instance) => {
    giveWork([instance])
    await sleep(random.between(0, random.pick([20, STEP_MS])))
    const isKilled = random.chance(0.5)
    log(`process ${instance.process.pid} is ${isKilled ? "killed" : "stopped"}`)
    await (isKilled ? instance.process.kill() : instance.stop())
  }

  /** Replaces the process with one of another release. `onStarted` notes what holds once both run. */
  const roll = async (change: Partial<Lineup>, onStarted?: () => Promise<void>) => {
    const old = server.instance
    giveWork([old])
    const next = await start(change)
    await onStarted?.()
    await overlap(old, next)
    await end(old)
    giveWork([next])
  }

  /** Checks the books after a rename that the runtime cannot recognise. If a fault asks for it, the other name is brought back. */
  const checkAfterRename = async (former: Partial<Lineup>) => {
    const { lineup } = rollout
    const instances = [server.instance]
    const isMissed = () => rollout.formerName === "missed"
    rollout.formerName = "may be missed"
    const checked = check().then(() => true)
    while (!(await Promise.race([checked, sleep(STEP_MS)]))) {
      if (isMissed() && instances.length === 1) {
        scene.reach("a former name that is brought back")
        instances.push(await start(former))
      }
      // Only a process that has an action can resolve its calls.
      server.instance = random.pick(instances)
    }
    await instances[1]?.stop()
    server.instance = instances[0]!
    rollout.lineup = lineup
    rollout.formerName = "not needed"
  }

  /** Declares a monitor of the partner's address for each kind of payment, and returns their ids. */
  const declareMonitors = (prefix: string) => {
    const address = JSON.stringify([scene.chain.addressOf(PARTNER)])
    layout.passing = Object.entries(scene.chain.selectors).map(([id, selector]) => ({
      id: `${prefix}-${id}`,
      network: layout.networks[0],
      selector: JSON.parse(JSON.stringify(selector).replace(JSON.stringify(CUSTOMERS), address)),
    }))
    return layout.passing.map(({ id }) => id)
  }

  const allowPartner = () => oracle.memberships.set(PARTNER, { ...ALWAYS, dueFrom: Infinity })

  /** Adds the partner's monitors, and drops them. In between, it may rename them there and back. */
  const passMonitors = async ({ hasOwnActions = false, renames = false }) => {
    const ids = new Set<string>()
    const named = (prefix: string) => {
      const monitors = declareMonitors(prefix)
      for (const id of monitors) ids.add(id)
      // Without pruning, the old monitor goes on, and reports each payment too.
      if (renames && !layout.prunes)
        for (const action of hasOwnActions ? monitors : ["credit"]) rollout.duplicates.set(action, "cancel")
      return { partner: { monitors, hasOwnActions } }
    }
    allowPartner()
    await roll({ ...named("partner"), acknowledges: hasOwnActions }, async () => {
      mustAcknowledge = hasOwnActions
      await sleep(SYNC_MS)
      oracle.memberships.set(PARTNER, { ...ALWAYS, dueFrom: oracle.head + 1 })
    })
    if (renames) {
      const renamed = named("renamed")
      await roll(renamed)
      await roll(named("partner"))
      // Without pruning, the first monitors still exist, so the way back is no rename.
      await (layout.prunes ? check() : checkAfterRename(renamed))
    } else await check()
    // What is dropped owes nothing more, but `credit` must still revert what it has applied.
    allowPartner()
    mustAcknowledge = false
    rollout.toAcknowledge.clear()
    layout.passing = []
    await roll(USUAL_LINEUP)
    if (!layout.prunes)
      for (const id of ids)
        await server.insist(Resources.use(({ deleteMonitor }) => deleteMonitor(id, { discard: true })))
    for (const id of ids) rollout.dropped.add(id).add(`match:${id}`)
    rollout.dropped.add("acknowledge")
    if (hasOwnActions) oracle.excuseOrphans(PARTNER)
  }

  const renameAction = async () => {
    way = random.pick(WAYS)
    const renamed = random.pick(["debit", "mail", `pay.${way}`])
    for (const action of [renamed, renamed + RENAMED]) rollout.duplicates.set(action, "cancel")
    await roll({ renamed })
    await roll(USUAL_LINEUP)
    await checkAfterRename({ renamed })
  }

  /** Moves these actions into a web process and the others into a worker, restarts the worker, and joins them again. */
  const split = async (names: ReadonlyArray<string>) => {
    const whole = server.instance
    const acknowledges = names.includes("acknowledge")
    if (acknowledges) for (const action of ["acknowledge", "debit"]) rollout.duplicates.set(action, "retry")
    const web = await start({ acknowledges, part: { only: names } })
    mustAcknowledge = acknowledges
    const worker = await start({ part: { except: names } })
    await end(whole)
    await overlap(web, worker)
    await end(worker)
    await overlap(web)
    const restarted = await start({})
    await overlap(web, restarted)
    const joined = await start({ part: null })
    await overlap(web, restarted, joined)
    for (const instance of random.shuffle([web, restarted])) await end(instance)
    await check()
    rollout.toAcknowledge.clear()
  }

  const someActions = () => ["credit", "mail", ...WAYS.map((one) => `pay.${one}`)].filter(() => random.chance(0.4))

  return {
    "roll: add and drop a monitor": () => passMonitors({}),
    "roll: add and drop actions": () => passMonitors({ hasOwnActions: true }),
    "roll: rename a monitor": () => passMonitors({ renames: true }),
    "roll: rename a monitor with its action": () => passMonitors({ hasOwnActions: true, renames: true }),
    "roll: rename an action": renameAction,
    "roll: split off a process without actions": () => split([]),
    "roll: split the actions": () => split(["acknowledge", ...someActions()]),
  }
}
