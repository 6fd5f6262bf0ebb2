import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect, Layer, Queue } from "effect"
import { TestClock } from "effect/testing"
import { sinkConformance, sourceConformance } from "blockwatcher/plugin"
import { orders, review, runtime, Shop } from "./shop.ts"

const config = ConfigProvider.layer(ConfigProvider.fromUnknown({ SHOP_DATABASE: ":memory:" }))

it.effect("a large order is reviewed, and a small one is not", () =>
  Effect.gen(function* () {
    const placed = yield* Queue.unbounded<{ total: number }>()
    const reviewed: Array<unknown> = []
    const shop = Layer.succeed(Shop, {
      nextOrder: Queue.take(placed),
      review: (message) => Effect.sync(() => reviewed.push(JSON.parse(message).event)),
    })
    yield* Layer.build(Layer.provide(runtime, [shop, config]))
    yield* Queue.offerAll(placed, [{ total: 5 }, { total: 500 }])
    // The runtime waits on the test's clock, but the database works in real time.
    while (reviewed.length === 0) {
      yield* TestClock.adjust("100 millis")
      yield* TestClock.withLive(Effect.sleep("1 milli"))
    }
    assert.deepStrictEqual(reviewed, [{ total: 500 }])
  }),
)

const environment = Layer.succeed(Shop, {
  nextOrder: Effect.delay(Effect.succeed({ total: 1 }), "1 milli"),
  review: () => Effect.void,
})

for (const { name, effect } of sourceConformance({ plugin: orders, environment, config: {}, selectors: [{}] }))
  it.live(`orders ${name}`, () => effect)

for (const { name, effect } of sinkConformance({ plugin: review, environment, config: {} }))
  it.live(`review ${name}`, () => effect)
