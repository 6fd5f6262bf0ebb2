import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { faults } from "../../../core/index.ts"
import { nextOf } from "../../../core/model/cursor.ts"
import { Secrets } from "../../../core/plugin/index.ts"
import bitcoinRpc from "../../../plugins/sources/bitcoin-rpc/index.ts"
import evmRpc from "../../../plugins/sources/evm-rpc/index.ts"
import { GENESIS_HASHES } from "../../../plugins/sources/solana-rpc/config.ts"
import solanaRpc from "../../../plugins/sources/solana-rpc/index.ts"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf, transfer } from "../../../server/devnet/simulated/transfer.ts"
import { makeSource, outside, secretsFrom } from "../../plugins/sources/evm-rpc/driver.ts"
import { ownMetrics, transfersOf } from "../../plugins/sources/evm-rpc/following/head-first/follower.ts"
import { Receiver } from "../../plugins/sources/evm-rpc/sampling/watch.ts"
import { payAlice, toAlice } from "../../plugins/sources/solana-rpc/watch.ts"
import { extended, startBitcoinNode } from "../../support/bitcoin-node.ts"
import { DAY, HOUR } from "../../support/constants.ts"
import { networkNow, resourcesOf, startRuntime } from "../../support/runtime.ts"
import { SolanaLedger } from "../../support/solana-ledger.ts"
import { NodeError, solanaNode } from "../../support/solana-node.ts"
import { tick, tickUntil } from "../../support/test-clock.ts"

const NOW = 1_790_000_000
const GETH = { web3_clientVersion: "Geth/v1.17.5-stable", eth_syncing: false }
const INDEXING = { currentBlock: "0x0", highestBlock: "0x0", txIndexRemainingBlocks: "0x1" }

/** Runs an effect while the test clock advances. */
const ticking = Effect.fnUntraced(function* <A, E, R>(effect: Effect.Effect<A, E, R>) {
  const fiber = yield* Effect.forkChild(effect)
  yield* tickUntil("it has ended", () => fiber.pollUnsafe() !== undefined)
  return yield* Fiber.join(fiber)
})

const startNetwork = Effect.fnUntraced(function* (module: string, config: {}, selector: {}) {
  yield* TestClock.setTime(NOW * 1000)
  const receiver = new Receiver()
  const runtime = yield* startRuntime({
    plugins: [bitcoinRpc, evmRpc, solanaRpc],
    resources: {
      networks: [{ id: "net", module, config }],
      sinks: [{ id: "ledger", deliver: receiver.deliver }],
      monitors: [{ id: "paid", network: "net", selector, sinks: ["ledger"] }],
    },
  })
  const shown = networkNow(runtime, "net")
  return {
    receiver,
    resources: resourcesOf(runtime),
    reach: (block: number) =>
      tickUntil(
        `block ${block} is read`,
        Effect.map(shown, ({ checkpoint }) => checkpoint !== null && nextOf(checkpoint.cursor) > block),
      ),
    faultsAfter: Effect.fnUntraced(function* (seconds: number) {
      yield* Effect.repeat(tick, { times: seconds })
      const found = yield* Effect.provideContext(faults, runtime)
      return found.flatMap(({ kind, cause, text }) => (kind === "monitor" ? [] : `${cause}: ${text}`)).join("\n")
    }),
  }
})

/** Makes a chain whose head has some age, and a node with these answers. `pay` mines a payment of an age. */
const oldChain = Effect.fnUntraced(function* (age: number, answers: Record<string, unknown>, blocks = 9, chainId = 1) {
  let time = NOW - age
  const chain = new SimulatedChain({
    chainId,
    timestampOf: () => time,
    state: ({ kind }) => (kind === "balance" ? 10n ** 20n : 0n),
  }).mine(blocks)
  const node = yield* simulatedNode(chain)
  node.fault = (method) => (method in answers ? { result: answers[method] } : undefined)
  const pay = (paidAgo: number, value: number) => {
    time = NOW - paidAgo
    return chain.mine(1, [transfer(1, 2, 3, value)]).head.number
  }
  const start = (config = {}) =>
    startNetwork("evm-rpc", { chain_id: chainId, urls: [node.url], confirmations: 0, ...config }, transfersOf(1))
  return { chain, node, pay, start }
})

const valuesIn = (receiver: Receiver) => receiver.of("paid").map(({ args }) => Number(args.value))

