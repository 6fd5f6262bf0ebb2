/* The processes of the program. On PostgreSQL they are runtimes of a cluster in this process, where a kill is only a stop. */
import { Cause, Effect, Exit, Layer, Logger, ManagedRuntime, Metric } from "effect"
import { Blockwatcher, type SinkEvent } from "../../../core/index.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { freePort } from "../../support/free-port.ts"
import type { Database } from "../database.ts"
import { Instance } from "../small/instance.ts"
import type { Command } from "../small/scene.ts"
import { keepMatches, keepTable, monitorOf, type Setup, SINK } from "./readers.ts"
import type { Release } from "./releases.ts"
import { JOURNAL_DEPTH } from "./scene.ts"
import { slowReads } from "./slow-reads.ts"

const SECRET = "a secret of the simulation, long enough to be accepted"

export type Ending = "stop" | "kill"

export interface Process extends Record<Ending, () => unknown> {
  readonly release: Release
  /** Runs a command. The result is null if it fails. */
  readonly ask: <A>(command: Command<A>) => Promise<A | null>
}

export class Service {
  /** The running processes, oldest first. */
  readonly processes: Array<Process> = []
  database: Database
  readonly #setup: Setup
  #launches = 0

  constructor(setup: Setup, database: Database) {
    this.#setup = setup
    this.database = database
  }

  /** Reports a match that only a scan or a backfill can have found. A reorg may take a network back before its start. */
  #deliver(message: SinkEvent): void {
    if (message.type !== "match") return
    const { scene, oracle } = this.#setup
    const block = Number((message.event as { block: { number: string } }).block.number)
    const { start } = oracle.chains.find(({ network }) => network === message.network)!
    if (block < start - JOURNAL_DEPTH) scene.report(`a sink gets a match of block ${block}, and its start is ${start}`)
  }

  #layer(release: Release, name: string, cluster?: { readonly address: string; readonly secret: string }) {
    const log = (text: string) => this.#setup.scene.log(`[${name}] ${text}`)
    const setup = { ...this.#setup, scene: { ...this.#setup.scene, log } }
    const { scene, habits, oracle } = setup
    const logger = Logger.make(({ message, cause }) =>
      log(`${String(message)}${cause.reasons.length > 0 ? `: ${String(Cause.squash(cause))}` : ""}`),
    )
    const networks = oracle.chains.map(({ network, blocks, node, start }) => ({
      id: network,
      module: evmRpc.name,
      config: {
        chain_id: blocks.chainId,
        url: node.url,
        confirmations: 0,
        poll_interval_ms: scene.pollMs,
        max_block_range: habits.blockRange,
        ...(habits.hasStart && { start }),
      },
    }))
    const sink = { id: SINK, deliver: (message: SinkEvent) => Effect.sync(() => this.#deliver(message)) }
    const runtime = Blockwatcher.layer({
      storage: slowReads(scene.randomFor(name), habits.slowestRead * scene.pollMs).pipe(
        Layer.provide(this.database.open()),
      ),
      plugins: [evmRpc],
      cluster,
      settings: { journalDepth: JOURNAL_DEPTH, feedRetention: habits.feedRetention },
      resources: { networks, sinks: [sink], monitors: release.monitors.map(monitorOf) },
    })
    const readers = [keepTable(setup, release), ...(habits.stream === null ? [] : [keepMatches(setup, release)])]
    return Layer.effectDiscard(Effect.forEach(readers, (reader) => Effect.forkScoped(reader))).pipe(
      Layer.provideMerge(runtime),
      Layer.provideMerge(Logger.layer([logger])),
      Layer.provideMerge(Layer.succeed(Metric.MetricRegistry, new Map())),
    )
  }

  async #makeProcess(release: Release, name: string): Promise<Process> {
    const { scene } = this.#setup
    if (!scene.isCluster) {
      const instance = new Instance(scene, () => this.#layer(release, name))
      const ask: Process["ask"] = (command) => instance.ask(command)
      return { release, ask, stop: () => instance.stop(), kill: () => instance.process.kill() }
    }
    const cluster = { address: `127.0.0.1:${await freePort()}`, secret: SECRET }
    const runtime = ManagedRuntime.make(this.#layer(release, name, cluster))
    const ask: Process["ask"] = async (command) => {
      const exit = await runtime.runPromiseExit(command)
      if (Exit.isSuccess(exit)) return exit.value
      scene.log(`a command fails: ${String(Cause.squash(exit.cause))}`)
      return null
    }
    return { release, ask, stop: () => runtime.dispose(), kill: () => runtime.dispose() }
  }

  async launch(release: Release): Promise<void> {
    const { scene, books } = this.#setup
    const name = `p${++this.#launches}`
    scene.log(`${name} starts with ${JSON.stringify(release)}`)
    books.noteOtherProcesses()
    const process = await this.#makeProcess(release, name)
    this.processes.push(process)
    if ((await process.ask(Effect.succeed(true))) === null) throw new Error(`${name} does not start`)
  }

  /** Starts processes of a release until the service has its usual number. */
  async start(release: Release): Promise<void> {
    while (this.processes.length < (this.#setup.scene.isCluster ? 2 : 1)) await this.launch(release)
  }

  /** Ends some processes, or all. */
  async end(how: Ending, ended: ReadonlyArray<Process> = [...this.processes]): Promise<void> {
    const { scene, books } = this.#setup
    scene.log(`${how}: ${ended.length} of ${this.processes.length} processes`)
    books.noteOtherProcesses()
    for (const process of ended) this.processes.splice(this.processes.indexOf(process), 1)
    await Promise.all(ended.map((process) => process[how]()))
  }

  /** Runs a command on one process after another, until it succeeds. The result is null if it never does. */
  async ask<A>(command: Command<A>): Promise<A | null> {
    for (const process of this.processes) {
      const answer = await process.ask(Effect.map(command, (value) => ({ value })))
      if (answer !== null) return answer.value
    }
    return null
  }
}
