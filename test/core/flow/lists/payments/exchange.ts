/* An exchange with two ledgers on one simulated chain. Its tests pass no option to a change of a list. */
import { isDeepStrictEqual } from "node:util"
import { assert } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Metric, Scope } from "effect"
import {
  Actions,
  Blockwatcher,
  type DeadLetter,
  endOf,
  faults,
  layerSqlite,
  Storage,
} from "../../../../../core/index.ts"
import { type SeedFile, Seeds } from "../../../../../core/services/seeds.ts"
import slack from "../../../../../plugins/sinks/slack/index.ts"
import webhook from "../../../../../plugins/sinks/webhook/index.ts"
import evmRpc, { evmDeposits } from "../../../../../plugins/sources/evm-rpc/index.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { lettersIn } from "../../../../support/dead-letters.ts"
import { releaseNewDatabase } from "../../../../support/hold.ts"
import { waitForCheckpoint } from "../../../../support/network.ts"
import { databaseFile, resourcesOf, type Runtime } from "../../../../support/runtime.ts"
import { waitFor } from "../../../../support/wait.ts"
import { amountOf, type LedgerOptions, makeLedger, standingMatches, sumsByMonitor } from "./ledgers.ts"

export const [ALICE, BOB, CAROL, WALLET, STRANGER, USDC, DAI] = [1, 2, 3, 4, 5, 900, 901] as const

const CODES = ["former_recipient", "former_sender", "list_change_unsure", "no_longer_selected"]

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

/** A chain whose blocks are so many seconds old when they are mined, until `mineLater` is called. */
export const timedChain = (ageInSeconds = 3600) => {
  let age = ageInSeconds
  const chain = new SimulatedChain({ timestampOf: () => Math.ceil(Date.now() / 1000) - age }).mine(10)
  return { chain, mineLater: () => void (age = -1) }
}

/** A monitor of USDC transfers that is written out, so that `keys` can change its selector. */
export const transfersTo = (list: string, keys: object = {}) => ({
  id: "customers",
  network: "eth",
  sinks: ["ledgers"],
  selector: {
    kind: "event",
    address: addresses(USDC),
    event: TRANSFER,
    args: { to: { list } },
    include: ["payment"],
    ...keys,
  },
})

export const allLetters = (runtime: Runtime) =>
  Effect.map(Effect.orDie(lettersIn(runtime).list({ first: 1000, after: null })), ({ items }) =>
    items.map(({ node }) => node),
  )

export const amountIn = ({ payload }: DeadLetter) => (payload === null ? null : amountOf(JSON.parse(payload).event))

/** The payments that are set aside, each as `MONITOR AMOUNT CODE`. Any other dead letter has its reason as its code. */
export const setAsideIn = (runtime: Runtime) =>
  Effect.map(allLetters(runtime), (letters) =>
    [...Map.groupBy(letters, ({ matchId }) => matchId).values()]
      .map(([one]) => `${one!.monitor} ${amountIn(one!)} ${one!.setAside?.code ?? one!.reason}`)
      .toSorted(),
  )

/** The balance of each monitor that has one, and under `setAside` what `setAsideIn` finds, if anything. */
export type Outcome = Readonly<Record<string, number | ReadonlyArray<string>>>

interface Program {
  readonly lists?: Readonly<Record<string, ReadonlyArray<number>>>
  readonly monitors?: ReadonlyArray<any>
  /** Sinks that are no ledgers. */
  readonly sinks?: ReadonlyArray<any>
  readonly prune?: boolean
  readonly startAfter?: Effect.Effect<void>
  readonly cluster?: { readonly address: string; readonly secret: string }
}

export interface Options extends Program {
  readonly confirmations?: number
  /** The ledger `ledgers`, whose balances `settled` returns. By default it is a function sink. */
  readonly ledger?: LedgerOptions
  /** Adds the ledger `other`. */
  readonly other?: LedgerOptions
  readonly storage?: Layer.Layer<Storage, unknown>
  readonly plugins?: ReadonlyArray<any>
  readonly chain?: SimulatedChain
  /** Adds the network `second`, which has a node of its own. By default it reads the same chain. */
  readonly second?: { readonly confirmations?: number; readonly chain?: SimulatedChain; readonly chainId?: number }
}

