/* A new database does not know what a ledger has credited, so a network with a ledger waits for a release. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { allTransfers } from "../../support/scripted-network.ts"
import { waitFor } from "../../support/wait.ts"
import { makeService } from "./service.ts"

const networks = [{ id: "test", module: "scripted", config: {} }]
const HELD = { cause: "new_database", payouts: false, networks: ["test"] }

it.live("a network with a ledger fixes its start, waits across restarts, and misses nothing meanwhile", () =>
  Effect.gen(function* () {
    const service = yield* makeService("SQLite")
    const first = yield* service.start()
    const { checkpoint, waitingFor } = yield* first.untilPaused
    assert.isNotNull(checkpoint)
    assert.strictEqual(waitingFor, "on hold, until an operator releases it")
    assert.deepEqual(
      (yield* first.faults).map(({ cause }) => cause),
      ["on_hold"],
    )
    service.deposit(100)
    yield* first.stop

    const second = yield* service.start()
    yield* second.untilPaused
    assert.deepEqual(yield* second.hold, HELD)
    assert.strictEqual((yield* second.settled).balance, 0)
    assert.isTrue((yield* second.resources.releaseHold()).released)
    yield* second.until({ balance: 100 })
    assert.isFalse((yield* second.resources.releaseHold()).released)
  }),
)

it.live.each(["isLocal", "isTestnet"])("a source with %s is exempt", (member) =>
  Effect.gen(function* () {
    const service = yield* makeService("SQLite", { source: { [member]: Effect.succeed(true) } })
    const running = yield* service.start()
    service.deposit(100)
    yield* running.until({ balance: 100 })
    assert.isNull(yield* running.hold)
  }),
)

it.live("a gate without a ledger is not held, but a ledger that is added in the first run is", () =>
  Effect.gen(function* () {
    const service = yield* makeService("SQLite", { hasLedger: false })
    const alarm = allTransfers([], { id: "alarm", gate: { type: "max_once", window: "1h" } })
    const running = yield* service.start({ resources: { networks, monitors: [alarm] } })
    yield* running.untilRead
    assert.isNull(yield* running.hold)

    // Without a gate, a reader of the feed may credit its matches.
    yield* running.resources.putMonitor(allTransfers([]))
    service.deposit(100)
    yield* running.untilPaused
    assert.deepEqual(yield* waitFor("it is on hold", running.hold, Boolean), HELD)
  }),
)

it.live("a ledger that is added to a database in use is not held", () =>
  Effect.gen(function* () {
    const service = yield* makeService("SQLite", { hasLedger: false })
    const alarm = allTransfers([], { id: "alarm", gate: { type: "max_once", window: "1h" } })
    const first = yield* service.start({ resources: { networks, monitors: [alarm] } })
    yield* Effect.andThen(first.untilRead, first.stop)

    const second = yield* service.start({ resources: { networks, monitors: [alarm, allTransfers([])] } })
    service.deposit(100)
    yield* second.untilRead
    assert.isNull(yield* second.hold)
  }),
)
