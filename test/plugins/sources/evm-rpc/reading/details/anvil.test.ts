import { afterAll, assert, beforeAll, describe } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, encodeFunctionData, getAddress, type Hex, parseAbi } from "viem"
import { ACCOUNT, Anvil, type SentTransaction } from "../../../../../support/anvil.ts"
import { documentedResource } from "../../../../../support/code-blocks.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import contracts from "../../../../../support/contracts/State.json" with { type: "json" }
import { monitor, watch } from "./watch.ts"
import { inRealTime } from "../../live.ts"

/** The addresses in docs/reference/state.md and examples/monitors. */
const [VAULT, PROXY, WALLET, FEED, PAIR, UNUSUAL] = [..."123456"].map((digit) => `0x${digit.repeat(40)}`) as [
  Address,
  Address,
  Address,
  Address,
  Address,
  Address,
]

const withdrawals = { kind: "event", event: "event Withdrawn(address indexed owner, uint256 assets)" }

const abi = parseAbi([
  "function setAssets(uint256)",
  "function withdraw(uint256)",
  "function upgradeTo(address)",
  "function set(int256, uint112, uint112)",
])
const call = (to: Address, functionName: (typeof abi)[number]["name"], ...args: any) => ({
  to,
  data: encodeFunctionData({ abi, functionName, args }),
})
const view = (address: string, signature: string, returns: string, ...args: Array<unknown>) => ({
  address,
  function: `function ${signature} view returns (${returns})`,
  args,
})

