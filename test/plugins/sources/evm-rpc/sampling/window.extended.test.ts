import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { canonicalJson } from "../../../../../core/model/canonical.ts"
import evmRpc from "../../../../../plugins/sources/evm-rpc/index.ts"
import type { StateSelector } from "../../../../../plugins/sources/evm-rpc/selectors/state.ts"
import { SimulatedChain } from "../../../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../../../server/devnet/simulated/node.ts"
import { shareOf } from "../../../../../server/devnet/simulated/random.ts"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import { backtest, feedOf } from "../../../../core/history/backtest/support.ts"
import { temporaryFolder } from "../../../../support/process.ts"
import { choices, seed } from "../../../../support/seed.ts"
import { waitFor, waitUntil } from "../../../../support/wait.ts"
import { assetsOf, monitorOf, Receiver, stateOf, watch } from "./watch.ts"

const WINDOW = 60

/** Null if the call reverts. */
const valueAt = ({ hash }: { hash: string }) =>
  shareOf(`reverts ${hash}`) < 0.15 ? null : Math.floor(30 * shareOf(hash))

const expectedOf = (chain: SimulatedChain) => {
  const sampled = chain.fromGenesis.filter(({ number }) => number % 2 === 0)
  return sampled.map((block, i) => {
    if (valueAt(block) === null) return block.hash
    const oldest = sampled.findLastIndex((one) => block.timestamp - one.timestamp >= WINDOW)
    const window = sampled.slice(Math.max(0, oldest), i + 1)
    const values = window.flatMap((one) => valueAt(one) ?? [])
    const extremes = [Math.max(...values), Math.min(...values)]
    return [
      block.hash,
      ...extremes.map((value) => `${value} ${window.findLast((one) => valueAt(one) === value)!.hash}`),
    ].join()
  })
}

const lineOf = ({ block, highest, lowest }: any) =>
  [block.hash, ...[highest.x, lowest.x].flatMap((one) => (one ? `${one.value} ${one.block.hash}` : []))].join()

const peaksOf = ({ block, peaks }: any) => `${block.hash} ${canonicalJson(peaks)}`

describe("window", () => {
  for (const stream of [1, 2])
    it.live(`gives the extremes of the canonical chain after forks and restarts (${seed}/${stream})`, () =>
      Effect.gen(function* () {
        const random = choices(stream)
        const pause = () => (random.chance(0.05) ? 3 * WINDOW : random.between(0, 9))
        const chain: SimulatedChain = new SimulatedChain({
          seed: `${seed}/${stream}`,
          timestampOf: (number) => (number === 0 ? 1_700_000_000 : chain.head.timestamp + pause()),
          state: (_, block) => (valueAt(block) === null ? null : BigInt(valueAt(block)!)),
        })
        const { url } = yield* simulatedNode(chain.mine(4))
        const monitor = monitorOf("all", stateOf({ every: 2, window: `${WINDOW}s`, long_window: "1h" }))
        const [receiver, path] = [new Receiver(), `${yield* temporaryFolder}/rows.db`]
        for (let life = 0; life < 3; life++)
          yield* Effect.gen(function* () {
            const { reached } = yield* watch(receiver, { url }, [monitor], path)
            for (let step = 0; step < 4; step++) {
              if (step % 2 === 1) chain.reorg(random.between(2, 4), { length: 5 })
              yield* reached(chain.mine(random.between(1, 6)).head.number)
            }
          }).pipe(Effect.scoped)
        const { resources } = yield* watch(receiver, { url }, [monitor], path)
        const { number: to, hash } = chain.mine(2 + (chain.head.number % 2)).head
        yield* waitUntil("the last sample has come", () => receiver.of("all").some(({ block }) => block.hash === hash))
        const expected = expectedOf(chain)
        assert.isNotEmpty(receiver.retracted)
        assert.sameMembers(receiver.of("all").map(lineOf), expected)
        const { matches } = yield* backtest(resources, monitor, { from: 0, to })
        assert.deepStrictEqual(
          matches.map(({ match }) => lineOf(match.event)),
          expected,
        )
        const tested = matches.map(({ match }) => peaksOf(match.event))
        assert.sameMembers(receiver.of("all").map(peaksOf), tested)
        assert.isTrue(tested.some((line) => line.includes("fall")))
        assert.deepStrictEqual(
          (yield* resources.testMonitor(monitor, to)).map(({ event }) => lineOf(event)),
          expected.slice(-1),
        )
      }),
    )

  const balance = { balance: addressOf(1), trusted: [addressOf(2)] }
  it.each<[Partial<StateSelector>, RegExp]>([
    [{ window: "an hour" }, /^window: expected a time/],
    [{ window: "300d" }, /^window: would keep .* lower window$/],
    [{ window: "1h", ago: "1h" }, /^window: cannot be combined with ago/],
    [{ window: "1h", reads: { x: { storage: addressOf(1), slot: 0 } } }, /^window: needs a read that gives an integer/],
    [{ long_window: "24h" }, /^long_window: needs a shorter window/],
    [{ window: "1h", long_window: "1h" }, /^long_window: expected a time that is longer/],
    [{ window: "1h", long_window: "a day" }, /^long_window: expected a time that is longer/],
    [{ reads: { x: { balance: addressOf(1), optional: true } } }, /^reads: are all optional/],
    [{ window: "1h", reads: { balance, x: { ...balance, optional: true } } }, /^reads.x.optional: cannot be combined/],
    [{ reads: { balance } }, /^reads.balance.trusted: .*add window/],
    [
      { window: "1h", reads: { x: { ...assetsOf(addressOf(1)), trusted: [] } } },
      /^reads.x.trusted: needs a read of balance/,
    ],
    [{ window: "1h", reads: { x: { ...balance, trusted: "0x12" } } }, /^reads.x.trusted.0: /],
  ])("refuses %j", (more, expected) => {
    const described = evmRpc.describe(stateOf(more))
    const problems = "problems" in described ? described.problems : []
    assert.match(problems.map(({ path, message }) => `${path}: ${message}`).join("\n"), expected)
  })
})

it.live("decimals and unit change later messages, but neither the event nor an open alert", () =>
  Effect.gen(function* () {
    const chain = new SimulatedChain({ state: () => 971_995_372_388_000_000_000_000n })
    const { url } = yield* simulatedNode(chain.mine(1))
    const { runtime, resources, reached } = yield* watch(new Receiver(), { url }, [])
    const put = (wording: object, predicate = "reads.assets > 0") =>
      resources.putMonitor(
        monitorOf("vault", stateOf({ reads: { assets: { ...assetsOf(addressOf(1)), ...wording } } }), {
          predicate,
          gate: { type: "edge" },
        }),
      )
    yield* put({})
    const before = yield* waitFor("the alert fires", feedOf(runtime, "vault"), ({ length }) => length > 0)
    yield* put({ decimals: 18, unit: "GOLD" })
    yield* reached(chain.mine(2).head.number)
    assert.deepStrictEqual(
      (yield* feedOf(runtime, "vault")).map(({ id }) => id),
      [before[0]!.id],
    )
    assert.match((yield* resources.message(before[0]!)).text, /^assets is 971,995,372,388,000,000,000,000 on /)
    yield* put({ decimals: 18, unit: "GOLD" }, "reads.assets > 1")
    yield* reached(chain.mine(2).head.number)
    const later = yield* waitFor("it fires again", feedOf(runtime, "vault"), ({ length }) => length > 2)
    assert.match((yield* resources.message(later.at(-1)!)).text, /^assets is 971,995\.372388 GOLD on /)
  }),
)
