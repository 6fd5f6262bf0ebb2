import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { CHAINS } from "../../../../plugins/sources/bitcoin-rpc/chains.ts"
import { extended, type NodeState, rpcError, startBitcoinNode } from "../../../support/bitcoin-node.ts"
import { temporaryFolder, writeFiles } from "../../../support/process.ts"
import { run } from "../../../support/setup.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { eventsAt, paying, watch, WATCHED } from "./support.ts"

const CHAIN = extended(undefined, paying(1), paying(2), paying(3), paying(4))

const honest: Omit<NodeState, "login"> = { chain: CHAIN, info: {}, fault: (_method, _params, reply) => reply }

const changing = (height: number, hex: string): Partial<NodeState> => ({
  fault: (method, [hash], reply) => (method === "getblock" && hash === CHAIN[height]!.hash ? { result: hex } : reply),
})

const withHashes = (hashes: Readonly<Record<number, string>>): Partial<NodeState> => ({
  fault: (method, [height], reply) =>
    method === "getblockhash" && height in hashes ? { result: hashes[height] } : reply,
})

const third = CHAIN[3]!.hex
const other = extended(CHAIN.slice(0, 3), paying(999))[3]!.hex

const OTHER_CHAINS: ReadonlyArray<readonly [string, Partial<NodeState>, RegExp]> = [
  ["serves Litecoin", withHashes({ 0: CHAINS.litecoin.genesis }), /serves litecoin, but chain is bitcoin/],
  [
    "serves Bitcoin Cash",
    withHashes({ 478_559: "000000000000000000651ef99cb9fcbe0dadde1d424bd9f15ff20136191a5eec" }),
    /serves Bitcoin Cash/,
  ],
]

const BTCD: Partial<NodeState> = {
  fault: (method, _params, reply) =>
    method === "getblockchaininfo" ? { result: { blocks: 4, headers: 4, bestblockhash: CHAIN[4]!.hash } } : reply,
}

/** With what the network says, and the amounts that it still delivers. */
const FAULTS: ReadonlyArray<readonly [string, Partial<NodeState>, RegExp, ReadonlyArray<number>]> = [
  ["is pruned", { info: { pruneheight: 3 } }, /lacks block 1, and is pruned below its pruneheight 3/, []],
  ["is starting", { fault: () => rpcError(-28, "Loading block index...") }, /Loading block index/, []],
  ["is btcd", BTCD, /gives no chainwork.*btcd/, []],
  ["lags", { chain: CHAIN.slice(0, 3), info: { headers: 4 } }, /is syncing: it is at block 2 of 4/, [1, 2]],
  ["changes a payment", changing(3, third.slice(0, 160) + other.slice(160)), /not block 3 .*Merkle root/, [1, 2]],
  ["gives another block", changing(3, other), /not block 3 .*another hash/, [1, 2]],
  ["gives the hash of another height", withHashes({ 1: CHAIN[2]!.hash }), /gave block 2 .* for block 1/, []],
]

