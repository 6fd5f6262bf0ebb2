import { hashOfText } from "../../wire/calls/arguments.ts"
import { type Log, transactionOf } from "../../wire/logs.ts"
import { isWordHex } from "../../wire/values.ts"
import type { Outflow } from "./outflows.ts"

/* The events with which Safes and wrapped coins tell that the chain's coin has moved. */

export const DEPOSIT = hashOfText("Deposit(address,uint256)")
export const WITHDRAWAL = hashOfText("Withdrawal(address,uint256)")

/** What the contract that logged `SafeReceived` or `Deposit` says that it got. Empty if the log has another form. */
export const paymentIn = (log: Log): ReadonlyArray<Outflow> =>
  isWordHex(log.data)
    ? [{ to: log.address, value: BigInt(log.data), block: log.block, transaction: transactionOf(log)?.hash ?? null }]
    : []
