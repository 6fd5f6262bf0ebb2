/* Deploys in which programs with different actions share the databases of the exchange. */
import { sleep } from "../../world/scheduler.ts"
import { type Stage, STEP_MS, type Steps } from "../scene.ts"
import { USUAL_LINEUP, WAYS } from "./actions.ts"
import type { Rollout } from "./rollout.ts"
import type { Team } from "./team.ts"

/** A web process that only emits. */
const WEB = { service: "web", part: { only: [] } }

/** Longer than the deliveries of most seeds wait for a process. The next process that runs actions then fails them. */
const LONG_SLEEP_MS = 30_000

export const makeServiceDeploys = ({ server, check }: Stage, team: Team, rollout: Rollout): Steps => {
  const { random, work, giveWork, overlap, start, startBeside, end, roll, needDeclaration, releaseDuties } = rollout

  /** Restarts the worker beside a web process, which thus gets the networks and keeps them. That needs no declaration. */
  const ownWithoutActions = async () => {
    const web = await startBeside(WEB)
    await end(server.instance)
    await overlap(web)
    await overlap(web, await start({}))
    await check()
    await end(web)
  }

  /** Splits the program into two services that take the same events and monitors, restarts one, and joins them again. */
  const split = async () => {
    needDeclaration()
    const whole = server.instance
    const moved = ["mail", ...WAYS.map((way) => `pay.${way}`)].filter(() => random.chance(0.4))
    const names = ["acknowledge", "notify", ...moved]
    const isStoppedFirst = random.chance(0.3)
    if (isStoppedFirst) await end(whole)
    // Without services, a program that has the new ledger `notify` and lacks `credit` is refused.
    const notifies = team.declares
    const web = await start({ service: "web", acknowledges: true, notifies, part: { only: names } })
    work.mustAcknowledge = true
    work.mustNotify = notifies
    if (isStoppedFirst) giveWork(web)
    const worker = await start({ service: "worker", part: { except: names } })
    if (!isStoppedFirst) await end(whole)
    await overlap(web, worker)
    await end(worker)
    await overlap(web)
    const restarted = await start({})
    await overlap(web, restarted)
    const joined = await start({ service: USUAL_LINEUP.service, part: null })
    await overlap(web, restarted, joined)
    for (const instance of random.shuffle([web, restarted])) await end(instance)
    await check()
    releaseDuties()
  }

  /** Scales the worker to zero beside a web process. Meanwhile, a nightly job runs that has only one of its actions. */
  const letWorkerSleep = async () => {
    needDeclaration()
    await roll({ acknowledges: true, hasSleepingWorkers: true }, async () => void (work.mustAcknowledge = true))
    const web = await startBeside(WEB)
    await end(server.instance)
    giveWork(web)
    await sleep(random.pick([STEP_MS, LONG_SLEEP_MS, LONG_SLEEP_MS]))
    const job = await startBeside({ service: "nightly", part: { only: [random.pick(["acknowledge", "debit"])] } })
    await overlap(web, job)
    await end(job)
    await overlap(web)
    await overlap(web, await start({}))
    await check()
    await end(web)
    releaseDuties()
  }

  /** Runs a script with an action of its own until that has done its work. The program's next release retires it. */
  const runScript = async () => {
    needDeclaration()
    const script = await startBeside({ service: "script", acknowledges: true, part: { only: ["acknowledge"] } })
    work.mustAcknowledge = true
    await overlap(server.instance, script)
    giveWork(script)
    await check()
    releaseDuties()
    await end(script)
    team.dropped.add("acknowledge")
    await roll({ retired: ["acknowledge"] })
  }

  /** Moves the payouts to another service, which restarts after the program has retired them. Then it takes them back. */
  const retireMoved = async () => {
    needDeclaration()
    const moved = WAYS.map((way) => `pay.${way}`)
    const payouts = { service: "payouts", part: { only: moved }, retired: [] }
    const worker = await startBeside(payouts)
    await roll({ part: { except: moved }, retired: moved })
    await end(worker)
    await overlap(server.instance)
    const restarted = await startBeside(payouts)
    await overlap(restarted, server.instance)
    await roll({ part: null, retired: [] })
    await end(restarted)
    await check()
  }

  return {
    "services: an owner without actions": ownWithoutActions,
    "services: split the actions": split,
    "services: a sleeping worker": letWorkerSleep,
    "services: a one-off script": runScript,
    "services: retire what another service runs": retireMoved,
  }
}
