/* An operator's work, done as the manual says. Each step tells the oracle what the manual promises for it. */
import { rmSync } from "node:fs"
import { Effect } from "effect"
import { endOf, faults, Resources } from "../../../core/index.ts"
import type { ListEdit } from "../../../core/services/resources/lists.ts"
import { restore } from "../../../core/storage/backup/restore.ts"
import { sqliteDatabase } from "../../../core/storage/backup/sqlite.ts"
import type { Random } from "../../../server/devnet/simulated/random.ts"
import { sleep } from "../world/scheduler.ts"
import type { ChainSteps } from "./chain-steps.ts"
import { type Chain, CUSTOMERS } from "./chains/chain.ts"
import { LONGEST_DELAY_MS } from "./exchange/bank.ts"
import { ALWAYS } from "./oracle.ts"
import { type Ledger, type Scene, STEP_MS, type Steps } from "./scene.ts"
import type { Server, Waits } from "./server.ts"

export const LONGEST_WAIT = 6

export const drawWaits = (random: Random, { isFinal }: Chain): Waits => ({
  network: isFinal ? 0 : random.pick([0, 0, 1, 3]),
  ledger: random.pick([0, 0, 3, LONGEST_WAIT]),
})

export const totalOf = ({ network, ledger }: Waits): number => Math.max(network, ledger)

/** A time before every block. */
const LONG_AGO = new Date("2020-01-01")

/** Runs the backfill that each fault `past_unsent` names. A list's `since` holds back matches that a sink may have. */
export const backfillUnsent = Effect.fnUntraced(function* ({ log }: Scene, { sinkId }: Ledger) {
  const { backfillMonitor } = yield* Resources
  for (const { code, resource, remedy } of yield* faults) {
    if (code !== "past_unsent") continue
    log(`the operator follows a remedy: ${remedy}`)
    const [, from, to] = /--from (\d+) --to (\d+)/.exec(remedy)!
    yield* backfillMonitor(resource!, { from: Number(from), to: Number(to), sinks: [sinkId] })
  }
})

