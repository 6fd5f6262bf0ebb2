import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { ownFork } from "../../../server/devnet/simulated/faults/chain.ts"
import { drops } from "../../../server/devnet/simulated/faults/transport.ts"
import type { SimulatedNode } from "../../../server/devnet/simulated/node.ts"
import { networkNow, type Runtime } from "../../support/runtime.ts"
import { waitFor } from "../../support/wait.ts"
import { makeNodePool, NETWORK, playLifecycle, scenario } from "./scenario.ts"

const errorMatching = (runtime: Runtime, pattern: RegExp | null) =>
  waitFor(`the error matches ${pattern}`, networkNow(runtime, NETWORK), ({ error }) =>
    pattern === null ? error === null : pattern.test(error ?? ""),
  )

const outvoted = ({ port }: SimulatedNode) => new RegExp(`majority is followed; 127.0.0.1:${port} is on another fork`)

/** A node that lost a vote gets requests only for further votes. */
const moreRequests = (node: SimulatedNode, count: number) => {
  const wanted = node.requests + count
  return waitFor(
    "more votes were held",
    Effect.sync(() => node.requests),
    (requests) => requests >= wanted,
  )
}

/** A network that has read all 20 blocks of `count` good nodes. */
const following = Effect.fnUntraced(function* (count: number) {
  const pool = yield* makeNodePool(count, { blocks: 20 })
  const runtime = yield* pool.start
  yield* pool.caughtUp(runtime)
  return { pool, runtime, first: pool.nodes[0]!, others: pool.nodes.slice(1) }
})

scenario("a node on a fork of its own", { fault: () => ownFork(1, 80), lineups: ["after a good node"] })

describe("one of three nodes on a fork of its own", () => {
  for (const place of [0, 2])
    it.live(`is outvoted and named, through start, restart and reorg (URL ${place + 1})`, () =>
      Effect.gen(function* () {
        const pool = yield* makeNodePool(3)
        pool.nodes[place]!.misbehave(ownFork(1, 80))
        yield* errorMatching(yield* playLifecycle(pool), outvoted(pool.nodes[place]!))
        const blocks = pool.receiver.requests.flatMap(({ body }) => JSON.parse(body.toString()).event?.block ?? [])
        assert.isTrue(blocks.every(({ hash }) => pool.chain.byHash(hash) !== undefined))
      }),
    )

  it.live("has its matches retracted when it forks while it is followed, and is used again when it agrees", () =>
    Effect.gen(function* () {
      const { pool, runtime, first } = yield* following(3)
      const heal = first.misbehave(ownFork(1, 0))
      pool.mine(8)
      yield* pool.caughtUp(runtime)
      yield* errorMatching(runtime, outvoted(first))
      heal()
      yield* errorMatching(runtime, null)
      const before = first.count("eth_getLogs")
      pool.mine(2)
      yield* pool.caughtUp(runtime)
      assert.isAbove(first.count("eth_getLogs"), before)
    }),
  )

  it.live("is outvoted although it is a block ahead", () =>
    Effect.gen(function* () {
      const { pool, runtime, first, others } = yield* following(3)
      first.misbehave(ownFork(1, 0))
      pool.mine(8)
      for (const node of others) node.lag = 1
      yield* pool.caughtUp(runtime, 27)
    }),
  )

  it.live("is outvoted by nodes that lag", () =>
    Effect.gen(function* () {
      const { pool, runtime, first, others } = yield* following(3)
      first.misbehave(ownFork(1, 0))
      pool.mine(8)
      for (const node of others) node.lag = 3
      yield* errorMatching(runtime, /the nodes disagree/)
      pool.mine(1)
      yield* pool.caughtUp(runtime, 26)
    }),
  )

  it.live("is not followed while the other two are down", () =>
    Effect.gen(function* () {
      const { pool, runtime, first, others } = yield* following(3)
      first.misbehave(ownFork(1, 5))
      yield* errorMatching(runtime, outvoted(first))
      const heal = others.map((node) => node.misbehave(drops()))
      pool.mine(4)
      yield* moreRequests(first, 2)
      assert.deepStrictEqual(pool.differences(20), [])
      for (const one of heal) one()
      yield* pool.caughtUp(runtime)
    }),
  )
})

describe("two nodes on different forks", () => {
  it.live("keep the present fork, and the error says that it is a tie", () =>
    Effect.gen(function* () {
      const { pool, runtime, first, others } = yield* following(2)
      first.misbehave(ownFork(1, 5))
      pool.mine(4)
      yield* errorMatching(runtime, new RegExp(`a tie: .* stays on the fork of 127.0.0.1:${others[0]!.port}`))
      yield* pool.caughtUp(runtime)
      assert.isFalse(pool.receiver.requests.some(({ body }) => body.includes("retracted")))
    }),
  )

  it.live("keep the present fork while its node is down", () =>
    Effect.gen(function* () {
      const { pool, runtime, first, others } = yield* following(2)
      const forked = others[0]!
      forked.misbehave(ownFork(1, 0))
      pool.mine(2)
      yield* errorMatching(runtime, /a tie/)
      pool.mine(2)
      yield* moreRequests(forked, 2)
      yield* pool.caughtUp(runtime)
      first.misbehave(drops())
      pool.mine(4)
      yield* moreRequests(forked, 3)
      assert.deepStrictEqual(pool.differences(24), [])
    }),
  )

  it.live("leave the present fork when it has stopped growing and the other is longer", () =>
    Effect.gen(function* () {
      const { pool, runtime, first } = yield* following(2)
      first.chain = pool.chain.fork()
      pool.reorganise(3, 6)
      yield* pool.caughtUp(runtime)
    }),
  )
})

it.live("two nodes that stopped on a dead fork do not outvote the one that went on", () =>
  Effect.gen(function* () {
    const { pool, runtime, others } = yield* following(3)
    const dead = pool.chain.fork()
    pool.reorganise(3, 9)
    yield* pool.caughtUp(runtime)
    for (const node of others) node.chain = dead
    pool.mine(2)
    yield* errorMatching(runtime, /the nodes disagree/)
    pool.mine(2)
    yield* pool.caughtUp(runtime)
  }),
)
