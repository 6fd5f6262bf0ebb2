/* The way back to 0.6.0, for a database with what that release would misread. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { lossesAt } from "../../../../core/storage/backup/downgrade-losses.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { deletedSilencesAt } from "../../../../core/storage/backup/unsupported.ts"
import { anvil } from "../../../support/anvil.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { mine, pay, Recipient, start } from "../../flow/confirmations/recipients.ts"
import { backUp, newPath, onNewPostgres, onSqlite, sql, type TestDatabase } from "./databases.ts"

const FORMAT = "0028-unconfirmed"

const rowsOf = (database: TestDatabase, query: string) => Effect.map(backUp(database), (copy) => sql(copy, query))

const refusalOf = (database: TestDatabase) =>
  Effect.map(Effect.flip(Effect.flatMap(newPath, database.downgrade)), ({ message }) => message)

/** Downgrades to 0.6.0, and returns the losses that the command prints. */
const downgrade = Effect.fnUntraced(function* (database: TestDatabase) {
  const file = yield* newPath
  assert.strictEqual(yield* database.downgrade(file), FORMAT)
  assert.isEmpty((yield* deletedSilencesAt(FORMAT, file)).ids)
  return (yield* lossesAt(FORMAT, file)).join("\n")
})

describeEachDatabase("a downgrade of %s to 0.6.0", (name) => {
  const newDatabase = name === "SQLite" ? Effect.map(newPath, onSqlite) : onNewPostgres

  /** A database whose network has read a payment, and which some statements have changed since. */
  const databaseAfter = Effect.fnUntraced(function* (...statements: ReadonlyArray<string>) {
    const [node, path] = [yield* anvil(), yield* newPath]
    const first = onSqlite(path)
    const seen = new Recipient(node)
    const { stop } = yield* start(node, first, { sinks: [seen.sink("seen")] })
    yield* Effect.all([pay(node, 1), seen.has("+1"), stop])
    sql(path, ...statements)
    const database = yield* newDatabase
    yield* restore(database, yield* backUp(first), "move")
    return database
  })

  it.live("refuses while matches wait for their network, and keeps those that wait for their sink", () =>
    Effect.gen(function* () {
      const [node, database] = [yield* anvil(), yield* newDatabase]
      const [ledger, credit] = [new Recipient(node), new Recipient(node)]
      const run = (network: number, own: number | undefined) =>
        start(node, database, {
          sinks: [ledger.sink("ledger", own)],
          actions: [credit.action("credit", own ?? 0)],
          network: { confirmations: network },
        })
      const waiting = rowsOf(database, "SELECT sink FROM deliveries WHERE state = 'unconfirmed'")
      const first = yield* run(0, 3)
      yield* pay(node, 1)
      yield* Effect.andThen(
        waitFor("both wait", waiting, ({ length }) => length === 2),
        first.stop,
      )
      assert.strictEqual(yield* downgrade(database), "")
      assert.lengthOf(yield* waiting, 2)

      yield* (yield* run(2, 3)).stop
      assert.match(yield* downgrade(database), /^matches of network "net" wait for action "credit"[^\n]*$/)

      for (const own of [2, undefined]) {
        yield* (yield* run(3, own)).stop
        assert.include(
          yield* refusalOf(database),
          'matches for sink "ledger" wait for the confirmations of network "net"',
        )
      }
      const last = yield* run(3, undefined)
      yield* Effect.all([mine(node, 4), ledger.has("+1"), credit.has("+1"), last.stop])
      yield* downgrade(database)
      // Release 0.6.0 would not update this record if it read with fewer confirmations.
      assert.isEmpty(yield* rowsOf(database, "SELECT 1 FROM source_records WHERE record_key LIKE '%passed-wait'"))
    }),
  )

  it.live("does not warn of the matches for a sink whose map lacks the network, which that release holds too", () =>
    Effect.gen(function* () {
      const database = yield* databaseAfter(
        "UPDATE deliveries SET state = 'unconfirmed'",
        "UPDATE networks SET definition = json_set(definition, '$.config.confirmations', 3)",
        "UPDATE sinks SET definition = json_set(definition, '$.confirmations.other', 3)",
      )
      assert.strictEqual(yield* downgrade(database), "")
    }),
  )

  it.live("refuses while a fork beyond the journal is not repaired", () =>
    Effect.gen(function* () {
      const database = yield* databaseAfter(
        "INSERT INTO source_records VALUES ('net', 'blockwatcher:journal-gap', '1', 1, 0)",
      )
      assert.include(yield* refusalOf(database), 'network "net" has the fault journal_gap')
    }),
  )

  it.live("refuses while a backfill by date repeats", () =>
    Effect.gen(function* () {
      const request = JSON.stringify({ to: null, again: true, onlyRepeatsBeforeStart: true })
      const database = yield* databaseAfter(
        `INSERT INTO rereads (network, monitor, revision, sinks, from_primary, run, state, next_primary, matches, findings,
          earlier_sinks, request) SELECT network, id, '', '[]', 0, 0, 'running', 0, 0, '{}', '[]', '${request}' FROM monitors`,
      )
      assert.include(
        yield* refusalOf(database),
        'the backfill of monitor "deposits" would also send matches from before',
      )
    }),
  )

  it.live("names and removes the audit's position, unsampled gaps and inspections", () =>
    Effect.gen(function* () {
      const range = { from: 1, to: 2, count: 2, reason: "a gap" }
      const skipped = [
        { ...range, code: "gap" },
        { ...range, code: "gap_unsampled" },
      ]
      const derivation = { watch: "w", monitors: [], inspectedAt: 1, state: { findings: "packed", choices: "kept" } }
      const database = yield* databaseAfter(
        `UPDATE monitors SET skipped = '${JSON.stringify(skipped)}'`,
        `INSERT INTO derivations (id, derivation) VALUES ('net 0x1', '${JSON.stringify(derivation)}')`,
        `INSERT INTO silences (id, definition, revision) VALUES ('s', '{"id":"s","match":{"watches":["w"]}}', 'r')`,
        `INSERT INTO source_records VALUES ('net', 'blockwatcher:unaudited', 'receipts', 0, 0), ('net', 'audit', 'begun', -1, 0)`,
      )
      const ofAudit = rowsOf(database, "SELECT 1 FROM source_records WHERE record_key LIKE '%audit%'")
      assert.lengthOf(yield* ofAudit, 2)
      const losses = yield* downgrade(database)
      assert.match(losses, /audit.*`blockwatcher recheck --network net --from 1 --to \d+`/)
      assert.match(losses, /fault gap_unsampled of network "net"/)
      assert.match(losses, /watch "w" loses the monitors/)
      assert.isEmpty(yield* ofAudit)
      assert.deepStrictEqual(yield* rowsOf(database, "SELECT DISTINCT skipped FROM monitors"), [
        { skipped: JSON.stringify([skipped[0]]) },
      ])
      assert.deepStrictEqual(yield* rowsOf(database, "SELECT derivation ->> 'state' AS state FROM derivations"), [
        { state: '{"findings":null,"choices":"kept"}' },
      ])
    }),
  )
})
