/* The refund for gas, with which a Safe's transaction can take the Safe's funds whatever its call does. */
import { type Question, view } from "../../reading/questions.ts"
import { stateRequest } from "../../selectors/reads/request.ts"
import type { SafeTransaction } from "../../wire/calls/safe.ts"
import { ZERO_ADDRESS } from "../../wire/values.ts"

/** The most gas that a Safe counts for a call beside the `safeTxGas` that it passes on. */
const CALL_GAS = 40_000n

/** The most that a Safe can pay for the gas of a transaction. Its proposer chooses every factor, so it can be any amount. */
export const highestRefundOf = ({ gas: [safeTxGas, baseGas, gasPrice] }: SafeTransaction): bigint => {
  const most = (safeTxGas! + baseGas! + CALL_GAS) * gasPrice!
  return most < 2n ** 256n ? most : 2n ** 256n - 1n
}

/** The read that answers true if the refund can take a fifth or more of what the Safe holds of its coin or token. */
export const refundQuestion = (safe: string, transaction: SafeTransaction): Question => {
  const { gasToken } = transaction
  const { request } =
    gasToken === ZERO_ADDRESS
      ? { request: stateRequest("balance", safe, "") }
      : view(gasToken, "balanceOf(address)", "uint256", [safe])
  const decode = (answer: string | null) => {
    const balance = BigInt(`0x0${answer?.slice(2, 66) ?? ""}`)
    return balance > 0n && 5n * highestRefundOf(transaction) >= balance
  }
  return { request, decode }
}
