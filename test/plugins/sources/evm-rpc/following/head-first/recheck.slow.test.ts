import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Metric } from "effect"
import { TestClock } from "effect/testing"
import { noBlockZero } from "../../../../../../server/devnet/simulated/faults/first-block.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { HOUR } from "../../../../../support/constants.ts"
import { created, CREATED, FACTORY } from "../../../../../support/factory.ts"
import { monitorOf } from "../../sampling/watch.ts"
import { owner, ownMetrics, startFollower, transfers, transfersOf } from "./follower.ts"

type Follower = Effect.Success<ReturnType<typeof startFollower>>

const everyHundred = (block: number) => (block % 100 === 0 ? [transfer(1, 2, 3, block)] : [])

const valuesOf = ({ receiver }: Follower, monitor: string) =>
  receiver
    .of(monitor)
    .map(({ args }) => Number(args.value))
    .toSorted((a, b) => a - b)

const paidBlocks = ({ chain }: Follower) =>
  chain.fromGenesis.flatMap(({ number, logs }) => (logs[0]?.address === addressOf(1) ? number : []))

const warningIs = (follower: Follower, pattern: RegExp, most?: number) =>
  follower.until(
    `the warning is ${pattern}`,
    Effect.map(follower.shown, ({ warning }) => pattern.test(warning ?? "")),
    most,
  )

it.effect("a gap is read in ranges beside the head, also for a gated monitor, and its fault then ends", () =>
  Effect.gen(function* () {
    const gated = monitorOf("gated", transfersOf(1), { gate: { type: "max_once", window: "1s" } })
    const follower = yield* startFollower({ plan: "quicknode", monitors: [transfers, gated] })
    follower.sleep(8 * HOUR, everyHundred)
    yield* warningIs(follower, /skipped: the network went on at the head/, 40)
    const [fault, ...others] = yield* follower.faults
    assert.deepInclude(fault, { kind: "network", resource: "net", cause: "network_gap", severity: "warning" })
    assert.match(fault!.remedy, /`blockwatcher recheck --network net --from \d+ --to \d+`/)
    assert.isEmpty(others)

    yield* follower.pass(30)
    const { number } = follower.chain.mine(1, (block) => [transfer(1, 2, 3, block)]).head
    yield* follower.until("an event at the head", () => valuesOf(follower, "transfers").includes(number), 15)
    yield* follower.restart()
    yield* warningIs(follower, /^$/)
    yield* follower.pass(2)
    assert.deepStrictEqual(valuesOf(follower, "transfers"), paidBlocks(follower))
    assert.deepStrictEqual(valuesOf(follower, "gated"), paidBlocks(follower))
    assert.isBelow(follower.meter.calls("eth_getBlockReceipts"), 10)
    assert.isEmpty(yield* follower.faults)
  }).pipe(ownMetrics),
)

it.effect("what the node lacks stays reported, gap by gap, until it is read or a week has passed", () =>
  Effect.gen(function* () {
    const follower = yield* startFollower({ monitors: [transfers] })
    const { chain, node } = follower
    const skip = Effect.gen(function* () {
      const from = follower.sleep(8 * HOUR, everyHundred)
      const to = chain.head.number - 500
      const mend = node.misbehave(noBlockZero(to + 1))
      const text = `${to - from + 1} blocks from ${from} to ${to} were skipped: not read`
      yield* warningIs(follower, new RegExp(text))
      return { from, to, text, mend }
    })
    const [first, second] = [yield* skip, yield* skip]
    const isOutside = (block: number) => [first, second].every(({ from, to }) => block < from || block > to)
    assert.deepStrictEqual(valuesOf(follower, "transfers"), paidBlocks(follower).filter(isOutside))
    yield* follower.restart()
    yield* follower.pass(5)
    const faults = yield* follower.faults
    assert.deepStrictEqual(
      faults.map(({ text }) => text.slice(0, text.indexOf("not read") + 8)),
      [first.text, second.text],
    )
    assert.notStrictEqual(faults[0]!.instance, faults[1]!.instance)

    second.mend()
    yield* warningIs(follower, new RegExp(`^${first.text}(?!.*skipped)`))
    yield* follower.restart(TestClock.adjust("7 days"))
    yield* follower.pass(5)
    assert.isEmpty(yield* follower.faults)
    assert.include((yield* follower.shown).warning, first.text)

    first.mend()
    yield* Effect.forkChild(follower.resources().recheckNetwork("net", { from: first.from, to: first.from + 99 }))
    yield* warningIs(follower, new RegExp(`from ${first.from + 100} to ${first.to} `))
  }).pipe(ownMetrics),
)

it.effect("the recheck of a gap ends with its budget, also after a restart", () =>
  Effect.gen(function* () {
    const follower = yield* startFollower({ plan: "quicknode", blockSeconds: 2, monitors: [transfers] })
    follower.sleep(8 * HOUR)
    yield* follower.reach()
    const end = follower.chain.head.number
    let calls = 0
    follower.node.fault = (method, [asked]) => {
      if (method.startsWith("eth_get") && Number(asked?.fromBlock ?? asked) < end - 1000) calls++
      return undefined
    }
    yield* warningIs(follower, /not read: the budget of 5,000 calls is spent$/, 1500)
    const { warning } = yield* follower.shown
    assert.isAtMost(calls, 5000)
    yield* follower.restart()
    yield* follower.pass(30)
    assert.strictEqual((yield* follower.shown).warning, warning)
  }).pipe(ownMetrics),
)

