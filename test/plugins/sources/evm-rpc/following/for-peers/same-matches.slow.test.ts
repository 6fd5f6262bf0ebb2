import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { endOf } from "../../../../../../core/model/cursor.ts"
import { temporaryFolder } from "../../../../../support/process.ts"
import { choices } from "../../../../../support/seed.ts"
import { waitFor, waitUntil } from "../../../../../support/wait.ts"
import { monitorOf, type Receiver } from "../../sampling/watch.ts"
import { EVENTS, GENESIS, MEMBERS, one, SAMPLES, twoChains } from "./support.ts"

it.live.each([1, 2, 3, 4])(
  "reads on another network give the same matches live, late, after restarts and in a backtest, and retract only this network's forks (%i)",
  (stream) =>
    Effect.gen(function* () {
      const random = choices(stream)
      // Three blocks share each time, and some heights are skipped.
      const timeOf = (number: number) => GENESIS + 5 * Math.floor(number / 3)
      const { net, base, receiver, start, pairs } = yield* twoChains({
        timestampOf: timeOf,
        skips: (number) => number % 7 === 6,
      })
      const logs = () => Array.from({ length: random.between(0, 3) }, () => one(random.between(0, 1000))).flat()
      const monitors = [
        monitorOf("events", EVENTS),
        monitorOf("samples", SAMPLES),
        monitorOf("ago", { ...SAMPLES, ago: "30s" }),
        monitorOf("members", MEMBERS, { predicate: "reads.there % 4 < 3", gate: { type: "edge", by: "key" } }),
        monitorOf("edge", SAMPLES, { predicate: "reads.there % 4 < 2", gate: { type: "edge" } }),
        monitorOf("odd", EVENTS, { predicate: "(args.value + reads.there) % 2 == 1", gate: { type: "edge" } }),
        monitorOf("once", EVENTS, { gate: { type: "max_once", window: "30s" } }),
        monitorOf("bursts", EVENTS, { gate: { type: "threshold", count: 2, window: "30s" } }),
      ]
      const options = { path: `${yield* temporaryFolder}/rows.db`, base: { confirmations: 2 } }
      const orphaned = new Set<string>()
      for (let life = 0; life < 3; life++)
        yield* Effect.scoped(
          Effect.gen(function* () {
            const { reached } = yield* start(monitors, options)
            for (let step = 0; step < 4; step++) {
              const depth = net.head.number > 3 && random.chance(0.4) ? random.between(1, 3) : 0
              if (depth > 0) for (const { hash } of net.reorg(depth, { length: depth + 1, logs })) orphaned.add(hash)
              else net.mine(random.between(1, 3), logs)
              base.mine(random.between(5, 20))
              if (random.chance(0.4)) base.reorg(random.between(1, 4), { length: 5 })
              yield* reached(net.head.number)
            }
          }),
        )
      const { resources } = yield* start(monitors, options)
      const to = net.head.number
      while (base.head.timestamp <= net.head.timestamp + 20) base.mine(1)
      // In a runtime of its own, which has no stored answers.
      const backtest = Stream.runCollect((yield* start([])).resources.backtest(monitors, { from: 0, to }))
      const expected = (yield* backtest).flatMap((item) => (item._tag === "BacktestMatch" ? [item.match] : []))
      const wanted = new Map(expected.map((match) => [match.id, match]))
      const without = (some: Receiver["held"], others: Receiver["held"]) =>
        [...some].flatMap(([id, { monitor, event }]) => (others.has(id) ? [] : `${monitor} ${event.block.number}`))
      const differences = Effect.sync(() => [without(wanted, receiver.held), without(receiver.held, wanted)])
      const agrees = waitFor("no match is missing or extra", differences, (both) => both.flat().length === 0)
      yield* agrees
      for (const { id, event } of expected) assert.deepStrictEqual(receiver.held.get(id)!.event, event)
      assert.deepStrictEqual(
        pairs("samples"),
        net.fromGenesis.map(({ number, timestamp }) => [
          number,
          base.fromGenesis.findLast((block) => !block.isSkipped && block.timestamp <= timestamp)!.number,
        ]),
      )
      for (const event of receiver.retracted) if (event.kind === "state") assert.isTrue(orphaned.has(event.block.hash))

      const retracted = receiver.retracted.length
      yield* resources.rewindNetwork("net", endOf(to - 3))
      yield* waitUntil("the rewind retracts", () => receiver.retracted.length > retracted)
      yield* agrees
    }),
)
