import { Clock, Effect, Exit, Schema, Scope, Struct } from "effect"
import type { Address } from "viem"
import { faults } from "../../core/index.ts"
import { type Message, type SinkEvent, SinkPlugin } from "../../core/plugin/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { anvil } from "./anvil.ts"
import { usd } from "./constants.ts"
import market from "./contracts/Market.json" with { type: "json" }
import { type Plan, type PlanName, PLANS, provider } from "./plans.ts"
import { rpcProxy } from "./rpc-proxy.ts"
import { databaseFile, networkNow, resourcesOf, startRuntime } from "./runtime.ts"
import { callData, type SAFE_VERSIONS, StandardContracts } from "./standard-contracts.ts"
import { wait, waitFor } from "./wait.ts"

/** The presets that most tests turn off, because they would only add messages. */
export const QUIET = { "safe-executed": false, "unlimited-approval": false, "supply-changed": false, paused: false }

/** The network `n`, which follows anvil at its head. */
export const networkOf = (url: string, config: object = {}) => ({
  id: "n",
  module: "evm-rpc",
  config: { chain_id: 31_337, url, confirmations: 0, abi_services: false, poll_interval_ms: 100, ...config },
})

/** Whether a request is part of an inspection. Nothing else asks for the slot of an EIP-1822 proxy. */
export const isInspection = (request: string): boolean => request.includes("c5f16f0fcc639fa48a6947836d9850f5")

/** The part of an address that the ids of its monitors contain. */
export const idPart = (address: string): string => (address.slice(2, 6) + address.slice(-4)).toLowerCase()

const says =
  (pattern: RegExp) =>
  ({ severity, title, text }: Message) =>
    pattern.test(`${severity}: ${title}. ${text}`)

export interface WatchHarnessOptions {
  /** The plan of a provider whose limits the node has, apart from its rate. */
  readonly plan?: PlanName | Plan | undefined
  /** Further keys for the config of the network. */
  readonly networkConfig?: object
  /** The plugins of further sinks. */
  readonly sinks?: ReadonlyArray<SinkPlugin>
}

export interface Watched {
  readonly address: Address
  readonly name?: string | undefined
  readonly presets?: object
  readonly abi?: ReadonlyArray<unknown>
}

/**
 * Starts anvil with a token and a lending market, and a server that reads it through the proxy `node`. The server's clock
 * moves with that of the chain, and its chat gets every message.
 */
