import { NodeFileSystem } from "@effect/platform-node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import { Egress, Secrets, sourceConformance } from "../../../../core/plugin/index.ts"
import plugin from "../../../../plugins/sources/solana-rpc/index.ts"
import { addressOf, memo, SOL, SolanaLedger, transferSol, transferTokens } from "../../../support/solana-ledger.ts"
import { solanaNode } from "../../../support/solana-node.ts"
import { waitUntil } from "../../../support/wait.ts"
import { alice, bob, carol, payAlice, toAlice, watch } from "./watch.ts"

/** Slot 1 mints tokens to Alice. She pays Bob 1.5 of them in slot 2, and gets 5 SOL in slot 5. Two slots are skipped. */
const history = Effect.gen(function* () {
  const ledger = new SolanaLedger()
  const mint = ledger.createMint("mint", 6)
  const from = yield* Effect.promise(() => ledger.mintTo(mint, alice, 10_000_000n))
  const to = yield* Effect.promise(() => ledger.mintTo(mint, bob, 0n))
  ledger.mine()
  const paid = ledger.send([transferTokens(mint, from, alice, to, 1_500_000n), memo("order\n7")])
  const failed = ledger.send([transferTokens(mint, from, alice, to, 10n ** 9n)], { fails: true })
  ledger.mine()
  ledger.skip(2)
  payAlice(ledger, 5)
  return { ledger, mint: mint.address, account: to, paid, failed, node: yield* solanaNode(ledger) }
})

const environment = Layer.merge(
  Layer.orDie(Egress.layer({ loopback: true, allow: [] })),
  Layer.provide(Secrets.layer, NodeFileSystem.layer),
)

