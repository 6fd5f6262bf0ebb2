import { assert, it } from "@effect/vitest"
import { Clock, Effect, Metric } from "effect"
import { TestClock } from "effect/testing"
import { faults } from "../../../../../core/index.ts"
import bitcoinRpc from "../../../../../plugins/sources/bitcoin-rpc/index.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import solanaRpc from "../../../../../plugins/sources/solana-rpc/index.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { addressOf, transfer, TRANSFER } from "../../../../../server/devnet/simulated/transfer.ts"
import { toAlice, payAlice } from "../../../../plugins/sources/solana-rpc/watch.ts"
import { extended, startBitcoinNode } from "../../../../support/bitcoin-node.ts"
import { networkNow, resourcesOf, startRuntime } from "../../../../support/runtime.ts"
import { SolanaLedger } from "../../../../support/solana-ledger.ts"
import { solanaNode } from "../../../../support/solana-node.ts"
import { tick, tickUntil } from "../../../../support/test-clock.ts"

const NOW = 1_790_000_000
const TOP = 2000

const ownMetrics = <A, E, R>(test: Effect.Effect<A, E, R>) =>
  Effect.provideService(test, Metric.MetricRegistry, new Map())

/** Runs one network on the test clock. `grow` gets each second, to mine what is due. */
const watching = Effect.fnUntraced(function* (
  module: string,
  config: {},
  selector: {},
  grow: (second: number) => void,
) {
  yield* TestClock.setTime(NOW * 1000)
  const heartbeats = { count: 0 }
  const monitor = { id: "all", network: "net", selector, sinks: [] }
  const runtime = yield* startRuntime({
    plugins: [bitcoinRpc, evmRpc, solanaRpc],
    resources: { networks: [{ id: "net", module, config }], monitors: [monitor] },
    heartbeat: Effect.sync(() => void heartbeats.count++),
  })
  const network = networkNow(runtime, "net")
  const second = Effect.flatMap(Clock.currentTimeMillis, (now) => (grow(now / 1000 - NOW), tick))
  yield* tickUntil(
    "it runs",
    Effect.map(network, ({ state }) => state === "RUNNING"),
  )
  return {
    network,
    monitor,
    heartbeats,
    resources: resourcesOf(runtime),
    /** The network's faults after these seconds. */
    after: Effect.fnUntraced(function* (seconds: number) {
      yield* Effect.repeat(second, { times: seconds - 1 })
      const found = (yield* Effect.provideContext(faults, runtime)).filter(({ kind }) => kind === "network")
      return found.map(({ severity, cause, text }) => `${severity} ${cause}: ${text}`).join("\n")
    }),
  }
})

const ethereum = Effect.fnUntraced(function* (
  config: object,
  { blockSeconds = 12, late = 0, client = "Geth", frozenFrom = Infinity } = {},
) {
  const timestampOf = (block: number) => NOW - late + Math.floor((block - TOP) * blockSeconds)
  const chain = new SimulatedChain({ timestampOf }).mine(TOP)
  chain.finalized = TOP - 1800
  const node = yield* simulatedNode(chain)
  node.fault = (method) => (method === "web3_clientVersion" ? { result: client } : undefined)
  const watched = yield* watching(
    "evm-rpc",
    { chain_id: 1, url: node.url, confirmations: 0, start: "latest", ...config },
    { kind: "event", address: [addressOf(1)], event: TRANSFER },
    (second) => {
      if (second < frozenFrom)
        chain.mine(TOP + Math.floor(second / blockSeconds) - chain.head.number, [transfer(1, 2, 3, 4)])
    },
  )
  return { chain, node, ...watched }
})

it.effect("finality that stalled six hours before the start is a fault, and stops the heartbeat", () =>
  Effect.gen(function* () {
    const { chain, after, network, heartbeats, resources, monitor } = yield* ethereum({
      confirmations: "finalized",
      start: 190,
    })
    assert.match(yield* after(40), /^critical finality_stalled: .* block 201 has waited for 6 h.*20 min is usual$/)
    assert.closeTo((yield* network).lagSeconds!, 6 * 3600, 120)
    heartbeats.count = 0
    yield* after(65)
    assert.strictEqual(heartbeats.count, 0)

    yield* resources.putMonitor({ ...monitor, enabled: false })
    assert.strictEqual(yield* after(10), "")
    yield* resources.putMonitor(monitor)
    assert.include(yield* after(20), "finality_stalled")
    heartbeats.count = 0
    chain.finalized = chain.head.number - 64
    assert.strictEqual(yield* after(70), "")
    assert.isAbove(heartbeats.count, 0)
  }).pipe(ownMetrics),
)

