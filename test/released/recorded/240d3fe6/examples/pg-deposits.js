/*
 * Records deposits in a database that doesn't hold the event store. A write there can't commit together with blockwatcher's
 * record of the run, so it has to be idempotent. Pass the result of `evmDeposits` as `deposits`.
 *
 * Each match has one row, which only moves to a higher `step`, so a repeated or late run changes nothing. Never delete a
 * row, or a late run could insert an outdated state. A balance is the sum of the canonical rows, with each `payment_id` once.
 */
import { Action } from "blockwatcher"

export const TABLE = `create table if not exists deposits (
  id text primary key, step bigint not null, canonical boolean not null, payment_id text, address text, amount numeric)`

export const credit = (pool, deposits) =>
  Action.make({
    name: "credit",
    on: deposits,
    run: ({
      event: {
        type,
        matchId,
        life,
        payload: { payment },
      },
    }) =>
      pool.query(
        `insert into deposits values ($1, $2, $3, $4, $5, $6)
        on conflict (id) do update set step = excluded.step, canonical = excluded.canonical
        where deposits.step < excluded.step`,
        [matchId, 2 * life + (type === "match" ? 0 : 1), type === "match", payment.id, payment.to, payment.amount],
      ),
  })
