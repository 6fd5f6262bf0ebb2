/* An exchange with a ledger for each of two lists. On PostgreSQL it runs as a cluster of two servers. */
import { Cause, Effect, Layer, Logger, ManagedRuntime, Metric } from "effect"
import { Blockwatcher, type SinkEvent } from "../../../../core/index.ts"
import type { RuntimeServices } from "../../../../core/services/blockwatcher.ts"
import type { Random } from "../../../../server/devnet/simulated/random.ts"
import { freePort } from "../../../support/free-port.ts"
import type { Database } from "../../database.ts"
import { type Chain, CUSTOMERS } from "../chains/chain.ts"
import { nameOf, type PaymentEvent } from "../oracle.ts"
import { type Command, type Scene, STEP_MS } from "../scene.ts"
import { type Credit, type ListId, LISTS } from "./oracle.ts"

export const NETWORK = "net"

const SECRET = "a secret of the simulation, long enough to be accepted"

export interface Setup extends Pick<Scene, "log" | "reach" | "report"> {
  readonly chain: Chain
  readonly database: Database
  /** The URL at which the program reaches the chain's node. */
  readonly url: string
  readonly confirmations: number
  readonly random: Random
}

export class Program {
  /** The customers in the last seed of each list, whether that was a file or `resources`. */
  readonly declared: Record<ListId, ReadonlyArray<number>> = { customers: [0, 1, 2], company: [3] }
  /** By the id of their match. */
  readonly credits = new Map<string, Credit>()
  readonly #setup: Setup
  readonly #servers: Array<ManagedRuntime.ManagedRuntime<RuntimeServices, unknown>> = []

  constructor(setup: Setup) {
    this.#setup = setup
  }

  async start(): Promise<void> {
    const isCluster = this.#setup.database.path === undefined
    while (this.#servers.length < (isCluster ? 2 : 1)) {
      const cluster = isCluster ? { address: `127.0.0.1:${await freePort()}`, secret: SECRET } : undefined
      const server = ManagedRuntime.make(this.#layer(cluster))
      this.#servers.push(server)
      await server.runPromise(Effect.void)
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.#servers.splice(0).map((server) => server.dispose()))
  }

  /** Runs a command on any server, which may or may not own the network. */
  ask<A>(command: Command<A>): Promise<A> {
    return this.#setup.random.pick(this.#servers).runPromise(command)
  }

  #book(message: SinkEvent): void {
    const { log, report } = this.#setup
    if (message.type === "retracted") this.credits.delete(message.match_id)
    if (message.type !== "match" || this.credits.has(message.id)) return
    const list = LISTS.find((id) => message.monitor.startsWith(id))!
    const name = nameOf(message.event as unknown as PaymentEvent)
    log(`the ledger of ${list} credits ${name}`)
    if (this.credits.values().some((credit) => credit.name === name)) report(`doubled: ${name}`)
    this.credits.set(message.id, { list, name })
  }

  #layer(cluster: { readonly address: string; readonly secret: string } | undefined) {
    const { chain, database, url, confirmations, log } = this.#setup
    const config = { ...chain.config, ...(!chain.isFinal && { confirmations }), url, start: 1 }
    const monitorsOf = (list: ListId) =>
      Object.entries(chain.selectors).map(([id, selector]) => ({
        id: `${list}-${id}`,
        network: NETWORK,
        selector: { ...JSON.parse(JSON.stringify(selector).replaceAll(CUSTOMERS.list, list)), include: ["payment"] },
        sinks: ["ledgers"],
      }))
    const logger = Logger.make(({ message, cause }) =>
      log(`${String(message)}${cause.reasons.length > 0 ? `: ${String(Cause.squash(cause))}` : ""}`),
    )
    return Blockwatcher.layer({
      storage: database.open(),
      plugins: [chain.plugin],
      cluster,
      resources: {
        networks: [{ id: NETWORK, module: chain.plugin.name, config: { ...config, poll_interval_ms: STEP_MS / 2 } }],
        lists: LISTS.map((id) => ({ id, values: this.declared[id].map(chain.addressOf) })),
        sinks: [
          { id: "ledgers", confirmations: 0, deliver: (message: SinkEvent) => Effect.sync(() => this.#book(message)) },
        ],
        monitors: LISTS.flatMap(monitorsOf),
      },
    }).pipe(
      Layer.provideMerge(Logger.layer([logger])),
      Layer.provideMerge(Layer.succeed(Metric.MetricRegistry, new Map())),
    )
  }
}