describe("solana-rpc", () => {
  it.live.each(["whole blocks", "signatures"])("keeps the source contract with %s", (mode) =>
    Effect.gen(function* () {
      const { ledger, node, account } = yield* history
      ledger.skip()
      payAlice(ledger, 7)
      const checks = sourceConformance({
        plugin,
        environment,
        config: node.config,
        refusedConfigs: [{}, { url: "node" }, { url: "env:NO_URL" }, { url: node.url, chain: "ethereum" }],
        selectors: [
          toAlice,
          { kind: "token_balance", ...(mode === "signatures" && { account }) },
          { kind: "funds", owner: alice, window: "1h" },
        ],
        refusedSelectors: [
          { kind: "instruction" },
          { ...toAlice, address: "0x70997970C51812dc3A010C7d01b50e0d17dc79C8" },
          { ...toAlice, address: alice.slice(0, -3) },
          { ...toAlice, min_value: "0.5" },
          { kind: "token_balance", mint: [] },
        ],
        range: { from: 1, to: 7 },
      })
      yield* Effect.forEach(checks, ({ effect }) => effect, { concurrency: 4 })
    }),
  )

  it.live.each([200, 1000])("forecasts the calls for slots of %d ms", (slotMs) =>
    Effect.gen(function* () {
      const ledger = new SolanaLedger()
      for (let slot = 1, { time } = ledger; slot <= 150; slot++) {
        ledger.time = time + Math.floor((slot * slotMs) / 1000)
        ledger.mine()
      }
      const { config } = yield* solanaNode(ledger)
      const { resources } = yield* watch(
        { ...config, start: "latest", whole_blocks: true, poll_interval_ms: 10_000 },
        {},
      )
      const { selectorCalls } = (yield* resources.forecast("sol", [toAlice]))!
      assert.strictEqual(selectorCalls, 86_400_000 / slotMs + 8640)
    }),
  )

  it.live("follows changes of a list, also into the past, and refuses values that are no addresses", () =>
    Effect.gen(function* () {
      const { ledger, node } = yield* history
      const monitor = { ...toAlice, address: { list: "deposits" } }
      const { resources, reached, sol } = yield* watch(
        node.config,
        { m: monitor },
        { lists: [{ id: "deposits", values: [carol] }] },
      )
      ledger.skip(3)
      const since = new Date((ledger.time - 2) * 1000)
      yield* reached(payAlice(ledger, 9))
      yield* resources.changeList("deposits", { add: [alice], since })
      yield* waitUntil("the earlier deposit arrives", () => sol().length > 0)
      yield* reached(payAlice(ledger, 10))
      yield* resources.changeList("deposits", { remove: [alice] })
      yield* reached(payAlice(ledger, 11))
      assert.deepStrictEqual(sol(), [9, 10])
      assert.lengthOf(
        node.slotsRead.filter((slot) => slot === 9),
        1,
      )
      const refusal = yield* Effect.flip(resources.changeList("deposits", { add: [`${bob}0`] }))
      assert.include(refusal.message, "an address")
    }),
  )

  it.live("delivers a payment that was not finalized when its address left the list after the head", () =>
    Effect.gen(function* () {
      const ledger = new SolanaLedger()
      const node = yield* solanaNode(ledger)
      node.finalized = payAlice(ledger, 1)
      payAlice(ledger, 2)
      const monitors = { m: { ...toAlice, address: { list: "deposits" } } }
      const { resources, reached, sol } = yield* watch(node.config, monitors, {
        lists: [{ id: "deposits", values: [alice] }],
      })
      yield* reached(node.finalized)
      yield* resources.changeList("deposits", { remove: [alice], afterHead: true })
      node.finalized = Infinity
      yield* reached(payAlice(ledger, 3))
      assert.deepStrictEqual(sol(), [1, 2])
    }),
  )

  it.live("finds the start of a period although some blocks have no time", () =>
    Effect.gen(function* () {
      const ledger = new SolanaLedger()
      for (let slot = 1; slot <= 20; slot++) payAlice(ledger, slot)
      const node = yield* solanaNode(ledger)
      node.alter = ({ method, params }, result) =>
        method === "getBlock" && params[0] > 6 && params[0] < 19 ? { ...result, blockTime: null } : result
      const lists = [{ id: "deposits", values: [carol] }]
      const monitor = { ...toAlice, address: { list: "deposits" } }
      const { resources, reached, sol } = yield* watch(node.config, { m: monitor }, { lists })
      yield* reached(20)
      const definition = { id: "b", network: "sol", selector: toAlice, sinks: ["out"] }
      const items = yield* Stream.runCollect(resources.backtest(definition, { last: "16s" }))
      assert.deepInclude(items.at(-1), { from: 5, matches: 16 })
      const [since, until] = [5, 19].map((slot) => ledger.blocks.get(slot)!.blockTime * 1000)
      const dated = yield* Stream.runCollect(resources.backtest(definition, { since, until }))
      assert.deepInclude(dated.at(-1), { from: 5, to: 19, matches: 15 })
      yield* resources.changeList("deposits", { add: [alice], since: new Date(ledger.blocks.get(5)!.blockTime * 1000) })
      yield* waitUntil("the earlier deposits arrive", () => sol().length >= 16)
      assert.strictEqual(Math.min(...sol()), 5)
    }),
  )

  it.live("gives gates the time of skipped slots, and words events and alerts", () =>
    Effect.gen(function* () {
      const { ledger, node, mint, paid } = yield* history
      const network = { names: { [mint]: "USDC", [bob]: "Bob" }, explorer: "https://explorer.example" }
      const silent = { selector: toAlice, gate: { type: "absence", window: "10s" } }
      const monitors = { silent, tokens: { kind: "token_balance", owner: bob } }
      ledger.skip(20)
      const slot = ledger.mine()
      const { resources, reached, matches } = yield* watch(node.config, monitors, { network })
      yield* reached(slot)
      yield* waitUntil("the alert arrives", () => matches.length === 2)
      const [deposit, alert] = yield* Effect.forEach(matches, (match) => resources.message(match))
      assert.strictEqual(deposit!.text, "Bob received 1.5 USDC")
      assert.deepInclude(deposit!.links, { name: "Transaction", url: `https://explorer.example/tx/${paid}` })
      assert.strictEqual(deposit!.fields.find(({ name }) => name === "Memo")!.value, '"order 7"')
      assert.include(alert!.text, `No SOL inflow for 10 s of ${alice.slice(0, 8)}…`)
    }),
  )

  it.live("explains transactions and slots", () =>
    Effect.gen(function* () {
      const { node, paid, failed } = yield* history
      const selector = { kind: "token_balance", owner: bob }
      const { resources, reached } = yield* watch(node.config, { m: selector, large: { ...selector, min_value: 2e6 } })
      yield* reached(5)
      for (const [monitor, subject, expected] of [
        ["m", { transaction: paid }, /^It matched/],
        ["large", { transaction: paid }, /rises by 1500000, which misses the selector's min_value\. .* falls by/],
        ["m", { transaction: failed }, /The transaction failed/],
        ["m", { transaction: "1".repeat(64) }, /No node that answered knows/],
        ["m", { block: 3 }, /Slot 3 was skipped/],
        ["m", { block: 5 }, /changes no token balance/],
      ] as const)
        assert.match((yield* resources.explain(monitor, subject)).map(({ text }) => text).join(" "), expected)
      assert.include((yield* Effect.flip(resources.explain("m", { transaction: "0x12" }))).message, "a signature")

      const { changes, fee } = yield* resources.transaction("sol", paid)
      assert.deepEqual(
        changes.map(({ account, amount }) => `${account.address} ${amount.text}`),
        [`${alice} -1.5 tokens`, `${bob} 1.5 tokens`],
      )
      assert.match(fee!.text, /^0\.0+\d+ SOL$/)
      assert.deepInclude(yield* resources.transaction("sol", failed), { status: "REVERTED", changes: [] })
    }),
  )

  it.live("rechecks whole blocks, and so finds what an index left out", () =>
    Effect.gen(function* () {
      const { ledger, node } = yield* history
      node.alter = ({ method }, result) =>
        method === "getSignaturesForAddress" ? result.filter(({ slot }: any) => slot !== 5) : result
      const { resources, reached, sol } = yield* watch(node.config, { m: toAlice })
      yield* reached(ledger.mine())
      assert.isEmpty(sol())
      yield* resources.recheckNetwork("sol", { from: 1, to: 6 })
      yield* waitUntil("the missed deposit arrives", () => sol().length > 0)
      // The jump of the balance reveals the same deposit again.
      yield* reached(payAlice(ledger, 7))
      assert.deepStrictEqual(sol(), [5, 7])
    }),
  )

  it.live("generates monitors that find deposits and large transfers in a backtest", () =>
    Effect.gen(function* () {
      const { ledger, node, mint, account } = yield* history
      ledger.send([transferSol(alice, bob, 2n * SOL)])
      ledger.mine()
      const { resources } = yield* watch(node.config, {}, { lists: [{ id: "wallets", values: [alice, bob] }] })
      const found = Effect.fnUntraced(function* (preset: string, address: string, values: object = {}) {
        const monitors = yield* resources.generateMonitors(
          yield* resources.inspectAddress("sol", address),
          preset,
          values,
        )
        const items = yield* Effect.forEach(monitors, ({ definition }) =>
          Stream.runCollect(resources.backtest(definition, { last: "1h" })),
        )
        return items
          .flat()
          .flatMap((item) => (item._tag === "BacktestMatch" ? [Number(item.match.event["value"])] : []))
      })
      assert.deepStrictEqual(yield* found("deposits", bob), [2e9, 1.5e6])
      assert.deepStrictEqual(yield* found("deposits", account), [1.5e6])
      assert.deepStrictEqual(yield* found("deposits", bob, { token: mint, amount: "1.5" }), [1.5e6])
      assert.deepStrictEqual(
        yield* found("deposits", mint, { list: "wallets", payments: "false", amount: "1.6" }),
        [1e7],
      )
      assert.deepStrictEqual(yield* found("large-transfer", mint, { amount: "1" }), [1e7, 1.5e6])
      assert.deepStrictEqual(yield* found("large-transfer", alice, { amount: "2" }), [5e9, 2e9])
      assert.include((yield* Effect.flip(found("deposits", bob, { token: alice }))).message, "as the mint of a token")
      const { suggestions } = yield* resources.inspectAddress("sol", addressOf("new wallet"))
      assert.sameMembers(
        suggestions.map(({ preset }) => preset.name),
        ["deposits", "funds-leaving", "large-transfer"],
      )
    }),
  )

  it.live("recognises a node", () =>
    Effect.gen(function* () {
      const { node } = yield* history
      const { resources } = yield* watch(node.config, {})
      assert.deepInclude((yield* resources.recogniseNode("solana-rpc", node.url)).config, { chain: node.genesisHash })
      node.genesisHash = "5eykt4UsFv8P8NJdTREpY1vzqKqZKvdpKuc147dw2N9d"
      const { id, summary, config } = yield* resources.recogniseNode("solana-rpc", node.url)
      assert.deepStrictEqual([id, config["chain"]], ["solana", "mainnet"])
      assert.match(summary, /slot 5.*experimental/)
    }),
  )
})
