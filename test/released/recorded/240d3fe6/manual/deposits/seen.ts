// seen.ts
import { Action, fromPg } from "blockwatcher"
import { deposits, pool } from "./credit.ts"

export const seen = Action.whileStanding({
  name: "seen",
  on: deposits,
  confirmations: 0,
  client: fromPg(pool, { isolation: "read committed" }),
  apply: ({ tx, event }) => {
    const { id, to, amount } = event.payload.payment
    return tx.query("insert into seen_deposits values ($1, $2, $3)", [id, to, amount])
  },
  revert: ({ tx, event }) =>
    tx.query("delete from seen_deposits where id = $1", [event.payload.payment.id]),
})
