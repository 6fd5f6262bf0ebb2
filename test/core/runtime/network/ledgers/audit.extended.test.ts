/* A node leaves a deposit out of its logs, and the block's bloom does not show that. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { onLogs } from "../../../../../server/devnet/simulated/faults/answers.ts"
import { transfer } from "../../../../../server/devnet/simulated/transfer.ts"
import { makeLog } from "../../../../support/payment-risks.ts"
import { tickUntil } from "../../../../support/test-clock.ts"
import { onEvm, ownMetrics } from "./service.ts"

const withOmissions = Effect.fnUntraced(function* (config: {} = {}) {
  const service = yield* onEvm({ confirmations: 12, ...config })
  const { chain, node } = service
  /** The blocks whose receipts were asked for. */
  const audited = new Set<number>()
  const hooks = { failsReceipts: false }
  node.misbehave({
    name: "omits-the-second",
    says: "omits the second log of each block",
    answer: onLogs((logs) => logs.filter(({ logIndex }) => logIndex !== "0x1")),
  })
  node.fault = (method, [block]) => {
    if (method !== "eth_getBlockReceipts") return undefined
    if (hooks.failsReceipts) return { error: { code: -32601, message: "the method does not exist" } }
    audited.add(chain.byHash(block)?.number ?? Number(block))
    return undefined
  }
  /** Mines a block with two deposits, of which the node shows one, and waits until it is read. */
  const deposit = Effect.gen(function* () {
    const block = chain.mine(1, [transfer(1, 2, 3, 7), transfer(1, 2, 3, 100)]).head.number
    chain.mine(12)
    yield* service.untilRead(block)
    return block
  })
  return { ...service, audited, hooks, deposit }
})

it.effect("the audit begins with the ledger, does not go back after a restart, and ends with the ledger", () =>
  Effect.gen(function* () {
    const { got, audited, addAlarm, addLedger, deposit, resources, restart, untilGot } = yield* withOmissions()
    yield* Effect.andThen(addAlarm, deposit)
    yield* Effect.andThen(addLedger("ledger"), restart())
    const block = yield* deposit
    yield* untilGot("ledger", 2)
    assert.deepStrictEqual(got.ledger, [block, block])
    assert.strictEqual(Math.min(...audited), 2002)

    yield* resources().updateMonitor({ id: "deposits", enabled: false })
    yield* Effect.andThen(deposit, deposit)
    assert.isAtMost(Math.max(...audited), block)
  }).pipe(ownMetrics),
)

it.effect("without receipts the network says so, and a restart still audits the ledger's first block", () =>
  Effect.gen(function* () {
    const { got, hooks, addAlarm, addLedger, deposit, restart, untilGot, untilFault } = yield* withOmissions()
    yield* Effect.andThen(addAlarm, deposit)
    hooks.failsReceipts = true
    yield* addLedger("ledger")
    const block = yield* deposit
    yield* untilFault(/the audit is off: no node answers eth_getBlockReceipts.*or set audit: false/)
    yield* restart(Effect.sync(() => (hooks.failsReceipts = false)))
    yield* untilGot("ledger", 2)
    assert.deepStrictEqual(got.ledger, [block, block])
  }).pipe(ownMetrics),
)

it.effect("audit: false turns it off", () =>
  Effect.gen(function* () {
    const { audited, addLedger, deposit } = yield* withOmissions({ audit: false })
    yield* Effect.all([addLedger("ledger"), deposit, deposit])
    assert.isEmpty(audited)
  }).pipe(ownMetrics),
)

it.effect("a ledger of 0.13.0 is not audited, under a fault, until its network has stated the key", () =>
  Effect.gen(function* () {
    const service = yield* withOmissions()
    const { got, audited, addLedger, deposit, putNetwork, restart, untilFault, untilNoFault } = service
    yield* Effect.andThen(addLedger("ledger"), deposit)
    yield* service.untilGot("ledger", 2)
    yield* service.upgrade
    audited.clear()
    yield* Effect.andThen(deposit, service.moveByBackup)
    yield* Effect.andThen(putNetwork({ max_block_range: 500 }), deposit)
    yield* untilFault(/^warning reading_undecided: .*set audit: receipts, or audit: false/m)
    assert.isEmpty(audited)

    yield* Effect.andThen(putNetwork({ audit: false }), untilNoFault("reading_undecided"))
    yield* Effect.all([deposit, putNetwork({}), restart()])
    const block = yield* deposit
    yield* tickUntil("both deposits are credited", () => got.ledger.filter((one) => one === block).length === 2)
    assert.notInclude(yield* service.faultText, "reading_undecided")
  }).pipe(ownMetrics),
)

it.effect("the log tells a program without a server that its ledger of 0.13.0 is not audited", () => {
  const log = makeLog()
  return Effect.gen(function* () {
    const { addLedger, deposit, untilGot, upgrade, untilFault } = yield* withOmissions()
    yield* Effect.all([addLedger("ledger"), deposit, untilGot("ledger", 2), upgrade])
    yield* untilFault(/reading_undecided/)
    assert.lengthOf(log.take(/^Warn .*set audit: receipts, or audit: false/), 1)
  }).pipe(ownMetrics, log.recorded)
})

it.effect("a ledger that is added after the upgrade is audited", () =>
  Effect.gen(function* () {
    const { addAlarm, addLedger, deposit, upgrade, untilGot, faultText } = yield* withOmissions()
    yield* Effect.all([addAlarm, deposit, upgrade, addLedger("ledger"), deposit, untilGot("ledger", 2)])
    assert.notInclude(yield* faultText, "reading_undecided")
  }).pipe(ownMetrics),
)
