/*
 * Deposit monitors that leave out small payments, and the gas that your own wallets send through a public batch contract.
 *
 * The sender of such gas is the contract, which must not be in `own`, because customers may deposit through it too. So
 * `isOwnGas` tests who sent the transaction. If your wallet also relays transactions for customers, that test drops their
 * ETH deposits in those transactions as well.
 */
import { evmDeposits } from "blockwatcher/plugins/evm-rpc"

const USDC = "0xA0b86991c6218b36c1d19D4a2e9Eb0cE3606eB48"

const isEnough = `has(payment.asset)
  ? payment.asset != '${USDC}' || payment.amount >= units('1', 6)
  : payment.amount >= ether('0.001')`
const isOwnGas = "!has(payment.asset) && has(transaction.from) && transaction.from in list('wallets')"

export const on = evmDeposits({
  network: "eth",
  list: "customers",
  tokens: [USDC],
  own: ["wallets"],
  include: ["transaction"],
  predicate: `(${isEnough}) && !(${isOwnGas})`,
})
