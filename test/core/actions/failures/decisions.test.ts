import { assert, it } from "@effect/vitest"
import { Effect, PubSub } from "effect"
import { makeCommands } from "../../../../core/actions/operate/commands.ts"
import type { DeliveryChange } from "../../../../core/actions/operate/views.ts"
import { makeStore, type Store } from "../../../../core/actions/store/store.ts"
import { aloneOn, openEmpty } from "./exchange.ts"

it.live("a retry that has committed is reported as made, although the database then fails", () =>
  Effect.gen(function* () {
    const storage = yield* openEmpty("SQLite")
    const orm = yield* storage.orm({ entities: [], discovery: { warnWhenNoEntities: false } })
    const real = yield* makeStore({ name: "runtime", orm, database: "sqlite", tenantProperty: "tenant" })
    yield* real.write("add a failed delivery", async (session) => {
      await session.run(`insert into blockwatcher_events (id, type, version, depth, created_at, payload)
        values ('a', 'refunded', 1, 0, 1, '25')`)
      await session.run(`insert into blockwatcher_action_deliveries (event_seq, action, state, attempts, due, created_at)
        select seq, 'refund', 'failed', 1, 1, 1 from blockwatcher_events`)
    })
    let isDown = false
    const store: Store = {
      ...real,
      read: (operation, work) =>
        real.read(operation, (session) => (isDown ? Promise.reject(new Error("it is down")) : work(session))),
    }
    // The runner is woken right after the commit.
    const wake = Effect.sync(() => void (isDown = true))
    const changes = yield* PubSub.unbounded<DeliveryChange>()
    const { retry } = makeCommands(aloneOn(store, []), changes, wake)
    assert.include(yield* retry("runtime:1"), { state: "waiting", attempts: 0, payload: 25 })
    assert.isTrue(isDown)
  }),
)
