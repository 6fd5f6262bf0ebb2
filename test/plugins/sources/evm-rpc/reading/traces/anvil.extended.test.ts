import { afterAll, assert, beforeAll, describe } from "@effect/vitest"
import { Effect } from "effect"
import {
  type Address,
  encodeDeployData,
  encodeFunctionData,
  getAddress,
  getContractAddress,
  type Hex,
  parseAbi,
  toHex,
} from "viem"
import { eventRenderer } from "../../../../../../core/model/event-json.ts"
import { matchIdDeriver } from "../../../../../../core/model/match-id.ts"
import type { Selector } from "../../../../../../plugins/sources/evm-rpc/selectors/selector.ts"
import { addressOf } from "../../../../../../server/devnet/simulated/transfer.ts"
import { ACCOUNT, Anvil } from "../../../../../support/anvil.ts"
import { rpcProxy, withoutMethods } from "../../../../../support/rpc-proxy.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { drive, makeSource, quick, scan, shapeOf, watching } from "../../driver.ts"
import contracts from "../../../../../support/contracts/Payments.json" with { type: "json" }
import { inRealTime } from "../../live.ts"

const NOTE = "function note(uint256 id)"
const abi = parseAbi([
  "struct Step { uint8 op; address to; uint256 value; bytes data; }",
  "constructor(Step[] steps)",
  "function run(Step[] steps)",
  "function spread(uint160 first, uint160 count)",
  NOTE,
])

const step =
  (op: number) =>
  (to: Address, value = 0, data: Hex = "0x") => ({ op, to, value: BigInt(value), data })
type Step = ReturnType<ReturnType<typeof step>>
const [call, callCode, delegateCall, selfDestruct] = [step(0), step(1), step(2), step(5)]
const revert = step(6)(ACCOUNT)
const run = (...steps: ReadonlyArray<Step>) => encodeFunctionData({ abi, functionName: "run", args: [steps] })
const note = (id: number) => encodeFunctionData({ abi, functionName: "note", args: [BigInt(id)] })
const payer = (...steps: ReadonlyArray<Step>) =>
  encodeDeployData({ abi, bytecode: contracts.Payer.bytecode as Hex, args: [steps] })
const create = (value: number, code: Hex) => step(3)(ACCOUNT, value, code)
const create2 = (value: number, code: Hex) => step(4)(ACCOUNT, value, code)

const FIRST = 0xd0_0000
const deposit = (i: number) => getAddress(addressOf(FIRST + i))
const deployed = (nonce: bigint) => getContractAddress({ from: ACCOUNT, nonce })
const [A, B, CODE, PROXY, BY_TRANSACTION] = [deployed(0n), deployed(1n), deployed(2n), deployed(3n), deployed(4n)]
const CREATED = getContractAddress({ from: A, nonce: 1n })
const CREATED2 = getContractAddress({ opcode: "CREATE2", from: A, salt: toHex(1, { size: 32 }), bytecode: payer() })
const IDENTITY = getAddress(addressOf(4))
const THOUSAND = Array.from({ length: 1000 }, (_, i) => deposit(i))
const WATCHED = [...THOUSAND, CODE, PROXY, BY_TRANSACTION, CREATED, CREATED2]

type Sent = { readonly to?: Address; readonly value?: bigint; readonly data?: Hex }
type Deposit = readonly [via: string, to: Address, value: number]

