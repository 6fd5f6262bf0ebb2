/* An exchange with ledgers for each of two lists. On PostgreSQL it runs as a cluster of two servers. */
import { Cause, Effect, Layer, Logger, ManagedRuntime, Metric } from "effect"
import { Blockwatcher, type SinkEvent } from "../../../../core/index.ts"
import { type Cursor, isAfter } from "../../../../core/model/cursor.ts"
import type { Delivery, ResetEvent } from "../../../../core/plugin/index.ts"
import type { RuntimeServices } from "../../../../core/services/blockwatcher.ts"
import type { Random } from "../../../../server/devnet/simulated/random.ts"
import { freePort } from "../../../support/free-port.ts"
import type { Database } from "../../database.ts"
import { type Chain, CUSTOMERS, type Transfer } from "../chains/chain.ts"
import { Instance } from "../instance.ts"
import { nameOf, type PaymentEvent } from "../oracle.ts"
import { type Command, type Scene, STEP_MS } from "../scene.ts"
import { type ListId, LISTS, type Part, partOf, type Selected, TOKENS } from "./history.ts"
import type { Ledger } from "./oracle.ts"

export const NETWORK = "net"

const SECRET = "a secret of the simulation, long enough to be accepted"

export interface Setup extends Pick<Scene, "log" | "reach" | "report"> {
  readonly chain: Chain
  readonly database: Database
  /** The URL at which the program reaches the chain's node. */
  readonly url: string
  /** Those of the network. */
  readonly confirmations: number
  readonly ledgers: ReadonlyArray<Ledger>
  /** Whether the monitors take their tokens from the list `tokens`. Otherwise they name them. */
  readonly listsTokens: boolean
  readonly random: Random
}

/** The monitors of one list and part. */
export interface Monitors {
  readonly list: ListId
  readonly part: Part
  /** The end of their ids, which a rename raises. */
  version: number
  exist: boolean
  minimum: number
}

/** What each start applies. */
export interface Declared {
  /** The customers in the last seed of each list, whether that was a file or `resources`. */
  readonly lists: Record<ListId, ReadonlyArray<number>>
  readonly monitors: ReadonlyArray<Monitors>
  /** The accepted tokens. Their list changes only through the API, so its seed stays the same. */
  tokens: ReadonlyArray<number>
}

export class Program {
  declared: Declared
  /** Whether the API has changed no monitor since the last start. A deploy prunes only what the program has declared. */
  hasDeclaredAll = true
  readonly #setup: Setup
  readonly #onCredit: (ledger: Ledger, event: PaymentEvent) => void
  /** The matches that each ledger holds, by their id. */
  readonly #rows: ReadonlyMap<Ledger, Map<string, { readonly event: PaymentEvent; readonly cursor: Cursor }>>
  readonly #servers: Array<ManagedRuntime.ManagedRuntime<RuntimeServices, unknown>> = []
  #instance: Instance | null = null

  constructor(setup: Setup, onCredit: (ledger: Ledger, event: PaymentEvent) => void) {
    const parts: ReadonlyArray<Part> = setup.chain.tokens === undefined ? ["usual"] : ["usual", "tokens"]
    const monitors = LISTS.flatMap((list) => parts.map((part) => ({ list, part, version: 1, exist: true, minimum: 0 })))
    this.declared = { lists: { customers: [0, 1, 2], company: [3] }, monitors, tokens: TOKENS }
    this.#setup = setup
    this.#onCredit = onCredit
    this.#rows = new Map(setup.ledgers.map((ledger) => [ledger, new Map()]))
  }

  /** Whether it runs in real time, where nothing can kill it. */
  get isCluster(): boolean {
    return this.#setup.database.path === undefined
  }

  get isDead(): boolean {
    return this.#instance?.process.isDead ?? false
  }

