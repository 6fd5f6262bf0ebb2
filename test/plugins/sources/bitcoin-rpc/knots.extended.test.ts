import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { CHAINS } from "../../../../plugins/sources/bitcoin-rpc/chains.ts"
import { extended, extendedByKnots, type NodeState, startBitcoinNode } from "../../../support/bitcoin-node.ts"
import { temporaryFolder } from "../../../support/process.ts"
import type { Receiver } from "../../../support/receiver.ts"
import { run } from "../../../support/setup.ts"
import { eventsAt, paying, watch } from "./support.ts"

const SHARED = extended(undefined, paying(1))
const BITCOIN = extended(SHARED, paying(2))

/** Knots' first own blocks still have Bitcoin's format. */
const BEFORE_BLAKE2B = extended(SHARED, paying(66), [])
const KNOTS = extendedByKnots(BEFORE_BLAKE2B)

const NAMED = /serves the BLAKE2b chain of Bitcoin Knots.*Bitcoin Core/s

const retractionsAt = (hook: Receiver) => eventsAt(hook).filter(({ type }) => type !== "match")

const answering =
  (method: string, param: unknown, result: unknown): NodeState["fault"] =>
  (asked, [first], reply) =>
    asked === method && first === param ? { result } : reply

const FORKED_NODES: ReadonlyArray<readonly [string, Partial<NodeState>]> = [
  ["whose newest header has 164 bytes", { chain: KNOTS }],
  [
    "that has stopped between the split and the first long header",
    {
      chain: BEFORE_BLAKE2B,
      fault: answering("getblockhash", 961_632, "0000000000000000000169eb6f811ddbd0daf343af7b62180cdb13e7c78dbc16"),
    },
  ],
  [
    "that has gone back to the split, and holds Bitcoin's blocks invalid",
    {
      invalid: [BITCOIN],
      info: { initialblockdownload: true },
      fault: answering("getdeploymentinfo", undefined, {
        deployments: {},
        blake2b: { height: 961_640, active: false },
      }),
    },
  ],
]

const startKnots = (state: Partial<NodeState>) =>
  Effect.tap(startBitcoinNode(SHARED), (node) => Effect.sync(() => Object.assign(node.state, state)))

describe.each(FORKED_NODES)("a node of Bitcoin Knots %s", (_, state) => {
  it.live("is refused by a network, which delivers nothing of it", () =>
    Effect.gen(function* () {
      const { says, hook } = yield* watch([yield* startKnots(state)])
      assert.strictEqual((yield* says(NAMED)).state, "FAILED")
      assert.isEmpty(hook.requests)
    }),
  )

  it.live("has no vote, so that two of them do not outvote one node of Bitcoin", () =>
    Effect.gen(function* () {
      const knots = [yield* startKnots(state), yield* startKnots(state)]
      const { holds, hasFault, hook } = yield* watch([...knots, yield* startBitcoinNode(BITCOIN)])
      yield* holds(1, 2)
      for (const { url } of knots) yield* hasFault(url, NAMED)
      assert.isEmpty(retractionsAt(hook))
    }),
  )
})

describe("the fork of Bitcoin Knots", () => {
  it.live("is named by init, which refuses the node", () =>
    Effect.gen(function* () {
      const { url } = yield* startKnots({ chain: KNOTS })
      const { text } = yield* run(yield* temporaryFolder, "init", "--yes", "--rpc-url", url)
      assert.match(text.replaceAll(/\s+/g, " "), NAMED)
    }),
  )

  it.live("takes the vote from nodes that follow it while a network runs, until they are replaced", () =>
    Effect.gen(function* () {
      const nodes = yield* Effect.forEach([BITCOIN, BITCOIN, BITCOIN], startBitcoinNode)
      const { holds, hasFault, hook } = yield* watch(nodes)
      yield* holds(1, 2)
      for (const { state } of nodes.slice(0, 2)) Object.assign(state, { chain: KNOTS, invalid: [BITCOIN] })
      for (const { url } of nodes.slice(0, 2)) yield* hasFault(url, NAMED)
      const longer = extended(BITCOIN, paying(3))
      nodes[2]!.state.chain = longer
      yield* holds(1, 2, 3)
      Object.assign(nodes[0]!.state, { chain: extended(longer, paying(4)), invalid: [] })
      yield* holds(1, 2, 3, 4)
      assert.isEmpty(retractionsAt(hook))
    }),
  )

  it.live("is named on a test network too", () =>
    Effect.gen(function* () {
      const node = yield* startKnots({ fault: answering("getblockhash", 0, CHAINS["bitcoin-testnet4"].genesis) })
      const { holds, says } = yield* watch([node], {
        config: { chain: "bitcoin-testnet4" },
        monitor: { selector: { kind: "output", min_value: "1" } },
      })
      yield* holds(1)
      node.state.chain = extendedByKnots(SHARED)
      yield* says(NAMED)
    }),
  )

  it.live("is not suspected of a syncing node that forbids the call for its deployments", () =>
    Effect.gen(function* () {
      const node = yield* startBitcoinNode(BITCOIN)
      Object.assign(node.state, { forbidden: ["getdeploymentinfo"], info: { initialblockdownload: true } })
      const { holds, says } = yield* watch([node])
      yield* holds(1, 2)
      yield* says(/is syncing/)
    }),
  )
})