describe("contracts on a real node", { concurrent: false }, () => {
  let node: Anvil
  const send = (...transactions: Array<SentTransaction>) => Effect.promise(() => node.send(transactions))
  const watchFrom = (start: number, monitors: ReadonlyArray<unknown>) =>
    watch({ chain_id: 31337, url: node.url, start }, monitors)

  beforeAll(async () => {
    node = await Anvil.start()
    const { Vault, Proxy, Market, Unusual } = contracts
    for (const [address, { bytecode }] of [
      [VAULT, Vault],
      [PROXY, Proxy],
      [FEED, Market],
      [PAIR, Market],
      [UNUSUAL, Unusual],
    ] as const) {
      const { data } = await node.client.call({ data: bytecode as Hex })
      await node.client.setCode({ address, bytecode: data! })
    }
    await node.send([call(PROXY, "upgradeTo", VAULT)])
  })
  afterAll(() => node.stop())

  inRealTime(
    "answer every kind of read, and one read spoils no other",
    Effect.gen(function* () {
      const block = yield* send(call(PROXY, "setAssets", 100), call(PROXY, "withdraw", 30), call(FEED, "set", -5, 6, 7))
      const order = "(address owner, int16[] amounts, string note)"
      const cases = {
        proxied: [view("$to", "totalAssets()", "uint256"), "70"],
        reverts: [view(UNUSUAL, "reverts()", "uint256"), null],
        revertsAlone: [{ address: UNUSUAL, function: "function reverts() returns (uint256)" }, null],
        writes: [
          { address: "$to", function: "function withdraw(uint256) returns (uint256)", args: ["$args.assets"] },
          "40",
        ],
        burner: [view(UNUSUAL, "burnsAllGas()", "uint256"), null],
        burnerAlone: [{ address: UNUSUAL, function: "function burnsAllGas() returns (uint256)" }, null],
        // Together these need more gas than one call has.
        ...Object.fromEntries(
          [8e6, 8.1e6, 8.2e6, 8.3e6].map((gas, i) => [
            `costly${i}`,
            [view(UNUSUAL, "burns(uint256)", "uint256", gas), `${gas}`],
          ]),
        ),
        noCode: [view(WALLET, "totalAssets()", "uint256"), null],
        tooShort: [view("$to", "totalAssets()", "uint256, uint256"), null],
        record: [view(FEED, "getReserves()", "uint112 a, uint112 b, uint32"), { a: "6", b: "7", arg2: "0" }],
        tuple: [
          view(UNUSUAL, `echo(${order})`, order, { owner: "$from", amounts: [-1, "$args.assets"], note: "$$5" }),
          { owner: ACCOUNT, amounts: ["-1", "30"], note: "$5" },
        ],
        large: [view(UNUSUAL, "zeros(uint256)", "bytes", 30_000), `0x${"00".repeat(30_000)}`],
        json: [
          {
            address: UNUSUAL,
            function: { type: "function", name: "symbol", stateMutability: "view", outputs: [{ type: "string" }] },
          },
          "MKR",
        ],
        balance: [{ balance: "$to" }, "0"],
        signed: [{ storage: FEED, slot: 0, type: "int256" }, "-5"],
        packed: [{ storage: FEED, slot: "0x1", type: "uint112" }, "6"],
      }
      const column = (i: number) => Object.fromEntries(Object.entries(cases).map(([name, row]) => [name, row[i]]))
      yield* send(call(PROXY, "setAssets", 1))
      const { reach, events } = yield* watchFrom(block, [
        monitor("all", { kind: "call", function: "function withdraw(uint256 assets)", reads: column(0) }),
      ])
      yield* reach(block)
      assert.deepStrictEqual(
        events("all").map(({ reads }) => reads),
        [column(1)],
      )
    }),
  )

  inRealTime(
    "give the transaction and the token to each kind of selector",
    Effect.gen(function* () {
      const block = yield* send(
        call(PROXY, "withdraw", 0),
        call(UNUSUAL, "withdraw", 1),
        { to: WALLET, value: 9n },
        call(VAULT, "withdraw", 2n ** 200n),
      )
      const include = ["transaction", "token"]
      const { reach, events } = yield* watchFrom(block, [
        monitor("event", { ...withdrawals, include }),
        monitor("call", { kind: "call", function: "function withdraw(uint256)", include }),
        monitor("transaction", { kind: "transaction", include }),
        monitor("transfer", { kind: "native_transfer", depth: "transaction", include }),
      ])
      yield* reach(block)
      const vault = { symbol: "VLT", name: "Test Vault", decimals: 6 }
      const tokens = [
        vault,
        { symbol: "MKR", name: "long".repeat(25), decimals: 18 },
        { symbol: null, name: null, decimals: null },
        vault,
      ]
      const { transactions } = yield* Effect.promise(() => node.client.getBlock({ includeTransactions: true }))
      const expected = yield* Effect.forEach(transactions, ({ hash, to, value, nonce, input }, index) =>
        Effect.promise(async () => {
          const { gasUsed, effectiveGasPrice, status } = await node.client.getTransactionReceipt({ hash })
          const sent = { hash, index, from: ACCOUNT, to: getAddress(to!), value: `${value}`, nonce, input }
          return [
            { ...sent, gas_used: `${gasUsed}`, effective_gas_price: `${effectiveGasPrice}`, status },
            tokens[index],
          ]
        }),
      )
      for (const [id, indexes] of Object.entries({
        event: [0, 1],
        call: [0, 1, 3],
        transaction: [0, 1, 2, 3],
        transfer: [2],
      }))
        assert.deepStrictEqual(
          events(id).map(({ transaction, token }) => [transaction, token]),
          indexes.map((i) => expected[i]!),
          id,
        )
    }),
  )

  inRealTime(
    "give the gas limit and fee caps only to a selector that includes gas, also with any log of an address",
    Effect.gen(function* () {
      const sent = { account: ACCOUNT, gas: 200_000n, ...call(VAULT, "withdraw", 0) } as const
      const [first, last] = yield* Effect.forEach(
        [{ gasPrice: 9_000_000_000n }, { maxFeePerGas: 8_000_000_000n, maxPriorityFeePerGas: 2n }],
        (fees) =>
          Effect.promise(async () => {
            const hash = await node.client.sendTransaction({ ...sent, ...fees })
            return node.client.waitForTransactionReceipt({ hash, pollingInterval: 20 })
          }),
      )
      const { reach, events } = yield* watchFrom(Number(first!.blockNumber), [
        monitor("gas", { kind: "event", address: VAULT, event: "*", include: ["gas"] }),
        monitor("transaction", { ...withdrawals, include: ["transaction"] }),
      ])
      yield* reach(Number(last!.blockNumber))
      const expected = [
        [first!, null, null],
        [last!, "8000000000", "2"],
      ] as const
      assert.deepStrictEqual(
        events("gas").map(({ name, signature, args, transaction }) => [name, signature, args, transaction]),
        expected.map(([{ transactionHash: hash, effectiveGasPrice }, fee, tip]) => {
          const gas = { gas_limit: "200000", gas_price: `${effectiveGasPrice}` }
          return ["log", "*", {}, { hash, index: 0, ...gas, max_fee_per_gas: fee, max_priority_fee_per_gas: tip }]
        }),
      )
      assert.notProperty(events("transaction")[1].transaction, "gas_limit")
    }),
  )

  inRealTime(
    "match the examples of include and reads, and a fork with other state retracts only its own match",
    Effect.gen(function* () {
      const start = yield* send(call(VAULT, "setAssets", 1e12), call(VAULT, "withdraw", 1000.5e6))
      const { reach, events, retracted } = yield* watchFrom(
        start,
        ["direct-withdrawal", "large-total"].map(documentedResource),
      )
      yield* send(call(VAULT, "withdraw", 3999e6))
      const id = yield* Effect.promise(() => node.client.snapshot())
      yield* reach(yield* send(call(VAULT, "withdraw", 1e6)))
      assert.deepStrictEqual(
        events("large-total").map(({ reads }) => reads.total),
        ["5000500000"],
      )
      yield* Effect.promise(() => node.client.revert({ id }))
      yield* send(call(VAULT, "withdraw", 1))
      yield* reach(yield* send(call(VAULT, "withdraw", 2e6)))
      yield* waitUntil("the fork is retracted", () => retracted.length > 0)
      assert.deepStrictEqual(
        retracted.map(({ event }) => event.reads.total),
        ["5000500000"],
      )
      assert.deepStrictEqual(
        events("large-total").map(({ reads }) => reads.total),
        ["5001500001"],
      )
      assert.deepStrictEqual(
        events("direct-withdrawal").map(({ args }) => args.assets),
        ["3999000000"],
      )
    }),
  )

  inRealTime(
    "tell that a pool lost half its assets, whatever else the block holds",
    Effect.gen(function* () {
      const start = yield* send(call(VAULT, "setAssets", 1000))
      const { reach, events } = yield* watchFrom(start + 1, [documentedResource("pool-lost-half")])
      yield* reach(yield* send(call(VAULT, "withdraw", 600), call(VAULT, "setAssets", 1000)))
      yield* reach(yield* send(call(VAULT, "withdraw", 350), call(VAULT, "withdraw", 350)))
      yield* reach(yield* send(call(VAULT, "withdraw", 150)))
      yield* waitUntil("the last withdrawal matches", () => events("pool-lost-half").at(-1)?.args.assets === "150")
      assert.deepStrictEqual(
        events("pool-lost-half").map(({ args, reads }) => `${args.assets} of ${reads.before}`),
        ["600 of 1000", "150 of 300"],
      )
    }),
  )

  inRealTime(
    "match each of the five example monitors, and only when it should",
    Effect.gen(function* () {
      const fund = (value: bigint) => Effect.promise(() => node.client.setBalance({ address: WALLET, value }))
      const price = (dollars: number) => call(PAIR, "set", 0, dollars * 1e6, 10n ** 18n)
      const nextMinute = (...transactions: Array<SentTransaction>) =>
        Effect.andThen(
          Effect.promise(() => node.client.increaseTime({ seconds: 120 })),
          send(...transactions),
        )
      yield* fund(10n ** 18n)
      const start = yield* nextMinute(call(VAULT, "setAssets", 1000), call(FEED, "set", 2000e8, 0, 0), price(2000))
      const ids = ["share-price-fell", "pool-lost-half", "proxy-upgraded", "wallet-low-on-gas", "oracle-differs"]
      const { reach, matches } = yield* watchFrom(start, ids.map(documentedResource))
      yield* reach(yield* nextMinute(call(VAULT, "withdraw", 499), call(VAULT, "setAssets", 1000), price(2039)))
      yield* fund(10n ** 17n)
      // While anvil mines, it may answer for its newest block with the state of the next.
      yield* reach(yield* nextMinute(call(VAULT, "withdraw", 500), call(PROXY, "upgradeTo", UNUSUAL), price(2041)))
      yield* reach(yield* nextMinute(price(1959)))
      yield* reach(yield* nextMinute({ to: WALLET, value: 10n ** 18n }, price(2000)))
      const [once, alerted] = [["match 2"], ["firing 2", "resolved 4"]]
      assert.deepStrictEqual(
        ids.map((id) =>
          matches(id).map(({ alert, event }) => `${alert?.status ?? "match"} ${event.block.number - start}`),
        ),
        [once, once, once, alerted, alerted],
      )
    }),
  )
})
