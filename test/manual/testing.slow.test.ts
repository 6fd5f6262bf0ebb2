import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { printed } from "../support/code-blocks.ts"
import { writeFiles } from "../support/process.ts"
import { newDatabase } from "../support/shared-postgres.ts"
import { assertShows, makeProject } from "./guide.ts"

const PAGE = "docs/guides/testing.md"

describe(PAGE, () => {
  it.live("passes the right ledger, and catches the wrong one", () =>
    Effect.gen(function* () {
      const { cwd, run } = yield* makeProject([PAGE])
      const command = printed(PAGE, "sh", "node --test")
      assertShows(yield* run(command), printed(PAGE, "text", "pass 1"))

      const emptyRevert = printed(PAGE, "typescript", "revert:")
      const wrong = printed(PAGE, "ts", "// options.ts").replace(/^ {2}revert:[^]*?^ {2}},\n/m, emptyRevert)
      yield* writeFiles(cwd, { "options.ts": wrong })
      assertShows(yield* run(command, { exitCode: 1 }), printed(PAGE, "text", "AssertionError"))
    }),
  )

  it.live("tests the actions of the guide to payouts with a mock bank", () =>
    Effect.gen(function* () {
      const url = yield* newDatabase
      const env = { DATABASE_URL: url, TEST_DATABASE_URL: url }
      const { cwd, run } = yield* makeProject(["docs/guides/payouts.md"], { env })
      const program = `
        import assert from "node:assert/strict"
        import { startTest } from "blockwatcher/testing"
        import { pay, pool, Requested, reserve, settle } from "./payouts.ts"
        const options = { actions: [reserve, pay, settle] }
        { ${printed(PAGE, "typescript", "providers")} }
        await pool.end()`
      yield* writeFiles(cwd, { "check.ts": program })
      yield* run('psql "$DATABASE_URL" -f schema.sql\nnode check.ts')
      assert.strictEqual(yield* run('psql "$DATABASE_URL" -Atc "table withdrawals"'), "alice:1|paid\n")
    }),
  )
})
