import { assert, describe, it } from "@effect/vitest"
import { assertMonitor, type TestEntry } from "../../../../core/index.ts"
import { addressOf, TRANSFER } from "../../../../server/devnet/simulated/transfer.ts"
import { addressOf as bitcoinAddress } from "../../../plugins/sources/bitcoin-rpc/support.ts"
import { alice, bob } from "../../../plugins/sources/solana-rpc/watch.ts"
import { failureOf } from "./support.ts"

const [A, B, C] = [addressOf(1), addressOf(2), addressOf(3)]
const call = { kind: "call", address: A, function: "function pay(uint256 value)" }
const reads = { x: { balance: A } }

/** With fields that it does not select, by a part of the reason. */
const SELECTORS: ReadonlyArray<readonly [module: string, selector: object, misses: Record<string, TestEntry>]> = [
  ["evm-rpc", { kind: "event", event: TRANSFER, args: { to: [A, B] } }, { "`args` wants": { args: { to: C } } }],
  [
    "evm-rpc",
    {
      kind: "event",
      event: "event E(int8 indexed n, bool indexed b, string indexed s)",
      args: { n: -3, b: true, s: "x" },
    },
    { "`n` is 3": { args: { n: 3 } }, "`b` is false": { args: { b: false } } },
  ],
  ["evm-rpc", { kind: "event", address: A, event: "*" }, { "`address` is": { address: B } }],
  [
    "evm-rpc",
    { kind: "event", address: A, event: "event E(address indexed a, uint256 n) anonymous", args: { a: B } },
    { "`a` is": { args: { a: C } } },
  ],
  [
    "evm-rpc",
    {
      kind: "event",
      event: TRANSFER,
      address: { factory: { address: { list: "own" }, event: "event Made(address child)", param: "child", start: 1 } },
    },
    { 'list "own"': { factory: { address: B } } },
  ],
  ["evm-rpc", { kind: "event", event: TRANSFER, include: ["transaction", "token", "gas", "calls"], reads }, {}],
  ["evm-rpc", { ...call, depth: "any" }, { "`address` is": { to: B }, delegate: { via: "delegatecall" } }],
  ["evm-rpc", { kind: "transaction", from: A, min_value: 5 }, { "`from` is": { from: B }, min_value: { value: 4 } }],
  ["evm-rpc", { kind: "transaction", creation: true, involves: A }, { "creates no contract": { to: A } }],
  ["evm-rpc", { kind: "transaction", involves: { list: "own" } }, { 'list "own"': { from: B, to: C } }],
  [
    "evm-rpc",
    { kind: "native_transfer", to: A, depth: "transaction" },
    { "no value": { value: 0 }, "own sender": { from: A }, "depth: any": { via: "call" } },
  ],
  ["evm-rpc", { kind: "block" }, {}],
  ["evm-rpc", { kind: "state", each: [{ key: A }], reads }, { "`each`": { key: B } }],
  [
    "evm-rpc",
    { kind: "state", each: { list: "own" }, reads: { x: { balance: "$key" } } },
    { 'list "own"': { key: B } },
  ],
  ["evm-mempool", call, { "`address` is": { to: B } }],
  ["evm-mempool", { kind: "transaction", to: A }, { "`to` is": { to: B } }],
  [
    "bitcoin-rpc",
    { kind: "output", to: bitcoinAddress(1), min_value: 5 },
    { "`to` is": { to: bitcoinAddress(2) }, min_value: { value: 4 }, coinbase: { coinbase: true } },
  ],
  ["bitcoin-rpc", { kind: "output" }, {}],
  ["bitcoin-rpc", { kind: "spend", from: bitcoinAddress(1) }, { "`from` is": { from: bitcoinAddress(2) } }],
  ["bitcoin-rpc", { kind: "block" }, {}],
  [
    "solana-rpc",
    { kind: "token_balance", owner: alice, min_value: 5 },
    { owner: { owner: bob }, min_value: { value: 4 } },
  ],
  ["solana-rpc", { kind: "native_balance", direction: "out" }, { direction: { direction: "in" } }],
  ["solana-rpc", { kind: "funds", owner: alice, window: "1h" }, { owner: { address: bob }, mint: { mint: bob } }],
  ["http-json", { fields: { price: "double" } }, {}],
]

const passes = (selector: object, predicate: string, ...events: ReadonlyArray<TestEntry>) =>
  assertMonitor({ monitor: { id: "m", network: "n", selector, predicate }, events })

