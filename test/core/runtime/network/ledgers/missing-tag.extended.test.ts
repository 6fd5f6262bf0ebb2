/* A network waits for `finalized`, but its node lacks the tag, so it reads the blocks that are 64 deep. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { tickUntil } from "../../../../support/test-clock.ts"
import { onEvm, ownMetrics } from "./service.ts"

const FAULT = /^critical finality_missing: .*no node knows the finalized block.*confirmations: 1200\b/m

/** Block 2001 has a deposit. */
const withoutTag = Effect.fnUntraced(function* (...ledgers: ReadonlyArray<string>) {
  const service = yield* onEvm({ confirmations: "finalized" })
  service.node.tags = false
  yield* Effect.andThen(service.addLedger(...ledgers), service.addAlarm)
  service.chain.mine(1, [transfer(1, 2, 3, 4)]).mine(64)
  return service
})

it.effect("ledgers wait until their blocks are finalized, also after a restart, and alarms do not", () =>
  Effect.gen(function* () {
    const { chain, node, got, restart, untilGot, untilFault, untilNoFault } = yield* withoutTag("ledger", "actions")
    yield* untilGot("alarm", 1)
    yield* restart()
    chain.mine(1, [transfer(1, 2, 3, 5)]).mine(64)
    yield* untilGot("alarm", 2)
    assert.deepStrictEqual(got, { alarm: [2001, 2066], ledger: [], credit: [] })
    yield* untilFault(FAULT)

    node.tags = true
    chain.finalized = 2065
    yield* Effect.all([untilGot("ledger", 1), untilGot("credit", 1), untilNoFault("finality_missing")])
    assert.deepStrictEqual([got.ledger, got.credit], [[2001], [2001]])
    chain.finalized = 2066
    yield* Effect.all([untilGot("ledger", 2), untilGot("credit", 2)])
  }).pipe(ownMetrics),
)

it.effect("a payment that is dropped while it waits is never credited, and a number of blocks ends the wait", () =>
  Effect.gen(function* () {
    const { chain, got, putNetwork, untilGot, untilNoFault } = yield* withoutTag("ledger")
    yield* untilGot("alarm", 1)
    chain.reorg(65, { length: 2 })
    chain.mine(1, [transfer(1, 2, 3, 5)]).mine(64)
    yield* untilGot("alarm", 3)
    yield* Effect.andThen(putNetwork({ confirmations: 100 }), untilNoFault("finality_missing"))
    assert.isEmpty(got.ledger)
    chain.mine(36)
    yield* untilGot("ledger", 1)
    assert.deepStrictEqual(got.ledger, [2003])
  }).pipe(ownMetrics),
)

it.effect("disabling the monitor releases no payment", () =>
  Effect.gen(function* () {
    const { chain, got, resources, untilGot } = yield* withoutTag("ledger")
    yield* untilGot("alarm", 1)
    yield* resources().updateMonitor({ id: "deposits", enabled: false })
    for (const count of [2, 3]) {
      chain.mine(1, [transfer(1, 2, 3, count)]).mine(64)
      yield* untilGot("alarm", count)
    }
    assert.isEmpty(got.ledger)
  }).pipe(ownMetrics),
)

it.effect("a network whose ledger is the feed reads nothing", () =>
  Effect.gen(function* () {
    const { chain, node, got, checkpoint, untilGot, untilFault } = yield* withoutTag()
    yield* untilFault(FAULT)
    const polls = node.requests
    yield* tickUntil("it has polled again", () => node.requests > polls + 3)
    assert.isAtMost(yield* checkpoint, 2001)
    assert.isEmpty(got.alarm)
    node.tags = true
    chain.finalized = 2001
    yield* untilGot("alarm", 1)
  }).pipe(ownMetrics),
)
