import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { assertMonitor } from "../../../../core/index.ts"
import { endOf } from "../../../../core/plugin/index.ts"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import { addressOfScript, scriptOfAddress } from "../../../../plugins/sources/bitcoin-rpc/address.ts"
import { CHAINS } from "../../../../plugins/sources/bitcoin-rpc/chains.ts"
import bitcoinRpc, { bitcoinSpend } from "../../../../plugins/sources/bitcoin-rpc/index.ts"
import { keyOf, type MadeTransaction, makeSpend, makeTransaction, SCRIPTS } from "../../../support/bitcoin-blocks.ts"
import { extended, type Reply, rpcError, startBitcoinNode } from "../../../support/bitcoin-node.ts"
import { startReceiver } from "../../../support/receiver.ts"
import { networkNow, resourcesOf, startOver } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"
import { heldAt, paying, WATCHED } from "./support.ts"

const addressOf = (script: string) => addressOfScript(CHAINS.bitcoin, Buffer.from(script, "hex"))!

const { key, script: COLD } = keyOf(1)
const [TAPROOT, THIEF] = [SCRIPTS.taproot(1), SCRIPTS.key(9)]

/** Coins that are in none of the node's blocks. */
const OLD = makeTransaction("old", [[COLD, 29_000_001n]])
const OLD_TAPROOT = makeTransaction("old taproot", [[TAPROOT, 700n]])
const THEFT = makeSpend([OLD], [[THIEF, 29_000_000n]], key)
const HIDDEN_THEFT = makeSpend([OLD_TAPROOT], [[THIEF, 600n]])

const UNSPENTS = [
  { txid: OLD.txid, vout: 0, scriptPubKey: COLD, amount: 0.29000001 },
  { txid: OLD_TAPROOT.txid, vout: 0, scriptPubKey: TAPROOT, amount: 0.000007 },
]

const CHAIN = extended(undefined, [], [])

const scanned = (unspents: typeof UNSPENTS, chain = CHAIN): Reply => ({
  result: { success: true, height: chain.length - 1, bestblock: chain.at(-1)!.hash, unspents },
})

const SPENDS = { id: "spends", network: "btc", selector: { kind: "spend", from: { list: "cold" } }, sinks: ["hook"] }

type Replies = Record<string, (...params: ReadonlyArray<any>) => Reply | undefined>

/** Watches deposits to `WATCHED`, and the spends of a list, from the block after `CHAIN`. */
const start = Effect.fnUntraced(function* (
  replies: Replies,
  { spends = true, scanMs = 0, scripts = [COLD, TAPROOT] } = {},
) {
  const [node, hook] = [yield* startBitcoinNode(CHAIN), yield* startReceiver()]
  const calls = new Set<string>()
  node.state.takesMs = { scantxoutset: scanMs }
  node.state.fault = (method, params, honest) => {
    calls.add(method === "getblock" ? `getblock ${params[1]}` : method)
    return replies[method]?.(...params) ?? honest
  }
  const config = { chain: "bitcoin", urls: [node.url], confirmations: 0, start: 1, poll_interval_ms: 20 }
  const deposits = { id: "deposits", network: "btc", selector: { kind: "output", to: WATCHED }, sinks: ["hook"] }
  const { runtime, storage } = yield* startOver(() => ({}), {
    plugins: [bitcoinRpc, webhook],
    resources: {
      lists: [{ id: "cold", values: scripts.map(addressOf) }],
      sinks: [{ id: "hook", module: "webhook", config: { url: hook.origin } }],
      networks: [{ id: "btc", module: "bitcoin-rpc", config, journalDepth: 8 }],
      monitors: spends ? [deposits, SPENDS] : [deposits],
    },
  })
  const resources = resourcesOf(runtime)
  const monitor = Effect.map(Effect.orDie(resources.monitors), (all) => all.find(({ id }) => id === "spends")!)
  const keys = Effect.map(Effect.orDie(storage.records("btc", { after: null, limit: 100 })), (all) =>
    all.map((record) => record.key).filter((name) => !name.startsWith("blockwatcher:")),
  )
  const values = Effect.sync(() => heldAt(hook).map(({ event }) => event.value))
  const mine = Effect.fnUntraced(function* (...blocks: ReadonlyArray<ReadonlyArray<MadeTransaction>>) {
    const { length } = (node.state.chain = extended(node.state.chain, ...blocks))
    yield* waitFor(
      "it is read",
      networkNow(runtime, "btc"),
      ({ checkpoint }) => checkpoint?.cursor.primary === length - 1,
    )
  })
  yield* mine()
  return {
    node,
    hook,
    calls,
    resources,
    storage,
    monitor,
    mine,
    holds: (...expected: ReadonlyArray<number>) =>
      waitFor(`${expected} are held`, values, (now) => `${now}` === `${expected}`),
    stores: (expected: string) => waitFor(`the records are ${expected}`, keys, (now) => now.join(" ") === expected),
    says: (level: "error" | "warning", text: RegExp) =>
      waitFor(`${text}`, monitor, (now) => text.test(now[level] ?? "")),
    backtest: (from: number, to: number) => Stream.runCollect(resources.backtest("spends", { from, to })),
  }
})

