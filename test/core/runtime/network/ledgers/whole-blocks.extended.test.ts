/* A node's index of addresses leaves a deposit out. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import solanaRpc from "../../../../../plugins/sources/solana-rpc/index.ts"
import { payAlice, toAlice } from "../../../../plugins/sources/solana-rpc/watch.ts"
import { SolanaLedger } from "../../../../support/solana-ledger.ts"
import { solanaNode } from "../../../../support/solana-node.ts"
import { ownMetrics, startService } from "./service.ts"

const onSolana = Effect.fnUntraced(function* (config: {} = {}) {
  const ledger = new SolanaLedger()
  const start = ledger.mine()
  const node = yield* solanaNode(ledger)
  node.alter = ({ method }, result) => (method === "getSignaturesForAddress" ? [] : result)
  const service = yield* startService(solanaRpc, { ...node.config, start, ...config })
  const add = (id: string, sink: string, more: {}) =>
    Effect.suspend(() =>
      service.resources().putMonitor({ id, network: "net", selector: { ...toAlice, ...more }, sinks: [sink] }),
    )
  return {
    ...service,
    node,
    addAlarm: add("alarm", "alarm", {}),
    addLedger: add("deposits", "ledger", { include: ["payment"] }),
    /** Mines a deposit and an empty block, and waits until the network has passed them. */
    deposit: Effect.gen(function* () {
      const slot = payAlice(ledger, 1)
      yield* service.untilRead(ledger.mine())
      return slot
    }),
  }
})

it.effect("whole blocks are read from when the network has a ledger, also in its backfills", () =>
  Effect.gen(function* () {
    const { got, node, addAlarm, addLedger, deposit, resources, untilGot } = yield* onSolana()
    const earlier = yield* Effect.andThen(addAlarm, deposit)
    assert.notInclude(node.slotsRead, earlier)
    const slot = yield* Effect.andThen(addLedger, deposit)
    assert.deepStrictEqual(got.ledger, [slot])
    yield* resources().backfillMonitor("deposits", { from: earlier, sinks: ["ledger"] })
    yield* untilGot("ledger", 2)
    assert.deepStrictEqual(got.ledger, [slot, earlier])
  }).pipe(ownMetrics),
)

it.effect("whole_blocks: false lets a ledger rely on the index", () =>
  Effect.gen(function* () {
    const { node, addLedger, deposit } = yield* onSolana({ whole_blocks: false })
    const slot = yield* Effect.andThen(addLedger, deposit)
    assert.notInclude(node.slotsRead, slot)
  }).pipe(ownMetrics),
)

it.effect("a ledger of 0.13.0 keeps using the index, under a fault, until its network states the key", () =>
  Effect.gen(function* () {
    const { got, node, addLedger, deposit, upgrade, putNetwork, untilFault, untilNoFault } = yield* onSolana()
    yield* Effect.all([addLedger, deposit, upgrade])
    const missed = yield* deposit
    assert.notInclude(node.slotsRead, missed)
    yield* untilFault(/^warning reading_undecided: .*set whole_blocks: true, or whole_blocks: false/m)
    yield* Effect.andThen(putNetwork({ whole_blocks: true }), untilNoFault("reading_undecided"))
    const slot = yield* deposit
    assert.include(got.ledger, slot)
  }).pipe(ownMetrics),
)
