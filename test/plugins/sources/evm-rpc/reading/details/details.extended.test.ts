import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema, Stream } from "effect"
import { stringToHex } from "viem"
import { monitorProblems } from "../../../../../../core/definitions/compile/monitor.ts"
import { noAnswers } from "../../../../../../core/plugin/contract/answers.ts"
import { Egress } from "../../../../../../core/plugin/egress.ts"
import type { SourcePlugin } from "../../../../../../core/plugin/contract/source.ts"
import evmMempool from "../../../../../../plugins/sources/evm-mempool/index.ts"
import evmRpc from "../../../../../../plugins/sources/evm-rpc/index.ts"
import { resolveEndpoints } from "../../../../../../plugins/shared/json-rpc/index.ts"
import { readState } from "../../../../../../plugins/sources/evm-rpc/reading/state/reader.ts"
import { makeClients } from "../../../../../../plugins/sources/evm-rpc/rpc/client.ts"
import { makeNodes } from "../../../../../../plugins/sources/evm-rpc/rpc/nodes.ts"
import { stateRequest } from "../../../../../../plugins/sources/evm-rpc/selectors/reads/request.ts"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import {
  callGasLimit,
  callSizeLimit,
  noArchive,
  noRevertData,
  stateByNumberOnly,
} from "../../../../../../server/devnet/simulated/faults/state.ts"
import { lacksMethod } from "../../../../../../server/devnet/simulated/faults/transport.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { created, CREATED, FACTORY } from "../../../../../support/factory.ts"
import { ATTEMPTS_OF_CLIENT } from "../../../../../support/repeats.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { jsonOf, makeSource, quick, scan, watching } from "../../driver.ts"
import { monitor, watch } from "./watch.ts"
import { live } from "../../live.ts"
import { omit, three } from "../../following/audit/omitting.ts"
import { callData, TRANSFER_CALL } from "../../selectors/scanning.ts"
import { countingChain } from "../../sampling/watch.ts"

const plus = (argument: unknown) => ({
  address: "$address",
  function: "function plus(uint256) view returns (uint256)",
  args: [argument],
})
const transfers = { kind: "event", event: TRANSFER } as const
const withRead = { ...transfers, reads: { n: plus(0) } }
const one = (number: number) => [transfer(1, 2, 3, number)]
const upTo = (length: number) => Array.from({ length }, (_, i) => i)

/** A chain on which `plus(x)` returns the block's number plus x, and functions without arguments a symbol. */
const setUp = Effect.gen(function* () {
  const readBlocks = new Set<number>()
  const chain = new SimulatedChain({
    state: ({ data }, { number }) => {
      readBlocks.add(number)
      return data.length === 10 ? stringToHex("SIM", { size: 32 }) : BigInt(number) + BigInt(`0x0${data.slice(10)}`)
    },
  })
  return { chain, readBlocks, node: yield* simulatedNode(chain) }
})

