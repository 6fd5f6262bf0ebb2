import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { extended, startBitcoinNode } from "../../../support/bitcoin-node.ts"
import { waitFor } from "../../../support/wait.ts"
import { paying, watch, WATCHED } from "./support.ts"

/** Blocks 31 to 42 of 50 each have a deposit of their height. */
const DEPOSITS = Array.from({ length: 12 }, (_, i) => 31 + i)

const startAt = Effect.fnUntraced(function* (start: number) {
  const blocks = Array.from({ length: 50 }, (_, i) => (DEPOSITS.includes(i + 1) ? paying(i + 1) : []))
  const chain = extended(undefined, ...blocks)
  const watcher = yield* watch([yield* startBitcoinNode(chain)], { config: { start } })
  yield* watcher.reaches(50)
  return { ...watcher, minedAt: (height: number) => 1000 * chain[height]!.timestamp }
})

it.live("a backfill by date sends every deposit, although the median time trails", () =>
  Effect.gen(function* () {
    const { resources, minedAt, holds } = yield* startAt(50)
    yield* resources.backfillMonitor("deposits", { since: minedAt(31) - 300_000, until: minedAt(42), sinks: ["hook"] })
    const [job] = yield* waitFor("it is done", resources.backfills, ([first]) => first?.state === "DONE")
    assert.deepInclude(job, { matches: 12, from: 31, fromTime: minedAt(31) })
    yield* holds(...DEPOSITS)
  }),
)

it.live("a backfill by date sends no deposit from after its period", () =>
  Effect.gen(function* () {
    const { resources, minedAt, holds } = yield* startAt(50)
    yield* resources.backfillMonitor("deposits", { since: minedAt(31), until: minedAt(33) + 300_000, sinks: ["hook"] })
    const [job] = yield* waitFor("it is done", resources.backfills, ([first]) => first?.state === "DONE")
    assert.deepInclude(job, { matches: 3, to: 33 })
    yield* holds(31, 32, 33)
  }),
)

it.live("a backtest covers both ends of a period, also after the newest median time", () =>
  Effect.gen(function* () {
    const { resources, minedAt } = yield* startAt(1)
    const monitor = { id: "tried", network: "btc", selector: { kind: "output", to: WATCHED }, sinks: ["hook"] }
    for (const [range, expected] of [
      [
        { since: minedAt(31), until: minedAt(42) },
        { from: 31, to: 42, matches: 12 },
      ],
      [
        { since: minedAt(31), until: minedAt(48) },
        { from: 31, to: 48 },
      ],
      [{ since: minedAt(49) }, { from: 49, to: 50 }],
      [{ last: "1 hour" }, { from: 40, to: 50 }],
      [{ last: 6 }, { from: 45, to: 50 }],
    ] as const) {
      assert.deepInclude((yield* Stream.runCollect(resources.backtest(monitor, range))).at(-1), expected)
    }
    const future = resources.backfillMonitor("deposits", { since: Date.UTC(2999, 0) })
    assert.include((yield* Effect.flip(future)).message, "no confirmed block is in this period")
  }),
)

it.live("a recheck by date begins at the first block of that date", () =>
  Effect.gen(function* () {
    const { resources, minedAt } = yield* startAt(1)
    assert.deepInclude(yield* resources.recheckNetwork("btc", { since: minedAt(31) }), { from: 31, to: 50 })
  }),
)
