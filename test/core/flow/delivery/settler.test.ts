import { setImmediate } from "node:timers/promises"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Number as Num } from "effect"
import { TestClock } from "effect/testing"
import { vi } from "vitest"
import { type Delivery, type DeliveryError, Permanent } from "../../../../core/index.ts"
import { receiver, waitForWords } from "../../../support/host-sinks.ts"
import { startOver } from "../../../support/runtime.ts"
import { definitions, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { waitUntil } from "../../../support/wait.ts"

/** Takes several turns of the event loop, like a request. */
const request = Effect.promise(async () => {
  for (let turn = 0; turn < 8; turn++) await setImmediate()
})

/** Without timers, an outcome that waits is not stored by itself, however slow the machine is. */
const stopTimers = Effect.acquireRelease(
  Effect.sync(() => vi.stubGlobal("setTimeout", () => undefined)),
  () => Effect.sync(() => vi.unstubAllGlobals()),
)

type Attempt = (delivery: Delivery) => Effect.Effect<void, DeliveryError>

/** Offers `count` matches to a sink that answers only the first `answered`. Returns the size of each write of outcomes. */
const writesOf = Effect.fnUntraced(function* (count: number, answered: number, attempt: Attempt = () => Effect.void) {
  const feed = new ScriptedFeed()
  feed.append(Array.from({ length: count }, (_, i) => transfer(i)))
  const writes: Array<number> = []
  const allStored = waitUntil("the outcomes are stored", () => Num.sumAll(writes) >= answered)
  const { sink } = receiver("a", {
    before: (what, delivery) => (Number(what) < answered ? Effect.andThen(request, attempt(delivery)) : allStored),
  })
  yield* startOver(
    ({ settle }) => ({
      settle: (owner, input) => {
        if (input.outcomes.length > 0) writes.push(input.outcomes.length)
        return settle(owner, input)
      },
    }),
    { plugins: [scriptedSource(feed)], resources: definitions([sink]) },
  )
  yield* allStored
  return writes
})

describe("the outcomes of a quick sink's backlog", () => {
  it.effect("share one commit for each 64, and the last does not wait", () =>
    Effect.gen(function* () {
      yield* stopTimers
      assert.deepStrictEqual(yield* writesOf(90, 90), [64, 26])
    }),
  )

  it.effect("are stored while the next attempt hangs and the clock stands still", () => writesOf(40, 5))
})

describe("an outcome does not wait for the next", () => {
  const cases: ReadonlyArray<readonly [string, number, Attempt]> = [
    ["without a backlog", 5, () => Effect.void],
    ["of a slow sink", 40, () => TestClock.adjust(100)],
    ["if it has a receipt", 40, (delivery) => delivery.keep!("kept")],
    ["if it is a dead letter", 40, () => new Permanent({ reason: "no" })],
  ]
  for (const [name, count, attempt] of cases) {
    it.effect(name, () =>
      Effect.gen(function* () {
        yield* stopTimers
        assert.strictEqual((yield* writesOf(count, 1, attempt))[0], 1)
      }),
    )
  }
})

it.effect("a retraction that is delivered causes no search for failed ones", () =>
  Effect.gen(function* () {
    const [feed, a] = [new ScriptedFeed(), receiver("a")]
    let searches = 0
    feed.append([transfer(1)], [transfer(2)])
    yield* startOver(
      ({ deadRetractions }) => ({
        deadRetractions: (network, sink, page) => {
          searches++
          return deadRetractions(network, sink, page)
        },
      }),
      { plugins: [scriptedSource(feed)], resources: definitions([a.sink]) },
    )
    yield* waitForWords(a, ["+1", "+2"])
    feed.fork(1, "x", [transfer(3)])
    yield* waitForWords(a, ["+1", "+2", "-2", "+3"])
    feed.append([transfer(4)])
    yield* waitForWords(a, ["+1", "+2", "-2", "+3", "+4"])
    assert.strictEqual(searches, 0)
  }),
)