describe("a node whose head is old", () => {
  it.effect.each([
    { name: "geth", age: 20 * DAY, answers: GETH, blocks: 9, says: "9, is 20 d" },
    { name: "a node without a name", age: 20 * DAY, answers: {}, blocks: 9, says: "9, is 20 d" },
    { name: "geth, years behind", age: 900 * DAY, answers: GETH, blocks: 9, says: "9, is 900 d" },
    { name: "a node that syncs", age: 900 * DAY, answers: { eth_syncing: {} }, blocks: 0, says: "0, is 900 d" },
    { name: "Ethereum's block 0", age: NOW, answers: {}, blocks: 0, says: "0, is as old as the chain" },
  ])("holds up the start, so that no old payment is delivered: $name", ({ age, answers, blocks, says }) =>
    Effect.gen(function* () {
      const { node, pay, start } = yield* oldChain(age, answers, blocks)
      const { resources, receiver, faultsAfter, reach } = yield* start()
      assert.match(yield* faultsAfter(20), new RegExp(`^head_old: .*newest block, ${says}.*set start to`))
      assert.include((yield* resources.recogniseNode("evm-rpc", node.url)).limits?.[0], says)
      pay(DAY, 1)
      pay(300, 2)
      assert.include(yield* faultsAfter(20), "head_old")
      pay(100, 3)
      pay(-5, 4)
      yield* reach(pay(-42, 5))
      assert.deepStrictEqual(valuesIn(receiver), [4, 5])
      assert.strictEqual(yield* faultsAfter(5), "")
    }).pipe(ownMetrics),
  )

  it.effect.each([
    { name: "a fork on anvil", age: 20 * DAY, answers: { web3_clientVersion: "anvil/v1.3.0" }, chainId: 1 },
    { name: "a fork that hides its name", age: 20 * DAY, answers: { hardhat_getAutomine: true }, chainId: 1 },
    { name: "a private chain", age: 20 * DAY, answers: GETH, chainId: 424_242 },
    { name: "a simulation", age: 900 * DAY, answers: {}, chainId: 1 },
    { name: "geth --dev", age: 900 * DAY, answers: { eth_syncing: INDEXING }, chainId: 1337 },
  ])("holds up nothing on $name", ({ age, answers, chainId }) =>
    Effect.gen(function* () {
      const { pay, start } = yield* oldChain(age, answers, 9, chainId)
      const { receiver, faultsAfter, reach } = yield* start()
      assert.notInclude(yield* faultsAfter(60), "head_old")
      yield* reach(pay(age, 1))
      assert.deepStrictEqual(valuesIn(receiver), [1])
    }).pipe(ownMetrics),
  )

  it.effect.each([
    { chainId: 424_242, age: 30 * DAY },
    { chainId: 1337, age: 900 * DAY },
    { chainId: 424_242, age: 120 },
  ])("holds up the start while it says that it is behind: chain $chainId, $age s", ({ chainId, age }) =>
    Effect.gen(function* () {
      const answers: Record<string, unknown> = { eth_syncing: { currentBlock: "0x9", highestBlock: "0xb" } }
      const { pay, start } = yield* oldChain(age, answers, 9, chainId)
      const { receiver, faultsAfter, reach } = yield* start()
      assert.include(yield* faultsAfter(20), "head_old")
      pay(age, 1)
      delete answers["eth_syncing"]
      assert.include(yield* faultsAfter(40), "head_old")
      // The chain is idle, so its head stays old.
      const head = pay(age, 2)
      yield* faultsAfter(20)
      answers["eth_syncing"] = false
      yield* reach(head)
      yield* tickUntil("a payment has come", () => valuesIn(receiver).length > 0)
      assert.deepStrictEqual(valuesIn(receiver), [2])
    }).pipe(ownMetrics),
  )

  it.effect("holds up the start while it says that it is behind: a private Solana cluster", () =>
    Effect.gen(function* () {
      const ledger = new SolanaLedger()
      ledger.time = NOW - 30 * DAY
      payAlice(ledger, 1)
      const node = yield* solanaNode(ledger)
      node.alter = ({ method }, result) => {
        if (method === "getHealth") throw new NodeError(-32005)
        return result
      }
      const { receiver, faultsAfter, reach } = yield* startNetwork("solana-rpc", node.config, toAlice)
      const head = ledger.mine()
      assert.include(yield* faultsAfter(20), "head_old")
      node.alter = (_, result) => result
      yield* reach(head)
      assert.isEmpty(receiver.of("paid"))
    }).pipe(ownMetrics),
  )

  it.effect("is not taken for a simulation when it once fails to name itself", () =>
    Effect.gen(function* () {
      const { node, start } = yield* oldChain(900 * DAY, GETH)
      const { faultsAfter } = yield* start()
      yield* faultsAfter(5)
      node.fault = () => undefined
      assert.include(yield* faultsAfter(30), "head_old")
    }).pipe(ownMetrics),
  )

  it.effect("is not taken for synced when its first answer about that is useless", () =>
    Effect.gen(function* () {
      const { node, start } = yield* oldChain(30 * DAY, {}, 9, 424_242)
      let asked = 0
      const sync = { currentBlock: "0x9", highestBlock: "0xb" }
      node.fault = (method) => (method === "eth_syncing" ? { result: asked++ === 0 ? null : sync } : undefined)
      const { faultsAfter } = yield* start()
      assert.include(yield* faultsAfter(20), "the network starts when it has caught up")
    }).pipe(ownMetrics),
  )

  it.effect("does not replace a newer inspection", () =>
    Effect.gen(function* () {
      const { node, pay } = yield* oldChain(20 * DAY, { ...GETH, eth_getCode: "0x" })
      yield* TestClock.setTime(NOW * 1000)
      pay(0, 1)
      const { inspect } = yield* makeSource({ chain_id: 1, url: node.url, abi_services: false })
      const { memory } = yield* ticking(inspect!(addressOf(3), { brief: false }))
      node.lag = 1
      const again = inspect!(addressOf(3), { brief: false, refresh: { memory: memory!, clues: [] } })
      assert.include((yield* ticking(Effect.flip(again))).message, "is 20 d")
    }).pipe(Effect.provide(outside), Effect.provideService(Secrets, secretsFrom({})), ownMetrics),
  )

  it.effect("is passed over for a current one", () =>
    Effect.gen(function* () {
      const { chain, node, pay, start } = yield* oldChain(20 * DAY, GETH)
      pay(DAY, 1)
      const head = pay(0, 2)
      node.lag = 2
      const { receiver, reach, faultsAfter } = yield* start({ urls: [node.url, (yield* simulatedNode(chain)).url] })
      yield* reach(head)
      assert.deepStrictEqual(valuesIn(receiver), [2])
      assert.notInclude(yield* faultsAfter(5), "head_old")
    }).pipe(ownMetrics),
  )

  it.effect("is a fault of a network with a fixed start, although no block arrives", () =>
    Effect.gen(function* () {
      const { start } = yield* oldChain(900 * DAY, GETH, 0)
      const { faultsAfter } = yield* start({ start: "earliest" })
      assert.match(yield* faultsAfter(70), /^head_old: .*newest block, 0, is 900 d/)
    }).pipe(ownMetrics),
  )

  it.effect("does not fix the block of a list's change", () =>
    Effect.gen(function* () {
      const { pay, start } = yield* oldChain(20 * DAY, GETH)
      const { resources } = yield* start({ start: 1 })
      yield* resources.putList({ id: "ours", values: [] })
      const selector = { ...transfersOf(1), args: { to: { list: "ours" } } }
      yield* ticking(resources.putMonitor({ id: "paid", network: "net", selector, sinks: ["ledger"] }))
      const change = ticking(resources.changeList("ours", { add: [addressOf(3)], afterHead: true }))
      assert.match((yield* Effect.flip(change)).message, /is 20 d.*Nothing was changed/)
      pay(0, 1)
      yield* change
    }).pipe(ownMetrics),
  )

  it.effect("does not fix where a watch begins, nor its limits", () =>
    Effect.gen(function* () {
      const { pay, start } = yield* oldChain(20 * DAY, { ...GETH, eth_getCode: "0x" })
      const { resources, faultsAfter } = yield* start({ start: 1, abi_services: false })
      yield* resources.putWatch({ id: "ours", addresses: [{ network: "net", address: addressOf(3) }] })
      const isDerived = Effect.map(Effect.orDie(resources.monitors), ({ length }) => length > 1)
      yield* faultsAfter(60)
      assert.isFalse(yield* isDerived)
      assert.include((yield* ticking(resources.inspectAddress("net", addressOf(3)))).notes.join(), "is 20 d")
      pay(-60, 1)
      yield* tickUntil("the watch has monitors", isDerived)
    }).pipe(ownMetrics),
  )

  it.effect("does not fix the blocks of a period that reaches beyond it", () =>
    Effect.gen(function* () {
      const { pay, start } = yield* oldChain(22 * DAY, GETH)
      pay(21 * DAY, 1)
      const first = pay(20 * DAY, 2)
      const { resources, receiver, reach } = yield* start({ start: first })
      yield* reach(first)
      const ago = (seconds: number) => (NOW - seconds) * 1000
      const backfill = (range: {}) => ticking(resources.backfillMonitor("paid", { ...range, sinks: ["ledger"] }))
      for (const range of [{ last: "2d" }, { since: ago(21 * DAY), until: ago(DAY) }, { since: ago(DAY) }]) {
        assert.match((yield* Effect.flip(backfill(range))).message, /is 20 d.*catch up/)
        assert.match((yield* Effect.flip(ticking(resources.recheckNetwork("net", range)))).message, /is 20 d/)
      }
      assert.deepStrictEqual(valuesIn(receiver), [2])
      yield* backfill({ since: ago(21 * DAY), until: ago(21 * DAY - HOUR) })
      yield* tickUntil("the earlier payment has come", () => valuesIn(receiver).includes(1))
    }).pipe(ownMetrics),
  )

  it.effect("is a fault, and fixes no period, during Bitcoin's initial block download", () =>
    Effect.gen(function* () {
      const old = extended([{ ...extended()[0]!, timestamp: NOW - 900 * DAY }], [], [], [])
      const { url, state } = yield* startBitcoinNode(old)
      Object.assign(state.info, { mediantime: old[1]!.timestamp, initialblockdownload: true, headers: 900_000 })
      const config = { chain: "bitcoin", urls: [url], confirmations: 0, start: 2 }
      const { resources, faultsAfter, reach } = yield* startNetwork("bitcoin-rpc", config, { kind: "block" })
      yield* reach(3)
      assert.include(yield* faultsAfter(70), "syncing")
      const backfill = ticking(resources.backfillMonitor("paid", { last: "2d", sinks: ["ledger"] }))
      assert.include((yield* Effect.flip(backfill)).message, "is 899 d")
    }).pipe(ownMetrics),
  )

  it.effect("is a fault, and fixes no period, on Solana with a fixed start", () =>
    Effect.gen(function* () {
      const ledger = new SolanaLedger()
      ledger.time = NOW - 3 * HOUR
      payAlice(ledger, 1)
      const start = payAlice(ledger, 2)
      const node = yield* solanaNode(ledger)
      node.genesisHash = GENESIS_HASHES.get("mainnet")!
      const config = { chain: "mainnet", urls: [node.url], start }
      const { resources, faultsAfter, reach } = yield* startNetwork("solana-rpc", config, toAlice)
      yield* reach(start)
      assert.match(yield* faultsAfter(90), /^(head_old|chain_silent): /)
      const backfill = ticking(resources.backfillMonitor("paid", { last: "1h", sinks: ["ledger"] }))
      assert.include((yield* Effect.flip(backfill)).message, "is 3 h")
    }).pipe(ownMetrics),
  )

  it.effect("holds up the start on Bitcoin, although it knows of no further headers", () =>
    Effect.gen(function* () {
      const empty = (length: number) => Array.from({ length }, () => [])
      const old = extended([{ ...extended()[0]!, timestamp: NOW - 12 * HOUR }], ...empty(12))
      const { url, state } = yield* startBitcoinNode(old)
      state.info.mediantime = old.at(-6)!.timestamp
      const config = { chain: "bitcoin", urls: [url], confirmations: 0 }
      const { resources, receiver, faultsAfter, reach } = yield* startNetwork("bitcoin-rpc", config, { kind: "block" })
      assert.match(yield* faultsAfter(20), /^head_old: .*newest block, 12, is 10 h/)
      assert.include((yield* resources.recogniseNode("bitcoin-rpc", url)).limits?.[0], "is 10 h")
      state.chain = extended(old, ...empty(60))
      state.info.mediantime = state.chain.at(-6)!.timestamp
      yield* reach(72)
      assert.lengthOf(receiver.of("paid"), 1)
    }).pipe(ownMetrics),
  )

  it.effect("holds up the start on Solana", () =>
    Effect.gen(function* () {
      const ledger = new SolanaLedger()
      ledger.time = NOW - 3 * HOUR
      payAlice(ledger, 1)
      const node = yield* solanaNode(ledger)
      node.genesisHash = GENESIS_HASHES.get("mainnet")!
      const config = { chain: "mainnet", urls: [node.url] }
      const { resources, receiver, faultsAfter, reach } = yield* startNetwork("solana-rpc", config, toAlice)
      assert.match(yield* faultsAfter(20), /^head_old: .* is 3 h/)
      assert.include((yield* resources.recogniseNode("solana-rpc", node.url)).limits?.[0], "is 3 h")
      payAlice(ledger, 2)
      ledger.time = NOW + 20
      payAlice(ledger, 3)
      yield* reach(ledger.mine())
      assert.lengthOf(receiver.of("paid"), 1)
    }).pipe(ownMetrics),
  )
})
