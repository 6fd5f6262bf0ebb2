import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { SimulatedChain } from "../../../../../../server/devnet/simulated/chain.ts"
import type { NodeFault } from "../../../../../../server/devnet/simulated/fault.ts"
import { fullBlooms, omitsLogs, zeroBlooms } from "../../../../../../server/devnet/simulated/faults/logs.ts"
import {
  crowdedBlooms,
  lateBackend,
  lateLogs,
  needsAddress,
  prunedLogs,
} from "../../../../../../server/devnet/simulated/faults/missing-logs.ts"
import { countsSystemLogs, indexPerTransaction } from "../../../../../../server/devnet/simulated/faults/numbering.ts"
import { lacksMethod } from "../../../../../../server/devnet/simulated/faults/transport.ts"
import { type SimulatedNode, simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { created } from "../../../../../support/factory.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { drive, makeSource, positions, quick, watching } from "../../driver.ts"
import { moved, ofChildren } from "../../routing/factories/children.ts"
import { live } from "../../live.ts"

const noReceipts = lacksMethod("eth_getBlockReceipts")

/** The ways in which a node lets all logs of a block be read. */
const ACCESS = [
  ["with receipts", []],
  ["without receipts", [noReceipts]],
  ["without unfiltered queries", [needsAddress()]],
] as const

const other = transfer(99, 2, 3, 4)
const both = (block: number) => [other, transfer(1, 2, 3, block)]

/** Ranges of 50 blocks begin and end with empty blocks. */
const sparse = (block: number) => (block % 10 === 5 ? both(block) : [])

/**
 * Follows the chain for so many tokens, at one node for each list of faults.
 *
 * @param onHead called in the step in which the source emits the head. Requests must be counted there, because the source
 * goes on polling until a wait notices the head, and so more often on a busy machine.
 */
const follow = Effect.fnUntraced(function* (
  chain: SimulatedChain,
  faults: ReadonlyArray<ReadonlyArray<NodeFault>>,
  tokens = 1,
  onHead?: (node: SimulatedNode) => void,
) {
  const nodes = yield* Effect.replicateEffect(simulatedNode(chain), faults.length)
  for (const [i, node] of nodes.entries()) node.misbehave(...faults[i]!)
  const address = Array.from({ length: tokens }, (_, i) => addressOf(i + 1))
  const source = yield* makeSource({ ...quick, urls: nodes.map(({ url }) => url), max_block_range: 50 })
  const { driven } = yield* drive(source, {
    interests: watching({ kind: "event", event: TRANSFER, address }),
    onBatch: ({ upTo }) => {
      if (upTo.primary === chain.head.number) onHead?.(nodes[0]!)
    },
  })
  const assertComplete = () =>
    assert.deepStrictEqual(
      positions(driven.events),
      chain
        .canonicalLogs(0, driven.upTo)
        .filter(({ log }) => address.includes(log.address))
        .map(({ block, index }) => `${block}:${index}`),
    )
  const atHead = waitUntil("the head is reached", () => driven.upTo === chain.head.number)
  return {
    driven,
    atHead,
    complete: Effect.map(atHead, assertComplete),
    stopped: Effect.map(
      waitUntil("there is an error", () => driven.trouble !== null),
      assertComplete,
    ),
  }
})

describe("pruned logs", () => {
  for (const [access, faults] of ACCESS)
    live(
      `are noticed inside a range with empty ends, ${access}`,
      Effect.gen(function* () {
        const { driven, stopped } = yield* follow(new SimulatedChain().mine(300, sparse), [
          [prunedLogs(270), ...faults],
        ])
        yield* stopped
        assert.match(driven.trouble!, /pruned the logs of block 5: it has none before block 26/)
      }),
    )

  live(
    "are noticed near the head",
    Effect.gen(function* () {
      const { driven, stopped } = yield* follow(new SimulatedChain().mine(50, both), [
        [prunedLogs(20), noReceipts, crowdedBlooms()],
      ])
      yield* stopped
      assert.match(driven.trouble!, /it has none before block 31/)
    }),
  )

  live(
    "are noticed when the boundary overtakes the source",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(150, sparse)
      const { driven, complete, stopped } = yield* follow(chain, [[prunedLogs(200)]])
      yield* complete
      chain.mine(220, sparse)
      yield* stopped
      assert.match(driven.trouble!, /pruned the logs of block 155/)
    }),
  )

  live(
    "are not asked for again",
    Effect.gen(function* () {
      let asked = 0
      const counting: NodeFault = {
        name: "counting",
        says: "counts the pruned ranges that it is asked for",
        answer: ({ params: [filter] }, _, given) => {
          if (Number(filter?.fromBlock) < 1900 && filter.fromBlock !== filter.toBlock) asked++
          return given()
        },
      }
      const { complete } = yield* follow(new SimulatedChain().mine(2000, sparse), [[prunedLogs(100), counting], []])
      yield* complete
      assert.isAtMost(asked, 6)
    }),
  )

  live(
    "cost only a few requests while catching up on a healthy node",
    Effect.gen(function* () {
      let requests = Infinity
      const chain = new SimulatedChain().mine(2063, sparse)
      const { complete } = yield* follow(chain, [[]], 1, (node) => void (requests = node.requests))
      yield* complete
      // 40 ranges with one check of their hashes each, and about 10 requests for the chain id and the blocks near the head
      assert.isAtMost(requests, 2 * 40 + 10 + 8)
    }),
  )

  for (const blooms of [fullBlooms(), zeroBlooms()])
    for (const [access, faults] of ACCESS)
      live(
        `are not suspected because of ${blooms.name}, ${access}`,
        Effect.gen(function* () {
          const { driven, complete } = yield* follow(new SimulatedChain().mine(60).mine(100, sparse), [
            [blooms, ...faults],
          ])
          yield* complete
          assert.deepStrictEqual(driven.troubles, [])
        }),
      )
})

