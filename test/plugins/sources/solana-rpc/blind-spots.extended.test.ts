import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { faultsIn } from "../../../support/advice.ts"
import { databaseFile, openStorage } from "../../../support/runtime.ts"
import { SOL, SolanaLedger } from "../../../support/solana-ledger.ts"
import { solanaNode } from "../../../support/solana-node.ts"
import { waitFor } from "../../../support/wait.ts"
import { alice, payAlice, toAlice, watch } from "./watch.ts"

const MONITOR = { id: "m", network: "sol", selector: toAlice, sinks: ["out"] }

/** A monitor of a wallet whose balance has jumped in more slots than are searched. */
const afterReward = Effect.gen(function* () {
  const ledger = new SolanaLedger()
  const node = yield* solanaNode(ledger)
  const watched = yield* watch(node.config, { m: toAlice, other: toAlice })
  yield* watched.reached(payAlice(ledger, 1))
  ledger.setBalance(alice, 10n * SOL)
  for (let i = 0; i < 530; i++) ledger.mine()
  yield* watched.reached(ledger.mine())
  yield* watched.reached(payAlice(ledger, 2))
  const faults = Effect.map(faultsIn(watched.runtime), (all) => all.filter(({ code }) => code === "maybe_missed"))
  return { ...watched, ledger, affected: Effect.map(faults, (all) => all.map(({ resource }) => resource)) }
})

it.live("a payment that may be missing stays reported through an edit, until it is repaired or given up", () =>
  Effect.gen(function* () {
    const { resources, ledger, reached, affected } = yield* afterReward
    assert.sameMembers(yield* affected, ["m", "other"])
    const edited = { ...MONITOR, predicate: "value > 1" }
    yield* resources.putMonitor(edited)
    yield* reached(ledger.mine())

    // A recheck does not read the slots before an edit.
    yield* resources.recheckNetwork("sol", { from: 1, to: 100 })
    assert.deepStrictEqual(yield* affected, ["m"])
    yield* resources.putMonitor({ ...edited, enabled: false })
    yield* resources.putMonitor(edited)
    assert.isEmpty(yield* affected)
  }),
)

it.live("a warning that 0.12.0 has stored becomes a fault once, however old it is", () =>
  Effect.gen(function* () {
    const [ledger, path] = [new SolanaLedger(), yield* databaseFile]
    const node = yield* solanaNode(ledger)
    const start = Effect.tap(watch(node.config, { m: toAlice }, { path }), ({ reached }) =>
      reached(payAlice(ledger, 1)),
    )
    yield* Effect.scoped(start)
    const value = JSON.stringify([{ interest: { id: "m", revision: "r1" }, problem: "look it up", until: 1 }])
    const answer = { key: "blind spots", primary: ledger.head, hash: "finalized", value, keptUntil: 1000 }
    yield* Effect.scoped(
      Effect.gen(function* () {
        const storage = yield* openStorage(path)
        const owner = yield* storage.claim("sol", { holder: "earlier", ms: 1, isGone: () => true })
        yield* storage.putAnswers(owner!, [answer])
      }),
    )
    yield* Effect.scoped(
      Effect.gen(function* () {
        const { resources } = yield* start
        yield* waitFor("it is reported", resources.monitors, ([monitor]) => monitor!.error === "look it up")
        yield* resources.putMonitor({ ...MONITOR, enabled: false })
        yield* resources.putMonitor(MONITOR)
      }),
    )
    assert.isNull((yield* (yield* start).resources.monitors)[0]!.error)
  }),
)
