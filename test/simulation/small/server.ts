/* The program under test: a runtime with nearly all the product's own timeouts, in a process of the world. */
import { Cause, ConfigProvider, Effect, Layer, Logger, Metric } from "effect"
import { Blockwatcher, layerSqlite, Resources } from "../../../core/index.ts"
import { SECRET } from "../restore/proxy.ts"
import type { SimulatedProcess } from "../world/processes.ts"
import { sleep } from "../world/scheduler.ts"
import { CUSTOMERS } from "./chains/chain.ts"
import { Doubts } from "./hold.ts"
import { Instance } from "./instance.ts"
import { ALWAYS } from "./oracle.ts"
import { type Command, heal, type Ledger, type Scene, STEP_MS } from "./scene.ts"

/** The confirmations of the network, and those of the ledger. */
export interface Waits {
  readonly network: number
  readonly ledger: number
}

/** The customers who are listed from the start. */
const FIRST_CUSTOMERS = [0, 1, 2]

/** The ids of the networks in the database, also of those that the program no longer declares. */
export const storedNetworks = Resources.use(({ networks }) => Effect.map(networks, (all) => all.map(({ id }) => id)))

export class Server {
  /** The waits in the program's definitions, which each start applies. */
  waits: Waits
  /** The process that gets the commands, which is usually the newest. */
  instance!: Instance
  /** The networks that were in the database after the last start, or that a restore has brought back since. */
  stored: ReadonlyArray<string> = []
  readonly doubts: Doubts
  readonly #scene: Scene
  readonly #ledger: Ledger
  readonly #settings

  constructor(scene: Scene, ledger: Ledger, waits: Waits) {
    this.#scene = scene
    this.#ledger = ledger
    this.waits = waits
    this.doubts = new Doubts(scene)
    const random = scene.randomFor("settings")
    this.#settings = {
      drainTimeoutMs: random.pick([100, 2000]),
      actionConcurrency: random.pick([2, 16]),
      ...(random.chance(0.3) && { actionRetentionMs: 5000, feedRetention: 5 }),
      // Deliveries that no process runs then fail within a seed.
      unknownActionTimeoutMs: random.chance(0.8) ? 15_000 : 90_000,
    }
    scene.log(JSON.stringify({ ...this.networks[0]!.config, ...this.#settings }))
    for (const customer of FIRST_CUSTOMERS) scene.oracle.memberships.set(customer, ALWAYS)
  }

  get process(): SimulatedProcess {
    return this.instance.process
  }

  get networks() {
    const { plugin, config, urls, isFinal } = this.#scene.chain
    const wait = isFinal ? {} : { confirmations: this.waits.network }
    return this.#scene.layout.networks.map(({ id, start }) => ({
      id,
      module: plugin.name,
      config: { ...config, ...wait, urls, start, poll_interval_ms: STEP_MS },
    }))
  }

  get monitors() {
    const { monitors, passing, includesPayment } = this.#scene.layout
    return [...monitors, ...passing].map(({ id, network, selector }) => ({
      id,
      network: network.id,
      selector: { ...selector, ...(includesPayment && { include: ["payment"] }) },
      sinks: [this.#ledger.sinkId],
    }))
  }

  #layer(pid: number) {
    const { chain, layout, database, log } = this.#scene
    const { sink, plugins = [], ...program } = this.#ledger.program(this.waits.ledger)
    const logger = Logger.make(({ message, cause }) =>
      log(`[${pid}] ${String(message)}${cause.reasons.length > 0 ? `: ${String(Cause.squash(cause))}` : ""}`),
    )
    return Blockwatcher.layer({
      ...program,
      storage: layerSqlite({ path: database }),
      plugins: [chain.plugin, ...plugins],
      settings: { ...this.#settings, ...program.settings },
      prune: layout.prunes,
      // A process without actions lacks their sink, so it leaves the resources to the others.
      ...(program.actions?.length !== 0 && {
        resources: {
          networks: this.networks,
          lists: [{ id: CUSTOMERS.list, values: FIRST_CUSTOMERS.map(chain.addressOf) }],
          sinks: sink === undefined ? [] : [sink],
          monitors: this.monitors,
        },
      }),
    }).pipe(
      Layer.provideMerge(Logger.layer([logger])),
      Layer.provideMerge(Layer.succeed(Metric.MetricRegistry, new Map())),
      Layer.provideMerge(ConfigProvider.layer(ConfigProvider.fromEnv({ env: { SECRET } }))),
    )
  }

  /** Starts a new process. An earlier one is left as it is. */
  async start(): Promise<void> {
    const { layout, oracle, log } = this.#scene
    const { runtime } = (this.instance = new Instance(this.#scene, (pid) => this.#layer(pid)))
    log(`process ${this.process.pid} starts with the waits ${JSON.stringify(this.waits)}: ${layout.toString()}`)
    const stored =
      (await this.process.run(() => runtime.runPromise(Effect.andThen(this.doubts.check, storedNetworks)))) ??
      this.stored
    // The manual allows deleting a network only once its last block is final, and pruning does not wait for that.
    if (layout.prunes && this.stored.some((id) => !stored.includes(id))) oracle.excuseOrphans()
    this.stored = stored
  }

  stop(): Promise<void> {
    return this.instance.stop()
  }

  ask<A>(command: Command<A>): Promise<A | null> {
    return this.instance.ask(command)
  }

  /** Repeats a command until it succeeds. Meanwhile, faults end one by one. */
  async insist(command: Command): Promise<void> {
    for (let attempts = 0; attempts < 60; attempts++) {
      if (this.process.isDead) await this.start()
      if (await this.ask(Effect.as(command, true))) return
      heal(this.#scene, 1)
      await sleep(STEP_MS)
    }
    throw new Error("a command keeps failing")
  }
}
