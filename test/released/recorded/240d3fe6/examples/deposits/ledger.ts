/* The service's tables, and the action that keeps them equal to the chain. This file starts nothing, so tests can import it. */
import type { Pool } from "pg"
import { Action, defineNetwork, fromPg } from "blockwatcher"
import evmRpc, { evmDeposits } from "blockwatcher/plugins/evm-rpc"

/** The token to credit beside ether. The default is USDC. */
export const TOKEN = process.env["TOKEN"] ?? "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"

export const deposits = evmDeposits({ network: "eth", list: "customers", tokens: [TOKEN], own: ["wallets"] })

export const migrate = (pool: Pool) =>
  pool.query(`
    create table if not exists deposits (id text primary key, customer text, asset text, amount numeric not null, block bigint);
    create table if not exists balances (customer text, asset text, amount numeric not null, primary key (customer, asset))`)

/** A customer's balances in their smallest units, by the token's address or "ETH". */
export const balancesOf = async (pool: Pool, customer: string): Promise<Record<string, string>> => {
  const { rows } = await pool.query("select asset, amount from balances where customer = lower($1)", [customer])
  return Object.fromEntries(rows.map(({ asset, amount }) => [asset, amount]))
}

// For `reconcile --rows`: select id, block, customer as address, nullif(asset, 'ETH') as asset, amount from deposits

// A balance changes only if the payment's row is new, or was removed.
const CREDIT = `with added as (insert into deposits values ($1, lower($2), $3, $4, $5) on conflict do nothing returning *)
  insert into balances select customer, asset, amount from added
  on conflict (customer, asset) do update set amount = balances.amount + excluded.amount`

const REVERSE = `with removed as (delete from deposits where id = $1 returning *)
  update balances set amount = balances.amount - removed.amount from removed
  where balances.customer = removed.customer and balances.asset = removed.asset`

/** The runtime's options, apart from its storage. */
export const optionsFor = (pool: Pool) => ({
  actions: [
    Action.whileStanding({
      name: "credit",
      on: deposits,
      // Each statement computes the balance itself, so concurrent deposits need no stricter level.
      client: fromPg(pool, { isolation: "read committed" }),
      apply: ({ tx, event }) => {
        const { id, to, asset, amount } = event.payload.payment
        return tx.query(CREDIT, [id, to, asset ?? "ETH", amount, event.payload.block.number])
      },
      revert: ({ tx, event }) => tx.query(REVERSE, [event.payload.payment.id]),
    }),
  ],
  resources: {
    networks: [
      defineNetwork({ id: "eth", module: evmRpc, config: { chain_id: 1, url: "env:RPC_URL", confirmations: 12 } }),
    ],
    lists: [
      { id: "customers", values: [] },
      // Add your own senders, such as the wallet that sends gas for a sweep.
      { id: "wallets", values: [] },
    ],
  },
})
