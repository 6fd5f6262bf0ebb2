// payouts.ts
import { Action, EventType, fromPg, Provider, ProviderRefused, Schema } from "blockwatcher"
import { Pool } from "pg"

export const pool = new Pool({ connectionString: process.env.DATABASE_URL })
pool.on("error", (error) => console.error(error))
const client = fromPg(pool, { isolation: "read committed" })

const Withdrawal = Schema.Struct({
  id: Schema.String,
  customer: Schema.String,
  amount: Schema.BigInt.check(Schema.isGreaterThanBigInt(0n)),
})
const Outcome = Schema.Struct({ ...Withdrawal.fields, status: Schema.String })

export const Requested = EventType.make({ name: "requested", version: 1, schema: Withdrawal })
const Reserved = EventType.make({ name: "reserved", version: 1, schema: Withdrawal })
const Answered = EventType.make({ name: "answered", version: 1, schema: Outcome })

const DEBIT = `update balances set amount = amount - $2
  where customer = $1 and asset = 'USD' and amount >= $2`
const REFUND = "update balances set amount = amount + $2 where customer = $1 and asset = 'USD'"

export const reserve = Action.async({
  name: "reserve",
  on: Requested,
  client,
  run: async ({ tx, emit, event }) => {
    const { id, customer, amount } = event.payload
    const { rowCount } = await tx.query(DEBIT, [customer, amount])
    const status = rowCount === 1 ? "reserved" : "insufficient funds"
    await tx.query("insert into withdrawals values ($1, $2, $3, $4)", [id, customer, amount, status])
    if (rowCount === 1) await emit(Reserved, event.payload)
  },
})

const payOut = Provider.post({
  name: "bank.payout",
  url: "http://127.0.0.1:5001/payouts",
  input: Withdrawal,
  repeat: "keyed",
  keyLastsMs: 24 * 60 * 60 * 1000,
  rejectsRepeats: false,
})

export const pay = Action.async({
  name: "pay",
  on: Reserved,
  calls: { payOut },
  run: async ({ calls, emit, event }) => {
    let status = "paid"
    try {
      await calls.payOut(event.payload)
    } catch (error) {
      if (!(error instanceof ProviderRefused)) throw error
      status = "rejected"
    }
    await emit(Answered, { ...event.payload, status })
  },
})

export const settle = Action.async({
  name: "settle",
  on: Answered,
  client,
  run: async ({ tx, event }) => {
    const { id, customer, amount, status } = event.payload
    await tx.query("update withdrawals set status = $2 where id = $1", [id, status])
    if (status === "rejected") await tx.query(REFUND, [customer, amount])
  },
})