  /** The amounts that each ledger holds. */
  get credits(): ReadonlyMap<Ledger, ReadonlySet<number>> {
    return new Map(
      Array.from(this.#rows, ([ledger, rows]) => [
        ledger,
        new Set(rows.values().map(({ event }) => Number(event.payment!.amount))),
      ]),
    )
  }

  async start(): Promise<void> {
    this.hasDeclaredAll = true
    if (!this.isCluster) {
      this.#instance = new Instance(this.#setup, () => this.#layer(undefined))
      return void (await this.ask(Effect.void))
    }
    while (this.#servers.length < 2) {
      const server = ManagedRuntime.make(this.#layer({ address: `127.0.0.1:${await freePort()}`, secret: SECRET }))
      this.#servers.push(server)
      await server.runPromise(Effect.void)
    }
  }

  async stop(): Promise<void> {
    await this.#instance?.stop()
    await Promise.all(this.#servers.splice(0).map((server) => server.dispose()))
  }

  /** Kills the process once it has had so many more turns. */
  killAfter(turns: number): Promise<void> {
    const { process } = this.#instance!
    return new Promise((resolve) =>
      process.afterTurns(turns, () => {
        this.#setup.log("the program is killed")
        resolve(process.kill())
      }),
    )
  }

  /** Runs a command on any server, which may or may not own the network. The result is null if the process dies. */
  async attempt<A>(command: Command<A>): Promise<{ readonly value: A } | null> {
    const boxed = Effect.map(command, (value) => ({ value }))
    if (this.#instance === null) return this.#setup.random.pick(this.#servers).runPromise(boxed)
    const { process, runtime } = this.#instance
    return process.run(() => runtime.runPromise(boxed))
  }

  async ask<A>(command: Command<A>): Promise<A> {
    const answer = await this.attempt(command)
    if (answer === null) throw new Error("the program is not running")
    return answer.value
  }

  /** What the monitors of a list select, as they are now. */
  selectedBy(list: ListId): Selected {
    const { monitors, tokens } = structuredClone(this.declared)
    const own = monitors.filter((one) => one.list === list && one.exist)
    const among = (accepted: ReadonlyArray<number>) => (transfer: Transfer) =>
      own.some(({ part, minimum }) => part === partOf(transfer) && transfer.amount >= minimum) &&
      (transfer.token === undefined || accepted.includes(transfer.token))
    const named = this.#setup.listsTokens ? TOKENS : tokens
    return { hasMonitors: own.length > 0, selects: among(tokens), names: among(named) }
  }

  definitionsOf({ list, part, version, minimum }: Monitors) {
    const { chain, ledgers, listsTokens } = this.#setup
    const { tokens } = chain
    const accepted = () => (listsTokens ? { list: "tokens" } : this.declared.tokens.map(tokens!.addressOf))
    const selectors = part === "usual" ? chain.selectors : { tokens: tokens!.selectorOf(accepted()) }
    const conditions = [
      ...(part === "tokens" ? ["!(payment.from in list('wallets'))"] : []),
      ...(minimum > 0 ? [`payment.amount >= ${minimum}`] : []),
    ]
    return Object.entries(selectors).map(([id, selector]) => ({
      id: `${list}-${id}-${version}`,
      network: NETWORK,
      selector: { ...JSON.parse(JSON.stringify(selector).replaceAll(CUSTOMERS.list, list)), include: ["payment"] },
      ...(conditions.length > 0 && { predicate: ["has(payment)", ...conditions].join(" && ") }),
      sinks: ledgers.filter((ledger) => ledger.list === list).map((ledger) => ledger.id),
    }))
  }

  #book(ledger: Ledger, message: SinkEvent, cursor: Cursor | undefined): void {
    const { log } = this.#setup
    const rows = this.#rows.get(ledger)!
    if (message.type === "retracted" && rows.has(message.match_id)) {
      log(`${ledger.id} takes back ${nameOf(rows.get(message.match_id)!.event)}`)
      rows.delete(message.match_id)
    }
    if (message.type !== "match" || rows.has(message.id)) return
    const event = message.event as unknown as PaymentEvent
    log(`${ledger.id} credits ${nameOf(event)}, from ${message.monitor}`)
    rows.set(message.id, { event, cursor: cursor! })
    this.#onCredit(ledger, event)
  }

  #reset(ledger: Ledger, after: Cursor): void {
    const rows = this.#rows.get(ledger)!
    this.#setup.log(`${ledger.id} is reset to ${JSON.stringify(after)}`)
    for (const [id, { cursor }] of rows) if (isAfter(cursor, after)) rows.delete(id)
  }

  #layer(cluster: { readonly address: string; readonly secret: string } | undefined) {
    const { chain, database, url, confirmations, ledgers, log } = this.#setup
    const { tokens } = chain
    const config = { ...chain.config, ...(!chain.isFinal && { confirmations }), url, start: 1 }
    const logger = Logger.make(({ message, cause }) =>
      log(`${String(message)}${cause.reasons.length > 0 ? `: ${String(Cause.squash(cause))}` : ""}`),
    )
    const listsOfTokens = tokens && [
      { id: "tokens", values: TOKENS.map(tokens.addressOf) },
      { id: "wallets", values: [tokens.wallet] },
    ]
    return Blockwatcher.layer({
      storage: database.open(),
      plugins: [chain.plugin],
      cluster,
      prune: true,
      resources: {
        networks: [{ id: NETWORK, module: chain.plugin.name, config: { ...config, poll_interval_ms: STEP_MS / 2 } }],
        lists: [
          ...LISTS.map((id) => ({ id, values: this.declared.lists[id].map(chain.addressOf) })),
          ...(listsOfTokens ?? []),
        ],
        sinks: ledgers.map((ledger) => ({
          id: ledger.id,
          confirmations: ledger.confirmations > confirmations ? ledger.confirmations : 0,
          resets: true,
          deliver: (message: SinkEvent, { lives }: Pick<Delivery, "lives">) =>
            Effect.sync(() => this.#book(ledger, message, lives?.[0]?.cursor)),
          reset: ({ after }: ResetEvent) => Effect.sync(() => this.#reset(ledger, after)),
        })),
        monitors: this.declared.monitors.filter(({ exist }) => exist).flatMap((one) => this.definitionsOf(one)),
      },
    }).pipe(
      Layer.provideMerge(Logger.layer([logger])),
      Layer.provideMerge(Layer.succeed(Metric.MetricRegistry, new Map())),
    )
  }
}
