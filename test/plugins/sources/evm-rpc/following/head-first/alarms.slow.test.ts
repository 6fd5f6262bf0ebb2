import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema, Struct } from "effect"
import { Action, Match } from "../../../../../../core/index.ts"
import { noBlockZero } from "../../../../../../server/devnet/simulated/faults/first-block.ts"
import { prunedLogs } from "../../../../../../server/devnet/simulated/faults/missing-logs.ts"
import { addressOf, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { HOUR } from "../../../../../support/constants.ts"
import { assetsOf, monitorOf } from "../../sampling/watch.ts"
import { funds, owner, ownMetrics, startFollower, transfers, transfersOf } from "./follower.ts"

const monitors = [funds, owner, transfers]

describe("a theft and a new owner during eight hours of sleep give their alarms within a minute", () => {
  const cases = [
    ["alchemy", 12, "a restart"],
    ["publicnode", 12, "a suspension"],
    ["quicknode", 0.25, "a suspension"],
    ["publicnode", 0.25, "a restart"],
  ] as const
  for (const [plan, blockSeconds, sleep] of cases)
    it.effect(`on ${plan}, at ${blockSeconds} s a block, after ${sleep}`, () =>
      Effect.gen(function* () {
        const follower = yield* startFollower({ plan, blockSeconds, monitors })
        const { receiver } = follower
        const night = () => {
          follower.sleep(6 * HOUR)
          follower.rob()
          follower.sleep(2 * HOUR)
        }
        yield* sleep === "a restart" ? follower.restart(night) : Effect.sync(night)
        yield* follower.until("both alarms", () => receiver.of("funds").length * receiver.of("owner").length > 0, 60)

        follower.chain.mine(1, [transfer(1, 2, 3, 4)])
        // The blocks since the wake-up come first, which takes 20 s at the rate of QuickNode.
        yield* follower.until("an event at the head", () => receiver.of("transfers").length > 0, 30)
        yield* follower.pass(40)
        assert.deepStrictEqual([receiver.of("funds").length, receiver.of("owner").length], [1, 1])
        const faults = yield* follower.faults
        assert.deepStrictEqual(
          faults.filter(({ kind }) => kind === "network").map(({ cause, severity }) => `${severity} ${cause}`),
          ["warning network_gap"],
        )
      }).pipe(ownMetrics),
    )
})

it.effect("state is compared although the node has not even the headers before the gap", () =>
  Effect.gen(function* () {
    const { receiver, chain, node, ...follower } = yield* startFollower({ monitors })
    yield* follower.restart(() => {
      follower.rob()
      follower.sleep(8 * HOUR)
      node.misbehave(noBlockZero(chain.head.number - 100))
    })
    yield* follower.until("both alarms", () => receiver.of("funds").length * receiver.of("owner").length > 0, 60)
  }).pipe(ownMetrics),
)

it.effect("a sample that was read ahead, and lies in the gap, hides no change after a fork has undone the skip", () =>
  Effect.gen(function* () {
    const { receiver, chain, ...follower } = yield* startFollower({
      plan: "publicnode",
      config: { confirmations: 6 },
      monitors,
    })
    yield* follower.pass(120)
    follower.rob()
    yield* follower.pass(50)
    assert.isEmpty(receiver.of("owner"))
    follower.sleep(8 * HOUR)
    yield* follower.until("the alarm", () => receiver.of("owner").length === 1, 60)
    yield* follower.restart(() => chain.reorg(20))
    yield* follower.until("its retraction", () => receiver.retracted.length >= 2)
    yield* follower.until("the alarm again", () => receiver.of("owner").length === 1, 60)
  }).pipe(ownMetrics),
)

it.effect("a gap that can be closed in time is read in order, and so is any without head_first", () =>
  Effect.gen(function* () {
    for (const [head_first, seconds] of [
      [true, HOUR / 2],
      [false, 8 * HOUR],
    ] as const) {
      const follower = yield* startFollower({ plan: "alchemy", config: { head_first }, monitors: [transfers] })
      const first = follower.sleep(seconds, (block) => (block % 50 === 0 ? [transfer(1, 2, 3, block)] : []))
      const blocks = follower.chain.fromGenesis
        .slice(first)
        .flatMap(({ number }) => (number % 50 === 0 ? `${number}` : []))
      const took = yield* follower.reach()
      if (!head_first) assert.isAbove(took, 30)
      assert.deepStrictEqual(
        follower.receiver.of("transfers").map(({ args }) => args.value),
        blocks,
      )
      assert.isNull((yield* follower.shown).warning)
    }
  }).pipe(ownMetrics),
)

it.effect("a fork below the gap is retracted", () =>
  Effect.gen(function* () {
    const { receiver, chain, ...follower } = yield* startFollower({ plan: "publicnode", monitors: [transfers] })
    const paid = chain.mine(1, [transfer(1, 2, 3, 4)]).head.number
    yield* follower.reach()
    follower.sleep(HOUR)
    yield* follower.reach()
    assert.lengthOf(receiver.of("transfers"), 1)
    chain.reorg(chain.head.number - paid + 1)
    yield* follower.until("the retraction", () => receiver.retracted.length === 1)
    yield* follower.reach()
    assert.isEmpty(receiver.of("transfers"))
    assert.match((yield* follower.shown).warning!, new RegExp(`^\\d+ blocks from ${paid} to \\d+ were skipped: [^;]*$`))
  }).pipe(ownMetrics),
)

it.effect("the reminders that were due in a gap come as one, without its headers", () =>
  Effect.gen(function* () {
    const reminded = { ...funds, gate: { type: "edge", repeat: "5m" } }
    const { receiver, chain, node, ...follower } = yield* startFollower({ monitors: [reminded, transfers] })
    follower.rob()
    yield* follower.until("the alarm", () => receiver.held.size === 1)
    follower.sleep(HOUR / 2)
    node.misbehave(noBlockZero(chain.head.number - 5))
    yield* follower.reach()
    assert.strictEqual(receiver.held.size, 2)
  }).pipe(ownMetrics),
)

describe("an absence", () => {
  const beat = monitorOf("beat", transfersOf(1), { gate: { type: "absence", window: "5m" } })
  const answer = monitorOf("answer", transfersOf(2), {
    predicate: "args.value == 2",
    gate: { type: "absence", window: "5m", opens: "args.value == 1" },
  })

  it.effect("does not fire for an unread gap, and counts from its end", () =>
    Effect.gen(function* () {
      const { receiver, chain, ...follower } = yield* startFollower({ plan: "publicnode", monitors: [beat, answer] })
      chain.mine(1, [transfer(1, 2, 3, 4), transfer(2, 2, 3, 1)])
      yield* follower.reach()
      chain.mine(1, [transfer(2, 2, 3, 2)])
      follower.sleep(8 * HOUR)
      yield* follower.reach()
      yield* follower.restart()
      yield* follower.pass(240)
      assert.strictEqual(receiver.held.size, 0)
      yield* follower.until("the absence", () => receiver.of("beat").length === 1, 90)
      yield* follower.pass(30)
      assert.isEmpty(receiver.of("answer"))
    }).pipe(ownMetrics),
  )

  it.effect("fires once a recheck has shown that the gap had no hit", () =>
    Effect.gen(function* () {
      const { receiver, chain, ...follower } = yield* startFollower({ plan: "alchemy", monitors: [answer] })
      chain.mine(1, [transfer(2, 2, 3, 1)])
      yield* follower.reach()
      const mend = follower.node.misbehave(noBlockZero(chain.head.number + 50))
      follower.sleep(HOUR)
      yield* follower.reach()
      assert.strictEqual(receiver.held.size, 0)
      mend()
      yield* follower.until("the absence", () => receiver.of("answer").length === 1)
    }).pipe(ownMetrics),
  )
})

it.effect("a sink that may keep a ledger gets a warning, and a stuck network names the key only without one", () =>
  Effect.gen(function* () {
    const follower = yield* startFollower({ plan: "publicnode", config: { head_first: false }, monitors: [transfers] })
    const resources = follower.resources()
    const warning = Effect.map(resources.monitors, ([monitor]) => monitor!.warning)
    const errorIs = (pattern: RegExp) =>
      follower.until(
        `the error is ${pattern}`,
        Effect.map(follower.shown, ({ error }) => pattern.test(error ?? "")),
      )
    const first = follower.sleep(8 * HOUR)
    yield* errorIs(new RegExp(`waits for block ${first}: add a node that serves it to urls$`))
    assert.isNull(yield* warning)

    yield* resources.putSink({ id: "log", module: "log", config: {} })
    yield* resources.putMonitor({ ...transfers, sinks: ["log"] })
    yield* errorIs(/to urls, or set head_first: true/)
    yield* resources.putNetwork({ ...follower.network, config: { ...follower.network.config, head_first: true } })
    assert.isNull(yield* warning)
    yield* resources.putMonitor({ ...transfers, sinks: ["log", "mine"] })
    assert.match((yield* warning)!, /^its network has head_first, so sink mine may miss matches/)

    const configure = (more: object) =>
      resources.putNetwork({ ...follower.network, config: { ...follower.network.config, ...more } })
    yield* configure({ trust_logs: true, audit: "receipts" })
    assert.isNull(yield* warning)
    yield* configure({ trust_logs: true })
    assert.match((yield* warning)!, /^its network has trust_logs, so sink mine may miss matches/)
    yield* resources.putMonitor({ ...transfers, sinks: [] })
    assert.match((yield* warning)!, /^its network has trust_logs, so readers of the feed may miss matches/)
    yield* resources.putMonitor(Struct.omit(transfers, ["sinks"]))
    assert.notInclude(yield* warning, "trust_logs")
  }).pipe(ownMetrics),
)

it.effect("a network whose node has pruned its logs advises another node, and no later start", () =>
  Effect.gen(function* () {
    const follower = yield* startFollower({ config: { head_first: false }, monitors: [transfers] })
    follower.sleep(8 * HOUR)
    follower.node.misbehave(prunedLogs(1000))
    const error = Effect.map(follower.shown, (shown) => shown.error ?? "")
    yield* follower.until(
      "it is stuck",
      Effect.map(error, (text) => text.includes("has pruned the logs")),
    )
    assert.match(yield* error, /before block \d+; add an archive node to urls; the network waits[^;]* to urls$/)
  }).pipe(ownMetrics),
)

it.effect("a monitor of an action gets the warning too", () =>
  Effect.gen(function* () {
    const credit = Action.make({ name: "credit", on: Match.of("transfers", Schema.Unknown), run: () => Effect.void })
    const follower = yield* startFollower({ monitors: [{ ...transfers, sinks: ["actions"] }], actions: [credit] })
    const [monitor] = yield* follower.resources().monitors
    assert.match(monitor!.warning!, /^its network has head_first, so sink actions may miss matches/)
  }).pipe(ownMetrics),
)

it.effect("a value that is added to a list while the network is behind is watched at the head, and in the gap", () =>
  Effect.gen(function* () {
    const { receiver, chain, node, ...follower } = yield* startFollower({ monitors: [] })
    const resources = follower.resources()
    yield* resources.putList({ id: "wallets", values: [addressOf(5)] })
    const putting = resources.putMonitor(monitorOf("paid", { ...transfersOf(1), args: { to: { list: "wallets" } } }))
    yield* Effect.forkChild(putting)
    yield* follower.pass(30)
    const mend = node.misbehave(noBlockZero(chain.head.number + 50))
    follower.sleep(HOUR)
    yield* follower.pass(10)
    yield* Effect.forkChild(resources.changeList("wallets", { add: [addressOf(6)], remove: [addressOf(5)] }))
    yield* follower.pass(2)
    chain.mine(1, [transfer(1, 2, 6, 1), transfer(1, 2, 5, 2)])
    yield* follower.reach()
    assert.include((yield* follower.shown).warning, "were skipped")
    chain.mine(1, [transfer(1, 2, 6, 3), transfer(1, 2, 5, 4)])
    yield* follower.reach()
    mend()
    yield* follower.until(
      "the gap is read",
      Effect.map(follower.shown, ({ warning }) => warning === null),
    )
    assert.sameMembers(
      receiver.of("paid").map(({ args }) => args.value),
      ["1", "3"],
    )
  }).pipe(ownMetrics),
)

it.effect("an event that waits for a read is delivered after a jump to the head", () =>
  Effect.gen(function* () {
    const reading = monitorOf("reading", { ...transfersOf(1), reads: { x: assetsOf(addressOf(9)) } })
    const { receiver, chain, node, ...follower } = yield* startFollower({ monitors: [reading] })
    node.fault = (method) => (method === "eth_call" ? "hang" : undefined)
    chain.mine(1, [transfer(1, 2, 3, 4)])
    const waits = Effect.map(follower.shown, ({ inFlightEvents }) => inFlightEvents > 0)
    yield* follower.until("the event waits", waits)
    const mend = node.misbehave(noBlockZero(chain.head.number + 50))
    follower.sleep(HOUR)
    yield* follower.until(
      "the jump",
      Effect.map(follower.shown, ({ warning }) => /were skipped/.test(warning ?? "")),
    )
    assert.isTrue(yield* waits)
    mend()
    node.fault = () => undefined
    // A request times out in real time, so only this ends the one that hangs.
    const restarted = yield* Effect.forkChild(follower.restart())
    while (restarted.pollUnsafe() === undefined) yield* follower.pass(1)
    yield* follower.until("the event", () => receiver.of("reading").length > 0)
    yield* follower.pass(70)
    assert.deepStrictEqual(
      receiver.of("reading").map(({ reads }) => reads.x),
      ["1000"],
    )
  }).pipe(ownMetrics),
)