export const makeOperatorSteps = (scene: Scene, server: Server, ledger: Ledger, chain: ChainSteps) => {
  const { layout, oracle, log } = scene
  const { memberships } = oracle
  const random = scene.randomFor("operator")
  const [joiners, leavers] = [
    [3, 4],
    [1, 2],
  ]
  const database = sqliteDatabase(scene.database)
  /** The newest backup, and what the operator must do after a new generation has started from it. */
  let backup: {
    readonly file: string
    readonly noteLoss: ((networks: number) => void) | undefined
    readonly networks: ReadonlyArray<string>
    readonly deletions: number
    readonly joined: Array<number>
    readonly left: Array<number>
  } | null = null
  let backups = 0
  let hasRewound = false

  const changeList = (change: "add" | "remove", customer: number, options: ListEdit = {}) => {
    log(`the list: ${change} customer ${customer} ${JSON.stringify(options)}`)
    const edit = { [change]: [scene.chain.addressOf(customer)], ...options }
    return server.insist(Resources.use((resources) => resources.changeList(CUSTOMERS.list, edit)))
  }

  const addWithPast = (customer: number) => {
    memberships.set(customer, ALWAYS)
    return changeList("add", customer, { since: LONG_AGO })
  }

  /** The head is what a node says, so the oracle knows the boundary of `afterHead` only while all nodes are well. */
  const drawAfterHead = () => random.chance(0.7) && chain.areNodesWell()

  const add = (customer: number) => {
    backup?.joined.push(customer)
    if (random.chance(0.5)) return addWithPast(customer)
    const afterHead = drawAfterHead()
    memberships.set(customer, { ...ALWAYS, dueFrom: oracle.head + 1, allowedFrom: afterHead ? oracle.head + 1 : 0 })
    return changeList("add", customer, { afterHead })
  }

  const remove = (customer: number) => {
    backup?.left.push(customer)
    const afterHead = drawAfterHead()
    memberships.set(customer, { ...ALWAYS, dueUntil: afterHead ? oracle.head : 0, allowedUntil: oracle.head })
    return changeList("remove", customer, { afterHead })
  }

  const changeConfirmations = async () => {
    const before = server.waits
    const next = { ...drawWaits(random, scene.chain), ...(layout.retiresNetworks && { network: before.network }) }
    const { sink } = ledger.program(next.ledger)
    log(`the waits become ${JSON.stringify(next)}`)
    // No block is mined before the change is complete.
    oracle.demand(totalOf(next))
    server.waits = next
    // An action's wait is in the program, so only a start changes it.
    if (random.chance(0.2) || (sink === undefined && next.ledger !== before.ledger)) return server.stop()
    const puts = [
      ...server.networks.map((network) => Resources.use(({ putNetwork }) => putNetwork(network))),
      ...(sink === undefined ? [] : [Resources.use(({ putSink }) => putSink(sink))]),
    ]
    // The new wait is added before the old one is removed.
    for (const put of next.network > before.network ? puts : puts.toReversed()) await server.insist(put)
  }

  const someNetwork = () => random.pick(layout.networks).id

  const rewindTo = Effect.fnUntraced(function* (id: string, block: number) {
    const { networks, rewindNetwork } = yield* Resources
    const checkpoint = (yield* networks).find((network) => network.id === id)?.checkpoint
    const to = Math.max(block, (layout.networks.find((network) => network.id === id)?.start ?? 1) - 1)
    if ((checkpoint?.cursor.primary ?? 0) > to) yield* rewindNetwork(id, endOf(to))
  })

  const backUp = async () => {
    const file = `${scene.database}.backup-${++backups}`
    backup = {
      file,
      noteLoss: ledger.noteBackup?.(),
      networks: server.stored,
      deletions: layout.deletions,
      joined: [],
      left: [],
    }
    await Effect.runPromise(database.backUp(file, { beforeUpgrade: false }))
  }

  const restoreBackup = async ({ file, noteLoss, networks, deletions, joined, left }: NonNullable<typeof backup>) => {
    backup = null
    server.process.kill()
    await sleep(LONGEST_DELAY_MS + STEP_MS)
    if (random.chance(0.5)) chain.steps.fork()
    // A restore leaves a program's tables as they are, unless they were lost with the file.
    const way = random.pick(["take over", "lost file", ledger.sharesDatabase ? "lost file" : "new generation"])
    log(`restore: ${way}`)
    if (way === "lost file") for (const suffix of ["", "-wal", "-shm"]) rmSync(scene.database + suffix, { force: true })
    const mode = way === "new generation" ? "new-generation" : "auto"
    const { isNewGeneration, takenOver, forgotten } = await Effect.runPromise(restore(database, file, mode))
    if (isNewGeneration) ledger.noteRestore?.()
    const later = server.stored.filter((id) => !networks.includes(id))
    server.stored = takenOver === null ? networks : [...networks, ...later]
    if (way !== "lost file" && layout.deletions > deletions) ledger.noteReturnedMonitors?.()
    if (!isNewGeneration) return
    server.doubts.note("restored")
    // Taking over keeps the list and the books. Only a network that was deleted after the backup starts a new generation.
    if (takenOver !== null) return server.insist(server.doubts.release)
    // A network that the backup lacks sends no reset, so the manual has receivers check its matches themselves.
    if (later.length > 0) oracle.excuseOrphans()
    noteLoss?.(networks.length)
    for (const customer of left) memberships.set(customer, ALWAYS)
    for (const customer of joined) await addWithPast(customer)
    await server.insist(server.doubts.release)
    for (const { network, after } of forgotten) await server.insist(rewindTo(network, after.primary))
    // Only the lost file knew whether a rewind, or a fork that the chain has left again, took back a block of the backup.
    if (way === "lost file" && (hasRewound || chain.mayHaveReturned()))
      for (const id of networks) await server.insist(rewindTo(id, 0))
  }

  return {
    "change the list": () => {
      const isJoining = random.chance(0.6)
      const customer = (isJoining ? joiners : leavers).pop()
      return customer === undefined ? undefined : isJoining ? add(customer) : remove(customer)
    },
    "change confirmations": changeConfirmations,
    rewind: () => {
      hasRewound = true
      void server.ask(rewindTo(someNetwork(), Math.max(1, oracle.head - random.between(2, 12))))
    },
    recheck: () => void server.ask(Resources.use(({ recheckNetwork }) => recheckNetwork(someNetwork(), { last: 12 }))),
    // The predicate is always true, so the same payments are due.
    "edit a monitor": () => {
      const monitor = { ...random.pick(server.monitors), predicate: `block.number < ${random.between(1000, 9999)}` }
      void server.ask(Resources.use(({ putMonitor }) => putMonitor(monitor)))
    },
    backfill: () => {
      const [{ id, sinks }, from] = [random.pick(server.monitors), Math.max(1, oracle.head - random.between(5, 25))]
      void server.ask(Resources.use(({ backfillMonitor }) => backfillMonitor(id, { from, sinks })))
    },
    pause: async () => {
      const id = someNetwork()
      await server.insist(Resources.use(({ pauseNetwork }) => pauseNetwork(id)))
      chain.steps.fork()
      await sleep(random.between(0, STEP_MS))
      await server.insist(Resources.use(({ resumeNetwork }) => resumeNetwork(id)))
    },
    "review failures": () => server.ask(Effect.andThen(ledger.review, server.doubts.release)),
    "back up or restore": () => (backup === null ? backUp() : restoreBackup(backup)),
  } satisfies Steps
}
