/*
 * A payment never vanishes (oracle.ts). A user adds, removes and moves deposit addresses, drops tokens, and edits, renames
 * and deletes monitors (changes.ts). Customers pay on time and late, and an operator sends or discards what is set aside
 * (operator.ts). Meanwhile blocks wait for confirmations, the chain forks, the node is down or behind (stage.ts), and the
 * network is paused, rewound, backfilled, killed or restored.
 *
 * Without kills and restores it needs only timers and HTTP, so it also plays in real time on a PostgreSQL cluster.
 */
import { rmSync } from "node:fs"
import { buffer } from "node:stream/consumers"
import { Effect } from "effect"
import { endOf, Resources } from "../../../../core/index.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { listen } from "../../../support/listen.ts"
import type { Postgres } from "../../../support/postgres.ts"
import { temporaryDatabase } from "../../database.ts"
import type { StartChain } from "../chains/chain.ts"
import { releaseNewDatabase } from "../hold.ts"
import { type Scene, STEP_MS, type Steps } from "../scene.ts"
import { Changes, type Repeat } from "./changes.ts"
import { Operator } from "./operator.ts"
import type { Ledger } from "./oracle.ts"
import { NETWORK, type Setup } from "./program.ts"
import { type Node, sleep, Stage } from "./stage.ts"

class Play {
  readonly #setup: Setup
  readonly #stage: Stage
  readonly #changes: Changes
  readonly #operator: Operator
  #backups = 0

  constructor(setup: Setup, node: Node) {
    this.#setup = setup
    this.#stage = new Stage(setup, node)
    this.#changes = new Changes(this.#stage)
    this.#operator = new Operator(this.#stage)
  }

