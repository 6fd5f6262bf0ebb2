import { DatabaseSync } from "node:sqlite"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Address, encodeAbiParameters, getAddress } from "viem"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import type { StateSelector } from "../../../../../plugins/sources/evm-rpc/selectors/state.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { noArchive } from "../../../../../server/devnet/simulated/faults/state.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { shareOf } from "../../../../../server/devnet/simulated/random.ts"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import type { SimulatedBlock } from "../../../../../server/devnet/simulated/view.ts"
import { backtest, feedOf } from "../../../../core/history/backtest/support.ts"
import { temporaryFolder } from "../../../../support/process.ts"
import { choices, seed } from "../../../../support/seed.ts"
import { assetsOf, countingChain, monitorOf, Receiver, stateOf, watch } from "./watch.ts"

const REGISTRY = addressOf(0x5afe)
const ACCOUNTS = [0xaa, 0xbb, 0xcc].map((n) => getAddress(addressOf(n)))
const AGO = 150

/** The deepest reorg. */
const JOURNAL = 4

type Block = Pick<SimulatedBlock, "hash">

/** Null if the call reverts. */
const ownersAt = ({ hash }: Block): ReadonlyArray<Address> | null =>
  shareOf(`reverts ${hash}`) < 0.15 ? null : ACCOUNTS.filter((one) => shareOf(`owner ${one} ${hash}`) < 0.7)

const valueAt = ({ hash }: Block, address: string) => Math.floor(100 * shareOf(`${address.toLowerCase()} ${hash}`))

const each = { address: REGISTRY, function: "function getOwners() view returns (address[])" }

const MONITORS = [
  monitorOf("all", stateOf({ every: 2, each, ago: `${AGO}s` })),
  monitorOf("low", stateOf({ every: 2, each }), { predicate: "reads.x < 70", gate: { type: "edge", by: "key" } }),
  monitorOf("silent", stateOf({ every: 2, each }), {
    predicate: "reads.x < 50",
    gate: { type: "absence", window: "20s", by: "key" },
  }),
]

/** What "all" and "low" must have delivered. */
const expectedOf = (chain: SimulatedChain) => {
  const sampled = chain.fromGenesis.filter(({ number }) => number % 2 === 0)
  const [all, low, firing] = [[] as Array<string>, [] as Array<string>, new Set<string>()]
  for (const block of sampled) {
    const owners = ownersAt(block)
    if (owners === null) continue
    const old = sampled.findLast((one) => block.timestamp - one.timestamp >= AGO && ownersAt(one) !== null)
    for (const key of ACCOUNTS) {
      const [isOwner, value] = [owners.includes(key), valueAt(block, key)]
      const previous = old !== undefined && ownersAt(old)!.includes(key) ? valueAt(old, key) : undefined
      if (isOwner) all.push(`${block.hash} ${key} ${value} ${previous}`)
      if (!isOwner || value >= 70) {
        if (firing.delete(key)) low.push(`${block.number} ${key} ${isOwner ? "resolved" : "key_removed"}`)
      } else if (!firing.has(key)) {
        firing.add(key)
        low.push(`${block.number} ${key} firing`)
      }
    }
  }
  return { all, low }
}

/** Deletes what pruning would, and returns how many samples of a monitor are left. */
const prune = (path: string, head: number, monitor: string): number => {
  const database = new DatabaseSync(path)
  database.prepare("DELETE FROM source_answers WHERE kept_until < ?").run(head - JOURNAL)
  const left = database.prepare("SELECT 1 FROM source_answers WHERE answer_key = ?").all(`state:${monitor}`)
  database.close()
  return left.length
}

const problemsOf = (more: Partial<StateSelector>) => {
  const described = evmRpc.describe(stateOf(more))
  return "problems" in described ? described.problems.map(({ path, message }) => `${path}: ${message}`).join("\n") : ""
}

