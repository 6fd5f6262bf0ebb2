import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { connectFile } from "../../../../../core/storage/sqlite/connect.ts"
import { TRANSFER } from "../../../../../server/devnet/simulated/transfer.ts"
import { waitForNetwork } from "../../../../support/network.ts"
import { databaseFile } from "../../../../support/runtime.ts"
import { waitFor, waitUntil } from "../../../../support/wait.ts"
import { monitorOf } from "../state/watch.ts"
import { EVENTS, one, SAMPLES, twoChains } from "./support.ts"

const plain = monitorOf("plain", { kind: "event", event: TRANSFER })

it.live("a wait for another network outlasts journal_depth, pruning and a restart, and holds no other monitor", () =>
  Effect.gen(function* () {
    const { net, base, receiver, start, pairs } = yield* twoChains()
    const waiting = [
      monitorOf("events", EVENTS),
      monitorOf("rare", { ...SAMPLES, every: 19 }),
      monitorOf("ago", { ...SAMPLES, ago: "5m" }),
      monitorOf("edge", SAMPLES, { predicate: "reads.there % 60 < 30", gate: { type: "edge" } }),
      monitorOf("bursts", EVENTS, { gate: { type: "threshold", count: 3, window: "1m" } }),
    ]
    const options = { path: yield* databaseFile, journalDepth: 4, base: { confirmations: 2 } }
    const life = (body: (started: Effect.Success<ReturnType<typeof start>>) => Effect.Effect<unknown>) =>
      Effect.scoped(Effect.flatMap(start([...waiting, plain], options), body))
    base.mine(6 * 22 + 3)
    yield* life(({ reached }) =>
      Effect.gen(function* () {
        for (let step = 0; step < 20; step++) yield* reached(net.mine(4, one).head.number)
        yield* waitUntil("the confirmed ones are read", () => pairs("events").length === 22)
        yield* reached(net.mine(1, one).head.number)
        assert.lengthOf(receiver.of("plain"), 81)
      }),
    )
    const { native, orm } = yield* Effect.promise(() => connectFile(options.path, {}))
    yield* Effect.addFinalizer(() => Effect.promise(() => orm.close(true)))
    const oldestAnchor = native.prepare("SELECT min(primary_pos) AS block FROM anchors WHERE network = 'net'")
    yield* life(() => waitUntil("it has pruned", () => (oldestAnchor.get() as { block: number }).block > 10))

    base.mine(400)
    const backtest = Stream.runCollect((yield* start([])).resources.backtest(waiting, { from: 0, to: 81 }))
    const expected = (yield* backtest).flatMap((item) => (item._tag === "BacktestMatch" ? [item.match] : []))
    yield* life(() => waitUntil("all match", () => expected.every(({ id }) => receiver.held.has(id))))
    for (const { id, event } of expected) assert.deepStrictEqual(receiver.held.get(id)!.event, event)
    assert.strictEqual(receiver.held.size, expected.length + 81)
  }),
)

it.live("the monitor with the most waiting events has a warning from half the limit, until they are read", () =>
  Effect.gen(function* () {
    const { net, base, start } = yield* twoChains()
    const { resources, reached } = yield* start([monitorOf("few", SAMPLES), monitorOf("many", EVENTS)])
    const warned = Effect.map(Effect.orDie(resources.monitors), (all) =>
      all.flatMap(({ id, warning }) => (warning === null ? [] : [`${id}: ${warning}`])),
    )
    const mine = (events: number) =>
      reached(net.mine(1, () => Array.from({ length: events }, () => one(1)).flat()).head.number)
    yield* Effect.andThen(mine(4900), () => mine(0))
    assert.isEmpty(yield* warned)
    yield* mine(100)
    const shown = yield* waitFor("it is warned", warned, ({ length }) => length > 0)
    assert.match(shown.join("\n"), /^many: .*5,000, .* at 10,000, the whole network waits; .*confirmations.* every$/)
    base.mine(30)
    yield* waitFor("the warning ends", warned, ({ length }) => length === 0)
  }),
)

it.live("a network waits once 10,000 events do, and names the monitor with the most", () =>
  Effect.gen(function* () {
    const { net, start } = yield* twoChains()
    const { runtime, reached } = yield* start([monitorOf("few", SAMPLES), monitorOf("many", EVENTS)])
    yield* reached(net.mine(5, () => Array.from({ length: 2000 }, () => one(1)).flat()).head.number)
    net.mine(1)
    const advice = /monitor "many" in block 1; 10,000 events and samples are waiting/
    yield* waitForNetwork(runtime, "it waits", ({ error }) => advice.test(error ?? ""), "net")
  }),
)
