import type { WatchedCalls } from "../../selectors/call.ts"
import type { WatchedTransfers } from "../../selectors/native-transfer.ts"
import type { WatchedTransactions } from "../../selectors/transaction.ts"
import { SELECTOR_LENGTH, type Transaction } from "../../wire/transactions.ts"
import { functionOfInput } from "../../wording/known.ts"
import { address, addressMiss, contractMiss, few, type Members, type Miss } from "./words.ts"

const selectorOf = ({ input }: Transaction): string =>
  input
    .slice(0, SELECTOR_LENGTH)
    .toLowerCase()
    .replace(/[^\da-fx]/g, "?")

const nameOfCall = (transaction: Transaction): string => {
  if (transaction.input.length < SELECTOR_LENGTH) return "no function"
  const signature = functionOfInput(selectorOf(transaction))
  return signature === undefined ? `function ${selectorOf(transaction)}` : `\`${signature}\``
}

/** What a transaction does itself, as the rest of a sentence. */
export const actionOf = (transaction: Transaction): string => {
  const { to, value, input } = transaction
  if (transaction.isUnreadable) return "has a type whose calls this release cannot read"
  if (to === null) return "creates a contract"
  if (input.length < SELECTOR_LENGTH) return `sends ${value ?? 0n} wei to ${address(to)}`
  return `calls ${nameOfCall(transaction)} on ${address(to)}${value ? ` with ${value} wei` : ""}`
}

/** How a transaction that was not selected differs; null if it has nothing in common with the selector. */
export const callMiss = (watched: WatchedCalls, transaction: Transaction, members: Members): Miss | null => {
  const { to } = transaction
  if (to === null) return null
  const called = watched.functions.find(({ selector4 }) => selector4 === selectorOf(transaction))
  const elsewhere = contractMiss(watched, to, members)
  if (called !== undefined) {
    const text = `\`${called.name}\` was called on ${address(to)}`
    return elsewhere === null
      ? { distance: 1, text: `${text}, but its input does not decode as \`${called.signature}\`.` }
      : { distance: 2, text: `${text}, ${elsewhere}.` }
  }
  if (elsewhere !== null || (watched.addresses === null && members.lists.length === 0)) return null
  const wanted = few(
    watched.functions.map(({ signature }) => `\`${signature}\``),
    "or",
  )
  return {
    distance: 3,
    text: `${address(to)} got a call of ${nameOfCall(transaction)}, but the selector wants ${wanted}.`,
  }
}

/** The keys of the selector that a transaction fails, each as the rest of a sentence. */
export const paymentMisses = (
  watched: WatchedTransactions | WatchedTransfers,
  { from, to, value }: Transaction,
  members: Members,
): ReadonlyArray<string> => {
  const sender = addressMiss("from", watched.from, from, members)
  const receiver = addressMiss("to", watched.to, to, members)
  const outside = [from, to].map((party) => addressMiss("involves", watched.involves, party, members, "and neither is"))
  const amount = value ?? 0n
  const isTransfer = watched.kind === "native_transfer"
  return [
    sender && `is from ${address(from)}, ${sender}`,
    receiver && `goes to ${address(to)}, ${receiver}`,
    !outside.includes(null) && `is between ${address(from)} and ${address(to)}, ${outside[0]}`,
    watched.creation === (to !== null) &&
      `creates ${to === null ? "a" : "no"} contract, but the selector's \`creation\` is ${watched.creation}`,
    amount < watched.minValue &&
      `has a value of ${amount} wei, below the selector's \`min_value\` of ${watched.minValue}`,
    isTransfer && amount === 0n && watched.minValue === 0n && "has no value, and so is no transfer",
    isTransfer && from === to && "pays its own sender, which is no transfer",
  ].filter((miss) => typeof miss === "string")
}

/** Says how a transaction differs from a selector of transactions or native transfers; null if it fails no key. */
export const paymentMiss = (
  watched: WatchedTransactions | WatchedTransfers,
  transaction: Transaction,
  members: Members,
): Miss | null => {
  const misses = paymentMisses(watched, transaction, members)
  return misses.length === 0
    ? null
    : { distance: misses.length, text: `Transaction ${transaction.hash} ${misses.join("; and it ")}.` }
}