describe("a node of bitcoin-rpc", () => {
  it.live.each(FAULTS)("that %s is waited for, with the reason", ([, fault, reason, delivered]) =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(CHAIN)
      Object.assign(node.state, fault)
      const { says, holds, hook } = yield* watch([node])
      yield* says(reason)
      yield* holds(...delivered)
      Object.assign(node.state, honest)
      yield* holds(1, 2, 3, 4)
      yield* says(null)
      assert.lengthOf(hook.requests, 4)
    }),
  )

  it.live.each([...FAULTS, ...OTHER_CHAINS])("that %s gives way to another", ([, fault]) =>
    Effect.gen(function* () {
      const nodes = [yield* startBitcoinNode(CHAIN), yield* startBitcoinNode(CHAIN)]
      Object.assign(nodes[0]!.state, fault)
      const { holds, hook } = yield* watch(nodes)
      yield* holds(1, 2, 3, 4)
      assert.lengthOf(hook.requests, 4)
    }),
  )

  it.live.each(OTHER_CHAINS)("that %s is refused", ([, fault, reason]) =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(CHAIN)
      Object.assign(node.state, fault)
      const { says, hook } = yield* watch([node])
      assert.strictEqual((yield* says(reason)).state, "FAILED")
      assert.isEmpty(hook.requests)
    }),
  )

  it.live("whose URL comes to serve a longer other chain retracts and adds nothing, and is used again", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(CHAIN)
      const { holds, says, hook } = yield* watch([node])
      yield* holds(1, 2, 3, 4)
      const chain = extended(undefined, [], [], [], [], paying(5), [])
      Object.assign(node.state, withHashes({ 0: CHAINS.litecoin.genesis }), { chain })
      yield* says(/serves litecoin, but chain is bitcoin/)
      Object.assign(node.state, honest, { chain: extended(CHAIN, paying(6)) })
      yield* holds(1, 2, 3, 4, 6)
      assert.lengthOf(hook.requests, 5)
    }),
  )

  it.live("that lags without knowing it, or claims work that it cannot show, does not hold the network back", () =>
    Effect.gen(function* () {
      const nodes = yield* Effect.forEach([CHAIN.slice(0, 2), extended(CHAIN, [], []), CHAIN], startBitcoinNode)
      nodes[1]!.state.fault = (method, _params, reply) =>
        method === "getblockheader" ? rpcError(-5, "Block not found") : reply
      yield* (yield* watch(nodes)).holds(1, 2, 3, 4)
    }),
  )

  it.live("with more work is followed, though its fork is shorter", () =>
    Effect.gen(function* () {
      const heavy = yield* startBitcoinNode(extended(CHAIN.slice(0, 3), paying(30)))
      heavy.state.info = { chainwork: "ff" }
      const { holds, hook } = yield* watch([yield* startBitcoinNode(CHAIN), heavy])
      yield* holds(1, 2, 30)
      assert.lengthOf(hook.requests, 3)
    }),
  )

  it.live("with more work replaces what was read from another, though its fork is shorter", () =>
    Effect.gen(function* () {
      const heavy = yield* startBitcoinNode(CHAIN.slice(0, 3))
      const { holds } = yield* watch([yield* startBitcoinNode(CHAIN), heavy])
      yield* holds(1, 2, 3, 4)
      Object.assign(heavy.state, { chain: extended(CHAIN.slice(0, 3), paying(30)), info: { chainwork: "ff" } })
      yield* holds(1, 2, 30)
    }),
  )

  it.live("with less work retracts nothing when the better node is down, though its fork is longer", () =>
    Effect.gen(function* () {
      const good = yield* startBitcoinNode(CHAIN)
      const light = yield* startBitcoinNode(extended(CHAIN.slice(0, 3), paying(30), [], []))
      light.state.info = { chainwork: "04" }
      const { holds, says, hook } = yield* watch([good, light])
      yield* holds(1, 2, 3, 4)
      good.state.fault = () => rpcError(-28, "Verifying blocks...")
      yield* says(/is on another fork, which ends at block 5/)
      assert.lengthOf(hook.requests, 4)
    }),
  )

  it.live("that is pruned is not asked by a recheck for each block that it lacks", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(extended(undefined, ...Array.from({ length: 100 }, () => [])))
      const { reaches, resources } = yield* watch([node])
      yield* reaches(100)
      node.state.info = { pruneheight: 91 }
      const { checked, unchecked } = yield* resources.recheckNetwork("btc", { from: 1, to: 100 })
      assert.deepStrictEqual([checked, unchecked.map(({ from, to }) => [from, to])], [10, [[1, 90]]])
      assert.include(unchecked[0]!.reason, "pruneheight 91")
    }),
  )

  it.live("that is pruned gives what it has for since, and the rest is reported", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(CHAIN)
      const { reaches, holds, resources, hook } = yield* watch([node], {
        monitor: { selector: { kind: "output", to: { list: "wallets" } } },
        lists: [{ id: "wallets", values: [] }],
      })
      const error = Effect.map(resources.monitors, ([monitor]) => monitor!.error)
      yield* reaches(4)
      node.state.info = { pruneheight: 3 }
      yield* resources.changeList("wallets", { add: [WATCHED], since: new Date(CHAIN[0]!.timestamp * 1000) })
      yield* holds(3, 4)
      assert.match((yield* error) ?? "", /2 blocks from 1 to 2 were skipped: .*pruned.*recheck/)
      node.state.info = {}
      yield* resources.recheckNetwork("btc", { from: 1, to: 2 })
      yield* holds(3, 4, 1, 2)
      yield* waitFor("the error is gone", error, (now) => now === null)
      assert.lengthOf(hook.requests, 4)
    }),
  )

  it.live("is recognised by init on signet, and refused with the cause if it is btcd", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(CHAIN)
      const init = run(yield* temporaryFolder, "init", "--yes", "--rpc-url", node.url)
      Object.assign(node.state, BTCD)
      assert.match((yield* init).text, /gives no chainwork.*btcd.*Bitcoin Core/s)
      Object.assign(node.state, withHashes({ 0: "00000008819873e925422c1ff0f99f7cc9bbb232af63a077a480a3633bee1ef6" }))
      assert.include((yield* init).text, "The node serves Bitcoin signet")
    }),
  )

  it.live("retracts nothing with a lower head, or with a stale fork when the better node is down", () =>
    Effect.gen(function* () {
      const stale = extended(CHAIN.slice(0, 3), paying(30))
      const [good, bad] = [yield* startBitcoinNode(CHAIN), yield* startBitcoinNode(CHAIN.slice(0, 3))]
      const { holds, says, hook } = yield* watch([good, bad])
      yield* holds(1, 2, 3, 4)
      good.state.fault = () => rpcError(-28, "Verifying blocks...")
      yield* says(/no node is beyond block 2; waiting for block 5/)
      bad.state.chain = stale
      yield* says(/is on another fork, which ends at block 3/)
      assert.isEmpty(eventsAt(hook).filter(({ type }) => type === "retracted"))
      bad.state.chain = extended(stale, paying(40), paying(50))
      yield* holds(1, 2, 30, 40, 50)
    }),
  )

  it.live("that is syncing does not decide the start, and one that is pruned decides the earliest", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(CHAIN.slice(0, 2))
      node.state.info = { headers: 4 }
      const latest = yield* watch([node], { config: { start: "latest" } })
      yield* latest.says(/is syncing.*the network starts when it has caught up/)
      Object.assign(node.state, honest, { info: { pruneheight: 3 } })
      yield* latest.holds(4)
      yield* (yield* watch([node], { config: { start: "earliest" } })).holds(3, 4)
    }),
  )

  it.live("with a new cookie is read again, and no password is shown", () =>
    Effect.gen(function* () {
      const folder = yield* temporaryFolder
      const node = yield* startBitcoinNode(CHAIN)
      node.state.login = "__cookie__:firstS3cret"
      yield* writeFiles(folder, { cookie: node.state.login })
      const { holds, says } = yield* watch([node], { config: { login: `file:${join(folder, "cookie")}` } })
      yield* holds(1, 2, 3, 4)
      Object.assign(node.state, { login: "__cookie__:secondS3cret", chain: extended(CHAIN, paying(5)) })
      assert.notInclude(JSON.stringify(yield* says(/HTTP 401/)), "S3cret")
      yield* writeFiles(folder, { cookie: node.state.login })
      yield* holds(1, 2, 3, 4, 5)
    }),
  )

  it.live("is asked for nothing but its head while no block comes", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(CHAIN)
      yield* (yield* watch([node])).holds(1, 2, 3, 4)
      const { requests } = node.receiver
      const before = requests.length
      yield* waitUntil("it has polled", () => requests.length >= before + 5)
      for (const { body } of requests.slice(before)) assert.include(body.toString(), "getblockchaininfo")
    }),
  )
})
