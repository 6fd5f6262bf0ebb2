import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { type BitcoinNode, extended, rpcError, startBitcoinNode } from "../../../support/bitcoin-node.ts"
import { copyChain, nodeKinds } from "../../../support/regtest-nodes.ts"
import { paying, watch } from "./support.ts"

for (const kind of nodeKinds())
  it.live.skipIf(kind.isMissing)(
    `two ${kind.title} nodes that hold a block invalid outvote a third with 13 blocks on it`,
    () =>
      Effect.gen(function* () {
        const nodes = yield* Effect.all([kind.start(), kind.start(), kind.start()], { concurrency: 3 })
        const [outdated, ...good] = nodes
        const to = yield* outdated.newAddress()
        yield* Effect.andThen(outdated.pay(to, "0.001"), outdated.mine())
        yield* outdated.pay(to, "0.002")
        const [bad] = yield* outdated.mine(13)
        for (const node of good) yield* copyChain(outdated, node, 1)
        const options = {
          config: { chain: kind.chain, start: 111, poll_interval_ms: 50 },
          monitor: { selector: { kind: "output", to } },
        }
        const before = yield* watch(nodes, options)
        yield* before.holds(100_000, 200_000)

        for (const node of good) yield* node.call("invalidateblock", bad)
        yield* before.holds(100_000)
        // The tip that the two call invalid is now on no node's chain.
        yield* outdated.fork(1)
        const after = yield* watch(nodes, options)
        const { error } = yield* after.says(new RegExp(`the nodes disagree: block 112 is ${bad} at .*invalid`))
        for (const { url } of nodes) assert.include(error, new URL(url).host)

        yield* good[0].call("generateblock", to, [])
        yield* copyChain(good[0], good[1], 112)
        yield* after.reaches(112)
        yield* outdated.call("invalidateblock", bad)
        yield* after.says(null)
        yield* after.holds(100_000)
        assert.lengthOf(after.hook.requests, 1)
      }),
    240_000,
  )

const BASE = extended(undefined, paying(1))
const LONG = extended(BASE, paying(66), [], [], [], [])
const SHORT = extended(BASE, paying(2))
const INVALID = [LONG.slice(0, 3)]

const start = (...chains: ReadonlyArray<typeof BASE>) => Effect.forEach(chains, startBitcoinNode)
const stop = ({ state }: BitcoinNode) => (state.fault = () => rpcError(-28, "Verifying blocks..."))

describe("the vote of bitcoin-rpc", () => {
  it.live("keeps an outvoted node out while the majority is down, until they join it", () =>
    Effect.gen(function* () {
      const nodes = yield* start(LONG, SHORT, SHORT)
      const { holds, says, hook } = yield* watch(nodes)
      yield* says(/the nodes disagree.*The majority is followed/)
      stop(nodes[1]!)
      nodes[2]!.state.chain = extended(SHORT, paying(3))
      yield* holds(1, 2, 3)
      stop(nodes[2]!)
      yield* says(/Verifying blocks/)
      assert.lengthOf(hook.requests, 3)
      for (const { state } of nodes) Object.assign(state, { chain: LONG, fault: nodes[0]!.state.fault })
      yield* holds(1, 66)
      yield* says(null)
    }),
  )

  it.live("counts no node that lags, and a stale fork only when it advances", () =>
    Effect.gen(function* () {
      const nodes = yield* start(BASE, BASE, LONG)
      // Another invalid block at that height says nothing about this one, and a provider may refuse the call.
      nodes[0]!.state.invalid = [extended(BASE, [])]
      nodes[1]!.state.fault = (method, _params, reply) =>
        method === "getchaintips" ? rpcError(-32_601, "Method not found") : reply
      const { holds, says, reaches, hook } = yield* watch(nodes)
      assert.isNull((yield* reaches(6)).error)
      yield* holds(1, 66)
      nodes[0]!.state.chain = nodes[1]!.state.chain = SHORT
      yield* says(/the nodes disagree/)
      assert.lengthOf(hook.requests, 2)
      nodes[0]!.state.chain = nodes[1]!.state.chain = extended(SHORT, paying(3))
      yield* holds(1, 2, 3)
    }),
  )

  it.live("retracts all of a branch that two nodes take back in steps, as invalidateblock does", () =>
    Effect.gen(function* () {
      const nodes = yield* start(LONG, LONG, LONG)
      const { holds, reaches } = yield* watch(nodes)
      yield* reaches(6)
      for (const height of [3, 1]) {
        for (const { state } of nodes.slice(1))
          Object.assign(state, { chain: LONG.slice(0, height + 1), invalid: [LONG] })
        yield* reaches(height)
      }
      yield* holds(1)
    }),
  )

  it.live("names one node of three that holds a block invalid, and goes on", () =>
    Effect.gen(function* () {
      const nodes = yield* start(BASE, LONG, LONG)
      nodes[0]!.state.invalid = INVALID
      const { holds, says } = yield* watch(nodes)
      yield* holds(1, 66)
      yield* says(/invalid.*The majority is followed/)
    }),
  )

  it.live("neither reads nor retracts a block that one node of two holds invalid", () =>
    Effect.gen(function* () {
      const nodes = yield* start(LONG, BASE)
      const before = yield* watch(nodes)
      yield* before.holds(1, 66)
      nodes[1]!.state.invalid = INVALID
      yield* before.says(/invalid.*no majority/)
      const after = yield* watch(nodes)
      yield* after.says(/invalid.*no majority/)
      nodes[1]!.state.chain = SHORT
      yield* after.holds(1, 2)
      assert.deepStrictEqual([before.hook.requests.length, after.hook.requests.length], [2, 2])
    }),
  )
})
