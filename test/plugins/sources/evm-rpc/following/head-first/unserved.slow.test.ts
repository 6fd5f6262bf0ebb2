import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { noBlockZero } from "../../../../../../server/devnet/simulated/faults/first-block.ts"
import { needsAddress, noLogs } from "../../../../../../server/devnet/simulated/faults/missing-logs.ts"
import { lacksMethod } from "../../../../../../server/devnet/simulated/faults/transport.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { HOUR } from "../../../../../support/constants.ts"
import { created, CREATED, FACTORY } from "../../../../../support/factory.ts"
import { monitorOf } from "../../sampling/watch.ts"
import { ownMetrics, startFollower, transfers } from "./follower.ts"

const TO_WALLET = { kind: "event", event: TRANSFER, args: { to: addressOf(77) } }
const ofAnyToken = monitorOf("any", TO_WALLET)

/** The node serves `transfers`, and not `any`. */
const startUnserved = Effect.gen(function* () {
  const follower = yield* startFollower({ monitors: [transfers, ofAnyToken] })
  follower.node.misbehave(needsAddress(), lacksMethod("eth_getBlockReceipts"))
  const faultsWith = (wanted: string) => Effect.map(follower.faults, (all) => all.filter(({ code }) => code === wanted))
  const isBlind = Effect.gen(function* () {
    follower.chain.mine(1, [transfer(98, 2, 77, 1)])
    return (yield* faultsWith("blocks_unserved")).length > 0
  })
  yield* follower.until("the monitor is blind", isBlind, 200)
  return { ...follower, faultsWith }
})

it.effect("a blind monitor is advised another node, and an edit leaves a fault with the backfill", () =>
  Effect.gen(function* () {
    const follower = yield* startUnserved
    const [blind] = yield* follower.faultsWith("blocks_unserved")
    assert.deepInclude(blind, { resource: "any", severity: "critical" })
    assert.match(blind!.remedy, /^Add a node/)

    const edited = { ...ofAnyToken, selector: { ...TO_WALLET, address: addressOf(98) } }
    yield* follower.resources().putMonitor(edited)
    yield* follower.pass(30)
    const [lost] = yield* follower.faultsWith("past_unread")
    assert.match(lost!.remedy, /`blockwatcher backfill any --from \d+ --sink mine`/)

    yield* follower.resources().putMonitor({ ...edited, enabled: false })
    yield* follower.resources().putMonitor(edited)
    assert.isEmpty(yield* follower.faultsWith("past_unread"))
  }).pipe(ownMetrics),
)

it.effect("an edit does not erase a gap", () =>
  Effect.gen(function* () {
    const follower = yield* startFollower({ monitors: [transfers] })
    follower.node.misbehave(noBlockZero(follower.chain.head.number + 50))
    const first = follower.sleep(HOUR)
    yield* follower.reach()
    yield* follower.resources().putMonitor({ ...transfers, predicate: "args.value > 0" })
    const [lost] = yield* follower.faults
    assert.include(lost!.remedy, `\`blockwatcher backfill transfers --from ${first} --sink mine\``)
  }).pipe(ownMetrics),
)

it.effect.each(["its own", "an operator's"])("%s recheck reads a gap for the monitors that are served", (whose) =>
  Effect.gen(function* () {
    const { chain, node, receiver, ...follower } = yield* startUnserved
    const mend = node.misbehave(noBlockZero(chain.head.number + 50))
    const from = follower.sleep(12, () => [transfer(1, 2, 3, 4)])
    follower.sleep(HOUR)
    yield* follower.reach()
    yield* follower.pass(20)
    assert.isEmpty(receiver.of("transfers"))
    mend()
    if (whose === "an operator's") {
      const recheck = yield* Effect.forkChild(follower.resources().recheckNetwork("net", { from, to: from + 3 }))
      yield* follower.until("the recheck has ended", () => recheck.pollUnsafe() !== undefined, 30)
      const { found, unchecked } = yield* Fiber.join(recheck)
      assert.strictEqual(found, 1)
      assert.deepInclude(
        unchecked.find(({ monitor }) => monitor === "any"),
        { from, to: from + 3 },
      )
    }
    yield* follower.until("the payment", () => receiver.of("transfers").length === 1, 200)
    yield* follower.pass(30)
    assert.include((yield* follower.shown).warning, "were skipped", "the unserved monitor still lacks the gap")
  }).pipe(ownMetrics),
)

it.effect("without head_first, the blocks after a child that was found late are no gap", () =>
  Effect.gen(function* () {
    const factory = { address: FACTORY, event: CREATED, param: "pool", start: 201 }
    const pools = monitorOf("pools", { kind: "event", address: { factory }, event: TRANSFER })
    const blocks = monitorOf("blocks", { kind: "block" }, { sinks: [] })
    const { chain, node, ...follower } = yield* startFollower({
      config: { head_first: false },
      monitors: [pools, blocks],
    })
    const mend = node.misbehave(noLogs(), lacksMethod("eth_getBlockReceipts"))
    chain.mine(1, [created(9)])
    yield* follower.reach()
    const paid = chain.head.number + 30
    mend()
    // The payment is read before the recheck has found its contract.
    const release = node.misbehave(noBlockZero(chain.head.number))
    yield* follower.pass(200)
    chain.mine(paid - chain.head.number - 1).mine(1, [transfer(9, 2, 3, 1)])
    yield* follower.reach()
    release()
    const codes = new Set<string | undefined>()
    const isRepaired = Effect.map(follower.faults, (all) => {
      for (const { code } of all) codes.add(code)
      return all.length === 0
    })
    yield* follower.until("no fault is left", isRepaired)
    assert.lengthOf(follower.receiver.of("pools"), 1)
    assert.deepStrictEqual([...codes], ["unserved", "children_missed"])
  }).pipe(ownMetrics),
)
