import assert from "node:assert/strict"
import { test } from "node:test"
import { Pool } from "pg"
import { startTest } from "blockwatcher/testing"
import { balanceOf, deposits, migrate, optionsFor } from "./ledger.ts"

const ALICE = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
const database = process.env["TEST_DATABASE_URL"]
const pool = new Pool({ connectionString: database, allowExitOnIdle: true })

test("a deposit is credited once, and taken back", async () => {
  await using app = await startTest(optionsFor(pool), { database, crash: ["before-commit"] })
  await migrate(pool).then(() => pool.query("truncate balances"))
  await app.resources.changeList("customers", { add: [ALICE] })
  await app.chain.emit(deposits, { args: { to: ALICE, value: 5n } })
  await app.chain.mine(12)
  assert.equal(await balanceOf(pool, ALICE), 5n)
  await app.chain.reorganise(13)
  assert.equal(await balanceOf(pool, ALICE), 0n)
})