export const makeExchange = Effect.fnUntraced(function* (options: Options = {}) {
  const { confirmations = 3, chain = new SimulatedChain().mine(10) } = options
  const node = yield* simulatedNode(chain)
  const storage = options.storage ?? layerSqlite({ path: yield* databaseFile })
  const ledger = yield* makeLedger("ledgers", options.ledger ?? { kind: "function" })
  const ledgers = options.other === undefined ? [ledger] : [ledger, yield* makeLedger("other", options.other)]
  const longestWait = Math.max(...ledgers.map((one) => one.confirmations))
  const config = { chain_id: 1, url: node.url, confirmations, start: 1, poll_interval_ms: 20 }
  const networks = [{ id: "eth", chain, node, config }]
  if (options.second !== undefined) {
    const second = { confirmations, chain, chainId: 1, ...options.second }
    const own = yield* simulatedNode(second.chain)
    const changed = { chain_id: second.chainId, url: own.url, confirmations: second.confirmations }
    networks.push({ id: "second", chain: second.chain, node: own, config: { ...config, ...changed } })
  }

  const withSinkIds = (monitor: any) => ({
    ...monitor,
    sinks: [...new Set(monitor.sinks.flatMap((id: string) => ledgers.find((one) => one.id === id)?.sinkIds ?? id))],
  })

  const launch = Effect.fnUntraced(function* (program: Program = {}) {
    const given = { ...options, ...program }
    const { lists, sinks = [], monitors = [depositsTo("customers"), depositsTo("company")] } = given
    const members = { customers: [ALICE, BOB], company: [], own: [WALLET], ...lists }
    const monitorsOf = ({ id }: { readonly id: string }) => monitors.filter((monitor) => monitor.sinks.includes(id))
    const scope = yield* Scope.fork(yield* Effect.scope)
    const stored = Context.get(yield* Layer.buildWithScope(Layer.fresh(storage), scope), Storage)
    const layer = Blockwatcher.layer({
      storage: Layer.succeed(Storage, stored),
      plugins: [evmRpc, webhook, slack, ...(options.plugins ?? [])],
      actions: ledgers.flatMap((one) => one.actionsOn(monitorsOf(one))),
      resources: {
        networks: networks.map((one) => ({ id: one.id, module: "evm-rpc", config: one.config })),
        sinks: [...ledgers.flatMap((one) => one.sinks), ...sinks],
        lists: Object.entries(members).map(([id, accounts]) => ({ id, values: addresses(...accounts) })),
        monitors: monitors.map(withSinkIds),
      },
      ...(program.startAfter && { startAfter: program.startAfter }),
      prune: program.prune ?? false,
      cluster: program.cluster,
    })
    const runtime = yield* Effect.provideService(Layer.buildWithScope(layer, scope), Metric.MetricRegistry, new Map())
    const inRuntime = Effect.provideContext(runtime)
    yield* releaseNewDatabase(runtime)
    for (const one of ledgers) yield* Effect.forkIn(inRuntime(one.follow(monitorsOf(one))), scope)
    const [resources, actions, deadLetters] = [resourcesOf(runtime), Context.get(runtime, Actions), lettersIn(runtime)]
    const caughtUp = Effect.forEach(networks, (one) =>
      waitForCheckpoint(runtime, one.id, one.chain.head.number - one.config.confirmations),
    )
    const openRuns = Effect.forEach(["waiting", "running", "waiting"] as const, (state) => actions.list({ state }))
    const settled: Effect.Effect<Outcome> = Effect.gen(function* () {
      for (const one of networks) one.chain.mine(one.config.confirmations + longestWait + 1)
      yield* caughtUp
      for (const one of networks) {
        const [id, confirmed] = [one.id, one.chain.head.number - one.config.confirmations]
        yield* waitFor("the changes are read", stored.listMarks([id], 0, 1000), (marks) =>
          marks.every(({ isOpen, since }) => !isOpen && since === null),
        )
        yield* waitFor("past blocks are read", stored.rereads([id]), (jobs) =>
          jobs.every(({ state }) => state === "done"),
        )
        yield* waitFor("former definitions have read", stored.endedDefinitions(id), (all) =>
          all.every(({ next, head }) => head !== null && next > Math.min(head, confirmed)),
        )
        yield* waitFor("all is confirmed", stored.oldestUnconfirmed(id), ({ length }) => length === 0)
        yield* waitFor("all is delivered", stored.sinksWithBacklog(id), ({ length }) => length === 0)
      }
      yield* waitFor("the actions rest", openRuns, (pages) => pages.every(({ deliveries }) => deliveries.length === 0))
      for (const one of ledgers) yield* inRuntime(one.untilFollowed)
      const setAside = yield* setAsideIn(runtime)
      return { ...ledger.balances(), ...(setAside.length > 0 && { setAside }) }
    }).pipe(Effect.orDie)
    /** The sum of the standing matches in the feed, for each monitor. */
    const inFeed = Effect.map(inRuntime(standingMatches), (all) =>
      sumsByMonitor(all.map(({ match }) => ({ monitor: match.monitor, amount: amountOf(match.event) }))),
    )
    const letters = allLetters(runtime)
    const letterOf = Effect.fnUntraced(function* (amount: number, monitor = "customers") {
      const letter = (yield* letters).find((one) => one.monitor === monitor && amountIn(one) === amount)
      assert.isDefined(letter, `${amount} is set aside for ${monitor}`)
      return letter
    })
    return {
      ...resources,
      runtime,
      stored,
      deadLetters,
      letters,
      letterOf,
      seeds: Context.get(runtime, Seeds),
      faults: inRuntime(faults),
      /** Waits until exactly these codes of payments that are set aside have faults. */
      untilFaults: (codes: ReadonlyArray<string>) =>
        waitFor(`the faults are [${codes}]`, inRuntime(faults), (all) =>
          isDeepStrictEqual(
            CODES.filter((code) => all.some((fault) => [fault.cause, fault.code].includes(code))),
            codes,
          ),
        ),
      inFeed,
      untilInFeed: (sums: Readonly<Record<string, number>>) =>
        waitFor(`the feed has ${JSON.stringify(sums)}`, inFeed, (found) => isDeepStrictEqual(found, sums)),
      add: (list: string, account: number) => resources.changeList(list, { add: addresses(account) }),
      remove: (list: string, account: number) => resources.changeList(list, { remove: addresses(account) }),
      putMonitor: (monitor: object) => resources.putMonitor(withSinkIds(monitor)),
      send: (amount: number, monitor?: string) =>
        Effect.flatMap(letterOf(amount, monitor), ({ id }) => deadLetters.replay(id)),
      discard: (amount: number, monitor?: string) =>
        Effect.flatMap(letterOf(amount, monitor), ({ id }) => deadLetters.discard(id)),
      rewind: resources.rewindNetwork("eth", endOf(5)),
      backfill: (monitor = "customers") =>
        resources.backfillMonitor(monitor, { from: 1, ...(ledger.sinkIds.length > 0 && { sinks: ledger.sinkIds }) }),
      caughtUp,
      /** Confirms all blocks, and returns the outcome once nothing is left to read or to deliver. */
      settled,
      stop: Scope.close(scope, Exit.void),
    }
  })

  let transactions = 0

  return {
    chain,
    node,
    secondNode: networks[1]?.node,
    ledger,
    other: ledgers[1],
    balances: ledger.balances,
    launch,
    /** Starts the program, and waits until it has read all confirmed blocks. */
    start: (program?: Program) => Effect.tap(launch(program), ({ caughtUp }) => caughtUp),
    /** Mines a block with one transfer, and returns its number. */
    pay: (to: number, amount: number, { from = STRANGER as number, token = USDC as number } = {}) => {
      const hash = `0x${String(++transactions).padStart(64, "0")}`
      return chain.mine(1, [transfer(token, from, to, amount)], [{ to: addressOf(token), hash }]).head.number
    },
    /** Replaces the blocks from `first` on with a longer branch. `moves` gives the new height of each payment that stays. */
    reorg: (first: number, moves: Readonly<Record<number, number>> = {}) => {
      const kept = new Map(Object.entries(moves).map(([from, to]) => [to, chain.fromGenesis[Number(from)]!]))
      const head = chain.head.number
      chain.reorg(head - first + 1, {
        length: Math.max(head + 1, ...kept.keys()) - first + 1,
        logs: (block) => kept.get(block)?.logs ?? [],
        transactions: (block) => kept.get(block)?.transactions ?? [],
      })
    },
  }
})

export type Server = Effect.Success<ReturnType<Effect.Success<ReturnType<typeof makeExchange>>["launch"]>>
