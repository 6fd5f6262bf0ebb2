import { assert, describe, it } from "@effect/vitest"
import { Action, type TypedMonitor } from "blockwatcher"
import bitcoinRpc, { bitcoinDeposits } from "blockwatcher/plugins/bitcoin-rpc"
import evmRpc, { evmDeposits, type Payment } from "blockwatcher/plugins/evm-rpc"
import solanaRpc, { solanaDeposits } from "blockwatcher/plugins/solana-rpc"
import { startTest } from "blockwatcher/testing"

const [ALICE, BOB, HOT, USD, EUR] = [
  `0x${"1".repeat(40)}`,
  `0x${"2".repeat(40)}`,
  `0x${"3".repeat(40)}`,
  `0x${"4".repeat(40)}`,
  `0x${"5".repeat(40)}`,
] as const
const WALLET = "9xQeWvG816bUx9EPjHmaT23yvVM2ZWbrrpZb9PusVFin"
const USDC = "EPjFWdd5AufqSSqeM2qN1xzybapC8G4wEGGkZwyTDt1v"

const listed = { network: "main", list: "customers" }

const start = async (
  on: ReadonlyArray<TypedMonitor<{ readonly payment: Payment }>>,
  module: string,
  config: object,
  lists: Readonly<Record<string, ReadonlyArray<string>>>,
) => {
  const ledger = new Map<string, Payment>()
  const credit = Action.whileStanding({
    name: "credit",
    on,
    confirmations: 0,
    apply: ({ event }) => void ledger.set(event.payload.payment.id, event.payload.payment),
    revert: ({ event }) => void ledger.delete(event.payload.payment.id),
  })
  const app = await startTest({
    actions: [credit],
    plugins: [evmRpc, bitcoinRpc, solanaRpc],
    resources: {
      networks: [{ id: "main", module, config: { urls: ["env:A_NODE_THAT_IS_NOT_SET"], ...config } }],
      lists: Object.entries(lists).map(([id, values]) => ({ id, values })),
    },
  })
  const credited = () => [...ledger.values()].map(({ chain, asset, to, amount }) => [chain, asset, to, amount])
  return { chain: app.chain, credited, [Symbol.asyncDispose]: () => app[Symbol.asyncDispose]() }
}

