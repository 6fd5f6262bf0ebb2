import { Provider } from "blockwatcher"
import { Bank, Booked, Order, Sent } from "./client.ts"

/** Books an account movement. The bank deduplicates on the key. */
export const book = Provider.operation({
  name: "bank.book",
  repeat: "keyed",
  input: Order,
  output: Booked,
  call: (order, { key, headers }) => Bank.use((bank) => bank.book(order, { ...headers, "idempotency-key": key })),
})

/** Sends the customer a letter. Every call sends another one. */
export const sendLetter = Provider.operation({
  name: "bank.send-letter",
  repeat: "never",
  input: Order,
  output: Sent,
  call: (order, { headers }) => Bank.use((bank) => bank.sendLetter(order, headers)),
})