it.effect("a contract that a factory created in the gap is watched from then on", () =>
  Effect.gen(function* () {
    const factory = { address: FACTORY, event: CREATED, param: "pool", start: 201 }
    const follower = yield* startFollower({
      plan: "alchemy",
      monitors: [monitorOf("pools", { kind: "event", address: { factory }, event: TRANSFER })],
    })
    const { chain } = follower
    follower.sleep(7 * HOUR)
    chain.mine(1, [created(9)]).mine(1, [transfer(9, 2, 3, 1)])
    follower.sleep(HOUR)
    yield* follower.reach()
    chain.mine(1, [transfer(9, 2, 3, 2)])
    yield* follower.until("both payments", () => valuesOf(follower, "pools").length === 2)
    chain.mine(1, [transfer(9, 2, 3, 3)])
    yield* follower.reach()
    assert.deepStrictEqual(valuesOf(follower, "pools"), [1, 2, 3])
    yield* warningIs(follower, /^$/)
  }).pipe(ownMetrics),
)

it.effect("the command of the remedy samples nothing in the gap, so it repeats no alarm and needs no old state", () =>
  Effect.gen(function* () {
    const follower = yield* startFollower({ monitors: [transfers, owner] })
    const mend = follower.node.misbehave(noBlockZero(follower.chain.head.number + 50))
    const from = follower.sleep(120, everyHundred)
    follower.rob()
    follower.sleep(HOUR)
    yield* warningIs(follower, /not read/)
    mend()
    const report = yield* Effect.forkChild(follower.resources().recheckNetwork("net", { from, to: from + 63 }))
    yield* follower.until("the recheck has ended", () => report.pollUnsafe() !== undefined, 50)
    assert.isNull((yield* follower.shown).warning)
    assert.lengthOf(follower.receiver.of("owner"), 1)
  }).pipe(ownMetrics),
)

it.effect("the recheck of a gap leaves the result and the fault of an operator's recheck", () =>
  Effect.gen(function* () {
    const follower = yield* startFollower({ monitors: [transfers] })
    const mend = follower.node.misbehave(noBlockZero(follower.chain.head.number + 50))
    const from = follower.sleep(HOUR)
    yield* warningIs(follower, /not read/)
    const recheck = yield* Effect.forkChild(follower.resources().recheckNetwork("net", { from, to: from + 3 }))
    yield* follower.until("the recheck has ended", () => recheck.pollUnsafe() !== undefined, 50)
    assert.isNotEmpty((yield* Fiber.join(recheck)).unchecked)
    yield* follower.pass(70)
    mend()
    yield* warningIs(follower, /^$/)
    const [fault] = yield* follower.faults
    assert.strictEqual(fault?.cause, "recheck_incomplete")

    yield* Effect.forkChild(follower.resources().recheckNetwork("net", { from, to: from + 3 }))
    yield* follower.pass(10)
    assert.isEmpty(yield* follower.faults)
  }).pipe(ownMetrics),
)

it.effect("with audit, a gap is compared with its receipts", () =>
  Effect.gen(function* () {
    const follower = yield* startFollower({ config: { audit: "receipts" }, monitors: [transfers] })
    const mend = follower.node.misbehave(noBlockZero(follower.chain.head.number + 250))
    // The bloom does not show that one of two logs is missing.
    follower.sleep(HOUR, (block) => (block === 300 ? [transfer(1, 2, 3, 1), transfer(1, 2, 3, 2)] : []))
    yield* warningIs(follower, /not read/)
    follower.node.misbehave({
      name: "omits",
      says: "omits the second log",
      answer: ({ method }, _, given) => {
        const answer = given()
        return method === "eth_getLogs" && "result" in answer ? { result: (answer.result as []).slice(0, 1) } : answer
      },
    })
    mend()
    yield* warningIs(follower, /^$/)
    assert.deepStrictEqual(valuesOf(follower, "transfers"), [1, 2])
  }).pipe(ownMetrics),
)

it.effect("a network that keeps skipping has one critical fault, which ends when it keeps up", () =>
  Effect.gen(function* () {
    const follower = yield* startFollower({ blockSeconds: 2, monitors: [transfers] })
    const critical = Effect.map(follower.faults, (all) => all.filter(({ cause }) => cause === "network_skipping"))
    follower.node.fault = (method) =>
      method === "eth_getLogs" ? { error: { code: -32000, message: "unknown block" } } : undefined
    yield* follower.until(
      "it is critical",
      Effect.map(critical, ({ length }) => length === 1),
      200,
    )
    assert.lengthOf(
      (yield* follower.faults).filter(({ cause }) => cause === "network_gap"),
      1,
    )
    const gauge = (yield* Metric.snapshot).find(({ id }) => id === "blockwatcher_recent_gaps")
    assert.isAtLeast(Number(gauge?.type === "Gauge" && gauge.state.value), 3)
    follower.node.fault = () => undefined
    yield* follower.until(
      "it is over",
      Effect.map(follower.faults, ({ length }) => length === 0),
    )
  }).pipe(ownMetrics),
)
