/*
 * Rolling deploys that add, drop or rename an action or a monitor. Two releases of the exchange share its databases, and
 * each owns the networks once while the other one runs.
 */
import { Resources } from "../../../../core/index.ts"
import { sleep } from "../../world/scheduler.ts"
import { CUSTOMERS } from "../chains/chain.ts"
import type { Instance } from "../instance.ts"
import { ALWAYS } from "../oracle.ts"
import { type Scene, type Stage, STEP_MS, type Steps } from "../scene.ts"
import { type Lineup, RENAMED, USUAL_LINEUP, WAYS } from "./actions.ts"
import { PARTNER, type Rollout } from "./rollout.ts"
import type { Team } from "./team.ts"

/** A little more than the time in which an owner on SQLite notices the monitors that another process has stored. */
const SYNC_MS = 1100

export const makeDeploys = (scene: Scene, { server, chain, check }: Stage, team: Team, rollout: Rollout): Steps => {
  const { layout, oracle } = scene
  const { random, work, giveWork, overlap, startBeside, end, roll, needDeclaration, releaseDuties } = rollout

  /** Checks the books after a monitor's rename without pruning. If a fault asks for it, the other release runs meanwhile. */
  const checkAfterRename = async (former: Partial<Lineup>) => {
    let helper: Instance | undefined
    const checked = check().then(() => true)
    while (!(await Promise.race([checked, sleep(STEP_MS)]))) {
      if (team.wantedRelease !== "with former monitors" || helper !== undefined) continue
      scene.reach("a former monitor that is brought back")
      helper = await startBeside(former)
    }
    await helper?.stop()
    team.wantedRelease = null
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

  /** Renames the partner's monitors, with their actions if they have their own, and rolls that back. */
  const renameMonitors = async ({ partner }: Lineup) => {
    const monitors = declareMonitors("renamed")
    const renames = partner.hasOwnActions ? monitors.map((id, i) => [id, partner.monitors[i]!] as const) : []
    for (const [to, from] of renames) team.formerNames[from] = to
    // Without pruning, the old monitor goes on, and reports each payment too.
    if (!layout.prunes)
      for (const action of partner.hasOwnActions ? renames.flat() : ["credit"]) team.matchedTwice.add(action)
    const renamed = { partner: { ...partner, monitors }, formerly: Object.fromEntries(renames) }
    await roll(renamed)
    declareMonitors("partner")
    await roll({ partner, formerly: {} })
    await (layout.prunes ? check() : checkAfterRename(renamed))
    return monitors
  }

  /** Rolls back the release that has added the partner's monitors, and deploys it again. The deposits in between stay due. */
  const rollBackAndRedeploy = async ({ partner }: Lineup) => {
    layout.passing = []
    await roll(USUAL_LINEUP)
    await overlap(server.instance)
    declareMonitors("partner")
    await roll({ partner })
    team.monitorsReturnedAt = oracle.head
  }

  /** Adds the partner's monitors, and drops them. In between, it may rename them there and back, or roll them back once. */
  const passMonitors = async ({ hasOwnActions = false, renames = false, rollsBack = false }) => {
    needDeclaration()
    allowPartner()
    const ids = declareMonitors("partner")
    await roll({ partner: { monitors: [...ids], hasOwnActions }, acknowledges: hasOwnActions }, async () => {
      work.mustAcknowledge = hasOwnActions
      await sleep(SYNC_MS)
      oracle.memberships.set(PARTNER, { ...ALWAYS, dueFrom: oracle.head + 1 })
    })
    if (rollsBack) await rollBackAndRedeploy(team.lineup)
    if (renames) ids.push(...(await renameMonitors(team.lineup)))
    else await check()
    // What is dropped owes nothing more, but `credit` must still revert what it has applied.
    allowPartner()
    releaseDuties()
    layout.passing = []
    const retired = hasOwnActions ? ["acknowledge", ...ids] : []
    await roll({ ...USUAL_LINEUP, retired })
    if (!layout.prunes)
      for (const id of ids)
        await server.insist(Resources.use(({ deleteMonitor }) => deleteMonitor(id, { discard: true })))
    for (const name of [...retired, ...ids.map((id) => `match:${id}`)]) team.dropped.add(name)
    if (hasOwnActions) oracle.excuseOrphans(PARTNER)
  }

  const addAndRollBack = async () => {
    // A repair leaves a deposit that is older than every credit to be entered by hand, which this operator cannot do.
    chain.pay(0)
    await check()
    await passMonitors({ rollsBack: true })
  }

  const renameAction = async () => {
    needDeclaration()
    work.way = random.pick(WAYS)
    const ofEvents = random.pick(["debit", "mail", `pay.${work.way}`, `pay.${work.way}`])
    const renamed = random.chance(0.4) ? "credit" : ofEvents
    const fate = random.pick(["stays", "is rolled back", "is withdrawn as a canary"] as const)
    scene.log(`the new name of ${renamed} ${fate}`)
    scene.reach(`a new name that ${fate}`)
    const change = { renamed, formerly: { [renamed + RENAMED]: renamed } }
    Object.assign(team.formerNames, fate === "stays" ? change.formerly : { [renamed]: renamed + RENAMED })
    if (fate === "is withdrawn as a canary") {
      const canary = await startBeside(change)
      await overlap(server.instance, canary)
      await end(canary)
      giveWork(server.instance)
    } else await roll(change)
    await (fate === "is rolled back" ? roll(USUAL_LINEUP) : overlap(server.instance))
    await check()
  }

  return {
    "roll: add and drop a monitor": () => passMonitors({}),
    "roll: add and drop actions": () => passMonitors({ hasOwnActions: true }),
    "roll: rename a monitor": () => passMonitors({ renames: true }),
    "roll: rename a monitor with its action": () => passMonitors({ hasOwnActions: true, renames: true }),
    "roll: rename an action": renameAction,
    "roll: add a monitor, roll it back and add it again": addAndRollBack,
  }
}
