import { Provider } from "blockwatcher"
import { Schema } from "effect"
import { Bank, Booked, Order, Sent } from "./client.ts"

/** Books an account movement. The bank answers a repeated key with its first receipt, and declines no booking for good. */
export const book = Provider.operation({
  name: "bank.book",
  repeat: "keyed",
  rejectsRepeats: false,
  input: Order,
  output: Booked,
  refusal: Schema.Never,
  call: (order, { key, headers }) => Bank.use((bank) => bank.book(order, { ...headers, "idempotency-key": key })),
})

/** Sends the customer a letter. Every call sends another one. */
export const sendLetter = Provider.operation({
  name: "bank.send-letter",
  repeat: "never",
  input: Order,
  output: Sent,
  refusal: Schema.Never,
  call: (order, { headers }) => Bank.use((bank) => bank.sendLetter(order, headers)),
})
