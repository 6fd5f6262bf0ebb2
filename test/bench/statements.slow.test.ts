/* The bench binds the storage's statements by position, so the compiler does not notice when one gets another parameter. */
import { assert, it } from "@effect/vitest"
import type { StatementTimes } from "../../bench/contenders/statements.ts"
import { runContender } from "../../bench/processes.ts"

const assertRuns = async (contender: string, task: object) => {
  const { statements } = await runContender<{ statements: Array<StatementTimes> }>(contender, task, { execArgv: [] })
  assert.include(statements.find(({ name }) => name === "undelivered")!.plan, "deliveries_owed")
}

it("the bench runs the statements of SQLite", { tags: ["SQLite"] }, () =>
  assertRuns("statements", { databases: [{ path: ":memory:", rows: 1_000 }] }),
)

it("the bench runs the statements of PostgreSQL", () => assertRuns("statements-postgres", { sizes: [1_000] }))
