/* The service's table, and the action that keeps it equal to the chain. This file starts nothing, so tests can import it. */
import type { Pool } from "pg"
import { Action, fromPg } from "blockwatcher"
import evmRpc, { evmEvent } from "blockwatcher/plugins/evm-rpc"

const USDC = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"

export const deposits = evmEvent({
  id: "deposits",
  network: "eth",
  address: process.env["TOKEN"] ?? USDC,
  event: "event Transfer(address indexed from, address indexed to, uint256 value)",
  args: { to: { list: "customers" } },
})

export const migrate = (pool: Pool) =>
  pool.query("create table if not exists balances (customer text primary key, amount numeric not null)")

export const balanceOf = async (pool: Pool, customer: string): Promise<bigint> => {
  const { rows } = await pool.query("select amount from balances where customer = lower($1)", [customer])
  return BigInt(rows[0]?.amount ?? 0)
}

const ADD = `insert into balances values (lower($1), $2)
  on conflict (customer) do update set amount = balances.amount + excluded.amount`

/** The runtime's options, apart from its storage. */
export const optionsFor = (pool: Pool) => ({
  plugins: [evmRpc],
  actions: [
    Action.whileStanding({
      name: "credit",
      on: deposits,
      client: fromPg(pool),
      apply: ({ tx, event: { payload } }) => tx.query(ADD, [payload.args.to, payload.args.value]),
      revert: ({ tx, event: { payload } }) => tx.query(ADD, [payload.args.to, -payload.args.value]),
    }),
  ],
  resources: {
    networks: [{ id: "eth", module: "evm-rpc", config: { chain_id: 1, urls: ["env:RPC_URL"], confirmations: 12 } }],
    lists: [{ id: "customers", values: [] }],
  },
})
