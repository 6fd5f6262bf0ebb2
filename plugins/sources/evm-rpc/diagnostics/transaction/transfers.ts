/* The transfers of a transaction that took effect. Addresses are in lower case. */
import { knownChain } from "../../chains/table.ts"
import type { Mined } from "../explain/locate.ts"
import { hasDoubts, toTracedTransaction } from "../../reading/traces/parsing/block-trace.ts"
import { ARC_TOKEN, BOOTLOADER, systemPayments, WEI_PER_ARC_UNIT } from "../../wire/coin-logs.ts"
import type { TransfersWithGaps, TokenTransfer } from "../../wire/logged-transfers.ts"
import type { LoggedPayment } from "../../wire/receipt.ts"
import { ZERO_ADDRESS } from "../../wire/values.ts"
import type { Token } from "../../wording/event.ts"
import type { Trace } from "./trace.ts"

export const coinTransfers = (
  { transactions, receipt, logs }: Mined,
  trace: Trace | string,
  chainId: number,
): TransfersWithGaps<LoggedPayment> => {
  if (receipt.payments !== undefined)
    return { transfers: receipt.payments.filter(({ from, to }) => from !== BOOTLOADER && to !== BOOTLOADER), gaps: [] }
  // With EIP-7708, the logs hold all payments, so the transaction's value and its trace would repeat them.
  const logged = systemPayments(logs)
  if (logged.length > 0) return { transfers: logged, gaps: [] }
  const own = transactions.flatMap(({ from, to: named, value }) => {
    const to = named ?? receipt.creates
    return from && to && value ? [{ from, to, value }] : []
  })
  if (typeof trace === "string")
    return {
      transfers: own,
      gaps: [`Coins that contracts sent are not shown, because no node traced the transaction (${trace}).`],
    }
  const kept = toTracedTransaction(transactions, trace.calls, new Set(), chainId)
  return {
    transfers: [...own, ...kept.frames.filter(({ isDoubtful }) => !isDoubtful)],
    gaps: hasDoubts(kept)
      ? ["Some coins that contracts sent are not shown, because the trace does not prove that they moved."]
      : [],
  }
}

/** Drops what is counted elsewhere, and the deposits and withdrawals of contracts that do not wrap the coin. */
export const withoutRepeats = (
  transfers: ReadonlyArray<TokenTransfer>,
  coin: TransfersWithGaps<LoggedPayment>,
  tokenOf: (address: string) => Token,
  chainId: number,
): ReadonlyArray<TokenTransfer> => {
  const paid = new Set(coin.transfers.map(({ from, to, value }) => `${from} ${to} ${value}`))
  const logsSupply = new Set(
    transfers
      .filter(({ from, to, isWrapping }) => !isWrapping && [from, to].includes(ZERO_ADDRESS))
      .map(({ token }) => token),
  )
  return transfers.filter(({ token, from, to, value, isWrapping }) => {
    if (token === ARC_TOKEN && knownChain(chainId)?.family === "arc")
      return !paid.has(`${from} ${to} ${value * WEI_PER_ARC_UNIT}`)
    if (!isWrapping) return token !== knownChain(chainId)?.celoToken || !paid.has(`${from} ${to} ${value}`)
    const { symbol, decimals } = tokenOf(token)
    if (decimals !== 18 || logsSupply.has(token)) return false
    const payment = from === ZERO_ADDRESS ? `${to} ${token} ${value}` : `${token} ${from} ${value}`
    return paid.has(payment) || (coin.gaps.length > 0 && /^w/i.test(symbol ?? ""))
  })
}