describe("members from the chain and ago", () => {
  for (const stream of [1, 2, 3, 4, 5])
    it.live(
      `give the same matches live, after forks, restarts and pruning, late and in a backtest (${seed}/${stream})`,
      () =>
        Effect.gen(function* () {
          const random = choices(stream)
          // Blocks come faster than is estimated, and forks disagree about their times.
          const chain: SimulatedChain = new SimulatedChain({
            seed: `${seed}/${stream}`,
            timestampOf: (number) => (number === 0 ? 1_700_000_000 : chain.head.timestamp + random.between(0, 9)),
            state: ({ address }, block) => {
              if (address !== REGISTRY) return BigInt(valueAt(block, address))
              const owners = ownersAt(block)
              return owners && encodeAbiParameters([{ type: "address[]" }], [owners])
            },
          })
          chain.mine(JOURNAL)
          const node = yield* simulatedNode(chain)
          const [receiver, path] = [new Receiver(), `${yield* temporaryFolder}/rows.db`]
          for (let life = 0; life < 5; life++) {
            yield* Effect.gen(function* () {
              const { reached } = yield* watch(receiver, { url: node.url }, MONITORS, path)
              for (let step = 0; step < 4; step++) {
                if (random.chance(0.6)) chain.reorg(random.between(2, JOURNAL), { length: JOURNAL + 1 })
                yield* reached(chain.mine(random.between(1, 6)).head.number)
              }
            }).pipe(Effect.scoped)
            prune(path, chain.head.number, "all")
          }
          const { runtime, reached, resources } = yield* watch(receiver, { url: node.url }, MONITORS, path)
          const to = chain.mine(2).head.number
          yield* reached(to)
          const expected = expectedOf(chain)
          assert.isNotEmpty(receiver.retracted)
          assert.sameMembers(
            receiver
              .of("all")
              .map(({ block, key, reads, previous }) => `${block.hash} ${key} ${reads.x} ${previous?.reads.x}`),
            expected.all,
          )
          assert.sameMembers(
            (yield* feedOf(runtime, "low")).map(
              ({ cursor, alert }) => `${cursor.primary} ${alert!.key} ${alert!.reason ?? alert!.status}`,
            ),
            expected.low,
          )

          const late = new Receiver()
          const fresh = yield* watch(late, { url: node.url }, MONITORS)
          yield* fresh.reached(to)
          assert.deepStrictEqual(Object.fromEntries(late.held), Object.fromEntries(receiver.held))
          for (const monitor of MONITORS) {
            const { matches } = yield* backtest(resources, monitor, { from: 0, to })
            assert.sameDeepMembers(
              matches.map(({ match: { id, event } }) => [id, event]),
              [...late.held].flatMap(([id, one]) => (one.monitor === monitor.id ? [[id, one.event]] : [])),
            )
          }
        }),
    )
})

describe("ago", () => {
  it("is refused with the correct form, and above its limit", () => {
    for (const ago of ["soon", "0s", "1.5s", "3600"])
      assert.match(problemsOf({ ago }), /^ago: expected a time such as "1h"/)
    assert.match(
      problemsOf({ every: "1s", ago: "2d" }),
      /^ago: would keep about 172,801 values .*, but the limit is 100,000; raise every/,
    )
    assert.match(problemsOf({ every: 1, ago: "30d" }), /^ago: would keep/)
    assert.strictEqual(problemsOf({ every: "60s", ago: "30d" }), "")
  })

  it.live("needs no old state, lets samples go when they are not needed, and follows edits", () =>
    Effect.gen(function* () {
      const chain = countingChain({ timestampOf: (number) => 1_700_000_000 + number }).mine(100)
      const node = yield* simulatedNode(chain)
      const [receiver, path] = [new Receiver(), `${yield* temporaryFolder}/rows.db`]
      const monitor = monitorOf("m", stateOf({ ago: "20s" }))
      const start = watch(receiver, { url: node.url }, [monitor], path)
      yield* Effect.scoped(Effect.flatMap(start, ({ reached }) => reached(100)))
      assert.isBelow(prune(path, 100, "m"), 70)
      node.misbehave(noArchive(2))
      const { reached, resources } = yield* start
      const next = Effect.gen(function* () {
        const { number } = chain.mine(1).head
        yield* reached(number)
        return receiver.of("m").find(({ block }) => block.number === number).previous?.reads
      })
      assert.deepStrictEqual(yield* next, { x: "81" })
      const reads = { x: assetsOf(addressOf(0)), added: assetsOf(addressOf(1)) }
      yield* resources.putMonitor(monitorOf("m", stateOf({ ago: "5s", reads })))
      assert.deepStrictEqual(yield* next, { x: "97", added: null })
      yield* resources.putMonitor(monitorOf("m", stateOf({ ago: "22s" })))
      assert.deepStrictEqual(yield* next, { x: "81" })
      yield* resources.putMonitor(monitorOf("m", stateOf({ ago: "1h" })))
      assert.isUndefined(yield* next)
    }),
  )

  it.live("names the samples of a backtest that have no previous", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(countingChain({ timestampOf: (number) => 1_700_000_000 + number }).mine(60))
      const monitor = monitorOf("m", stateOf({ ago: "20s" }), { predicate: "has(previous)" })
      const { reached, resources } = yield* watch(new Receiver(), { url: node.url }, [monitor])
      yield* reached(60)
      const unsaved = yield* backtest(resources, { ...monitor, id: "unsaved" }, { from: 30, to: 60 })
      assert.lengthOf(unsaved.matches, 11)
      assert.match(
        unsaved.last.problems.join(),
        /^the samples up to block 49 have no previous.*start the backtest earlier/,
      )
      const saved = yield* backtest(resources, monitor, { from: 30, to: 60 })
      assert.lengthOf(saved.matches, 31)
      assert.isEmpty(saved.last.problems)
    }),
  )

  it.live("says so when blocks come so fast that it reaches its limit", () =>
    Effect.gen(function* () {
      const node = yield* simulatedNode(countingChain({ timestampOf: (number) => 1_700_000_000 + number }).mine(110))
      const reads = Object.fromEntries(Array.from({ length: 1000 }, (_, i) => [`x${i}`, assetsOf(addressOf(0))]))
      const monitor = monitorOf("m", stateOf({ ago: "5m", reads }), { predicate: "has(previous)" })
      const { reached, monitor: view } = yield* watch(new Receiver(), { url: node.url }, [monitor])
      yield* reached(110)
      assert.match((yield* view("m")).error!, /from 100 to 110 .*ago needs more than 100000 values/)
    }),
  )
})
