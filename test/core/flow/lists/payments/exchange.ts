/* An exchange with two ledgers on one simulated chain. Its tests pass no option to a change of a list. */
import { Context, Effect, Exit, Layer, Metric, Scope } from "effect"
import { Blockwatcher, layerSqlite, type SinkEvent, Storage } from "../../../../../core/index.ts"
import { type SeedFile, Seeds } from "../../../../../core/services/seeds.ts"
import evmRpc, { evmDeposits } from "../../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf, transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { releaseNewDatabase } from "../../../../support/hold.ts"
import { waitForCheckpoint } from "../../../../support/network.ts"
import { databaseFile, resourcesOf } from "../../../../support/runtime.ts"
import { waitFor } from "../../../../support/wait.ts"

export const [ALICE, BOB, CAROL, WALLET, STRANGER, USDC, DAI] = [1, 2, 3, 4, 5, 900, 901] as const

export const addresses = (...accounts: ReadonlyArray<number>) => accounts.map(addressOf)

/** The monitor of the deposits to a list. Its ledger has the list's name. */
export const depositsTo = (list: string, tokens: ReadonlyArray<number> = [USDC]) => {
  const [monitor] = evmDeposits({ network: "eth", list, tokens: addresses(...tokens), own: ["own"], coin: false })
  return { ...monitor, id: list, sinks: ["ledgers"] }
}

export const listFile = (id: string, ...accounts: ReadonlyArray<number>): SeedFile => ({
  kind: "list",
  path: `lists/${id}.txt`,
  text: addresses(...accounts).join("\n"),
})

/** A sink that keeps a balance for each monitor. */
export const makeLedgers = () => {
  const credits = new Map<string, { readonly monitor: string; readonly amount: number }>()
  const deliver = (message: SinkEvent) =>
    Effect.sync(() => {
      if (message.type === "retracted") credits.delete(message.match_id)
      if (message.type !== "match") return
      const { payment, args } = message.event as { payment?: { amount: string }; args?: { value: string } }
      credits.set(message.id, { monitor: message.monitor, amount: Number(payment?.amount ?? args?.value) })
    })
  const balances = () => {
    const sums: Record<string, number> = {}
    for (const { monitor, amount } of credits.values()) sums[monitor] = (sums[monitor] ?? 0) + amount
    return sums
  }
  return { sink: { id: "ledgers", confirmations: 0, deliver }, balances }
}

interface Program {
  readonly lists?: Readonly<Record<string, ReadonlyArray<number>>>
  readonly monitors?: ReadonlyArray<any>
  readonly startAfter?: Effect.Effect<void>
  readonly cluster?: { readonly address: string; readonly secret: string }
}

interface Options extends Program {
  readonly confirmations?: number
  readonly storage?: Layer.Layer<Storage, unknown>
  readonly chain?: SimulatedChain
  /** Adds the network `second`, which has a node of its own. By default it reads the same chain. */
  readonly second?: { readonly confirmations?: number; readonly chain?: SimulatedChain; readonly chainId?: number }
}

export const makeExchange = Effect.fnUntraced(function* (options: Options = {}) {
  const { confirmations = 3, chain = new SimulatedChain().mine(10) } = options
  const node = yield* simulatedNode(chain)
  const storage = options.storage ?? layerSqlite({ path: yield* databaseFile })
  const { sink, balances } = makeLedgers()
  const config = { chain_id: 1, url: node.url, confirmations, start: 1, poll_interval_ms: 20 }
  const networks = [{ id: "eth", chain, node, config }]
  if (options.second !== undefined) {
    const second = { confirmations, chain, chainId: 1, ...options.second }
    const own = yield* simulatedNode(second.chain)
    const changed = { chain_id: second.chainId, url: own.url, confirmations: second.confirmations }
    networks.push({ id: "second", chain: second.chain, node: own, config: { ...config, ...changed } })
  }

  const launch = Effect.fnUntraced(function* (program: Program = {}) {
    const { lists, monitors = [depositsTo("customers"), depositsTo("company")] } = { ...options, ...program }
    const members = { customers: [ALICE, BOB], company: [], own: [WALLET], ...lists }
    const scope = yield* Scope.fork(yield* Effect.scope)
    const stored = Context.get(yield* Layer.buildWithScope(Layer.fresh(storage), scope), Storage)
    const layer = Blockwatcher.layer({
      storage: Layer.succeed(Storage, stored),
      plugins: [evmRpc],
      resources: {
        networks: networks.map((one) => ({ id: one.id, module: "evm-rpc", config: one.config })),
        sinks: [sink],
        lists: Object.entries(members).map(([id, accounts]) => ({ id, values: addresses(...accounts) })),
        monitors,
      },
      ...(program.startAfter && { startAfter: program.startAfter }),
      cluster: program.cluster,
    })
    const runtime = yield* Effect.provideService(Layer.buildWithScope(layer, scope), Metric.MetricRegistry, new Map())
    yield* releaseNewDatabase(runtime)
    const resources = resourcesOf(runtime)
    const caughtUp = Effect.forEach(networks, (one) =>
      waitForCheckpoint(runtime, one.id, one.chain.head.number - one.config.confirmations),
    )
    return {
      ...resources,
      runtime,
      stored,
      seeds: Context.get(runtime, Seeds),
      add: (list: string, account: number) => resources.changeList(list, { add: addresses(account) }),
      remove: (list: string, account: number) => resources.changeList(list, { remove: addresses(account) }),
      caughtUp,
      /** Confirms all blocks, and returns the balances once nothing is left to read or to deliver. */
      settled: Effect.gen(function* () {
        for (const one of networks) one.chain.mine(one.config.confirmations + 1)
        yield* caughtUp
        for (const { id } of networks) {
          yield* waitFor("the changes are read", Effect.orDie(stored.listMarks([id], 0, 1000)), (marks) =>
            marks.every(({ isOpen, since }) => !isOpen && since === null),
          )
          yield* waitFor("all is delivered", Effect.orDie(stored.owedSinks(id)), ({ length }) => length === 0)
        }
        return balances()
      }),
      stop: Scope.close(scope, Exit.void),
    }
  })

  return {
    chain,
    node,
    secondNode: networks[1]?.node,
    balances,
    launch,
    /** Starts the program, and waits until it has read all confirmed blocks. */
    start: (program?: Program) => Effect.tap(launch(program), ({ caughtUp }) => caughtUp),
    /** Mines a block with one transfer, and returns its number. */
    pay: (to: number, amount: number, { from = STRANGER as number, token = USDC as number } = {}) =>
      chain.mine(1, [transfer(token, from, to, amount)]).head.number,
  }
})
