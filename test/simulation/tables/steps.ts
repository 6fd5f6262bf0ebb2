/* What happens to the chains, the program and its databases. */
import { setTimeout as sleep } from "node:timers/promises"
import { Effect } from "effect"
import { endOf, Feed, Resources } from "../../../core/index.ts"
import { restore } from "../../../core/storage/backup/restore.ts"
import type { Random } from "../../../server/devnet/simulated/random.ts"
import type { Database } from "../database.ts"
import type { Steps } from "../small/scene.ts"
import { EMPTY } from "./books.ts"
import type { Chain } from "./chain.ts"
import { monitorOf, type Setup } from "./readers.ts"
import { editOf, firstRelease, nextRelease, onlyOn, type Release } from "./releases.ts"
import { comesTrue, JOURNAL_DEPTH } from "./scene.ts"
import type { Ending, Service } from "./service.ts"

/** How many polls the books may take to become right. The rows of a killed release make an older one wait for a minute. */
const PATIENCE = 300

/** So many transfers of each token in each block of a stall push its first ones out of the live log. */
const CROWD = 420

export interface Stage extends Setup {
  readonly service: Service
  readonly newDatabase: () => Promise<Database>
}

export const makeSteps = ({ scene, habits, oracle, books, service, newDatabase }: Stage) => {
  const { log, reach, report, pollMs } = scene
  const random: Random = scene.randomFor("steps")
  /** The releases so far. The last is the current one. */
  const releases = [firstRelease(random, habits)]
  let backups = 0

  const current = (): Release => releases.at(-1)!
  const pause = () => sleep(pollMs * random.next() * random.pick([0.02, 0.2, 1.5]))
  const someEnding = () => random.pick<Ending>(["stop", "kill"])
  const someChain = (): Chain => {
    const { network } = random.pick(current().monitors)
    return oracle.chains.find((chain) => chain.network === network)!
  }

  const differences = (): ReadonlyArray<string> => {
    const ofTable = oracle.differenceFromChains(books.table.rows, current())
    const ofMatches = habits.stream && oracle.differenceFromChains(books.matches.rows, current())
    return [
      ...(ofTable === null ? [] : [`the table ${ofTable}`]),
      ...(ofMatches === null ? [] : [`the set of Feed.stream ${ofMatches}`]),
      ...(books.isLive ? [] : ["the table's last batch is not live"]),
    ]
  }

  /** A table can equal its chain by chance while the network is still on an abandoned fork, which it then follows. */
  const networksHaveRead = async (): Promise<boolean> => {
    const networks = (await service.ask(Resources.use((resources) => resources.networks))) ?? []
    return oracle.chains.every(({ network, head }) => {
      const isUsed = current().monitors.some((monitor) => monitor.network === network)
      return !isUsed || networks.some(({ id, checkpoint }) => id === network && checkpoint?.cursor.primary === head)
    })
  }

  /** Waits until the books equal the chains, without mining. */
  const check = async () => {
    log("the books must become right")
    const isRight = async () => differences().length === 0 && (await networksHaveRead()) && differences().length === 0
    if (await comesTrue(scene, PATIENCE, isRight)) books.checkedHeads = oracle.heads
    else report(differences().join("; ") || "a network has not read its chain")
  }

  const mine = () => someChain().mine(random.pick([1, 1, 2, 3, JOURNAL_DEPTH + 2]))

  const reorg = async () => {
    reach("a reorg")
    const chain = someChain()
    const goBack = chain.reorg()
    if (random.chance(0.2)) {
      await sleep(1.5 * pollMs)
      reach("a fork that returns")
      goBack()
    }
    if (!chain.isLongest) await pause()
    chain.outgrowForks()
  }

  const rewind = async (chain = someChain()) => {
    const to = Math.max(chain.start, chain.head - random.between(1, random.pick([4, 3 * JOURNAL_DEPTH])))
    log(`${chain.network}: rewind to ${to}`)
    const command = Resources.use(({ rewindNetwork }) => rewindNetwork(chain.network, endOf(to)))
    if ((await service.ask(command)) !== null) reach("a rewind")
  }

  const backfill = async () => {
    const { id, network } = random.pick(current().monitors)
    const { start, head } = oracle.chains.find((chain) => chain.network === network)!
    // A `Feed.stream` from the beginning also yields what a backfill finds before the network's start.
    const from = random.between(habits.hasStart && habits.stream !== null ? start : 1, head)
    log(`backfill of ${id} from ${from}`)
    const command = Resources.use(({ backfillMonitor }) => backfillMonitor(id, { from }))
    if ((await service.ask(command)) !== null) reach("a backfill")
  }

  /** Ordinary life, during which something else is going on. */
  const meanwhile = async () => {
    for (let left = random.between(1, 3); left > 0; left--) {
      await random.pick([mine, mine, mine, reorg, reorg, reorg, rewind, backfill])()
      await pause()
    }
  }

  const nodeDown = async (chain = someChain()) => {
    reach("a node that goes down")
    chain.setNodeDown(true)
    await meanwhile()
    await sleep(pollMs * random.pick([1, 4]))
    chain.setNodeDown(false)
  }

  /** An operator stores another definition than the program has, or disables its monitor. */
  const editInDatabase = async () => {
    const own = random.pick(current().monitors)
    const disables = habits.ifChanged === "rebuild" && random.chance(0.3)
    const changed = disables ? { ...monitorOf(own), enabled: false } : monitorOf(editOf(random, habits, own))
    log(`the operator ${disables ? "disables" : "edits"} ${own.id}`)
    if ((await service.ask(Resources.use(({ putMonitor }) => putMonitor(changed)))) !== null)
      reach("an operator's edit")
    await meanwhile()
    if (random.chance(0.7)) await service.ask(Resources.use(({ putMonitor }) => putMonitor(monitorOf(own))))
  }

  const restart = async (how: Ending) => {
    await service.end(how)
    if (random.chance(0.5)) await random.pick([mine, reorg])()
    await service.start(current())
  }

  const addRelease = () => {
    const [change, release] = nextRelease(random, habits, current())
    reach(change)
    releases.push(release)
  }

  const addRollback = () => {
    reach("a rollback of a release")
    releases.push(releases.at(-2)!)
  }

  /** A reader learns only from its next batch that another has written. So each gets one when the other has gone. */
  const endSome = async (ended: Service["processes"]) => {
    await service.end(someEnding(), ended)
    for (const chain of oracle.chains) chain.mineMatches(1)
  }

  /** Starts a process of the current release beside the others, and returns those. */
  const overlap = async () => {
    const others = [...service.processes]
    await service.launch(current())
    await meanwhile()
    // Each batch shows a reader that the other has written, and could make it take the table back.
    for (let left = random.pick([0, 5]); left > 0; left--) {
      someChain().mineMatches(1)
      await sleep(2 * pollMs)
    }
    return others
  }

  const rollOut = async () => {
    const others = await overlap()
    reach("two releases on one table")
    if (random.chance(0.5)) await check()
    await endSome(others)
    await service.start(current())
  }

  const deploy = () => (random.chance(0.5) ? rollOut() : restart(someEnding()))

  /** The new release is withdrawn while the old one still runs. */
  const abortDeploy = async () => {
    addRelease()
    await overlap()
    reach("an older release that takes the table back")
    releases.pop()
    await endSome(service.processes.slice(-1))
  }

  const twoReaders = async () => {
    await overlap()
    reach("two readers of one release")
    await endSome([random.pick(service.processes)])
  }

  /** Makes the table start again, and disturbs it after a few batches of history. */
  const duringScan = (name: string, disturb: () => Promise<unknown>) => async () => {
    await service.end(someEnding())
    if (habits.ifChanged === "rebuild" && random.chance(0.7)) addRelease()
    else books.table = books.matches = EMPTY
    books.isLive = false
    books.scannedUntilLock = random.pick([1, 1, 2, 3])
    await service.start(current())
    await comesTrue(scene, 10, () => books.isLocked || books.isLive)
    if (books.isLocked) reach(name)
    books.scannedUntilLock = Infinity
    const disturbed = disturb()
    books.isLocked = false
    await disturbed
  }

  /** The readers wait until matches that they have not read are pruned. The live log has those until it overflows. */
  const stall = async (isCrowded: boolean) => {
    const chain = someChain()
    books.isLocked = true
    // The first steps wait in the Stream's buffer.
    for (let left = 3; left > 0; left--) {
      chain.mineMatches(1)
      await sleep(pollMs)
    }
    const unread = chain.head + 1
    chain.mineMatches(JOURNAL_DEPTH + 2, isCrowded ? CROWD : 1)
    chain.mineMatches(JOURNAL_DEPTH)
    const countIn = (block: number) =>
      service.ask(Feed.use((feed) => Effect.map(feed.matchesIn(chain.network, block), ({ length }) => length)))
    const isPruned = async () => (await countIn(unread)) === 0 && (await countIn(chain.head)) !== 0
    if (await comesTrue(scene, 12_000 / pollMs, isPruned))
      reach(isCrowded ? "a stall past pruning and the live log" : "a stall past pruning")
    if (random.chance(0.5)) await reorg()
    if (!isCrowded && random.chance(0.7)) await restart(someEnding())
    books.isLocked = false
  }

  /** The readers wait while much happens, and their process ends before they have learned of it. */
  const absence = async () => {
    reach("a reader that is away")
    books.isLocked = true
    await meanwhile()
    await random.pick([meanwhile, editInDatabase])()
    await sleep(pollMs)
    await restart(someEnding())
    books.isLocked = false
  }

  /** Makes a backup, and returns the function that restores it. No process may be running then. */
  const backUp = async () => {
    const file = `${service.database.folder}/backup-${++backups}`
    const { table, matches } = books
    log("a backup is made")
    await Effect.runPromise(service.database.maintenance.backUp(file, { beforeUpgrade: false }))
    return async () => {
      const way = random.pick(["over the database", "as a new generation", "of a lost database"])
      reach(`a restore ${way}`)
      if (way === "of a lost database") service.database = await newDatabase()
      const mode = way === "as a new generation" ? "new-generation" : "auto"
      await Effect.runPromise(restore(service.database.maintenance, file, mode))
      if (random.chance(0.25)) {
        reach("a restore of the table too")
        Object.assign(books, { table, matches, isLive: false })
      }
      await service.start(current())
    }
  }

  const restoreBackup = async () => {
    const putBack = await backUp()
    await meanwhile()
    if (random.chance(0.3)) {
      addRelease()
      await restart(someEnding())
    }
    if (random.chance(0.5)) await check()
    await service.end(someEnding())
    if (random.chance(0.5)) await reorg()
    await putBack()
  }

  /** After the backup, the readers undo some of its blocks. Those are canonical when it is restored. */
  const restoreAfterRollback = async () => {
    const chain = someChain()
    chain.mineMatches(3)
    await check()
    const putBack = await backUp()
    const isRewind = random.chance(0.5)
    reach(`a restore that forgets a ${isRewind ? "rewind" : "fork"}`)
    // Without a node, the network cannot read the blocks again.
    chain.setNodeDown(isRewind)
    const goBack = isRewind ? await rewind(chain) : chain.reorg()
    await sleep(3 * pollMs)
    await service.end(someEnding())
    goBack?.()
    chain.outgrowForks()
    chain.setNodeDown(false)
    await putBack()
  }

  /** The next release comes before the last has finished its rebuild. */
  const overtakeRebuild = async () => {
    await service.end("kill")
    if (habits.ifChanged === "rebuild" && random.chance(0.5)) releases.push(onlyOn(someChain().network, current()))
    else addRelease()
    await service.start(current())
  }

  /** Steps that are cheap, because no process starts. */
  const light: Steps = { mine, reorg, rewind, backfill, nodeDown, editInDatabase, check }

  const heavy: Steps = {
    kill: () => meanwhile().then(() => restart("kill")),
    deploy: () => (addRelease(), deploy()),
    rollback: async () => {
      addRelease()
      await deploy()
      await meanwhile()
      addRollback()
      await deploy()
    },
    abortDeploy,
    twoReaders,
    killInScan: duringScan("a kill in mid-scan", () => pause().then(() => restart("kill"))),
    releaseInScan: duringScan("a release in mid-scan", overtakeRebuild),
    reorgInScan: duringScan("a reorg in mid-scan", reorg),
    outageInScan: duringScan("an outage in mid-scan", nodeDown),
    absence,
    stall: () => stall(false),
    restoreBackup,
    restoreAfterRollback,
  }

  return { light, heavy, pause, check, start: () => service.start(current()), crowdedStall: () => stall(true) }
}