export const startWatchHarness = Effect.fnUntraced(function* ({
  plan,
  networkConfig,
  sinks = [],
}: WatchHarnessOptions = {}) {
  const chain = yield* anvil()
  const contracts = new StandardContracts(chain)
  const limits = typeof plan === "string" ? PLANS[plan] : plan
  const limited = limits && (yield* provider({ ...limits, rate: undefined }, chain.url))
  const node = yield* rpcProxy(limited?.url ?? chain.url)
  const token = yield* wait(() => contracts.token())
  const lender = yield* wait(() => contracts.deploy(market.Market, "address", token))
  const { data } = yield* wait(() => chain.client.call({ to: lender, data: callData("receipt()") }))
  const receipt = `0x${data!.slice(-40)}` as Address

  let skippedMs = 0
  const real = yield* Clock.Clock
  const now = () => real.currentTimeMillisUnsafe() + skippedMs
  const clock: Clock.Clock = Object.assign(Object.create(real), {
    currentTimeMillisUnsafe: now,
    currentTimeMillis: Effect.sync(now),
  })
  const messages: Array<Message> = []
  /** The same messages with their events. A delivery that a restart repeats has the same matches, and counts once. */
  const delivered = new Map<string, { readonly event: SinkEvent; readonly message: Message }>()
  const chat = SinkPlugin.make({
    name: "chat",
    config: Schema.Struct({}),
    destination: true,
    make: () =>
      Effect.succeed({
        timeoutMs: 2_000,
        deliver: (event, { items }) =>
          Effect.map(items!, (all) => {
            for (const { matches, message } of all) {
              messages.push(message)
              delivered.set(`${event.type} ${matches[0]?.id}`, { event, message })
            }
          }),
      }),
  })
  const path = yield* databaseFile
  const start = Effect.gen(function* () {
    const scope = yield* Scope.fork(yield* Effect.scope)
    const resources = {
      networks: [networkOf(node.url, networkConfig)],
      sinks: [{ id: "chat", module: "chat", config: {} }],
      routes: [{ id: "all", match: {}, sinks: ["chat"] }],
    }
    const starting = startRuntime({ plugins: [evmRpc, chat, ...sinks], resources, path })
    return { scope, runtime: yield* Effect.provideService(Scope.provide(starting, scope), Clock.Clock, clock) }
  })
  let server = yield* start
  const resources = () => resourcesOf(server.runtime)
  const pages = () => messages.filter(({ severity }) => severity === "critical")

  const pass = (seconds: number) =>
    wait(async () => {
      skippedMs += seconds * 1000
      await chain.client.increaseTime({ seconds })
      await chain.mine(1)
    })
  /** Lets time pass in small steps until there is a value. */
  const until = <A, E>(what: string, find: () => Effect.Effect<A | undefined | false, E>) =>
    waitFor(what, Effect.delay(Effect.andThen(pass(5), Effect.suspend(find)), 100), Boolean) as Effect.Effect<A>
  const monitors = Effect.suspend(() => resources().monitors)
  const inspectedAt = Effect.suspend(() =>
    Effect.map(resources().watches, ([watch]) => Number(watch!.addresses[0]!.inspectedAt)),
  )
  /** Waits until every monitor has taken effect, and has had a sample after all that has happened. */
  const sampled = Effect.gen(function* () {
    // If time jumped while the network starts, it would take its start for late, and read the test's deployments too.
    const hasStarted = Effect.map(networkNow(server.runtime, "n"), ({ checkpoint }) => checkpoint !== null)
    if ((yield* monitors).length > 0) yield* waitFor("the network has started", hasStarted, Boolean)
    yield* until("all are in effect", () =>
      Effect.map(monitors, (all) => all.length > 0 && all.every((monitor) => monitor.effectiveFrom !== null)),
    )
    yield* pass(30)
    const head = Number(yield* wait(() => chain.client.getBlockNumber()))
    yield* until("the head is read", () =>
      Effect.map(networkNow(server.runtime, "n"), ({ checkpoint }) => (checkpoint?.cursor.primary ?? 0) > head),
    )
  })

  /** Puts the watch `w` with exactly these presets, and waits until all its addresses are inspected. */
  const putWatch = Effect.fnUntraced(function* (watched: ReadonlyArray<Watched>, presets: object = {}) {
    const addresses = watched.map((entry) => ({
      network: "n",
      ...Struct.pick(entry, ["address", "name", "presets", "abi"]),
    }))
    yield* resources().putWatch({ id: "w", addresses, presets: { ...presets } })
    yield* waitFor("all are inspected", resources().watches, (watches) =>
      watches.every((watch) => watch.addresses.every(({ summary }) => summary !== null)),
    )
  })

  /** Deploys a real Safe, whose only owner is anvil's first account. */
  const deploySafe = Effect.fnUntraced(function* (version: (typeof SAFE_VERSIONS)[number] = "1.4.1") {
    const address = yield* wait(() => contracts.safe(version))
    const execute = (to: Address, signature: string, ...args: ReadonlyArray<unknown>) =>
      wait(() => contracts.execute(address, to, callData(signature, ...args)))
    const addOwner = (owner: Address) => execute(address, "addOwnerWithThreshold(address,uint256)", owner, 1n)
    return { address, execute, addOwner }
  })

  return {
    chain,
    contracts,
    node,
    path,
    token,
    lender,
    receipt,
    messages,
    monitors,
    inspectedAt,
    pass,
    until,
    /** Waits for a condition while no time passes on the chain. */
    untilStill: (what: string, holds: () => boolean) => waitFor(what, Effect.sync(holds), Boolean),
    sampled,
    faults: Effect.suspend(() => Effect.provideContext(faults, server.runtime)),
    runtime: () => server.runtime,
    stop: Effect.suspend(() => Scope.close(server.scope, Exit.void)),
    restart: Effect.map(start, (started) => void (server = started)),
    resources,
    deliveries: () => [...delivered.values()],
    deploy: { safe: deploySafe },
    mint: (to: Address, amount: number, at = token) =>
      wait(() => contracts.send(at, "mint(address,uint256)", to, usd(amount))),
    putWatch,
    /** Watches addresses without the `QUIET` presets, and waits for a sample. A bare first address is named "Ours". */
    watch: (addresses: ReadonlyArray<Address | Watched>, presets: object = {}) => {
      const watched = addresses.map((address, i) =>
        typeof address === "string" ? { address, ...(i === 0 && { name: "Ours" }) } : address,
      )
      return Effect.andThen(putWatch(watched, { ...QUIET, ...presets }), sampled)
    },
    /** Skips time, and waits for the inspection that is then due. */
    refreshAfter: Effect.fnUntraced(function* (seconds: number) {
      const due = now() + seconds * 1000
      yield* pass(seconds)
      yield* until("it is inspected", () => Effect.map(inspectedAt, (at) => at >= due))
    }),
    /** Waits for a message that matches as `SEVERITY: TITLE. TEXT`, and returns it. */
    told: (pattern: RegExp) => until(`the chat gets ${pattern}`, () => Effect.sync(() => messages.find(says(pattern)))),
    /** Waits for a critical message that matches in the same way, and returns it. */
    expectPage: (pattern: RegExp) =>
      until(`a page says ${pattern}`, () => Effect.sync(() => pages().find(says(pattern)))),
    pages,
    notices: () => messages.filter(({ title }) => title.startsWith("The watch of")).map(({ text }) => text),
    /** The monitors whose ids name an address. */
    monitorsOf: (address: string) =>
      Effect.map(monitors, (all) => all.filter(({ id }) => id.includes(idPart(address)))),
  }
})