/** Each transaction with the deposits that it makes. */
const CASES: ReadonlyArray<readonly [Sent, ...ReadonlyArray<Deposit>]> = [
  [{ value: 30n, data: payer(call(deposit(0), 10)) }, ["transaction", BY_TRANSACTION, 30], ["call", deposit(0), 10]],
  [{ value: 30n, data: payer(call(deposit(0), 11), revert) }],
  [call(deposit(1), 12), ["transaction", deposit(1), 12]],
  [
    call(A, 0, run(call(IDENTITY), call(deposit(2), 13), call(deposit(2), 13))),
    ["call", deposit(2), 13],
    ["call", deposit(2), 13],
  ],
  [call(CODE, 14, run(call(deposit(3), 14), revert))],
  [
    call(A, 0, run(call(B, 0, run(call(A, 0, run(call(deposit(4), 15))), revert)), call(deposit(4), 15))),
    ["call", deposit(4), 15],
  ],
  [call(A, 0, run(call(B, 0, run(call(CODE, 16, run(revert)), call(deposit(5), 17))))), ["call", deposit(5), 17]],
  [call(A, 0, run(call(deposit(6), 10 ** 15)))],
  [
    call(A, 18, run(callCode(deposit(7), 18), delegateCall(deposit(7)), callCode(CODE, 18, run(call(deposit(7), 19))))),
    ["call", deposit(7), 19],
  ],
  [
    call(
      A,
      0,
      run(
        create(50, payer(call(deposit(8), 20))),
        create2(21, payer()),
        create(50, payer(call(deposit(8), 22), revert)),
      ),
    ),
    ["create", CREATED, 50],
    ["call", deposit(8), 20],
    ["create", CREATED2, 21],
  ],
  [
    call(A, 0, run(create(23, payer(call(deposit(9), 3), selfDestruct(deposit(9)))))),
    ["call", deposit(9), 3],
    ["selfdestruct", deposit(9), 20],
  ],
  [call(A, 0, run(call(B, 0, run(call(CREATED, 0, run(selfDestruct(deposit(10)))), revert))))],
  [
    call(CREATED, 0, run(call(deposit(10), 4), selfDestruct(deposit(10)))),
    ["call", deposit(10), 4],
    ["selfdestruct", deposit(10), 26],
  ],
  [call(PROXY, 24), ["transaction", PROXY, 24]],
  [
    call(A, 0, run(call(PROXY, 25, run(call(PROXY, 1), call(deposit(11), 26))))),
    ["call", PROXY, 25],
    ["call", deposit(11), 26],
  ],
  [call(PROXY, 0, run(selfDestruct(deposit(12)))), ["selfdestruct", deposit(12), 23]],
  [
    call(A, 0, encodeFunctionData({ abi, functionName: "spread", args: [BigInt(FIRST), 1000n] })),
    ...THOUSAND.map((to): Deposit => ["call", to, 1]),
  ],
]

const NOTES = [
  call(B, 0, note(1)),
  call(A, 0, run(call(IDENTITY, 0, note(9)), call(B, 0, note(2)), call(B, 0, `${note(2)}00`), call(PROXY, 0, note(3)))),
  call(A, 0, run(call(B, 0, run(call(A, 0, note(4)), revert)), callCode(B, 0, note(5)))),
  call(A, 0, run(call(B, 0, note(6)), revert)),
]

let node: Anvil
let nonce = 0

const mine = async (transactions: ReadonlyArray<Sent>) => {
  for (const { to, value = 0n, data = "0x" } of transactions)
    await node.client.sendTransaction({ account: ACCOUNT, to, value, data, nonce: nonce++, gas: 40_000_000n })
  await node.mine(1)
}

beforeAll(async () => {
  node = await Anvil.start(["--no-mining", "--gas-limit", "1000000000"])
  const funded = { value: 10_000n, data: payer() }
  const proxy = `${contracts.WalletProxy.bytecode}${CODE.slice(2).padStart(64, "0")}` as Hex
  await mine([funded, funded, { data: payer() }, { data: proxy }])
  await mine(CASES.map(([sent]) => sent))
  await mine(NOTES)
})

afterAll(() => node.stop())

/** The events of a block, once both methods have given the same ones with the same distinct ids. */
const byBothMethods = Effect.fnUntraced(function* (selector: Selector, block: number, ...more: ReadonlyArray<string>) {
  const shape = shapeOf(selector)
  const [render, idOf] = [eventRenderer(shape), matchIdDeriver(shape, { network: "chain", monitor: "watch" })]
  const read = Effect.fnUntraced(function* (without: string) {
    const { url } = yield* rpcProxy(node.url, withoutMethods(new RegExp(`^(${without})`)))
    const batches = yield* scan(
      yield* makeSource({ ...quick, chain_id: 31_337, url }),
      block,
      block,
      watching(selector),
    )
    assert.isEmpty(batches.flatMap(({ skipped }) => skipped ?? []))
    return batches
      .flatMap(({ events }) => events)
      .map((one) => ({ ...(render(one.fields()) as any), id: idOf(one.cursor, one.index, one.fields()), path: null }))
  })
  const events = yield* read("trace_")
  for (const without of ["debug_", ...more]) assert.deepStrictEqual(yield* read(without), events)
  assert.strictEqual(new Set(events.map(({ id }) => id)).size, events.length)
  return events
})

