/*
 * A network on a limited node that sleeps, restarts and forks, with and without `head_first`.
 *
 * Without `head_first`, the receiver must equal the chain, in order. With it, each canonical event must be delivered or
 * lie in a reported gap, and all must arrive once the node has no limits. In both, every change of state must be told
 * exactly once.
 */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { Random } from "../../../server/devnet/simulated/random.ts"
import { addressOf, TRANSFER } from "../../../server/devnet/simulated/transfer.ts"
import { startFollower } from "../../plugins/sources/evm-rpc/following/head-first/follower.ts"
import { monitorOf } from "../../plugins/sources/evm-rpc/sampling/watch.ts"
import { CREATED, FACTORY } from "../../support/factory.ts"
import { hitsOf, keyOf } from "../oracle.ts"
import { TOKENS } from "../setup.ts"
import { nextLogsOfFactory } from "../traffic.ts"

const PLANS = ["publicnode", "quicknode", "alchemy", "infura", "arb1"] as const
const ROUNDS = 5

/** Sleeps and forks stay within the journal, in which every reorg must be retracted. */
const LONGEST = 900

const WATCHED = [
  { id: "plain", tokens: [TOKENS.plain], above: null },
  { id: "children", tokens: "children", above: null },
] as const

/** A value that changes rarely, and never back. */
const valueAt = (block: number) => BigInt(Math.floor(block / 150))

const MONITORS = [
  ...WATCHED.map(({ id, tokens }) => {
    const address =
      tokens === "children"
        ? { factory: { address: FACTORY, event: CREATED, param: "pool", start: 201 } }
        : tokens.map(addressOf)
    return monitorOf(id, { kind: "event", address, event: TRANSFER })
  }),
  monitorOf(
    "changes",
    { kind: "state", every: "30s", reads: { x: { balance: addressOf(1) } } },
    { predicate: "has(previous.reads.x) && reads.x != previous.reads.x" },
  ),
]

const gapsIn = (warning: string | null) =>
  Array.from(
    warning?.matchAll(/blocks? (?:from )?(\d+)(?: to (\d+))? (?:was|were) skipped/g) ?? [],
    ([, from, to]) => ({
      from: Number(from),
      to: Number(to ?? from),
    }),
  )

/** Plays a seed. Returns whether the network has skipped any block. */
export const play = Effect.fnUntraced(function* (seed: number, head_first: boolean) {
  const random = new Random(seed, "gaps")
  const follower = yield* startFollower({
    plan: PLANS[seed % PLANS.length]!,
    config: { head_first, confirmations: random.pick([0, 2]) },
    state: (_, { number }) => valueAt(number),
    monitors: MONITORS,
  })
  const { chain, node, receiver } = follower
  const logs = (block: number) => (random.chance(0.2) ? nextLogsOfFactory(random, block) : [])
  // The first sample must be confirmed.
  yield* follower.pass(36)
  const first = chain.head.number + 1
  const gapsNow = Effect.map(follower.shown, ({ warning }) => gapsIn(warning))
  let hasSkipped = false

  for (let round = 0; round < ROUNDS; round++) {
    const asleep = chain.head.number
    const night = () => void chain.mine(random.pick([10, 200, LONGEST - 100, LONGEST - 100]), logs)
    yield* random.chance(0.5) ? follower.restart(night) : Effect.sync(night)
    // Forks strike during the catch-up, right after the skip, and during the recheck.
    for (let step = 0; step < 3; step++) {
      yield* follower.pass(random.pick([3, 14, 35]))
      hasSkipped ||= (yield* gapsNow).length > 0
      const depth = random.pick([0, 0, 1, 5, chain.head.number - asleep + 3])
      if (depth > 0) chain.reorg(Math.min(depth, chain.head.number - first), { length: depth + 1, logs })
      else if (random.chance(0.3)) yield* follower.restart()
    }
  }

  const expected = (monitor: (typeof WATCHED)[number]) =>
    hitsOf(
      monitor,
      chain.fromGenesis.flatMap(({ number: block, hash, logs }) =>
        logs.map((log, index) => ({ block, hash, index, log })),
      ),
      () => 0,
    )
  const held = (monitor: string) => receiver.of(monitor).map(({ block, log }) => keyOf(monitor, block.hash, log.index))
  const settle = Effect.andThen(
    Effect.suspend(() => follower.reach(chain.head.number + 3)),
    follower.pass(5),
  )

  if (head_first) {
    yield* settle
    const gaps = yield* gapsNow
    for (const monitor of WATCHED) {
      const [hits, keys] = [expected(monitor), held(monitor.id)]
      assert.includeMembers(
        hits.map(({ key }) => key),
        keys,
        "an orphaned match is held",
      )
      const isReported = (block: number) =>
        // A contract that was created in an unread gap is not watched after it either.
        gaps.some(({ from, to }) => from <= block && (block <= to || monitor.tokens === "children"))
      assert.isEmpty(
        hits.filter(({ key, block }) => !keys.includes(key) && !isReported(block)),
        "events are neither delivered nor in a reported gap",
      )
    }
  }

  // The operator adds a node without limits.
  node.faults.clear()
  yield* follower
    .resources()
    .putNetwork({ ...follower.network, config: { ...follower.network.config, max_block_range: 999 } })
  yield* settle
  yield* follower.until(
    "every gap is read",
    Effect.map(gapsNow, ({ length }) => length === 0),
  )
  yield* follower.pass(40)
  for (const monitor of WATCHED) {
    const keys = expected(monitor).map(({ key }) => key)
    if (head_first) assert.deepStrictEqual(held(monitor.id).toSorted(), keys.toSorted())
    else assert.deepStrictEqual(held(monitor.id), keys)
  }
  // No change is hidden or told twice, however the samples fell.
  const changes = receiver.of("changes")
  assert.deepStrictEqual(
    changes.map(({ previous }) => previous.reads.x),
    [`${valueAt(first)}`, ...changes.slice(0, -1).map(({ reads }) => reads.x)],
  )
  assert.isAtLeast(Number(changes.at(-1).reads.x), Number(valueAt(chain.head.number - 10)))
  return hasSkipped
})