describe("reads and include", () => {
  live(
    "cost one call for 100 reads of 20 monitors, and nothing where the predicate is false anyway",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      chain.mine(5, one)
      const monitors = upTo(20).map((m) => {
        const reads = Object.fromEntries(upTo(5).map((i) => [`r${i}`, plus(5 * m + i)]))
        return monitor(`m${m}`, { ...transfers, reads }, "reads.r0 > 0 && args.value == 3")
      })
      const never = monitor(
        "never",
        { ...transfers, include: ["token", "transaction"] },
        "has(token.name) && args.value > 9",
      )
      const { reach, events } = yield* watch({ url: node.url }, [...monitors, never, monitor("plain", transfers)])
      yield* reach(5)
      for (const m of upTo(20))
        assert.deepStrictEqual(
          events(`m${m}`).map(({ reads }) => reads.r4),
          [`${3 + 5 * m + 4}`],
        )
      assert.lengthOf(events("plain"), 5)
      assert.strictEqual(node.count("eth_call"), 1)
      assert.strictEqual(node.count("eth_getTransactionReceipt"), 0)
    }),
  )

  live(
    "give the same values whatever a node's limits are, and next to a node that lags",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      const lagging = yield* simulatedNode(chain)
      lagging.fault = (method) =>
        method === "eth_call" ? { error: { code: -32000, message: "header not found" } } : undefined
      chain.mine(2, one)
      const selector = { ...transfers, reads: Object.fromEntries(upTo(12).map((i) => [`r${i}`, plus(i)])) }
      for (const batches of [true, false])
        for (const fault of [
          callGasLimit(5),
          callGasLimit(0),
          callSizeLimit(500),
          noRevertData(),
          stateByNumberOnly(),
        ]) {
          node.batches = batches
          const end = node.misbehave(fault)
          const source = yield* makeSource({ ...quick, urls: [lagging.url, node.url] })
          const [batch] = yield* scan(source, 2, 2, watching(selector))
          assert.deepStrictEqual(
            Object.values(jsonOf(selector, batch!.events[0]!).reads),
            upTo(12).map((i) => `${2 + i}`),
            fault.says,
          )
          end()
        }
    }),
  )

  live(
    "turn an event whose state is gone into a dead letter, while tokens need no archive node",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      chain.mine(100, (number) => ([5, 6, 99].includes(number) ? one(number) : []))
      node.misbehave(noArchive(4))
      const reading = monitor("reads", withRead, "has(reads.n) && args.value != 6")
      const { reach, events, deadReasons, resources } = yield* watch({ url: node.url }, [
        reading,
        monitor("token", { ...transfers, include: ["token"] }),
      ])
      yield* reach(100)
      assert.deepStrictEqual(
        events("reads").map(({ reads }) => reads.n),
        ["99"],
      )
      assert.deepStrictEqual(
        events("token").map(({ token }) => token.symbol),
        ["SIM", "SIM", "SIM"],
      )
      const reasons = yield* deadReasons
      assert.lengthOf(reasons, 1)
      assert.match(reasons[0]!, /^permanent: reads: no node has the state of block 5 any more/)
      assert.include((yield* Effect.flip(resources.testMonitor(reading, 5))).message, "add an archive node")
    }),
  )

  live(
    "give a token's bytes32 symbol from an answer that is padded to 4,096 bytes",
    Effect.gen(function* () {
      const padded = `0x${Buffer.from("MKR")
        .toString("hex")
        .padEnd(2 * 4_096, "0")}`
      const node = yield* simulatedNode(new SimulatedChain({ state: () => padded }).mine(1, one))
      const { reach, events } = yield* watch({ url: node.url }, [
        monitor("token", { ...transfers, include: ["token"] }),
      ])
      yield* reach(1)
      assert.strictEqual(events("token")[0].token.symbol, "MKR")
    }),
  )

  live(
    "are read before the block is final, also for old and new contracts of a factory",
    Effect.gen(function* () {
      const { chain, node, readBlocks } = yield* setUp
      chain.mine(2, (number) => (number === 1 ? [created(50)] : []))
      chain.finalized = chain.safe = 2
      node.misbehave(noArchive(4))
      const address = { factory: { address: FACTORY, event: CREATED, param: "pool", start: 1 } }
      const children = monitor("children", { ...withRead, address })
      const { reach, events, resources } = yield* watch({ url: node.url, confirmations: "finalized" }, [children])
      yield* reach(2)
      for (const logs of [
        [transfer(50, 2, 3, 1), created(51)],
        [transfer(51, 2, 3, 1), transfer(52, 2, 3, 1)],
      ]) {
        chain.mine(1, () => logs)
        yield* waitUntil("the new block is read", () => readBlocks.has(chain.head.number))
      }
      chain.mine(10, () => [])
      chain.finalized = chain.safe = 4
      yield* reach(4)
      assert.deepStrictEqual(
        events("children").map((event) => [event.address, event.reads.n]),
        [
          [addressOf(50), "3"],
          [addressOf(51), "4"],
        ],
      )
      assert.deepStrictEqual((yield* resources.testMonitor(children, 4))[0]?.event, events("children")[1])
      assert.strictEqual(node.count("eth_call"), 2)
    }),
  )

  live(
    "are retried after a failure, but a node that never answers them stops no other monitor",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      let failures = ATTEMPTS_OF_CLIENT + 1
      node.fault = (method) =>
        method === "eth_call" && failures-- > 0 ? { error: { code: -32603, message: "internal error" } } : undefined
      chain.mine(1, one)
      const { reach, events, deadReasons, untilDead } = yield* watch({ url: node.url }, [
        monitor("reads", withRead),
        monitor("plain", transfers),
      ])
      yield* waitUntil("the event is read", () => events("reads").length === 1)
      failures = Infinity
      chain.mine(1, one)
      yield* reach(2)
      yield* untilDead(1)
      assert.deepStrictEqual([events("reads").length, events("plain").length], [1, 2])
      assert.match((yield* deadReasons).join(), /^permanent: reads: no node answered for block 2 .*internal error/)
    }),
  )

  live(
    "that are always refused are not retried for each block, and do not stall the past of a list",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      node.misbehave(lacksMethod("eth_call"))
      const { reach, untilDead, resources } = yield* watch({ url: node.url }, [])
      yield* resources.putList({ id: "wallets", values: [addressOf(9)] })
      yield* resources.putMonitor(monitor("reads", { ...withRead, args: { to: { list: "wallets" } } }))
      yield* reach(chain.mine(1, one).head.number)
      yield* resources.changeList("wallets", { add: [addressOf(3)], since: new Date(0) })
      yield* untilDead(1)
      const before = node.count("eth_call")
      yield* reach(chain.mine(5, one).head.number)
      yield* untilDead(6)
      assert.isAtMost(node.count("eth_call") - before, 10)
    }),
  )

  live(
    "that failed when their block was first seen are tried again before it is final",
    Effect.gen(function* () {
      const { chain, node, readBlocks } = yield* setUp
      chain.mine(2, (number) => (number === 2 ? one(number) : []))
      chain.finalized = chain.safe = 1
      const repair = node.misbehave(lacksMethod("eth_call"))
      const { reach, events } = yield* watch({ url: node.url, confirmations: "finalized" }, [monitor("m", withRead)])
      yield* reach(1)
      repair()
      chain.mine(1, () => [])
      yield* waitUntil("the block is read", () => readBlocks.has(2))
      node.misbehave(noArchive(1))
      chain.finalized = chain.safe = 2
      yield* reach(2)
      assert.strictEqual(events("m")[0].reads.n, "2")
    }),
  )

  live(
    "make no dead letter of an outage that begins with them",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      let outages = 8
      let isDown = false
      node.fault = (method) => {
        const fails = method === "eth_call" ? outages-- > 0 : isDown
        isDown = fails && method === "eth_call"
        return fails ? { error: { code: -32603, message: "internal error" } } : undefined
      }
      chain.mine(1, one)
      const { events } = yield* watch({ url: node.url }, [monitor("reads", withRead)])
      yield* waitUntil("the event is read", () => events("reads").length === 1)
    }),
  )

  live(
    "that a recheck cannot repeat leave the block unchecked, and make no dead letter",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      chain.mine(3, one)
      const source = yield* makeSource({ ...quick, url: node.url })
      node.misbehave(noArchive(1))
      const request = { from: 2, to: 3, interests: watching(withRead), anchors: [], records: [], answers: noAnswers }
      const [gone, read] = yield* Stream.runCollect(source.recheck!(request))
      assert.deepStrictEqual([gone!.batch!.events.length, read!.batch!.events.length], [0, 1])
      assert.include(gone!.problem, "no node has the state of block 2")
    }),
  )

  live(
    "of a call know $address, and fetch neither its block nor its receipt again",
    Effect.gen(function* () {
      const chain = countingChain().mine(1, [], [{ to: addressOf(7), input: callData(addressOf(2), 5) }])
      const node = yield* simulatedNode(chain)
      const selector = {
        kind: "call",
        function: TRANSFER_CALL,
        include: ["transaction"],
        reads: { n: plus(0) },
      } as const
      const [batch] = yield* scan(yield* makeSource({ ...quick, url: node.url }), 1, 1, watching(selector))
      assert.nestedInclude(jsonOf(selector, batch!.events[0]!), { "reads.n": "7001", "transaction.status": "success" })
      assert.deepStrictEqual([node.count("eth_getBlockByHash"), node.count("eth_getTransactionReceipt")], [1, 1])
    }),
  )

  live(
    "are fetched for every event that an edge gate observes",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      chain.mine(4, one)
      const gate = { type: "edge", by: "token.symbol", resolves: "reads.n == 3" }
      const { reach, matches } = yield* watch({ url: node.url }, [
        { ...monitor("edge", { ...withRead, include: ["token"] }, "args.value == 1"), gate },
      ])
      yield* reach(4)
      assert.deepStrictEqual(
        matches("edge").map(({ alert, event }) => `${alert.key} ${alert.status} ${event.reads.n}`),
        ["SIM firing 1", "SIM resolved 3"],
      )
    }),
  )

  live(
    "are gone at once in the words of each kind of node, unless the node has not passed the block",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      chain.mine(2, one)
      const endpoints = yield* resolveEndpoints(Schema.decodeUnknownSync(evmRpc.config)({ ...quick, url: node.url }))
      const nodes = yield* makeNodes(makeClients(yield* Egress, endpoints.nodes, undefined), 1, 100)
      const request = stateRequest("view", addressOf(1), "0x12345678")
      const isGone = (block: number) =>
        Effect.map(readState(nodes, chain.at(block)!, [request]), ({ unread }) => unread.get(request.key)?.isGone)
      for (const message of [
        "BlockOutOfRangeError: block height is 2 but requested was 1",
        "state at block #1 is pruned",
        "World state unavailable",
        "No state available for block 1",
      ]) {
        node.fault = (method) => (method === "eth_call" ? { error: { code: -32602, message } } : undefined)
        assert.deepStrictEqual([yield* isGone(1), yield* isGone(2)], [true, false], message)
      }
    }),
  )

  for (const by of ["audit", "recheck"])
    live(
      `are added to a log that the ${by} finds`,
      Effect.gen(function* () {
        const { chain, node } = yield* setUp
        chain.mine(6, three)
        omit(node, 2)
        const late = monitor(
          "late",
          { ...transfers, include: ["transaction"], reads: { n: plus("$args.value") } },
          "args.value == 21",
        )
        const { reach, events, resources } = yield* watch(
          { url: node.url, ...(by === "audit" ? { audit: "receipts" } : {}) },
          [late],
        )
        yield* reach(6)
        if (by === "recheck") yield* resources.recheckNetwork("mainnet", { from: 1 })
        yield* waitUntil("the log is found", () => events("late").length > 0)
        assert.deepStrictEqual(
          events("late").map(({ reads, transaction }) => [reads.n, transaction.status]),
          [["23", "success"]],
        )
      }),
    )
})

