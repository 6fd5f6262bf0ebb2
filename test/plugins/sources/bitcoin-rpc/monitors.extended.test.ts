import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import { Secrets, sourceConformance } from "../../../../core/plugin/index.ts"
import bitcoinRpc from "../../../../plugins/sources/bitcoin-rpc/index.ts"
import { makeTransaction, SCRIPTS } from "../../../support/bitcoin-blocks.ts"
import { extended, rpcError, startBitcoinNode } from "../../../support/bitcoin-node.ts"
import { waitFor } from "../../../support/wait.ts"
import { outside, secretsFrom } from "../evm-rpc/driver.ts"
import { addressOf, heldAt, paying, watch, WATCHED } from "./support.ts"

const CHAIN = extended(undefined, paying(1), paying(2), paying(3), paying(4))

const LITECOIN = "LVuDpNCSSj6pQ7t9Pv6d6sUkLKoqDEVUnJ"

const conformance = (node?: Effect.Success<ReturnType<typeof startBitcoinNode>>) => {
  const config = { chain: "bitcoin", urls: [node?.url], confirmations: 0, poll_interval_ms: 10 }
  return sourceConformance({
    plugin: bitcoinRpc,
    environment: Layer.merge(outside, Layer.succeed(Secrets, secretsFrom({}))),
    config,
    refusedConfigs: [{}, { chain: "bitcoin" }, { ...config, chain: "ethereum" }, { ...config, confirmations: "safe" }],
    selectors: [{ kind: "block" }, { kind: "output", coinbase: true }, { kind: "output", to: [WATCHED], min_value: 2 }],
    refusedSelectors: [
      {},
      ...[{ to: [] }, { to: "bc1q" }, { min_value: "0.5" }, { from: WATCHED }].map((keys) => ({
        kind: "output",
        ...keys,
      })),
    ],
    range: { from: 1, to: 4 },
    grow: Effect.sync(() => {
      const { state } = node!
      const from = state.chain.length
      state.chain = extended(state.chain, paying(5), paying(6), paying(7))
      const longer = extended(state.chain.slice(0, from + 1), paying(8), [], paying(9))
      return { from, to: from + 2, fork: Effect.sync(() => void (state.chain = longer)) }
    }),
  })
}

