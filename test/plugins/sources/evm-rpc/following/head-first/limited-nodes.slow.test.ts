import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { crowdedBlooms, laggingLogs } from "../../../../../../server/devnet/simulated/faults/missing-logs.ts"
import { transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { HOUR } from "../../../../../support/constants.ts"
import { funds, owner, ownMetrics, startFollower, transfers } from "./follower.ts"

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
        const follower = yield* startFollower({ plan, blockSeconds: 0.25, config: FOR_ALERTS, monitors })
        follower.sleep(asleep)
        yield* follower.pass(awake)
        follower.chain.mine(1, watched(1))
        yield* follower.until("the event", () => follower.receiver.of("transfers").length === 1, 75)
      }).pipe(ownMetrics),
    )
})

describe("an event 10 s after the head has jumped arrives, although the node soon drops its block", () => {
  const jumping = Effect.fnUntraced(function* (keys: object, sincePoll: number) {
    const config = { ...FOR_ALERTS, ...keys }
    const monitors = [transfers, funds, owner]
    const follower = yield* startFollower({ plan: "publicnode", blockSeconds: 0.25, config, monitors })
    yield* follower.pass(15 + sincePoll)
    follower.sleep(60)
    const expectEvent = Effect.gen(function* () {
      yield* follower.pass(10)
      follower.rob()
      follower.chain.mine(1, watched(1))
      yield* follower.until("the event", () => follower.receiver.of("transfers").length === 1, 45)
    })
    return { ...follower, expectEvent }
  })

  it.effect.each([
    [10, 0],
    [10, 12],
    [30, 8],
  ] as const)("at %i calls a second, %i s into a wait", ([requests_per_second, sincePoll]) =>
    Effect.flatMap(jumping({ requests_per_second }, sincePoll), ({ expectEvent }) => expectEvent).pipe(ownMetrics),
  )

  it.effect("if the blocks after the first gap are dropped before they are read", () =>
    Effect.gen(function* () {
      const { node, chain, expectEvent } = yield* jumping({}, 8)
      const jumpedTo = chain.head.number
      // The first gap ends some 50 blocks before the jump's end. The node then stalls for 15 s, and drops those.
      let hasStalled = false
      node.fault = (method, [filter]: ReadonlyArray<any>) => {
        if (method !== "eth_getLogs" || filter.fromBlock >= jumpedTo || filter.toBlock < jumpedTo) return undefined
        if (hasStalled) return { error: { code: -32_602, message: "Archive requests require a personal token" } }
        hasStalled = true
        return { http: { status: 429, body: "", headers: { "retry-after": "15" } } }
      }
      yield* expectEvent
      assert.isTrue(hasStalled)
    }).pipe(ownMetrics),
  )
})

it.effect("the blocks of one poll of a fast chain are no gap, although the node takes 15 s for them", () =>
  Effect.gen(function* () {
    const config = { ...FOR_ALERTS, poll_interval_ms: 17_000 }
    const follower = yield* startFollower({ blockSeconds: 0.25, config, monitors: [transfers] })
    follower.chain.mine(1, watched(1))
    let isHeld = false
    const repair = follower.node.misbehave({
      name: "busy",
      says: "has no time for logs",
      respond: (calls) => {
        if (calls.every(({ method }) => method !== "eth_getLogs")) return undefined
        isHeld = true
        return { http: { status: 429, body: "", headers: { "retry-after": "15" } } }
      },
    })
    yield* follower.until("the logs are asked for", () => isHeld)
    repair()
    yield* follower.until("the event", () => follower.receiver.of("transfers").length === 1, 30)
    assert.isNull((yield* follower.shown).warning)
  }).pipe(ownMetrics),
)

it.effect("a database that hangs for over a minute causes no gap", () =>
  Effect.gen(function* () {
    const follower = yield* startFollower({ blockSeconds: 2, config: FOR_ALERTS, monitors: [transfers, funds] })
    yield* follower.commits.close
    follower.chain.mine(1, watched(1))
    yield* follower.pass(65)
    yield* follower.commits.open
    yield* follower.reach()
    assert.lengthOf(follower.receiver.of("transfers"), 1)
    assert.isNull((yield* follower.shown).warning)
  }).pipe(ownMetrics),
)

it.effect("a database that is locked during a catch-up causes no gap", () =>
  Effect.gen(function* () {
    const follower = yield* startFollower({ blockSeconds: 2, config: { max_block_range: 2 }, monitors: [transfers] })
    yield* follower.commits.close
    follower.sleep(240, watched)
    yield* follower.pass(40)
    yield* follower.commits.open
    follower.chain.mine(1, watched(1_000_000))
    yield* follower.until("all events", () => follower.receiver.of("transfers").length === 121)
    // The events of a gap would come after newer ones.
    const values = follower.receiver.of("transfers").map(({ args }) => Number(args.value))
    assert.deepStrictEqual(
      values,
      values.toSorted((a, b) => a - b),
    )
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
        const follower = yield* startFollower({ blockSeconds, config: FOR_ALERTS, monitors: [transfers] })
        follower.node.misbehave(laggingLogs(lag), ...(isBusy ? [crowdedBlooms()] : []))
        for (let value = 0; value < 14; value++) {
          if (isBusy) follower.chain.mine(4, [transfer(99, 2, 3, 4)])
          follower.chain.mine(1, watched(value))
          yield* follower.pass(2)
        }
        yield* follower.until("all events", () => follower.receiver.of("transfers").length === 14, 60)
      }).pipe(ownMetrics),
    )

  it.effect("also one in the last blocks of a gap", () =>
    Effect.gen(function* () {
      const follower = yield* startFollower({ plan: "alchemy", monitors: [transfers] })
      follower.node.misbehave(laggingLogs(20))
      const last = follower.chain.head.number + 2400
      follower.sleep(8 * HOUR, (block) => (block > last - 14 ? watched(block) : []))
      yield* follower.until(
        "the gap",
        Effect.map(follower.shown, ({ warning }) => warning !== null),
      )
      yield* follower.until(
        "the recheck",
        Effect.map(follower.shown, ({ warning }) => warning === null),
      )
      assert.lengthOf(follower.receiver.of("transfers"), 14)
    }).pipe(ownMetrics),
  )
})

it.effect("behind a gateway whose logs lag, a change of state still counts as announced by its event", () =>
  Effect.gen(function* () {
    const follower = yield* startFollower({ monitors: [owner, funds] })
    follower.node.misbehave(laggingLogs(4))
    follower.rob()
    yield* follower.until("the theft's alarm", () => follower.receiver.of("funds").length === 1, 60)
    yield* follower.pass(60)
    assert.isEmpty(follower.receiver.of("owner"))
  }).pipe(ownMetrics),
)