const emptyBlocks = (length: number) => Array.from({ length }, () => [])

describe("the selector spend", () => {
  it("has a typed monitor, and knows the script of every address", () => {
    const from = addressOf(COLD)
    assert.deepStrictEqual<unknown>(bitcoinSpend({ id: "m", network: "btc", from }).selector, { kind: "spend", from })
    for (const make of Object.values(SCRIPTS))
      assert.strictEqual(scriptOfAddress(CHAINS.bitcoin, addressOf(make(1))), make(1))
  })

  it("completes the events of a monitor's test", () =>
    assertMonitor({
      monitor: { ...SPENDS, predicate: "input.first && transaction.sent > 5 && outputs.exists(o, !o.change)" },
      lists: { cold: [addressOf(COLD)] },
      events: [
        { value: 6, expect: "match" },
        { value: 6, outputs: [{ to: addressOf(COLD), value: 6 }], expect: "none" },
        { value: 6, outputs: [{ to: addressOf(COLD), value: 6 }], transaction: { sent: 6 }, expect: "none" },
        { value: 6, from: addressOf(THIEF), expect: "none" },
      ],
    }))

  it.live("costs a network without it no call and no row", () =>
    Effect.gen(function* () {
      const { mine, holds, calls, stores, storage } = yield* start({}, { spends: false })
      yield* mine(paying(5), [makeSpend(paying(5), [[THIEF, 4n]])])
      yield* holds(5)
      assert.sameMembers([...calls], ["getblockchaininfo", "getblockhash", "getblockheader", "getblock false"])
      yield* stores("")
      assert.isEmpty(yield* storage.answers("btc", ["spent"], 0, 10))
    }),
  )

  it.live("finds old coins and those of the same block, also in second reads, and then forgets them", () =>
    Effect.gen(function* () {
      const { mine, holds, hook, stores, resources, backtest, monitor } = yield* start({
        scantxoutset: () => scanned(UNSPENTS),
      })
      yield* stores("coin coin scanned scanned")
      const fresh = makeTransaction("fresh", [[COLD, 1000n]])
      const spend = makeSpend(
        [OLD, fresh],
        [
          [THIEF, 20_000_000n],
          [TAPROOT, 9_000_000n],
        ],
        key,
      )
      yield* mine([fresh, spend, ...paying(5), HIDDEN_THEFT])
      yield* holds(29_000_001, 1000, 5, 700)
      assert.deepInclude(heldAt(hook)[1]!.event, {
        from: addressOf(COLD),
        outpoint: { hash: fresh.txid, index: 0 },
        input: { index: 1, first: false },
        outputs: [
          { index: 0, to: addressOf(THIEF), value: "20000000", change: false },
          { index: 1, to: addressOf(TAPROOT), value: "9000000", change: true },
        ],
        transaction: { hash: spend.txid, index: 2, spent: "29001001", change: "9000000", sent: "20000000" },
      })
      const explained = JSON.stringify(yield* resources.explain("spends", { block: 3 }))
      assert.include(explained, "spent a coin of 0.29000001 BTC; the transaction sends 0.2 BTC to 1")
      assert.deepInclude(yield* resources.recheckNetwork("btc", { last: 3 }), { checked: 3, found: 0 })
      yield* resources.rewindNetwork("btc", endOf(2))
      yield* hook.waitUntil((requests) => requests.length === 12)
      yield* holds(29_000_001, 1000, 5, 700)

      yield* mine(...emptyBlocks(10))
      yield* stores("coin dropped scanned scanned")
      assert.lengthOf(
        (yield* backtest(3, 4)).filter(({ _tag }) => _tag === "BacktestMatch"),
        3,
      )
      const other = yield* startReceiver()
      yield* resources.putSink({ id: "other", module: "webhook", config: { url: other.origin } })
      yield* resources.putMonitor({ ...SPENDS, id: "later", sinks: ["other"] })
      yield* resources.backfillMonitor("later", { from: 3, sinks: ["other"] })
      yield* other.waitUntil((requests) => requests.length === 3)
      assert.isNull((yield* monitor).error)

      yield* resources.changeList("cold", { remove: [addressOf(TAPROOT)] })
      yield* mine([])
      yield* mine(...emptyBlocks(10))
      yield* stores("dropped scanned")
      for (const id of ["spends", "later"]) yield* resources.deleteMonitor(id, { discard: true })
      yield* stores("")
    }),
  )

  it.live("reports a spend to a script without an address, which is no change", () =>
    Effect.gen(function* () {
      const { mine, holds, hook, stores } = yield* start({ scantxoutset: () => scanned(UNSPENTS) })
      yield* stores("coin coin scanned scanned")
      yield* mine([makeSpend([OLD], [["6a0100", 7n]], key)])
      yield* holds(29_000_001)
      const { outputs, transaction } = heldAt(hook)[0]!.event
      assert.deepStrictEqual(outputs, [{ index: 0, to: null, value: "7", change: false }])
      assert.deepInclude(transaction, { change: "0", sent: "7" })
    }),
  )

  it.live("holds up no deposit while the node scans", () =>
    Effect.gen(function* () {
      const { mine, holds, says } = yield* start({}, { scanMs: 600_000 })
      yield* says("warning", /searching for the older coins of 2 addresses/)
      yield* mine(paying(5))
      yield* holds(5)
    }),
  )

  it.live("says what it misses without a scan, and delivers what was spent during one", () =>
    Effect.gen(function* () {
      let reply = rpcError(-8, "Scan already in progress")
      const { mine, holds, says, backtest, resources } = yield* start({ scantxoutset: () => reply })
      yield* says("warning", /no node gives the older coins of 2 addresses .*already in progress/)
      yield* mine([THEFT], [HIDDEN_THEFT], paying(5))
      yield* holds(5)
      yield* says("error", /block 3 was skipped: a watched address spent.*block 4 was skipped: an input hides/)
      assert.lengthOf(
        (yield* backtest(3, 5)).filter(({ _tag }) => _tag === "BacktestSkipped"),
        2,
      )
      assert.match(JSON.stringify(yield* resources.explain("spends", { block: 3 })), /no node g[ai]ves? its amount/)
      reply = scanned(UNSPENTS)
      yield* holds(5, 29_000_001, 700)
      yield* says("warning", /^$/)
      yield* resources.recheckNetwork("btc", { last: 3 })
      yield* says("error", /^$/)
    }),
  )

  it.live("reports a spend that a scan finds only after an edit of the monitor", () =>
    Effect.gen(function* () {
      let reply = rpcError(-8, "Scan already in progress")
      const { mine, says, resources } = yield* start({ scantxoutset: () => reply })
      yield* mine([THEFT])
      yield* resources.putMonitor({ ...SPENDS, predicate: "value > 1" })
      for (let i = 0; i < 2; i++) yield* mine([])
      reply = scanned(UNSPENTS)
      yield* says("error", /block 3 was skipped: .* run a backfill/)
    }),
  )

  it.live("gives each monitor only the coins of its own addresses", () =>
    Effect.gen(function* () {
      const { mine, hook, resources } = yield* start({ scantxoutset: () => scanned([]) }, { scripts: [COLD] })
      yield* resources.putMonitor({ ...SPENDS, id: "other", selector: { kind: "spend", from: addressOf(TAPROOT) } })
      yield* mine([])
      yield* mine([OLD, OLD_TAPROOT, makeSpend([OLD, OLD_TAPROOT], [[THIEF, 600n]])])
      assert.sameMembers(
        heldAt(hook).map(({ monitor, event }) => `${monitor} ${event.value} of ${event.transaction.spent}`),
        ["spends 29000001 of 29000001", "other 700 of 700"],
      )
    }),
  )

  it.live("does not suspect a hidden input of spending for an address that has left the list", () =>
    Effect.gen(function* () {
      const { mine, says, resources } = yield* start({})
      yield* resources.changeList("cold", { remove: [addressOf(TAPROOT)] })
      yield* mine([])
      yield* mine([HIDDEN_THEFT], [THEFT])
      const { error } = yield* says("error", /a watched address spent/)
      assert.notMatch(error!, /an input hides/)
    }),
  )

  it.live("scans again after a fork below the scan", () =>
    Effect.gen(function* () {
      let reply = scanned([])
      const { node, mine, holds, stores } = yield* start({ scantxoutset: () => reply })
      yield* stores("scanned scanned")
      reply = scanned(UNSPENTS, (node.state.chain = extended(CHAIN.slice(0, 2), [], [])))
      yield* stores("coin coin scanned scanned")
      yield* mine([HIDDEN_THEFT])
      yield* holds(700)
    }),
  )

  it.live("takes coins from txindex, and knows all members as change when one is added with since", () =>
    Effect.gen(function* () {
      const replies = { getrawtransaction: () => ({ result: OLD.bytes.toString("hex") }) }
      const { mine, holds, hook, resources } = yield* start(replies, { scripts: [THIEF] })
      yield* mine([THEFT], [])
      yield* resources.changeList("cold", { add: [addressOf(COLD)], since: new Date(0) })
      yield* holds(29_000_001)
      assert.strictEqual(heldAt(hook)[0]!.event.transaction.sent, "0")
    }),
  )

  it.live("needs no scan at a node with prevout", () =>
    Effect.gen(function* () {
      const tx = [
        { vin: [{ coinbase: "00" }] },
        ...UNSPENTS.map(({ txid, vout, amount, scriptPubKey: hex }) => ({
          vin: [{ txid, vout, prevout: { generated: false, height: 0, value: amount, scriptPubKey: { hex } } }],
        })),
      ]
      const { mine, holds, calls, monitor } = yield* start({
        getblock: (_, verbosity) => (verbosity === 3 ? { result: { tx } } : undefined),
      })
      yield* mine([THEFT, HIDDEN_THEFT])
      yield* holds(29_000_001, 700)
      assert.isFalse(calls.has("scantxoutset"))
      assert.deepInclude(yield* monitor, { error: null, warning: null })
    }),
  )
})