  async run(length: number): Promise<void> {
    const { random, confirmations } = this.#setup
    const stage = this.#stage
    const { program } = stage
    for (let i = 0; i < confirmations + 2; i++) await stage.mine([])
    try {
      await program.start()
      await program.ask(releaseNewDatabase)
      await stage.recover()
      const troubles: Steps = {
        rewind: () => this.#rewind(),
        backfill: () => this.#backfill(),
        "replay all": () => this.#operator.replayAll(),
        ...(!program.isCluster && { kill: () => this.#kill() }),
      }
      const steps = [
        ...Object.values(troubles).filter(() => random.chance(0.7)),
        ...(!program.isCluster && random.chance(0.25) ? [() => this.#backUpAndRestore()] : []),
      ]
      while (steps.length < length) steps.push(() => this.#usualStep())
      // Troubles matter only once something has changed.
      for (const step of [() => this.#changes.ofAddress(), ...random.shuffle(steps)]) await this.#take(step)
      if (!(await this.#settle())) return
      await this.#operator.decideAll()
      if (random.chance(0.5)) await random.pick([() => this.#rewind(), () => stage.fork(), () => this.#backfill()])()
      await this.#settle()
    } finally {
      await program.stop()
    }
  }

  #usualStep(): Promise<unknown> {
    const stage = this.#stage
    const changeAddress = () => this.#changes.ofAddress()
    const changeMonitors = () => this.#changes.ofMonitors()
    return this.#setup.random.pick([
      changeAddress,
      changeAddress,
      changeAddress,
      changeMonitors,
      changeMonitors,
      () => (stage.state === "reading" ? stage.interrupt() : stage.recover()),
      () => (stage.state === "reading" ? stage.interrupt() : stage.recover()),
      () => stage.fork(),
      () => this.#operator.decide(),
    ])()
  }

  async #take(step: () => unknown): Promise<void> {
    const { random } = this.#setup
    await step()
    if (random.chance(0.3)) await sleep(random.between(0, 2 * STEP_MS))
    if (random.chance(0.5)) await this.#stage.mine()
    await this.#operator.look()
  }

  /** Confirms all payments, and reports what stays wrong. Returns whether all is right. */
  async #settle(): Promise<boolean> {
    const { chain, ledgers, report } = this.#setup
    const stage = this.#stage
    if (stage.state !== "reading") await stage.recover()
    for (let left = Math.max(...ledgers.map(({ confirmations }) => confirmations)); left > 0; left--)
      await stage.mine([])
    await stage.untilIdle()
    let wrong: ReadonlyArray<string> = []
    await stage.waitUntil(async () => {
      const view = await this.#operator.view()
      const silent = view.unannounced.map((code) => `no fault says that payments are set aside with ${code}`)
      wrong = [...stage.oracle.differences(chain.blocks(), view), ...silent]
      return wrong.length === 0
    })
    wrong.forEach(report)
    return wrong.length === 0
  }

  async #rewind(): Promise<void> {
    const { random, reach, log } = this.#setup
    const stage = this.#stage
    await this.#operator.look()
    const to = (await stage.checkpoint()) - random.between(1, 10)
    if (to < 1) return
    reach("lists: a rewind")
    log(`the network is rewound to block ${to}`)
    stage.noteUnread(to + 1)
    await stage.program.ask(Resources.use(({ rewindNetwork }) => rewindNetwork(NETWORK, endOf(to))))
  }

  async #backfill(): Promise<void> {
    const { random, reach, log } = this.#setup
    const { program } = this.#stage
    if (this.#stage.state !== "reading") await this.#stage.recover()
    const monitors = program.declared.monitors.filter(({ exist }) => exist).flatMap((one) => program.definitionsOf(one))
    const { id, sinks } = random.pick(monitors)
    reach("lists: a backfill")
    log(`${id} is backfilled`)
    await this.#stage.untilIdle()
    await program.ask(Resources.use(({ backfillMonitor }) => backfillMonitor(id, { from: 1, sinks })))
    await this.#stage.untilIdle()
  }

  /** Kills the program while it handles a block. */
  async #kill(): Promise<void> {
    const { random, reach } = this.#setup
    const stage = this.#stage
    reach("lists: a kill")
    await stage.mine()
    await stage.program.killAfter(random.between(1, 40))
    if (random.chance(0.5)) await stage.fork()
    await stage.start()
  }

  /** Restores a backup after a few steps. If the database is lost, the user repeats their changes during the hold. */
  async #backUpAndRestore(): Promise<void> {
    const { random, database, reach } = this.#setup
    const stage = this.#stage
    const { program, history, oracle } = stage
    const file = `${database.folder}/backup-${++this.#backups}`
    await stage.untilIdle()
    await this.#operator.look()
    const [declared, forget] = [structuredClone(program.declared), oracle.noteBackup()]
    const [read, isPaused] = [await stage.checkpoint(), stage.state === "paused"]
    const openDoubts = history.doubts.filter(({ to }) => to === Infinity)
    await Effect.runPromise(database.maintenance.backUp(file, { beforeUpgrade: false }))
    const journal: Array<Repeat> = []
    this.#changes.journal = journal
    for (let left = random.between(1, 4); left > 0; left--) await this.#take(() => this.#usualStep())
    await this.#operator.decide()
    if (stage.state !== "reading") await stage.recover()
    this.#changes.journal = null

    await program.killAfter(random.between(1, 10))
    reach("lists: a restore")
    for (const suffix of ["", "-wal", "-shm"]) rmSync(database.path + suffix, { force: true })
    await Effect.runPromise(restore(database.maintenance, file, "auto"))
    forget()
    // The backup does not know where these doubts have ended.
    for (const doubt of openDoubts) doubt.to = Infinity
    stage.state = "held"
    await stage.mine()
    const latest = program.declared
    program.declared = declared
    await program.start()
    for (const { about, command } of journal) {
      history.doubts.push({ about, head: stage.head, isRepeat: true, from: read + 1, to: Infinity })
      await program.ask(command)
    }
    program.declared = { ...latest, lists: declared.lists }
    program.hasDeclaredAll = false
    await program.ask(Resources.use(({ releaseHold }) => releaseHold()))
    if (isPaused) stage.state = "paused"
    await stage.recover()
    await this.#operator.repeatDecisions()
  }
}

export const playLists = Effect.fnUntraced(function* (
  scene: Pick<Scene, "randomFor" | "log" | "reach" | "report">,
  startChain: StartChain,
  postgres: Postgres | undefined,
) {
  const random = scene.randomFor("lists")
  const chain = yield* startChain(scene.randomFor("chain of the lists"), 1, true)
  const node: Node = { isDown: false, stale: null }
  const url = yield* listen(async (request, response) => {
    const body = await buffer(request).catch(() => null)
    if (body === null || node.isDown) return void response.writeHead(503).end()
    ;(node.stale ?? chain).showOn(0)
    const headers = { "content-type": "application/json" }
    await fetch(chain.urls[0]!, { method: "POST", headers, body })
      .then(async (answer) => response.writeHead(answer.status, headers).end(await answer.text()))
      .catch(() => response.destroy())
  })
  const confirmations = chain.isFinal ? 0 : random.pick([0, 1, 3, 6])
  const ledgers: ReadonlyArray<Ledger> = [
    { id: "accounts", list: "customers", confirmations },
    { id: "treasury", list: "company", confirmations },
    ...(random.chance(0.5) ? [{ id: "vault", list: "customers", confirmations: confirmations + 3 } as const] : []),
  ]
  const listsTokens = random.chance(0.5)
  const database = yield* temporaryDatabase(postgres)
  scene.log(`the lists change on ${chain.plugin.name}: ${JSON.stringify({ confirmations, ledgers, listsTokens })}`)
  const play = new Play({ ...scene, chain, database, url, confirmations, ledgers, listsTokens, random }, node)
  yield* Effect.promise(() => play.run(postgres === undefined ? 13 : 8))
}, Effect.scoped)
