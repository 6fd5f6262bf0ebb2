import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { crowdedBlooms, laggingLogs } from "../../../../../server/devnet/simulated/faults/missing-logs.ts"
import { transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { funds, HOUR, owner, ownMetrics, startWorld, transfers } from "./world.ts"

/** The keys that `init --for alerts` writes for Arbitrum. */
const FOR_ALERTS = { poll_interval_ms: 15_000, trust_logs: true }

const watched = (value: number) => [transfer(1, 2, 3, value)]

describe("an event soon after the process has woken up arrives", () => {
  const cases = [
    ["publicnode", 60, 40],
    ["publicnode", 60, 10],
    ["publicnode", 8 * HOUR, 20],
    ["alchemy", 8 * HOUR, 10],
    ["alchemy", 8 * HOUR, 1],
  ] as const
  for (const [plan, asleep, awake] of cases)
    it.effect(`on ${plan}, ${awake} s after a sleep of ${asleep} s`, () =>
      Effect.gen(function* () {
        const monitors = [transfers, funds]
        const world = yield* startWorld({ plan, blockSeconds: 0.25, config: FOR_ALERTS, monitors })
        world.sleep(asleep)
        yield* world.pass(awake)
        world.chain.mine(1, watched(1))
        yield* world.until("the event", () => world.receiver.of("transfers").length === 1, 75)
      }).pipe(ownMetrics),
    )
})

it.effect("the blocks of one poll of a fast chain are no gap, although the node takes 15 s for them", () =>
  Effect.gen(function* () {
    const config = { ...FOR_ALERTS, poll_interval_ms: 17_000 }
    const world = yield* startWorld({ blockSeconds: 0.25, config, monitors: [transfers] })
    world.chain.mine(1, watched(1))
    let isHeld = false
    const repair = world.node.misbehave({
      name: "busy",
      says: "has no time for logs",
      respond: (calls) => {
        if (calls.every(({ method }) => method !== "eth_getLogs")) return undefined
        isHeld = true
        return { http: { status: 429, body: "", headers: { "retry-after": "15" } } }
      },
    })
    yield* world.until("the logs are asked for", () => isHeld)
    repair()
    yield* world.until("the event", () => world.receiver.of("transfers").length === 1, 30)
    assert.isNull((yield* world.shown).warning)
  }).pipe(ownMetrics),
)

describe("behind a gateway whose logs lag, every event arrives", () => {
  const cases = [
    { lag: 2, blockSeconds: 2, isBusy: true },
    { lag: 2, blockSeconds: 1, isBusy: false },
    { lag: 12, blockSeconds: 0.5, isBusy: true },
  ]
  for (const { lag, blockSeconds, isBusy } of cases)
    it.effect(`with trust_logs, ${lag} blocks behind on a ${isBusy ? "busy" : "quiet"} chain`, () =>
      Effect.gen(function* () {
        const world = yield* startWorld({ blockSeconds, config: FOR_ALERTS, monitors: [transfers] })
        world.node.misbehave(laggingLogs(lag), ...(isBusy ? [crowdedBlooms()] : []))
        for (let value = 0; value < 14; value++) {
          if (isBusy) world.chain.mine(4, [transfer(99, 2, 3, 4)])
          world.chain.mine(1, watched(value))
          yield* world.pass(2)
        }
        yield* world.until("all events", () => world.receiver.of("transfers").length === 14, 60)
      }).pipe(ownMetrics),
    )

  it.effect("also one in the last blocks of a gap", () =>
    Effect.gen(function* () {
      const world = yield* startWorld({ plan: "alchemy", monitors: [transfers] })
      world.node.misbehave(laggingLogs(20))
      const last = world.chain.head.number + 2400
      world.sleep(8 * HOUR, (block) => (block > last - 14 ? watched(block) : []))
      yield* world.until(
        "the gap",
        Effect.map(world.shown, ({ warning }) => warning !== null),
      )
      yield* world.until(
        "the recheck",
        Effect.map(world.shown, ({ warning }) => warning === null),
      )
      assert.lengthOf(world.receiver.of("transfers"), 14)
    }).pipe(ownMetrics),
  )
})

it.effect("behind a gateway whose logs lag, a change of state still counts as announced by its event", () =>
  Effect.gen(function* () {
    const world = yield* startWorld({ monitors: [owner, funds] })
    world.node.misbehave(laggingLogs(4))
    world.rob()
    yield* world.until("the theft's alarm", () => world.receiver.of("funds").length === 1, 60)
    yield* world.pass(60)
    assert.isEmpty(world.receiver.of("owner"))
  }).pipe(ownMetrics),
)