describe("bitcoin-rpc", () => {
  for (const [i, { name }] of conformance().entries())
    it.live(name, () => Effect.flatMap(startBitcoinNode(CHAIN), (node) => conformance(node)[i]!.effect))

  it.live("reports the outputs of a transaction", () =>
    Effect.gen(function* () {
      const twice = makeTransaction("twice", [
        [SCRIPTS.segwit(1), 1n],
        [SCRIPTS.segwit(1), 150_000n],
      ])
      const chain = extended(undefined, [twice])
      const node = yield* startBitcoinNode(chain)
      node.state.fault = (method, [txid], honest) =>
        method === "getrawtransaction" ? { result: txid === twice.txid ? { blockhash: chain[1]!.hash } : {} } : honest
      const { resources } = yield* watch([node])
      const { changes, gaps } = yield* resources.transaction("btc", twice.txid)
      assert.deepEqual(
        changes.map(({ account, amount }) => [account.address, amount.text]),
        [[WATCHED, "0.00150001 BTC"]],
      )
      assert.include(gaps[0], "Only outputs")
      assert.strictEqual((yield* resources.transaction("btc", "1".repeat(64))).status, "PENDING")
    }),
  )

  it.live("gives an output its fields, waits for confirmations, and leaves mined coins out", () =>
    Effect.gen(function* () {
      const transaction = makeTransaction("three", [
        [SCRIPTS.segwit(2), 99n],
        ["6a0100", 100n],
        [SCRIPTS.segwit(1), 150_000n],
      ])
      const chain = extended(undefined, [transaction], paying(200))
      const monitor = { selector: { kind: "output", min_value: "100" } }
      const { holds, hook, network } = yield* watch([yield* startBitcoinNode(chain)], {
        monitor,
        config: { confirmations: 1 },
      })
      yield* holds(100, 150_000)
      assert.isNull(heldAt(hook)[0]!.event.to)
      assert.deepStrictEqual(heldAt(hook)[1]!.event, {
        kind: "output",
        to: WATCHED,
        value: "150000",
        coinbase: false,
        output: { index: 2, script: `0x${SCRIPTS.segwit(1)}` },
        transaction: { hash: transaction.txid, index: 1 },
        block: { number: 1, hash: chain[1]!.hash, timestamp: chain[1]!.timestamp },
      })
      yield* waitFor(
        "it says why",
        network,
        ({ waitingFor }) => waitingFor === "block 2 is read when the chain reaches block 3",
      )
    }),
  )

  it.live("includes the data of OP_RETURN as text or bytes, under the same match id", () =>
    Effect.gen(function* () {
      const memo = "{{ 7 }} <b>é"
      const hex = Buffer.from(memo).toString("hex")
      const scripts = [
        `0d${hex}`,
        "01614c0162",
        "",
        "021b00",
        "01ff",
        "4d01",
        "5d0100",
        `4d0104${"61".repeat(1025)}`,
        "00",
      ]
      const outputs = scripts.map((script) => [`6a${script}`, 0n] as const)
      const noted = makeTransaction("memo", [[SCRIPTS.segwit(1), 5n], ...outputs])
      const node = yield* startBitcoinNode(extended(undefined, paying(1), [noted]))
      const selector = { kind: "output", to: WATCHED }
      const plain = yield* watch([node])
      const { holds, hook, resources } = yield* watch([node], {
        monitor: {
          selector: { ...selector, include: ["op_return"] },
          predicate: "transaction.op_return.exists(one, has(one.text) && one.text == 'ab')",
        },
      })
      yield* Effect.andThen(plain.holds(1, 5), holds(5))
      const { id, event } = heldAt(hook)[0]!
      assert.strictEqual(id, heldAt(plain.hook)[1]!.id)
      assert.deepStrictEqual(event.transaction.op_return.map(Object.values), [
        [1, `0x${hex}`, 13, memo],
        [2, "0x6162", 2, "ab"],
        [3, "0x", 0, ""],
        [4, "0x1b00", 2, null],
        [5, "0xff", 1, null],
        [6, "0x4d01", 2, null],
        [7, "0x5d0100", 3, null],
        [8, `0x${"61".repeat(1024)}`, 1025, null],
      ])

      yield* resources.putMonitor({ id: "beside", network: "btc", selector, sinks: ["hook"] })
      node.state.chain = extended(node.state.chain, paying(6))
      yield* holds(5, 6)
      assert.hasAllKeys(heldAt(hook)[1]!.event.transaction, ["hash", "index"])
    }),
  )

  it.live("refuses the addresses of a sibling chain, wherever they are written", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(CHAIN)
      const selector = { kind: "output", to: { list: "wallets" } }
      const { resources } = yield* watch([node], {
        monitor: { selector },
        lists: [{ id: "wallets", values: [WATCHED] }],
      })
      const monitor = { id: "other", network: "btc", sinks: ["hook"], selector: { kind: "output" } }
      const attempts: ReadonlyArray<Effect.Effect<unknown, { readonly message: string }>> = [
        resources.putMonitor({ ...monitor, selector: { kind: "output", to: LITECOIN } }),
        resources.putMonitor({ ...monitor, predicate: `to == '${LITECOIN}'` }),
        resources.changeList("wallets", { add: [LITECOIN] }),
        resources.inspectAddress("btc", LITECOIN),
      ]
      for (const attempt of attempts)
        assert.include((yield* Effect.flip(attempt)).message, "is an address of Litecoin, not of Bitcoin")
      const upper = yield* Effect.flip(resources.changeList("wallets", { add: [addressOf(2).toUpperCase()] }))
      assert.include(upper.message, `written as ${addressOf(2)}`)
    }),
  )

  it.live("tests a monitor with the addresses of its network's chain", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(CHAIN)
      const { resources } = yield* watch([node])
      yield* resources.putNetwork({ id: "ltc", module: "bitcoin-rpc", config: { chain: "litecoin", urls: [node.url] } })
      const monitor = { id: "m", network: "ltc", selector: { kind: "output", to: LITECOIN } }
      assert.strictEqual((yield* Effect.flip(resources.testMonitor(monitor, 1)))._tag, "SourceRefused")
    }),
  )

  it.live("refuses another chain for a network whose monitors do not fit it", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(CHAIN)
      node.state.fault = () => rpcError(-28, "Loading block index...")
      const { resources } = yield* watch([node])
      const network = { id: "btc", module: "bitcoin-rpc", config: { chain: "litecoin", urls: [node.url] } }
      const { message } = yield* Effect.flip(resources.putNetwork(network))
      assert.match(message, /config: monitor "deposits" does not fit it: .*is an address of Bitcoin, not of Litecoin/)
    }),
  )

  it.live("says how to write a password that breaks its URL, without showing it", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(CHAIN)
      const { resources } = yield* watch([node])
      const config = { chain: "bitcoin", urls: [node.url.replace("//", "//watcher:ab/S3cret@")] }
      const { message } = yield* Effect.flip(resources.putNetwork({ id: "other", module: "bitcoin-rpc", config }))
      assert.include(message, "in a password, write / as %2F")
      assert.notInclude(message, "S3cret")
    }),
  )

  it.live("follows the changes of a list", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(extended(undefined, paying(1), paying(2, 2)))
      const monitor = { selector: { kind: "output", to: { list: "wallets" } } }
      const { resources, holds, reaches } = yield* watch([node], {
        monitor,
        lists: [{ id: "wallets", values: [WATCHED] }],
      })
      yield* reaches(2)
      yield* resources.changeList("wallets", { add: [addressOf(2)], remove: [WATCHED] })
      node.state.chain = extended(node.state.chain, paying(3, 2))
      yield* holds(1, 3)
      node.state.chain = extended(node.state.chain, paying(4), paying(5, 2))
      yield* holds(1, 3, 5)
    }),
  )

  it.live("delivers the unconfirmed payment to an address that leaves its list after the head", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(extended(undefined, paying(1), paying(2, 2), paying(3)))
      const { resources, holds } = yield* watch([node], {
        config: { confirmations: 2 },
        monitor: { selector: { kind: "output", to: { list: "wallets" } } },
        lists: [{ id: "wallets", values: [WATCHED] }],
      })
      yield* holds(1)
      yield* resources.changeList("wallets", { add: [addressOf(2)], remove: [WATCHED], afterHead: true })
      node.state.chain = extended(node.state.chain, paying(4), paying(5, 2), [], [])
      yield* holds(1, 3, 5)
    }),
  )

  it.live("times an absence by the median time past", () =>
    Effect.gen(function* () {
      const chain = extended(undefined, paying(1), ...Array.from({ length: 20 }, () => []))
      const { hook } = yield* watch([yield* startBitcoinNode(chain)], {
        monitor: { gate: { type: "absence", window: "1h" } },
      })
      yield* hook.waitUntil((requests) => requests.length > 0)
      const { event } = heldAt(hook)[0]!
      // By the miners' times, it would be block 8.
      assert.deepStrictEqual(event.block, { number: 13, hash: chain[13]!.hash, timestamp: chain[8]!.timestamp })
    }),
  )

  it.live("makes monitors from presets, and words and backtests their matches", () =>
    Effect.gen(function* () {
      const { resources } = yield* watch([yield* startBitcoinNode(extended(CHAIN, paying(250_000_000)))])
      const inspection = yield* resources.inspectAddress("btc", WATCHED.toUpperCase())
      assert.deepStrictEqual(
        inspection.suggestions.map(({ preset }) => preset.name),
        ["funds-leaving", "deposits", "large-transfer"],
      )
      const [large] = yield* resources.generateMonitors(inspection, "large-transfer", { amount: "1.5" })
      assert.deepStrictEqual(large!.definition.selector, { kind: "output", to: WATCHED, min_value: "150000000" })
      const items = yield* Stream.runCollect(resources.backtest(large!.definition, { from: 1, to: 5 }))
      const matches = items.flatMap((item) => (item._tag === "BacktestMatch" ? [JSON.parse(item.payload)] : []))
      assert.lengthOf(matches, 1)
      const found = JSON.stringify(yield* resources.previewMessage(large!.definition, matches))
      assert.include(found, `2.5 BTC to ${WATCHED.slice(0, 8)}…${WATCHED.slice(-6)}. The limit is 1.5 BTC.`)
      assert.include(found, `https://mempool.space/tx/${paying(250_000_000)[0]!.txid}`)
    }),
  )
})
