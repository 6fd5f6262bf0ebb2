// ledger.test.ts
import assert from "node:assert/strict"
import { test } from "node:test"
import { startTest } from "blockwatcher/testing"
import { Deposit, deposits, options } from "./options.ts"

const ALICE = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"

test("a deposit is credited once", async () => {
  await using app = await startTest(options, { crash: ["before-commit"] })
  await app.resources.changeList("customers", { add: [ALICE] })
  const balance = async () => {
    const rows = await app.orm.em.fork().find(Deposit, { address: ALICE })
    return rows.reduce((sum, row) => sum + BigInt(row.amount), 0n)
  }

  await app.chain.emit(deposits[0], { args: { to: ALICE, value: 400n } })
  await app.chain.mine(11)
  assert.equal(await balance(), 0n)
  await app.chain.mine(1)
  assert.equal(await balance(), 400n)

  // Replace the deposit's block and the 12 after it.
  const dropped = await app.chain.reorganise(13)
  assert.equal(await balance(), 0n)

  // The same transaction is mined again.
  await app.chain.include(dropped)
  await app.chain.mine(12)
  assert.equal(await balance(), 400n)
})