describe("the events of a test", () => {
  it.each(SELECTORS)("are selected by default, and not if they miss a key: %s %j", async (module, selector, misses) => {
    const failure = await failureOf({
      monitor: { id: "m", network: "n", selector },
      network: { module },
      lists: JSON.stringify(selector).includes('"own"') ? { own: [A] } : {},
      events: [{}, ...Object.values(misses)].map((event) => ({ event, expect: "match" })),
    })
    const lines = failure.split("\n").filter(Boolean)
    assert.lengthOf(lines, Object.keys(misses).length, failure)
    for (const [i, part] of Object.keys(misses).entries())
      assert.match(lines[i]!, new RegExp(`^events.${i + 1}: .*The selector does not select it: .*${part}`))
  })

  it("can be one of several, with tuples and other logs", async () => {
    const event = [TRANSFER, "event Filled((address maker, uint8[] parts) order)", "event Paused()"]
    const selector = { kind: "event", address: A, event, logs: { paid: { address: "$address", event } } }
    await passes(
      selector,
      "has(args.order) && args.order.parts[1] == 2 || logs.paid.exists(l, l.address == address && l.name == 'Paused')",
      { args: { order: [B, [1, 2]] }, expect: "match" },
      { args: { order: { parts: [1, 3] } }, expect: "none" },
      { name: "Transfer", logs: { paid: [{ args: { value: 1 } }, { name: "Paused" }] }, expect: "match" },
    )
    const events = [{ event: {}, expect: "match" }] as const
    assert.include(await failureOf({ monitor: { id: "m", network: "n", selector }, events }), "name: is missing")
  })

  it("are compared with the earlier samples of their member, unless they give previous", async () => {
    const fell = "has(previous) && reads.x < previous.reads.x"
    await passes(
      { kind: "state", each: [{ key: A }, { key: B }], reads },
      fell,
      { reads: { x: 9 }, expect: "none" },
      { key: B, reads: { x: 1 }, expect: "none" },
      { at: "1m", reads: { x: 8 }, expect: "match" },
      { at: "2m", reads: { x: 7 }, previous: { reads: { x: 7 } }, expect: "none" },
      { at: "3m", reads: { x: 6 }, previous: null, expect: "none" },
    )
    const falling: ReadonlyArray<TestEntry> = [
      { reads: { x: 100 }, expect: "none" },
      { at: "30m", reads: { x: 70 }, expect: "none" },
      { at: "1h", reads: { x: 40 }, expect: "match" },
      { at: "2h", reads: { x: 40 }, expect: "none" },
    ]
    await passes({ kind: "state", ago: "1h", reads }, fell, ...falling)
    await passes({ kind: "state", window: "1h", reads }, "highest.x.fall > 50", ...falling)
    const slowly = "highest.x.fall > 0 && peaks.x.exists(p, p.fall > 50)"
    await passes({ kind: "state", window: "1m", long_window: "24h", reads }, slowly, ...falling)
  })

  it("tell a payment on Solana from a change of owner, and have a sender", () =>
    passes(
      { kind: "token_balance", owner: alice, include: ["signers", "changes"] },
      "received >= 5 && transaction.fee_payer in transaction.signers",
      { value: 5, sender: bob, expect: "match", message: `from ${bob.slice(0, 8)}` },
      { received: 7, transaction: { changes: [{ owner: bob, value: 7 }] }, expect: "match" },
      { value: 9, received: 4, expect: "none" },
      { value: 9, owner_changed: true, expect: "none" },
    ))

  it("follow a balance on Solana, and the answers of a web service", async () => {
    await passes(
      { kind: "funds", owner: alice, window: "1h", trusted: bob },
      "percent >= 50",
      { balance: 1000, expect: "none" },
      { at: "1m", balance: 100, receiver: bob, expect: "none" },
      { at: "2m", change: -30, expect: "none" },
      { at: "3m", balance: 40, expect: "match", message: "fell 60 %" },
      { at: "2h", change: 0, expect: "none" },
    )
    const prices = (more: object) =>
      [1.5, 1.5, 2].map((price): TestEntry => ({ ...more, fields: { price }, expect: price === 2 ? "match" : "none" }))
    await passes({ fields: { price: "double" } }, "'price' in changed && previous.fields.price == 1.5", ...prices({}))
    await passes({ fields: { price: "double" } }, "kind == 'changed'", ...prices({ id: 7 }))
  })

  it("are worded by the monitor's template, whose failure fails the test", async () => {
    const tested = (message: string) =>
      failureOf({
        monitor: { id: "m", network: "n", selector: call, message },
        events: [{ args: { value: 7 }, message: "7" }],
      })
    assert.strictEqual(await tested("paid {{ event.args.value }}"), "")
    assert.include(await tested("paid {{ event.typo.value }}"), "the monitor fails on this event: message")
  })
})
