/* What happens to the server's process and its disk. */
import { Sqlite } from "../world/processes.ts"
import { sleep } from "../world/scheduler.ts"
import { KEY_LASTS_MS } from "./exchange/bank.ts"
import type { ChainSteps } from "./chain-steps.ts"
import { type Ledger, type Scene, STEP_MS, type Steps } from "./scene.ts"
import type { Server } from "./server.ts"
import { Trigger } from "./trigger.ts"

/** Longer than the leases of networks and of actions. */
const FREEZE_MS = 70_000

export const makeProcessSteps = (scene: Scene, server: Server, ledger: Ledger, chain: ChainSteps): Steps => {
  const random = scene.randomFor("process steps")
  const triggers = [Trigger.ofRequestsTo(...scene.chain.urls), ...ledger.triggers]

  /** Gives the server work, and waits until it is in the middle of it. */
  const untilBusy = async () => {
    random.pick([chain.steps.mine, chain.steps.fork])()
    ledger.keepBusy?.(server)
    const turns = random.between(1, random.pick([3, 15, 60]))
    const countTurns = () => new Promise<void>((resolve) => server.process.afterTurns(turns, resolve))
    await (random.chance(0.2) ? countTurns() : random.pick(triggers).after(random.between(1, 3), countTurns))
  }

  const kill = async () => {
    await untilBusy()
    scene.log(`process ${server.process.pid} is killed`)
    server.process.kill()
    if (random.chance(0.5)) chain.steps.fork()
  }

  return {
    kill,
    stop: () => untilBusy().then(() => server.stop()),
    "long outage": async () => {
      await kill()
      await sleep(KEY_LASTS_MS + 10 * STEP_MS)
      chain.mine(random.pick([5, 70]))
    },
    "freeze and take over": async () => {
      await untilBusy()
      const frozen = server.process
      // Its lock would keep any other process from starting.
      if (frozen.connections.some(({ inTransaction }) => inTransaction)) return
      frozen.freeze()
      await sleep(FREEZE_MS)
      if (random.chance(0.5)) chain.steps.fork()
      await server.start()
      await sleep(random.between(0, random.pick([20, 2 * STEP_MS])))
      scene.log(`process ${frozen.pid} is thawed`)
      frozen.thaw()
      await untilBusy()
      await sleep(STEP_MS)
      frozen.kill()
    },
    "lock the database": async () => {
      await untilBusy()
      const [{ name, inTransaction }, ms] = [random.pick(server.process.connections), random.pick([50, 500, 6000])]
      if (inTransaction) return
      const other = new Sqlite(name, { timeout: 0 })
      other.exec("BEGIN IMMEDIATE")
      await sleep(ms)
      other.close()
    },
    "refuse writes": async () => {
      await untilBusy()
      const connection = random.pick(server.process.connections)
      connection.pragma("query_only = ON")
      await sleep(random.pick([2, 50, STEP_MS]))
      connection.pragma("query_only = OFF")
    },
  }
}