describe("declared deposits", () => {
  it("credit the coin and the named tokens on an EVM chain, unless an own address pays", async () => {
    const on = evmDeposits({ ...listed, tokens: [USD], own: ["hot"] })
    await using app = await start(
      on,
      "evm-rpc",
      { chain_id: 10, confirmations: 0 },
      { customers: [ALICE, BOB], hot: [HOT] },
    )
    await app.chain.emit(on[0], { to: ALICE, value: 1n })
    await app.chain.emit(on[1]!, { args: { to: BOB, value: 2n } })
    await app.chain.emit(on[0], { from: HOT, to: ALICE, value: 3n })
    await app.chain.emit(on[1]!, { args: { from: ALICE, to: BOB, value: 4n } })
    await app.chain.emit(on[1]!, { args: { to: BOB, value: 0n } })
    assert.deepStrictEqual(app.credited(), [
      ["eip155:10", null, ALICE, 1n],
      ["eip155:10", USD, BOB, 2n],
    ])
  })

  it("credit equal outputs of one transaction on Litecoin, and take them back", async () => {
    const [on, to] = [bitcoinDeposits(listed), "LVuDpNCSSj6pQ7t9Pv6d6sUkLKoqDEVUnJ"]
    await using app = await start(on, "bitcoin-rpc", { chain: "litecoin", confirmations: 0 }, { customers: [to] })
    const output = { value: 5n, transaction: { hash: "5c".repeat(32) } }
    await app.chain.emit(on[0], output, output)
    const payment = ["bip122:12a765e31ffd4059bada1e25190f6e98", null, to, 5n]
    assert.deepStrictEqual(app.credited(), [payment, payment])
    await app.chain.reorganise(1)
    assert.isEmpty(app.credited())
  })

  it("credit what a wallet has received on Solana, with wrapped SOL as the coin", async () => {
    const on = solanaDeposits({ ...listed, tokens: [USDC], own: [] })
    await using app = await start(on, "solana-rpc", { chain: "devnet" }, { customers: [WALLET] })
    await app.chain.emit(on[0], { value: 9n, received: 1n })
    await app.chain.emit(on[1]!, { mint: USDC, value: 2n })
    await app.chain.emit(on[1]!, { mint: "So11111111111111111111111111111111111111112", value: 3n })
    await app.chain.emit(on[0], { value: 9n, received: 0n })
    const chain = "solana:EtWTRABZaYq6iMfeYKouRu166VU2xqa1"
    assert.deepStrictEqual(app.credited(), [
      [chain, null, WALLET, 1n],
      [chain, USDC, WALLET, 2n],
      [chain, null, WALLET, 3n],
    ])
  })

  it("keep their ids when tokens and own lists change, and stay the same when those are reordered", () => {
    const more = evmDeposits({ ...listed, tokens: [USD, EUR], own: ["hot", "gas"] })
    for (const monitors of [
      more,
      evmDeposits({ ...listed, tokens: [USD], own: [] }),
      solanaDeposits({ ...listed, own: [] }),
    ])
      assert.deepStrictEqual(
        monitors.map(({ id }) => id),
        ["main-customers-coin", "main-customers-tokens"],
      )
    assert.deepStrictEqual(evmDeposits({ ...listed, tokens: [EUR, USD, EUR], own: ["gas", "hot"], coin: false }), [
      more[1]!,
    ])
    assert.deepStrictEqual(
      solanaDeposits({ ...listed, tokens: [USDC], coin: false }).map(({ selector }) => selector["mint"]),
      [[USDC]],
    )
  })

  it.each(["payment.amount >= 5 || payment.amount == 1", "payment.amount >= 5 || payment.amount == 1 // (no dust"])(
    "credit only what also passes the predicate %s",
    async (predicate) => {
      const on = evmDeposits({ ...listed, own: ["hot"], predicate })
      await using app = await start(
        on,
        "evm-rpc",
        { chain_id: 10, confirmations: 0 },
        { customers: [ALICE], hot: [HOT] },
      )
      for (const value of [1n, 4n, 5n]) await app.chain.emit(on[0], { to: ALICE, value })
      await app.chain.emit(on[0], { from: HOT, to: ALICE, value: 1n })
      assert.deepStrictEqual(
        app.credited().map((payment) => payment[3]),
        [1n, 5n],
      )
    },
  )

  it("keep their ids and own includes beside further ones, and stay as they were without any", () => {
    const predicate = "payment.amount > 9"
    for (const [plain, more, include] of [
      [
        evmDeposits({ ...listed, tokens: [USD], own: [] }),
        evmDeposits({
          ...listed,
          tokens: [USD],
          predicate,
          include: ["transaction", "payment", "gas", "gas"],
          own: [],
        }),
        ["payment", "gas", "transaction"],
      ],
      [
        bitcoinDeposits(listed),
        bitcoinDeposits({ ...listed, predicate, include: ["op_return"] }),
        ["payment", "op_return"],
      ],
      [
        solanaDeposits({ ...listed, own: [] }),
        solanaDeposits({ ...listed, predicate, include: ["signers"], own: [] }),
        ["changes", "payment", "signers"],
      ],
    ] as const)
      assert.deepStrictEqual<unknown>(
        more,
        plain.map((one) => ({
          ...one,
          predicate: `${one.predicate} && (${predicate})`,
          selector: { ...one.selector, include },
        })),
      )
    assert.strictEqual(
      JSON.stringify(evmDeposits({ ...listed, include: [], own: [] })),
      `[{"id":"main-customers-coin","network":"main","predicate":"has(payment) && !(has(payment.from) && (payment.from in list('customers')))","selector":{"kind":"native_transfer","depth":"any","to":{"list":"customers"},"include":["payment"]}}]`,
    )
  })

  it.each<readonly [RegExp, (options: typeof listed) => unknown, object]>([
    [/token: is not a known key; did you mean "tokens"/, evmDeposits, { token: [USD] }],
    [/tokens.1: must be a string/, evmDeposits, { tokens: [USD, undefined] }],
    [/own: is missing.*gas.*WETH.*EntryPoint.*withdrawal.*own: \[]/, evmDeposits, {}],
    [/own: is missing/, solanaDeposits, { tokens: [USDC] }],
    [/own: must be a list/, evmDeposits, { own: undefined }],
    [/own.0: must be 1 to 128 letters/, evmDeposits, { own: ["hot') || ('"] }],
    [/predicate: line 1, column 6: the syntax is wrong/, evmDeposits, { predicate: "false) || (true" }],
    [/predicate: line 2, column 1: the syntax is wrong/, bitcoinDeposits, { predicate: "false // (\n) || (true" }],
    [/predicate: the predicate is empty/, solanaDeposits, { predicate: " " }],
    [/predicate: must be a string/, evmDeposits, { predicate: undefined }],
    [/include: has "signers".*transaction, gas/, evmDeposits, { include: ["signers"] }],
    [/nothing would be watched/, evmDeposits, { coin: false }],
    [/list: is too long/, evmDeposits, { list: "c".repeat(117) }],
    [/solanaDeposits is not valid:\s+tokens.0/, solanaDeposits, { tokens: [USD] }],
    [/own: cannot be used, because an output has no sender/, bitcoinDeposits, { own: ["hot"] }],
    [/tokens: cannot be watched/, bitcoinDeposits, { tokens: [USD] }],
  ])("refuse wrong options with %s", (message, declare, options) => {
    assert.throws(() => declare({ ...listed, ...options }), message)
  })
})