describe("late logs", () => {
  const cases: ReadonlyArray<ReadonlyArray<NodeFault>> = [
    [lateBackend(2, "request"), zeroBlooms()],
    [lateBackend(3, "call"), crowdedBlooms(), noReceipts],
    [lateLogs(4), crowdedBlooms(), noReceipts],
    [lateLogs(2), zeroBlooms()],
    [lateLogs(2), needsAddress()],
  ]
  for (const faults of cases)
    live(
      `are waited for: ${faults.map(({ name }) => name).join(", ")}`,
      Effect.gen(function* () {
        const chain = new SimulatedChain()
        const { complete } = yield* follow(chain, [faults], 20)
        for (let i = 0; i < 6; i++) {
          chain.mine(1, both)
          yield* complete
        }
      }),
    )
})

describe("crowded blooms", () => {
  const lenient: NodeFault = {
    name: "lenient",
    says: "answers [] for an unknown hash",
    answer: ({ method }, _, given) => (method === "eth_getLogs" && "error" in given() ? { result: [] } : given()),
  }
  for (const [unknown, faults] of [
    ["an error", []],
    ["[]", [lenient]],
  ] as const)
    live(
      `cost about one eth_getLogs per block where an unknown hash gives ${unknown}`,
      Effect.gen(function* () {
        const chain = new SimulatedChain().mine(1, [other])
        let calls = Infinity
        // A poll that finds no new block may ask for its logs in vain, so each block is mined before the next poll.
        const { complete } = yield* follow(chain, [[crowdedBlooms(), ...faults]], 20, (node) => {
          if (chain.head.number < 40) chain.mine(1, [other])
          else calls = node.count("eth_getLogs")
        })
        yield* complete
        assert.isAtMost(calls, 52)
      }),
    )
})

describe("logs that are numbered differently", () => {
  for (const [access, faults] of ACCESS)
    live(
      `get their index in the block even if no two in an answer collide, ${access}`,
      Effect.gen(function* () {
        const { complete } = yield* follow(new SimulatedChain().mine(120, sparse), [[indexPerTransaction(), ...faults]])
        yield* complete
      }),
    )

  live(
    "count from the creation of their contract, also if the machines of one URL number differently",
    Effect.gen(function* () {
      const make = (block: number) =>
        block % 80 === 10 ? [moved(1000 + block), created(1000 + block), moved(1000 + block)] : []
      const node = yield* simulatedNode(new SimulatedChain().mine(100, make))
      const shifted = countsSystemLogs()
      let isOtherMachine = false
      node.misbehave({
        ...shifted,
        // The request after one for creations reaches the other machine.
        respond: (calls) => void (isOtherMachine = JSON.stringify(calls).includes(created(0).topics[0]!)),
        answer: (call, view, given) => (isOtherMachine ? shifted.answer!(call, view, given) : given()),
      })
      const source = yield* makeSource({ ...quick, urls: [node.url] })
      const { driven } = yield* drive(source, { interests: watching(ofChildren()) })
      yield* waitUntil("the head is reached", () => driven.upTo === 100)
      assert.deepStrictEqual(positions(driven.events), ["10:2", "90:2"])
    }),
  )

  live(
    "count from the creation of their contract, also if another node answered that",
    Effect.gen(function* () {
      const make = (block: number) =>
        block % 80 === 10 ? [moved(1000 + block), created(1000 + block), moved(1000 + block)] : []
      const chain = new SimulatedChain().mine(100, make)
      const [first, second] = [yield* simulatedNode(chain), yield* simulatedNode(chain)]
      first.misbehave(countsSystemLogs())
      first.fault = (method, [filter]) =>
        method === "eth_getLogs" &&
        filter.address?.length === 1 &&
        [1010, 1090].map(addressOf).includes(filter.address[0]) &&
        filter.topics.length === 1
          ? { error: { code: -32000, message: "unknown block" } }
          : undefined
      const source = yield* makeSource({ ...quick, urls: [first.url, second.url] })
      const { driven } = yield* drive(source, { interests: watching(ofChildren()) })
      yield* waitUntil("the head is reached", () => driven.upTo === 100)
      assert.deepStrictEqual(
        driven.events.map(({ cursor }) => cursor.primary),
        [10, 90],
      )
    }),
  )

  live(
    "are emitted once when the answers of two nodes are joined",
    Effect.gen(function* () {
      const chain = new SimulatedChain().mine(20, (block) => [transfer(1, 2, 3, block), transfer(2, 2, 3, block)])
      const { driven, atHead } = yield* follow(chain, [[omitsLogs(7)], [countsSystemLogs(1)]], 2)
      yield* atHead
      assert.deepStrictEqual(
        driven.events.map((event) => event.fields()["address"]),
        chain.canonicalLogs().map(({ log }) => log.address),
      )
    }),
  )
})
