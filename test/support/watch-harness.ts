import { Clock, Effect, Exit, Schema, Scope } from "effect"
import type { Address } from "viem"
import { faults } from "../../core/index.ts"
import { type Message, SinkPlugin } from "../../core/plugin/index.ts"
import evmRpc from "../../plugins/sources/evm-rpc/index.ts"
import { idPart, networkOf } from "../core/services/watches/mining-chain.ts"
import { anvil } from "./anvil.ts"
import { usd } from "./constants.ts"
import market from "./contracts/Market.json" with { type: "json" }
import { type Plan, type PlanName, PLANS, provider } from "./plans.ts"
import { rpcProxy } from "./rpc-proxy.ts"
import { databaseFile, networkNow, resourcesOf, startRuntime } from "./runtime.ts"
import { callData, StandardContracts } from "./standard-contracts.ts"
import { wait, waitFor } from "./wait.ts"

/** These would only add backtests and messages. */
const QUIET = { "safe-executed": false, "unlimited-approval": false, "supply-changed": false, paused: false }

/** A lending market, and a server whose clock moves with that of the chain. Its chat gets everything. */
export const startWatchHarness = Effect.fnUntraced(function* (
  plan?: PlanName | Plan,
  sinks: ReadonlyArray<SinkPlugin> = [],
  networkConfig: object = {},
) {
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
  const chat = SinkPlugin.make({
    name: "chat",
    config: Schema.Struct({}),
    destination: true,
    make: () =>
      Effect.succeed({
        timeoutMs: 2_000,
        deliver: (_, { items }) =>
          Effect.map(items!, (all) => void messages.push(...all.map(({ message }) => message))),
      }),
  })
  const path = yield* databaseFile
  const start = Effect.gen(function* () {
    const scope = yield* Scope.fork(yield* Effect.scope)
    const network = networkOf(node.url)
    const resources = {
      networks: [{ ...network, config: { ...network.config, ...networkConfig } }],
      sinks: [{ id: "chat", module: "chat", config: {} }],
      routes: [{ id: "all", match: {}, sinks: ["chat"] }],
    }
    const starting = startRuntime({ plugins: [evmRpc, chat, ...sinks], resources, path })
    return { scope, runtime: yield* Effect.provideService(Scope.provide(starting, scope), Clock.Clock, clock) }
  })
  let server = yield* start

  const pass = (seconds: number) =>
    wait(async () => {
      skippedMs += seconds * 1000
      await chain.client.increaseTime({ seconds })
      await chain.mine(1)
    })
  /** Lets time pass in small steps until there is a value. */
  const until = <A, E>(what: string, find: () => Effect.Effect<A | undefined | false, E>) =>
    waitFor(what, Effect.delay(Effect.andThen(pass(5), Effect.suspend(find)), 100), Boolean) as Effect.Effect<A>
  const monitors = Effect.suspend(() => resourcesOf(server.runtime).monitors)
  const inspectedAt = Effect.suspend(() =>
    Effect.map(resourcesOf(server.runtime).watches, ([watch]) => Number(watch!.addresses[0]!.inspectedAt)),
  )
  /** Waits until every monitor has taken effect, and has had a sample after all that has happened. */
  const sampled = Effect.gen(function* () {
    yield* until("all are in effect", () =>
      Effect.map(monitors, (all) => all.length > 0 && all.every((one) => one.effectiveFrom !== null)),
    )
    yield* pass(30)
    const head = Number(yield* wait(() => chain.client.getBlockNumber()))
    yield* until("the head is read", () =>
      Effect.map(networkNow(server.runtime, "n"), ({ checkpoint }) => (checkpoint?.cursor.primary ?? 0) > head),
    )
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
    mint: (to: Address, amount: number, at = token) =>
      wait(() => contracts.send(at, "mint(address,uint256)", to, usd(amount))),
    watch: Effect.fnUntraced(function* (addresses: ReadonlyArray<Address>, presets: object = {}) {
      const watched = addresses.map((address, i) => ({ network: "n", address, ...(i === 0 && { name: "Ours" }) }))
      yield* resourcesOf(server.runtime).putWatch({ id: "w", addresses: watched, presets: { ...QUIET, ...presets } })
      const watches = resourcesOf(server.runtime).watches
      yield* waitFor("all are inspected", watches, ([one]) => one!.addresses.every(({ summary }) => summary !== null))
      yield* sampled
    }),
    /** Skips time, and waits for the inspection that is then due. */
    refreshAfter: Effect.fnUntraced(function* (seconds: number) {
      const due = now() + seconds * 1000
      yield* pass(seconds)
      yield* until("it is inspected", () => Effect.map(inspectedAt, (at) => at >= due))
    }),
    /** Waits for a message whose severity, title and text match. */
    told: (pattern: RegExp) =>
      until(`the chat gets ${pattern}`, () =>
        Effect.sync(() => messages.find(({ severity, title, text }) => pattern.test(`${severity}: ${title}. ${text}`))),
      ),
    pages: () => messages.filter(({ severity }) => severity === "critical"),
    notices: () => messages.filter(({ title }) => title.startsWith("The watch of")).map(({ text }) => text),
    /** The monitors whose ids name an address. */
    monitorsOf: (address: string) =>
      Effect.map(monitors, (all) => all.filter(({ id }) => id.includes(idPart(address)))),
  }
})
