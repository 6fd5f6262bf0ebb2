/*
 * The migration 0025 uses today's model, but must give the same result in every release. The match revisions here are
 * those that version 0.4.0 stored. If a change of the model fails this test, give the migration a copy of the old code.
 */
import { DatabaseSync, type SQLInputValue } from "node:sqlite"
import { assert, it } from "@effect/vitest"
import { recoverRevisions } from "../../../core/storage/migrations/recover-revisions.ts"

const TABLES = `
  create table matches (pk integer primary key, network, monitor, revision);
  create table monitors (id, match_revision);
  create table blockwatcher_audit (seq integer primary key, resource, no_effect, kind, outcome, details);
  create table monitor_revisions
    (network, monitor, number, revision, match_revision, severity, until_pk, until_primary, definition)`

const PAID = { kind: "event", event: "event Paid(uint256 value)" }
const SUPPLY = { kind: "state", reads: { supply: { function: "totalSupply()", decimals: 6 } } }
const SUM = { type: "sum", of: "args.value", above: "units('5', 6)", window: "1h", by: null }

/** The keys in which each replaced definition differs from a plain monitor, and the match revision of its match. */
const REPLACED = [
  [{}, "c8af91f039f0fd42"],
  [{ gate: { type: "threshold", count: 2, window: "1m", by: null } }, "28524d476800527d"],
  [{ gate: SUM, title: "Large payments", severity: "critical" }, "c01d5874bc4689c8"],
  [{ gate: { type: "edge", by: null, repeat: "1h" }, sinks: ["chat"] }, "20ccf9b47b1c69bb"],
  [{ selector: SUPPLY }, "a07afb50494210f5"],
  [{ selector: SUPPLY }, "93e60bcbf438e499"],
] as const

it("recovers the same revisions from an audit log as when the migration was released", async () => {
  using database = new DatabaseSync(":memory:")
  database.exec(TABLES)
  const execute = async (statement: string, values: Array<unknown> = []) =>
    database.prepare(statement).all(...(values as Array<SQLInputValue>))
  const plain = { id: "paid", network: "main", selector: PAID, predicate: null, gate: null, enabled: true }
  const definitions = REPLACED.map(([keys]) => ({ ...plain, ...keys }))
  for (const [i, before] of definitions.entries()) {
    await execute("insert into matches values (null, 'main', 'paid', ?)", [REPLACED[i]![1]])
    const details = JSON.stringify({ before })
    await execute("insert into blockwatcher_audit values (null, 'paid', 0, 'monitor', 'SUCCEEDED', ?)", [details])
  }

  await recoverRevisions(execute)

  const rows = await execute("select * from monitor_revisions order by number")
  assert.deepStrictEqual(
    rows.map((row) => JSON.parse(String(row["definition"]))),
    definitions,
  )
  assert.deepStrictEqual(
    rows.map((row) => `${row["match_revision"]} ${row["revision"]} ${row["severity"]} ${row["until_pk"]}`),
    [
      "c8af91f039f0fd42 9900412e8e442ebe warning 1",
      "28524d476800527d a37e053646bcdb32 warning 2",
      "c01d5874bc4689c8 e78a5a6b0b0014d2 critical 3",
      "20ccf9b47b1c69bb 973617185bcf9a4f warning 4",
      "a07afb50494210f5 6944b50908c2e71b warning 5",
      "93e60bcbf438e499 6944b50908c2e71b warning 6",
    ],
  )
})
