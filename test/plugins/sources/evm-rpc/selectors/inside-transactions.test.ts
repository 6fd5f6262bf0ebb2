/** `logs` and `"depth": "any"` of `transaction`, with the manual's monitors and real contracts. */
import { afterAll, assert, beforeAll, describe } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, encodeFunctionData, getContractAddress, type Hex, parseAbi } from "viem"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import { ACCOUNT, Anvil, type SentTransaction } from "../../../../support/anvil.ts"
import { documentedResource } from "../../../../support/code-blocks.ts"
import manual from "../../../../support/contracts/Manual.json" with { type: "json" }
import payments from "../../../../support/contracts/Payments.json" with { type: "json" }
import { waitForCheckpoint } from "../../../../support/network.ts"
import { resourcesOf, startRuntime } from "../../../../support/runtime.ts"
import { waitFor } from "../../../../support/wait.ts"
import { quick } from "../driver.ts"
import { inRealTime } from "../live.ts"
import { monitor } from "../reading/details/watch.ts"

const of = (digit: number): Address => `0x${`${digit}`.repeat(40)}`
const TOKEN = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"
const [FAKE_TOKEN, ROUTER, SANCTIONED, INNOCENT, BRIDGE] = [of(1), of(2), of(3), of(4), of(8)]

const abi = parseAbi([
  "struct Step { uint8 op; address to; uint256 value; bytes data; }",
  "function run(Step[] steps)",
  "function deposit(address token, uint256 amount)",
  "function transfer(address to, uint256 value)",
] as Array<string>)
const data = (functionName: string, ...args: ReadonlyArray<unknown>) => encodeFunctionData({ abi, functionName, args })
const OPS = { call: 0, delegate: 2, create: 3, revert: 6 }
const step = (op: keyof typeof OPS, to: Address, value = 0, input: Hex = "0x") => ({
  op: OPS[op],
  to,
  value,
  data: input,
})
const run = (...steps: ReadonlyArray<ReturnType<typeof step>>) => ({ to: ROUTER, data: data("run", steps) })
const deposit = (token: Address, amount: number) => ({ to: BRIDGE, data: data("deposit", token, amount) })