describe("on anvil, with callTracer and with trace_block", () => {
  inRealTime(
    "each deposit to a thousand addresses that took effect is found exactly once",
    Effect.gen(function* () {
      const all = yield* byBothMethods({ kind: "native_transfer", to: WATCHED, depth: "any" }, 2)
      assert.deepStrictEqual(
        all.map(({ transaction, via, to, value }) => `${transaction.index} ${via} ${to} ${value}`),
        CASES.flatMap(([, ...deposits], i) => deposits.map((one) => `${i} ${one.join(" ")}`)),
      )
      for (const address of [...THOUSAND.slice(0, 14), CODE]) {
        const received = all.filter(({ to }) => to === address).reduce((sum, { value }) => sum + BigInt(value), 0n)
        assert.strictEqual(received, yield* Effect.promise(() => node.client.getBalance({ address })))
      }
      assert.deepStrictEqual(
        yield* byBothMethods({ kind: "native_transfer", to: WATCHED, depth: "transaction" }, 2),
        all.filter(({ via }) => via === "transaction"),
      )
    }),
  )

  inRealTime(
    "inner calls that took effect are found, and keep their ids whatever else is selected",
    Effect.gen(function* () {
      const all = yield* byBothMethods({ kind: "call", function: NOTE, depth: "any", delegate: true }, 3)
      assert.deepStrictEqual(
        all.map(({ via, from, to, args }) => [via, from, to, args.id]),
        [
          ["transaction", ACCOUNT, B, "1"],
          ["call", A, B, "2"],
          ["call", A, B, "2"],
          ["call", A, PROXY, "3"],
          ["delegatecall", PROXY, CODE, "3"],
          ["callcode", A, B, "5"],
        ],
      )
      assert.deepStrictEqual(yield* byBothMethods({ kind: "call", function: NOTE, depth: "any" }, 3), all.slice(0, 4))
      const own = yield* byBothMethods({ kind: "call", function: NOTE }, 3)
      assert.deepStrictEqual(
        own.map(({ id }) => id),
        [all[0].id],
      )
    }),
  )

  const payee = deposit(1001)
  const pay = call(payee, 1000)
  /** What two contracts without a balance are told to do, and how often that pays 1000. */
  const SELF_DESTRUCTS: ReadonlyArray<readonly [string, (a: Address, b: Address) => Step, number]> = [
    ["to itself after a payment", (a) => call(a, 1000, run(pay, selfDestruct(a))), 1],
    ["to itself with as much left as it paid", (a) => call(a, 2000, run(pay, selfDestruct(a))), 1],
    ["of the same amount to the same address", (a) => call(a, 2000, run(pay, selfDestruct(payee))), 2],
    ["to itself after it was paid", (a) => call(a, 1000, run(selfDestruct(a))), 0],
    ["to itself after another's payment", (a, b) => call(a, 1000, run(call(b, 1000, run(pay)), selfDestruct(a))), 1],
    [
      "to itself in borrowed code, between equal payments",
      (a, b) => call(a, 3000, run(call(b), pay, delegateCall(b, 0, run(selfDestruct(a))), pay, selfDestruct(payee))),
      3,
    ],
    [
      "to itself after a real one",
      (a, b) => call(b, 1000, run(call(a, 1000, run(selfDestruct(payee))), call(a, 0, run(selfDestruct(a))))),
      1,
    ],
  ]
  for (const [what, sent, times] of SELF_DESTRUCTS)
    inRealTime(
      `a self-destruct ${what} pays what the balances show`,
      Effect.gen(function* () {
        const [a, b] = [deployed(BigInt(nonce)), deployed(BigInt(nonce + 1))]
        const balance = Effect.promise(() => node.client.getBalance({ address: payee }))
        const before = yield* balance
        yield* Effect.promise(() => mine([{ data: payer() }, { data: payer() }]).then(() => mine([sent(a, b)])))
        assert.strictEqual((yield* balance) - before, BigInt(1000 * times))
        const block = Number(yield* Effect.promise(() => node.client.getBlockNumber()))
        const selector = { kind: "native_transfer", to: [payee, a], depth: "any" } as const
        const found = yield* byBothMethods(selector, block, "debug_|trace_replay", "trace_|debug_traceBlock")
        assert.lengthOf(found, times + 1)
        assert.lengthOf(
          found.filter(({ to, value }) => to === payee && value === "1000"),
          times,
        )
      }),
    )

  inRealTime(
    "a reorg invalidates the block of an inner transfer",
    Effect.gen(function* () {
      const head = Number(yield* Effect.promise(() => node.client.getBlockNumber()))
      const source = yield* makeSource({ ...quick, chain_id: 31_337, url: node.url })
      const { driven } = yield* drive(source, {
        interests: watching({ kind: "native_transfer", to: deposit(1000), depth: "any" }),
      })
      yield* Effect.promise(() => mine([call(A, 0, run(call(deposit(1000), 5)))]))
      yield* waitUntil("the transfer is emitted", () => driven.events.length === 1)
      yield* Effect.promise(() => node.reorg(1))
      yield* waitUntil("the run ends", () => driven.outcome !== undefined)
      assert.nestedInclude(driven.outcome, { _tag: "Invalidated", "from.primary": head })
    }),
  )
})
