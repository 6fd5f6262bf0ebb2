import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { printed } from "../support/code-blocks.ts"
import { freePort } from "../support/free-port.ts"
import { writeFiles } from "../support/process.ts"
import { newDatabase } from "../support/shared-postgres.ts"
import { wait } from "../support/wait.ts"
import { assertShows, makeProject } from "./guide.ts"
import { pageBlocks } from "./support/page-blocks.ts"

const PAGE = "docs/guides/testing.md"
const { command, shown } = pageBlocks(PAGE)

describe(PAGE, () => {
  it.live("passes the right ledger, and catches the wrong one", () =>
    Effect.gen(function* () {
      const { run, edit } = yield* makeProject([PAGE])
      const runTests = command("node --test")
      assertShows(yield* run(runTests), shown("pass 1"))

      edit("options.ts", /^ {2}revert:[^]*?^ {2}},\n/m, printed(PAGE, "typescript", "revert:"))
      assertShows(yield* run(runTests, { exitCode: 1 }), shown("AssertionError"))
    }),
  )

  it.live("tests the actions of the guide to payouts with a mock bank", () =>
    Effect.gen(function* () {
      const url = yield* newDatabase
      const env = { DATABASE_URL: url, TEST_DATABASE_URL: url }
      // The test starts neither the service nor the bank, so one unused port can replace all three.
      const unusedPort = [/\b(?:3000|4000|5001)\b/g, `${yield* wait(freePort)}`] as const
      const { cwd, run } = yield* makeProject(["docs/guides/payouts.md"], { env, adapt: [unusedPort] })
      const program = `
        import assert from "node:assert/strict"
        import { startTest } from "blockwatcher/testing"
        import { pay, pool, Requested, reserve, settle } from "./payouts.ts"
        const options = { actions: [reserve, pay, settle] }
        { ${printed(PAGE, "typescript", "providers")} }
        await pool.end()`
      yield* writeFiles(cwd, { "check.ts": program })
      yield* run('psql "$DATABASE_URL" -f schema.sql\nnode check.ts')
      assert.strictEqual(yield* run('psql "$DATABASE_URL" -Atc "select id, status from withdrawals"'), "alice:1|paid\n")
    }),
  )
})
