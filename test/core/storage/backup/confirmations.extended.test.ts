import { existsSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { anvil } from "../../../support/anvil.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { fork, mine, pay, Recipient, start } from "../../flow/confirmations/recipients.ts"
import { backUp, downgradeTo, newPath, onNewPostgres, onSqlite, sql, type TestDatabase } from "./databases.ts"

const rowsOf = (database: TestDatabase, query: string) => Effect.map(backUp(database), (copy) => sql(copy, query))

/** Returns the message of a refusal, after checking that the format stays and that no file was written. */
const refusalOf = Effect.fnUntraced(function* (database: TestDatabase) {
  yield* downgradeTo("0028-unconfirmed", database)
  const format = rowsOf(database, "SELECT name FROM mikro_orm_migrations")
  const [before, file] = [yield* format, yield* newPath]
  const { message } = yield* Effect.flip(database.downgrade(file))
  assert.deepStrictEqual(yield* format, before)
  assert.isFalse(existsSync(file))
  return message
})

/** Waits until a program that started after `since` has announced its action. An announcement lasts 630 s. */
const announced = (database: TestDatabase, since: number) =>
  waitFor(
    "the action is announced",
    rowsOf(
      database,
      `SELECT 1 FROM blockwatcher_known_actions WHERE type LIKE 'match:%' AND known_until >= ${since + 630_000}`,
    ),
    (rows) => rows.length > 0,
  )

describeEachDatabase("a downgrade of %s to 0.5.0", (name) => {
  const newDatabase = name === "SQLite" ? Effect.map(newPath, onSqlite) : onNewPostgres

  it.live("refuses while a sink or an action waits, and its steps credit nothing early", () =>
    Effect.gen(function* () {
      const [node, database] = [yield* anvil(), yield* newDatabase]
      const [seen, ledger, credit] = [new Recipient(node), new Recipient(node), new Recipient(node)]
      const run = Effect.fnUntraced(function* (network: number, sink: number | undefined, action: number) {
        const since = Date.now()
        const { stop } = yield* start(node, database, {
          sinks: [seen.sink("seen"), ledger.sink("ledger", sink)],
          actions: [credit.action("credit", action)],
          network: { confirmations: network },
        })
        yield* announced(database, since)
        return { stop }
      })

      const first = yield* run(0, 3, 3)
      yield* pay(node, 1)
      yield* seen.has("+1")
      yield* fork(node, 1)
      yield* pay(node, 2)
      yield* seen.has("+1", "-1", "+2")
      yield* first.stop
      const message = yield* refusalOf(database)
      assert.include(
        message,
        'sink "ledger" has confirmations; action "credit" has confirmations; matches wait for action "credit"; matches wait for sink "ledger"',
      )
      assert.match(message, /First raise the confirmations.*Second, let what waits.*Third, remove confirmations/)

      const raised = yield* run(3, 3, 3)
      yield* mine(node, 3)
      yield* Effect.all([ledger.has("+2"), credit.has("+2")])
      yield* raised.stop
      assert.isTrue([...ledger.depths, ...credit.depths].every((depth) => depth === 3))

      yield* (yield* run(3, undefined, 3)).stop
      assert.include(yield* refusalOf(database), ': action "credit" has confirmations. ')

      yield* (yield* run(3, undefined, 0)).stop
      const ofActions = rowsOf(database, "SELECT state FROM deliveries WHERE sink = 'actions/credit'")
      assert.deepStrictEqual(yield* ofActions, [{ state: "cancelled" }])
      assert.strictEqual(yield* downgradeTo("0026-seed-bases", database), "0026-seed-bases")
      assert.isEmpty(yield* ofActions)
    }),
  )

  it.live("refuses a network that 0.5.0 would not start with", () =>
    Effect.gen(function* () {
      const [node, database] = [yield* anvil(), yield* newDatabase]
      const configure = Effect.fnUntraced(function* (more: object) {
        const { resources, stop } = yield* start(node, database, { sinks: [] })
        const config = { chain_id: 31337, urls: [node.url], ...more }
        yield* Effect.andThen(resources.putNetwork({ id: "net", module: "evm-rpc", config }), stop)
      })
      yield* configure({ safe_service: { url: node.url } })
      assert.include(yield* refusalOf(database), 'do this first: remove config.safe_service from the network "net". ')
      yield* configure({})
      assert.strictEqual(yield* downgradeTo("0026-seed-bases", database), "0026-seed-bases")
    }),
  )
})
