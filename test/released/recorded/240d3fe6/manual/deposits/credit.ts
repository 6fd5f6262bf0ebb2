// credit.ts
import { Action, fromPg } from "blockwatcher"
import { evmDeposits } from "blockwatcher/plugins/evm-rpc"
import { Pool } from "pg"

const USDC = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"

export const deposits = evmDeposits({
  network: "eth",
  list: "customers",
  tokens: [USDC],
  coin: false,
})

export const pool = new Pool({ connectionString: process.env.DATABASE_URL })
pool.on("error", (error) => console.error(error))

const ADD_TO_BALANCE = `
  insert into balances values ($1, $2, $3)
  on conflict (customer, asset) do update set amount = balances.amount + $3`

export const credit = Action.whileStanding({
  name: "credit",
  on: deposits,
  client: fromPg(pool, { isolation: "read committed" }),

  apply: async ({ tx, event }) => {
    const { id, to, asset, amount } = event.payload.payment
    const { rows } = await tx.query(
      "select customer from deposit_addresses where address = lower($1)",
      [to],
    )
    if (rows.length === 0) throw new Error(`no customer has the address ${to}`)
    const { customer } = rows[0]

    const { rowCount } = await tx.query(
      "insert into deposits values ($1, $2, $3, $4, $5, $6) on conflict (id) do nothing",
      [id, customer, to, asset, amount, event.payload.block.number],
    )
    if (rowCount === 1) await tx.query(ADD_TO_BALANCE, [customer, asset, amount])
  },

  revert: async ({ tx, event }) => {
    const { id, asset, amount } = event.payload.payment
    const { rows } = await tx.query("delete from deposits where id = $1 returning customer", [id])
    await tx.query(ADD_TO_BALANCE, [rows[0].customer, asset, -amount])
  },
})
