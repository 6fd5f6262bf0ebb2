import { assert, it } from "@effect/vitest"
import { Effect, Metric, Record } from "effect"
import { TestClock } from "effect/testing"
import { faults, type SinkEvent } from "../../../../core/index.ts"
import type { Confirmations, DeclaredConfirmations } from "../../../../core/model/confirmations.ts"
import type { SourcePlugin } from "../../../../core/plugin/index.ts"
import bitcoinRpc from "../../../../plugins/sources/bitcoin-rpc/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import solanaRpc from "../../../../plugins/sources/solana-rpc/index.ts"
import { SimulatedChain } from "../../../../server/devnet/simulated/chain.ts"
import { rawBlock } from "../../../../server/devnet/simulated/methods.ts"
import { simulatedNode } from "../../../../server/devnet/simulated/node.ts"
import { addressOf, transfer, TRANSFER } from "../../../../server/devnet/simulated/transfer.ts"
import { payAlice, toAlice } from "../../../plugins/sources/solana-rpc/watch.ts"
import { extended, startBitcoinNode } from "../../../support/bitcoin-node.ts"
import { resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { SolanaLedger } from "../../../support/solana-ledger.ts"
import { solanaNode } from "../../../support/solana-node.ts"
import { tick, tickUntil } from "../../../support/test-clock.ts"

const NOW = 1_790_000_000

const ownMetrics = <A, E, R>(test: Effect.Effect<A, E, R>) =>
  Effect.provideService(test, Metric.MetricRegistry, new Map())

/** Runs one network on the test clock. Its matches go to `seen` at once, and to `ledger` after these confirmations. */
const watching = Effect.fnUntraced(function* (
  plugin: SourcePlugin<any, any>,
  config: Record<string, unknown>,
  selector: {},
  confirmations: DeclaredConfirmations,
) {
  yield* TestClock.setTime(NOW * 1000)
  const got = { seen: [] as Array<string>, ledger: [] as Array<string> }
  const deliverTo = (sink: keyof typeof got) => (event: SinkEvent) =>
    Effect.sync(() => got[sink].push(event.type === "match" ? event.id : event.type))
  const runtime = yield* startRuntime({
    plugins: [plugin],
    resources: {
      networks: [{ id: "net", module: plugin.name, config }],
      sinks: [
        { id: "seen", deliver: deliverTo("seen") },
        { id: "ledger", deliver: deliverTo("ledger"), confirmations },
      ],
      monitors: [{ id: "all", network: "net", selector, sinks: ["seen", "ledger"] }],
    },
  })
  const faultText = Effect.map(Effect.provideContext(faults, runtime), (all) =>
    all.map(({ severity, cause, text }) => `${severity} ${cause}: ${text}`).join("\n"),
  )
  return {
    got,
    /** Gives the network this wait, and then removes the ledger's. */
    moveWait: (keys: { readonly confirmations?: Confirmations }) =>
      Effect.andThen(
        resourcesOf(runtime).putNetwork({
          id: "net",
          module: plugin.name,
          config: { ...Record.remove(config, "confirmations"), ...keys },
        }),
        resourcesOf(runtime).putSink({ id: "ledger", module: "host:ledger", config: {} }),
      ),
    untilGot: (sink: keyof typeof got, count: number) =>
      tickUntil(`${sink} has ${count} events`, () => got[sink].length >= count),
    untilFault: (pattern: RegExp) =>
      tickUntil(
        `a fault matches ${pattern}`,
        Effect.map(faultText, (text) => pattern.test(text)),
      ),
    untilNoFault: (cause: string) =>
      tickUntil(
        `${cause} is over`,
        Effect.map(faultText, (text) => !text.includes(cause)),
      ),
  }
})

/** Ethereum with a transfer in its newest block, and a ledger that waits, by default for finality. */
const ethereum = Effect.fnUntraced(function* (
  finalized: number | null,
  wait: Confirmations = "finalized",
  networkWait: Confirmations = 0,
) {
  const chain = new SimulatedChain({ timestampOf: (block) => NOW + (block - 2001) * 12 }).mine(2000)
  chain.mine(1, [transfer(1, 2, 3, 4)])
  chain.finalized = finalized
  const node = yield* simulatedNode(chain)
  const selector = { kind: "event", address: [addressOf(1)], event: TRANSFER }
  const watched = yield* watching(
    evmRpc,
    { chain_id: 1, url: node.url, confirmations: networkWait, start: 2000 },
    selector,
    wait,
  )
  return { chain, node, ...watched }
})

it.effect("blocks that a node only claims to have are no confirmations", () =>
  Effect.gen(function* () {
    // Without a wait of its own, the network would follow the hashes down from the false head, and read nothing.
    const { chain, node, got, untilGot } = yield* ethereum(2000, 50, 2)
    chain.mine(2)
    yield* untilGot("seen", 1)
    // The 40 real blocks fill a batch, so a read succeeds while the node claims 60.
    chain.mine(1, [transfer(1, 2, 3, 5)]).mine(39)
    // It also serves its false head by number, but not the blocks below.
    const number = `0x${(chain.head.number + 20).toString(16)}`
    const result = { ...rawBlock(chain.head, false), number, hash: `0x${"f".repeat(64)}` }
    node.fault = (method, [block]) =>
      method === "eth_getBlockByNumber" && ["latest", number].includes(block) ? { result } : undefined
    yield* untilGot("seen", 2)
    node.fault = () => undefined
    chain.mine(1, [transfer(1, 2, 3, 6)]).mine(2)
    yield* untilGot("seen", 3)
    assert.isEmpty(got.ledger)
    chain.mine(5)
    yield* untilGot("ledger", 1)
    assert.deepStrictEqual(got.ledger, [got.seen[0]])
  }).pipe(ownMetrics),
)

it.effect(
  "finality that stands still for a sink is a fault, and the sink gets its match when that moves without a block",
  () =>
    Effect.gen(function* () {
      const { chain, got, untilGot, untilFault, untilNoFault } = yield* ethereum(200)
      yield* untilGot("seen", 1)
      yield* untilFault(/critical finality_stalled: .* block 201 has waited for 6 h/)
      assert.isEmpty(got.ledger)
      chain.finalized = 2001
      yield* Effect.andThen(untilGot("ledger", 1), untilNoFault("finality_stalled"))
    }).pipe(ownMetrics),
)

it.effect("a tag that no node reports is a fault, and no number of blocks replaces it", () =>
  Effect.gen(function* () {
    const { chain, got, untilGot, untilFault, untilNoFault } = yield* ethereum(null)
    chain.mine(100)
    yield* untilGot("seen", 1)
    yield* untilFault(/critical confirmations_unknown: .*sink ledger waits for finalized blocks, but no node reports/)
    assert.isEmpty(got.ledger)
    chain.finalized = 2050
    yield* Effect.andThen(untilGot("ledger", 1), untilNoFault("confirmations_unknown"))
  }).pipe(ownMetrics),
)

it.effect("a number of blocks that replaces the network's own tag is a warning, which hides no outage", () =>
  Effect.gen(function* () {
    const { chain, node, untilGot, untilFault, untilNoFault } = yield* ethereum(null, 0, "finalized")
    node.tags = false
    chain.mine(64)
    yield* untilGot("seen", 1)
    yield* untilFault(/^warning finality_assumed: .*64 confirmations are used instead/m)
    node.fault = () => ({ http: { status: 503, body: "" } })
    yield* untilFault(/^critical node_down: (?!.*64 confirmations)[^]*^warning finality_assumed/m)
    node.fault = () => undefined
    node.tags = true
    chain.finalized = 2050
    yield* untilNoFault("finality_assumed")
  }).pipe(ownMetrics),
)

it.effect("a match that now waits for its network's tag is released when that moves without a block", () =>
  Effect.gen(function* () {
    const { chain, got, untilGot, moveWait } = yield* ethereum(2000)
    chain.mine(1, [transfer(1, 2, 3, 5)])
    yield* Effect.andThen(untilGot("seen", 2), moveWait({ confirmations: "finalized" }))
    for (const count of [1, 2]) {
      chain.finalized = 2000 + count
      yield* untilGot("ledger", count)
      assert.lengthOf(got.ledger, count)
    }
  }).pipe(ownMetrics),
)

it.effect("a fork right after the network's wait was raised is retracted before the next block is read", () =>
  Effect.gen(function* () {
    const { chain, got, untilGot, moveWait } = yield* ethereum(2000)
    yield* Effect.andThen(untilGot("seen", 1), moveWait({ confirmations: 12 }))
    // A new run compares its blocks with the chain once, so the fork must come after that.
    yield* Effect.repeat(tick, { times: 30 })
    chain.reorg(1, { length: 2 })
    yield* untilGot("seen", 2)
    assert.strictEqual(got.seen[1], "retracted")
    assert.isEmpty(got.ledger)
  }).pipe(ownMetrics),
)

const bitcoin = Effect.fnUntraced(function* (confirmations: DeclaredConfirmations) {
  const base = extended([{ ...extended()[0]!, timestamp: NOW - 3000 }], [], [])
  const node = yield* startBitcoinNode(extended(base, [], []))
  const config = { chain: "bitcoin", urls: [node.url], start: 1, confirmations: 0, poll_interval_ms: 1000 }
  return { base, node, ...(yield* watching(bitcoinRpc, config, { kind: "output", coinbase: true }, confirmations)) }
})

it.effect("on Bitcoin, a sink gets the blocks that are deep enough, and nothing of a shallower fork", () =>
  Effect.gen(function* () {
    const { base, node, got, untilGot } = yield* bitcoin({ net: 2 })
    yield* Effect.andThen(untilGot("seen", 4), untilGot("ledger", 2))
    node.state.chain = extended(base, [], [], [])
    yield* Effect.andThen(untilGot("seen", 9), untilGot("ledger", 3))
    // Blocks 3 and 4 were retracted at `seen`, and then came blocks 3 to 5 of the fork.
    assert.deepStrictEqual(got.ledger, [got.seen[0], got.seen[1], got.seen[6]])
  }).pipe(ownMetrics),
)

it.effect("on Bitcoin, a wait that returns to the network's default holds", () =>
  Effect.gen(function* () {
    const { node, got, untilGot, moveWait } = yield* bitcoin(5)
    yield* Effect.andThen(untilGot("seen", 4), moveWait({}))
    for (const count of [1, 3]) {
      node.state.chain = extended(node.state.chain, [], [])
      yield* untilGot("ledger", count)
      assert.deepStrictEqual(got.ledger, got.seen.slice(0, count))
    }
  }).pipe(ownMetrics),
)

it.effect("on Bitcoin, a fork right after the network's wait was raised is retracted at once", () =>
  Effect.gen(function* () {
    const { base, node, got, untilGot, moveWait } = yield* bitcoin(5)
    yield* Effect.andThen(untilGot("seen", 4), moveWait({}))
    yield* Effect.repeat(tick, { times: 5 })
    node.state.chain = extended(base, [], [], [])
    yield* untilGot("seen", 6)
    assert.deepStrictEqual(got.seen.slice(4), ["retracted", "retracted"])
    assert.isEmpty(got.ledger)
  }).pipe(ownMetrics),
)

it.effect("on Bitcoin, finalized is a fault", () =>
  Effect.gen(function* () {
    const { got, untilGot, untilFault } = yield* bitcoin("finalized")
    yield* Effect.andThen(
      untilGot("seen", 4),
      untilFault(/critical confirmations_unknown: .*waits for finalized blocks/),
    )
    assert.isEmpty(got.ledger)
  }).pipe(ownMetrics),
)

it.effect("on Solana, every match is finalized", () =>
  Effect.gen(function* () {
    const ledger = new SolanaLedger()
    const start = payAlice(ledger, 1)
    const node = yield* solanaNode(ledger)
    const { got, untilGot } = yield* watching(solanaRpc, { ...node.config, start }, toAlice, "finalized")
    yield* Effect.andThen(untilGot("seen", 1), untilGot("ledger", 1))
    assert.deepStrictEqual(got.ledger, got.seen)
  }).pipe(ownMetrics),
)

it.effect("a source that says nothing of depth is a fault", () =>
  Effect.gen(function* () {
    const feed = new ScriptedFeed()
    feed.append([{ name: "Transfer", value: 1n }], [], [])
    const plugin = scriptedSource(feed)
    const { got, untilGot, untilFault } = yield* watching(plugin, { start: 0 }, { name: "Transfer" }, 1)
    yield* Effect.andThen(untilGot("seen", 1), untilFault(/critical confirmations_unknown: .*cannot tell how deep/))
    assert.isEmpty(got.ledger)
  }).pipe(ownMetrics),
)