const problemsOf = (selector: any, predicate: string | null = null, plugin: SourcePlugin = evmRpc) =>
  monitorProblems(plugin, { selector, predicate, gate: null })
    .map(({ path, message }) => `${path}: ${message}`)
    .join("\n")

describe("a monitor is refused", () => {
  it("if its predicate lacks an include, which the message names", () => {
    assert.include(problemsOf(transfers, "transaction.from == args.from"), '"include": ["transaction"]')
    assert.include(problemsOf({ kind: "transaction" }, "has(token.symbol)"), '"include": ["token"]')
  })

  it.for([
    [plus("$args.id"), "n.args.0: '$args.id' is not a placeholder"],
    [plus("$args.to"), "has the type address, but uint256 is needed"],
    [plus(-1), "expected an integer that fits uint256"],
    [{ ...plus(1), args: [] }, "one value for each parameter in (uint256)"],
    [{ address: "$address", function: "function f() view" }, "the return type is missing"],
    [{ balance: "0x12" }, "n.balance: expected an address"],
    [{ balance: "$address", slot: 1 }, "n.slot: cannot be combined with balance"],
    [{ storage: "$address", slot: 0, type: "string" }, "does not fit one slot"],
    [{ ...plus(1), blocks_ago: 101 }, "n.blocks_ago: expected a whole number from 0 to 100"],
    [{ balance: "$address", blocks_ago: -1 }, "n.blocks_ago: expected a whole number"],
    [{ balance: "$address", blocks_ago: 0.5 }, "n.blocks_ago: expected a whole number"],
    [{ code: "$args.value" }, "n.code: '$args.value' has the type int, but address is needed"],
    [{ code: "args.to" }, "n.code: expected an address"],
    [{ code: "$args.to", nonce: "$args.to" }, "n.nonce: cannot be combined with code"],
    [{ nonce: "$to" }, "n.nonce: '$to' is not a placeholder of this selector, which has $address"],
    [
      { address: "$address" },
      "expected address and function, or balance, or code, or nonce, or delegate, or storage and slot, or plugin",
    ],
  ] as const)("for the read %j", ([n, message]) => assert.include(problemsOf({ ...transfers, reads: { n } }), message))

  it("with the problems of its selector and its reads together", () => {
    assert.match(
      problemsOf({ ...transfers, address: "0x1", reads: { n: plus(-1) } }),
      /^selector.address.*\nselector.reads.n.args.0.*$/,
    )
  })

  it("if it asks evm-mempool for more than a pending transaction has", () => {
    assert.include(
      problemsOf({ kind: "transaction", include: ["token"] }, null, evmMempool),
      "selector.include: evm-mempool reads no",
    )
    assert.include(
      problemsOf({ kind: "transaction", reads: { n: { nonce: "$to" } } }, null, evmMempool),
      "selector.reads: evm-mempool reads no",
    )
  })
})