describe("on a real node", { concurrent: false }, () => {
  let node: Anvil
  const send = (...transactions: Array<SentTransaction>) => Effect.promise(() => node.send(transactions))

  const watchFrom = Effect.fnUntraced(function* (
    start: number,
    monitors: ReadonlyArray<any>,
    values: Array<string> = [],
  ) {
    const matches: Array<any> = []
    const runtime = yield* startRuntime({
      plugins: [evmRpc],
      resources: {
        networks: [{ id: "mainnet", module: "evm-rpc", config: { ...quick, chain_id: 31337, url: node.url, start } }],
        lists: [{ id: "sanctioned", values }],
        sinks: [{ id: "alerts", deliver: (event) => Effect.sync(() => void matches.push(event)) }],
        monitors,
      },
    })
    yield* waitForCheckpoint(runtime, "mainnet", start)
    const resources = resourcesOf(runtime)
    const matchesOf = (id: string) => matches.filter((match) => match.monitor === id)
    const explain = Effect.fnUntraced(function* (id: string, index: number) {
      const { transactions } = yield* Effect.promise(() => node.client.getBlock({ blockNumber: BigInt(start) }))
      return yield* resources.explain(id, { transaction: transactions[index]! })
    })
    return { resources, matchesOf, explain, events: (id: string) => matchesOf(id).map(({ event }) => event) }
  })

  beforeAll(async () => {
    node = await Anvil.start()
    const noSteps = `${"20".padStart(64, "0")}${"0".repeat(64)}`
    for (const [address, creation] of [
      [TOKEN, manual.Token.bytecode],
      [FAKE_TOKEN, manual.Token.bytecode],
      [BRIDGE, manual.Bridge.bytecode],
      [ROUTER, payments.Payer.bytecode + noSteps],
    ] as const)
      await node.client.setCode({ address, bytecode: (await node.client.call({ data: creation as Hex })).data! })
    await node.client.setBalance({ address: ROUTER, value: 1000n })
  })
  afterAll(() => node.stop())

  inRealTime(
    "a bridge message without a deposit fires, and one with a deposit does not",
    Effect.gen(function* () {
      const block = yield* send(
        deposit(TOKEN, 1),
        deposit(INNOCENT, 2),
        { to: TOKEN, data: data("transfer", BRIDGE, 2) },
        deposit(FAKE_TOKEN, 3),
        run(step("call", TOKEN, 0, data("transfer", INNOCENT, 4)), step("call", BRIDGE, 0, deposit(INNOCENT, 4).data)),
      )
      const unpaid = documentedResource("unpaid-message")
      const { event } = unpaid["selector"].logs.paid
      const exact = "!logs.paid.exists(l, l.args.to == address && l.args.value >= args.amount)"
      const calls = {
        kind: "call",
        depth: "any",
        function: "function deposit(address token, uint256 amount)",
        logs: { paid: { address: "$args.token", event }, own: { address: ["$address", TOKEN], event: "*" } },
      }
      const mistyped = { ...unpaid["selector"], logs: { paid: { address: INNOCENT, event } } }
      const { resources, events, matchesOf, explain } = yield* watchFrom(block, [
        unpaid,
        { ...unpaid, id: "exact", predicate: exact },
        monitor("calls", calls),
        monitor("mistyped", mistyped),
      ])
      const amounts = (id: string) => events(id).map(({ args }) => args.amount)
      assert.deepStrictEqual(amounts("unpaid-message"), ["2", "3"])
      assert.deepStrictEqual(amounts("exact"), ["2", "3", "4"])
      assert.deepStrictEqual(
        events("calls").map(({ logs }) => [logs.paid.length, logs.own.length]),
        [
          [1, 2],
          [0, 1],
          [1, 1],
          [0, 2],
        ],
      )
      assert.deepStrictEqual(events("calls")[0].logs.paid, [
        {
          name: "Transfer",
          signature: "Transfer(address,address,uint256)",
          address: TOKEN,
          args: { from: BRIDGE, to: BRIDGE, value: "1" },
        },
      ])

      const { text } = yield* resources.message(matchesOf("unpaid-message")[0])
      assert.match(text, /^MessageSent on 0x8888…8888: .*amount 2; paid is missing$/)
      const { fields } = yield* resources.message(matchesOf("exact")[2])
      assert.include(fields.find(({ name }) => name === "paid")!.value, "4 base units from 0x2222…2222 to 0x4444…4444")
      assert.include((yield* explain("unpaid-message", 0))[0]!.text, "size(logs.paid)")
      const warnings = Effect.map(resources.monitors, (all) => all.flatMap(({ warning }) => warning ?? []))
      yield* waitFor("the wrong address shows", warnings, ({ length }) => length > 0)
      assert.match((yield* warnings).join("\n"), /^logs\.paid: there is no code at 0x4444.*$/)
    }),
  )

  inRealTime(
    "a sanctioned address that takes part fires, and a reverted call or an argument does not",
    Effect.gen(function* () {
      const nonce = BigInt(yield* Effect.promise(() => node.client.getTransactionCount({ address: ACCOUNT })))
      const deployed = getContractAddress({ from: ACCOUNT, nonce })
      const created = getContractAddress({ from: ROUTER, nonce: 0n })
      const block = yield* send(
        { to: null, data: "0x00" },
        { to: SANCTIONED, value: 1n },
        run(step("call", SANCTIONED, 2), step("call", INNOCENT, 3), step("call", SANCTIONED, 2)),
        { ...run(step("delegate", SANCTIONED, 0, "0x12345678"), step("create", ROUTER, 5, "0x00")), value: 9n },
        run(step("call", ROUTER, 0, run(step("call", SANCTIONED, 6), step("revert", ROUTER)).data)),
        run(step("call", SANCTIONED, 7), step("revert", ROUTER)),
        run(step("call", TOKEN, 0, data("transfer", SANCTIONED, 8))),
      )
      const listed = [SANCTIONED, deployed, created]
      const any = { kind: "transaction", depth: "any" }
      const { resources, events, matchesOf, explain } = yield* watchFrom(
        block,
        [
          documentedResource("sanctioned-party"),
          monitor("named", { ...any, involves: listed }),
          monitor("to", { ...any, to: listed }),
          monitor("to-list", { ...any, to: { list: "sanctioned" } }),
          monitor("creations", { ...any, from: ROUTER, creation: true }),
          monitor("paid", { ...any, from: ROUTER, min_value: 3 }),
          monitor("shallow", { kind: "transaction", to: listed }),
        ],
        listed,
      )
      const lines = (id: string) => events(id).map((e) => [e.via, e.from, e.to, e.creates, e.value, e.input])
      const expected = [
        ["transaction", ACCOUNT, null, deployed, "0", "0x00"],
        ["transaction", ACCOUNT, SANCTIONED, null, "1", "0x"],
        ["call", ROUTER, SANCTIONED, null, "2", "0x"],
        ["call", ROUTER, SANCTIONED, null, "2", "0x"],
        ["delegatecall", ROUTER, SANCTIONED, null, "0", "0x12345678"],
        ["create", ROUTER, null, created, "5", "0x"],
      ]
      for (const id of ["sanctioned-party", "named", "to", "to-list"]) assert.deepStrictEqual(lines(id), expected, id)
      assert.deepStrictEqual(lines("creations"), expected.slice(-1))
      assert.deepStrictEqual(
        events("paid").map(({ value }) => value),
        ["3", "5"],
      )
      const [shallow] = yield* resources.testMonitor(monitor("to", { kind: "transaction", to: listed }), block)
      assert.strictEqual(shallow!.id, matchesOf("to")[1].id)
      assert.lengthOf(events("shallow"), 1)

      const { text, fields } = yield* resources.message(matchesOf("sanctioned-party")[4])
      assert.strictEqual(text, "Call of function 0x12345678 on 0x3333…3333 by 0x2222…2222")
      assert.strictEqual(fields.find(({ name }) => name === "Via")!.value, "a delegate call")
      assert.include((yield* explain("shallow", 2))[0]!.text, 'Set "depth": "any".')
      const [reverted] = yield* explain("sanctioned-party", 5)
      assert.match(reverted!.text, /reverted, so no transfer or inner call.*neither is in list "sanctioned"/)
    }),
  )
})