it.effect("too few requests_per_second are a fault within three minutes, with the true lag, until a pause", () =>
  Effect.gen(function* () {
    const { chain, after, network, resources } = yield* ethereum({ requests_per_second: 1 }, { blockSeconds: 1 })
    assert.match(yield* after(180), /^critical network_behind: .* behind the head/)
    const { lag, lagSeconds, checkpoint, isLate } = yield* network
    const real = chain.head.number - checkpoint!.cursor.primary
    assert.isTrue(isLate)
    for (const shown of [lag, lagSeconds]) assert.closeTo(shown!, real, 25)
    yield* resources.pauseNetwork("net")
    assert.match(yield* after(10), /^\w+ network_paused: it is paused$/)
    assert.deepInclude(yield* network, { isLate: false, lag: null, lagSeconds: null })
  }).pipe(ownMetrics),
)

it.effect("so is a Solana node that serves half the chain's pace", () =>
  Effect.gen(function* () {
    const ledger = new SolanaLedger()
    payAlice(ledger, 1)
    const node = yield* solanaNode(ledger)
    const config = { ...node.config, poll_interval_ms: 1000, whole_blocks: true, requests_per_second: 0.5 }
    let slot = 0
    const { after, network } = yield* watching("solana-rpc", config, toAlice, () => (slot = ledger.mine()))
    assert.match(yield* after(180), /^critical network_behind/)
    const { lag, lagSeconds, checkpoint } = yield* network
    for (const shown of [lag, lagSeconds]) assert.closeTo(shown!, slot - checkpoint!.cursor.primary, 35)
  }).pipe(ownMetrics),
)

it.effect("the only node of a public chain is a fault if it follows a day behind", () =>
  Effect.gen(function* () {
    const { after, network } = yield* ethereum({ start: TOP }, { late: 86_400 })
    assert.match(yield* after(100), /^critical head_old: .* was 2[34] h.* old when it came$/)
    assert.isNull((yield* network).lag)
    assert.closeTo((yield* network).lagSeconds!, 86_400, 60)
  }).pipe(ownMetrics),
)

it.effect("a fork on anvil is not, and its lag is unknown while it answers 401", () =>
  Effect.gen(function* () {
    const { node, after, network } = yield* ethereum({}, { late: 86_400, client: "anvil/v1.3.0" })
    assert.strictEqual(yield* after(100), "")
    const { fault } = node
    node.fault = () => ({ http: { status: 401, body: "{}" } })
    assert.match(yield* after(200), /^critical node_refusing_key: .*$/)
    assert.deepInclude(yield* network, { lag: null, lagSeconds: null, isLate: false })
    node.fault = fault
    yield* tickUntil(
      "it has caught up",
      Effect.map(network, ({ lag, lagSeconds }) => lag === 0 && lagSeconds === 0),
    )
    assert.strictEqual(yield* after(10), "")
  }).pipe(ownMetrics),
)

it.effect("a network that is hours behind is a fault until it has caught up, although it gains", () =>
  Effect.gen(function* () {
    const { after, network } = yield* ethereum({ start: 1, max_block_range: 5, requests_per_second: 1 })
    yield* after(60)
    do assert.match(yield* after(60), /^critical network_behind: .* behind the head/)
    while ((yield* network).lag! > 300)
    yield* tickUntil(
      "it has caught up",
      Effect.map(network, ({ lag }) => lag === 0),
    )
    assert.strictEqual(yield* after(60), "")
  }).pipe(ownMetrics),
)

it.effect("nor are 45 minutes without a Bitcoin block", () =>
  Effect.gen(function* () {
    const genesis = { ...extended()[0]!, timestamp: NOW - 12 * 600 }
    const { url } = yield* startBitcoinNode(extended([genesis], ...Array.from({ length: 12 }, () => [])))
    const config = { chain: "bitcoin", urls: [url], start: "latest" }
    const { after, heartbeats } = yield* watching("bitcoin-rpc", config, { kind: "block" }, () => {})
    for (let minute = 0; minute < 45; minute++) assert.strictEqual(yield* after(60), "")
    assert.isAbove(heartbeats.count, 40)
  }).pipe(ownMetrics),
)

it.effect("a frozen node is the network's error and a fault within two minutes, until a block comes or a pause", () =>
  Effect.gen(function* () {
    const { chain, after, network, resources } = yield* ethereum({}, { frozenFrom: 25 })
    assert.strictEqual(yield* after(120), "")
    assert.match(yield* after(15), /^critical chain_silent: no node has had a new block .* the newest is 2002, at 127/)
    assert.strictEqual((yield* network).errorCode, "network_error")
    chain.mine(1)
    assert.strictEqual(yield* after(10), "")
    assert.include(yield* after(110), "chain_silent")
    yield* resources.pauseNetwork("net")
    assert.match(yield* after(10), /^\w+ network_paused: it is paused$/)
    assert.isNull((yield* network).error)
  }).pipe(ownMetrics),
)

it.effect("a frozen Solana node is a fault after a minute", () =>
  Effect.gen(function* () {
    const ledger = new SolanaLedger()
    payAlice(ledger, 1)
    const { config } = yield* solanaNode(ledger)
    const { after } = yield* watching("solana-rpc", { ...config, poll_interval_ms: 1000 }, toAlice, () => {})
    assert.strictEqual(yield* after(45), "")
    assert.match(yield* after(25), /^critical chain_silent: no node has had a new block since /)
  }).pipe(ownMetrics),
)
