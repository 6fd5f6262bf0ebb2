import assert from "node:assert/strict"
import { test } from "node:test"
import { Pool } from "pg"
import { startTest } from "blockwatcher/testing"
import { balancesOf, deposits, migrate, optionsFor, TOKEN } from "./ledger.ts"

const ALICE = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
const database = process.env["TEST_DATABASE_URL"]
const pool = new Pool({ connectionString: database, allowExitOnIdle: true })

test("deposits are credited once, and taken back", async () => {
  await using app = await startTest(optionsFor(pool), { database, crash: ["before-commit"] })
  await migrate(pool).then(() => pool.query("truncate deposits, balances"))
  await app.resources.changeList("customers", { add: [ALICE] })
  const [coin, tokens] = deposits
  await app.chain.emit(coin, { to: ALICE, value: 3n })
  await app.chain.emit(tokens!, { args: { to: ALICE, value: 5n } })
  await app.chain.mine(12)
  assert.deepEqual(await balancesOf(pool, ALICE), { ETH: "3", [TOKEN]: "5" })
  await app.chain.reorganise(14)
  assert.deepEqual(await balancesOf(pool, ALICE), { ETH: "0", [TOKEN]: "0" })
})
