/* The changes of networks and monitors that give a payment several matches. A ledger must count it once all the same. */
import { Effect } from "effect"
import { DeadLetters, Resources } from "../../../core/index.ts"
import { sleep } from "../world/scheduler.ts"
import type { Network } from "./layout.ts"
import { type Scene, type Stage, STEP_MS, type Steps } from "./scene.ts"
import { storedNetworks } from "./server.ts"

export const makeLayoutSteps = (scene: Scene, { server, chain, check }: Stage): Steps => {
  const { layout, oracle } = scene
  const random = scene.randomFor("layout steps")
  let names = 0
  const newId = (id: string) => `${id.split("-")[0]}-${++names}`

  /** Starts a release with a change. A fork often follows. */
  const startWith = async (change: () => unknown) => {
    change()
    await server.start()
    chain.steps.mine()
    await sleep(random.between(0, 2 * STEP_MS))
    if (random.chance(0.6)) chain.steps.fork()
  }

  /** Replaces the release, while payments are on their way. */
  const deploy = async (change: () => unknown) => {
    chain.steps.mine()
    await sleep(random.between(0, 1.5 * STEP_MS))
    if (random.chance(0.5)) await server.stop()
    server.process.kill()
    await startWith(change)
  }

  /** Deploys a change of monitors. Half the time, the old release goes on for a while, and owns the networks. */
  const deployOrRoll = async (change: () => unknown) => {
    if (random.chance(0.5)) return deploy(change)
    scene.reach("a rolling change of overlapping monitors")
    const old = server.instance
    await startWith(change)
    if (random.chance(0.5)) await old.stop()
    old.process.kill()
  }

  const addMonitors = (network: Network) => {
    const selectors = random.shuffle(Object.entries({ ...scene.chain.selectors, ...scene.chain.overlaps }))
    for (const [id, selector] of selectors.slice(0, 2))
      layout.monitors.push({ id: newId(id), network, selector, isSpare: true })
  }

  const addNetwork = () => {
    const network = { id: newId("net"), start: random.pick([1, Math.max(1, oracle.head - 8)]) }
    layout.networks.push(network)
    addMonitors(network)
  }

  const renameMonitor = () => {
    const monitor = random.pick(layout.monitors)
    layout.formerMonitors.push(monitor.id)
    monitor.id = newId(monitor.id)
  }

  const dropSpareMonitors = () => {
    for (const { id, isSpare } of layout.monitors) if (isSpare) layout.formerMonitors.push(id)
    layout.monitors = layout.monitors.filter(({ isSpare }) => !isSpare)
  }

  /**
   * Deploys a change that takes a network out of the program. It is deleted at the latest when the others have reported
   * the same payments. A fork then drops some of those, and the others' retractions must suffice.
   */
  const retire = async ({ id }: Network, change: () => void) => {
    const finishHandover = oracle.noteHandover()
    await deploy(change)
    const { head } = oracle
    await check()
    if ((await server.ask(storedNetworks))!.includes(id)) {
      layout.deletions++
      for (const monitor of layout.formerMonitors)
        await server.ask(Resources.use(({ deleteMonitor }) => deleteMonitor(monitor)))
      const deletion = Resources.use(({ deleteNetwork }) => deleteNetwork(id))
      // The dead letter of a retracted match cannot be replayed, and keeps its network from being deleted.
      const discard = DeadLetters.use(({ discardAll }) => discardAll({ network: id, kind: "match", ended: true }))
      let refusals = 0
      // The network must read the last blocks of its monitors, which a chain that stands still never confirms.
      const goOn = Effect.sync(() => ++refusals > 30 && chain.mine(1, () => []))
      await server.insist(Effect.tapError(deletion, () => Effect.andThen(goOn, discard)))
      server.stored = server.stored.filter((other) => other !== id)
    }
    finishHandover()
    chain.fork(oracle.head - head + random.between(2, 12))
    // A later rewind or restore could hide an orphan.
    await check()
  }

  const renameNetwork = () => {
    const [network] = layout.networks
    const rename = () => (network.id = newId(network.id))
    return random.chance(0.5) ? retire(network, rename) : deploy(rename)
  }

  const dropNetwork = async () => {
    if (layout.networks.length === 1) await deploy(addNetwork)
    await retire(layout.networks[1]!, () => {
      dropSpareMonitors()
      layout.networks.pop()
    })
  }

  if (layout.plan === "never") return {}
  // Earlier matches have no payment, so another monitor that read their blocks would rightly credit them again.
  if (layout.plan === "later") return { "include payments": () => deploy(() => (layout.includesPayment = true)) }
  if (random.chance(0.4)) addMonitors(layout.networks[0])
  if (random.chance(0.3)) addNetwork()
  return {
    "add overlapping monitors": () => deployOrRoll(() => addMonitors(random.pick(layout.networks))),
    "add or empty a second network": () => deploy(layout.networks.length === 1 ? addNetwork : dropSpareMonitors),
    "rename a monitor": () => deployOrRoll(renameMonitor),
    ...(layout.retiresNetworks && { "rename a network": renameNetwork, "drop a second network": dropNetwork }),
  }
}
