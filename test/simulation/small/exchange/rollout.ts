/* The moves that deploys are made of. Blocks and requests arrive during each. */
import { sleep } from "../../world/scheduler.ts"
import type { Instance } from "../instance.ts"
import { type Scene, type Stage, STEP_MS } from "../scene.ts"
import type { Lineup, WAYS } from "./actions.ts"
import { checkNoFaultAsks } from "./clean-up.ts"
import type { Customers } from "./customers.ts"
import type { Team } from "./team.ts"

/** The customer who is never listed. Only the monitors that a deploy adds report these payments, so no other hides a loss. */
export const PARTNER = 5

export const makeRollout = (scene: Scene, { server, chain }: Stage, customers: Customers, team: Team) => {
  const { log } = scene
  const random = scene.randomFor("deploys")
  const work = {
    /** The way of all withdrawals, if a step needs work for one action. */
    way: undefined as (typeof WAYS)[number] | undefined,
    mustAcknowledge: false,
    mustNotify: false,
  }

  /** Mines a deposit of the partner and one of a customer, and sends a request to these processes. */
  const giveWork = (...instances: ReadonlyArray<Instance>) => {
    const [, deposit] = chain.pay(PARTNER, 0)
    if (work.mustNotify) team.toNotify.add(deposit!.amount)
    const payout = customers.withdraw(instances, work.way)
    if (work.mustAcknowledge) team.toAcknowledge.add(payout)
  }

  /** Lets these processes work side by side for a while. */
  const overlap = async (...instances: ReadonlyArray<Instance>) => {
    for (let left = 2; left > 0; left--) {
      giveWork(...instances)
      await sleep(random.between(0.5 * STEP_MS, 1.5 * STEP_MS))
      if (random.chance(0.3)) chain.fork(random.between(1, 3))
    }
    if (!team.hasLeftOut) await instances.at(-1)!.ask(checkNoFaultAsks(scene))
  }

  const start = async (change: Partial<Lineup>) => {
    team.lineup = { ...team.lineup, ...change }
    log(`the lineup: ${JSON.stringify(team.lineup)}`)
    await server.start()
    return server.instance
  }

  /** Stops or kills a process in the middle of its work. */
  const end = async (instance: Instance) => {
    giveWork(instance)
    await sleep(random.between(0, random.pick([20, STEP_MS])))
    const isKilled = random.chance(0.5)
    log(`process ${instance.process.pid} is ${isKilled ? "killed" : "stopped"}`)
    await (isKilled ? instance.process.kill() : instance.stop())
  }

  /** Replaces the process with one of another release. `onStarted` notes what holds once both run. */
  const roll = async (change: Partial<Lineup>, onStarted?: () => Promise<void>) => {
    const old = server.instance
    giveWork(old)
    const next = await start(change)
    await onStarted?.()
    await overlap(old, next)
    await end(old)
    giveWork(next)
  }

  /** Starts a process that will not stay. The earlier one still gets the commands, and later starts have its lineup. */
  const startBeside = async (change: Partial<Lineup>) => {
    const [{ lineup }, { instance }] = [team, server]
    const guest = await start(change)
    team.lineup = lineup
    server.instance = instance
    return guest
  }

  /** Notes that the deploy needs a declaration, which only a team that declares will write. */
  const needDeclaration = () => void (team.hasLeftOut = !team.declares)

  /** Notes that `acknowledge` and `notify` owe nothing more. */
  const releaseDuties = () => {
    work.mustAcknowledge = work.mustNotify = false
    team.toAcknowledge.clear()
    team.toNotify.clear()
  }

  return { random, work, giveWork, overlap, start, startBeside, end, roll, needDeclaration, releaseDuties }
}

export type Rollout = ReturnType<typeof makeRollout>
