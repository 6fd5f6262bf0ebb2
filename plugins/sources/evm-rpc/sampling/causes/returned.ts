import { BigInt as BigInts, Effect, Result } from "effect"
import type { Token } from "../../wording/event.ts"
import { majorTokensOf, wrappedCoinOf } from "../../chains/major-tokens.ts"
import type { Chain } from "../../reading/chain.ts"
import { NO_TOKEN } from "../../reading/details/tokens.ts"
import { readState } from "../../reading/state/reader.ts"
import { systemPayments } from "../../wire/coin-logs.ts"
import type { Header } from "../../wire/header.ts"
import { tokenTransfers } from "../../wire/logged-transfers.ts"
import { type Log, readLogs } from "../../wire/logs.ts"
import { SAFE_RECEIVED_TOPIC } from "../../wire/payments.ts"
import type { Fork } from "../fork.ts"
import type { Step } from "../step.ts"
import { balancesOf, totalOf } from "./outflows.ts"
import { paymentIn } from "./payment-logs.ts"

/* Finds what the holder of a balance got in the transaction that made it fall. That never excuses the fall. */

/** The most tokens that the field `returned` lists. */
const MAX_TOKENS = 3

/**
 * Returns the coin that a holder gained in a transaction, by the logs of EIP-7708. Without those, it returns what a Safe
 * logged as received, as far as its balance agrees, because a Safe that was taken over can log anything.
 */
const coinIn = Effect.fnUntraced(function* (chain: Chain, header: Header, holder: string, logs: ReadonlyArray<Log>) {
  const paid = systemPayments(logs)
  if (paid.length > 0)
    return totalOf(paid.filter(({ to }) => to === holder)) - totalOf(paid.filter(({ from }) => from === holder))
  const own = logs.filter(
    ({ address, topics }) => address === holder && topics[0]?.toLowerCase() === SAFE_RECEIVED_TOPIC,
  )
  if (own.length === 0) return 0n
  const requests = balancesOf(holder)
  const { answers } = yield* readState(chain.nodes, header, requests)
  const [after, before] = requests.map(({ key }) => answers.get(key))
  return after && before ? BigInts.min(totalOf(own.flatMap(paymentIn)), BigInt(after) - BigInt(before)) : 0n
})

/**
 * Finds what the holder got in one transaction. Major tokens come first, so that forged ones cannot
 * displace them.
 */
export const returnedIn = Effect.fnUntraced(function* (
  chain: Chain,
  fork: Fork,
  step: Step,
  block: number,
  hash: string,
) {
  const { holder, request } = step
  const [header] = yield* fork.headers([block])
  const [receipt] = (yield* chain.receiptsOf([{ header: header!, transactions: [{ hash }], keepsLogs: true }])).values()
  const logs = Result.getOrNull(Result.try(() => readLogs(receipt?.logs, block, block).logs))
  if (logs === null) return null
  const { chainId } = chain
  const all = tokenTransfers(logs).transfers.filter(({ token }) => token !== request.address.toLowerCase())
  const gains = [...Map.groupBy(all, ({ token }) => token)].flatMap(([token, some]) => {
    const gainBy = (isWrapping: boolean) => {
      const transfers = some.filter((one) => Boolean(one.isWrapping) === isWrapping)
      return (
        totalOf(transfers.filter(({ to }) => to === holder)) - totalOf(transfers.filter(({ from }) => from === holder))
      )
    }
    // Some wrappers log a transfer beside each deposit.
    const value = gainBy(false) || (token === wrappedCoinOf(chainId) ? gainBy(true) : 0n)
    return value > 0n ? [{ token, value, verified: majorTokensOf(chainId).includes(token) }] : []
  })
  const shown = gains.toSorted((a, b) => Number(b.verified) - Number(a.verified)).slice(0, MAX_TOKENS)
  const { tokens } = yield* chain.tokens.read(new Set(shown.map(({ token }) => token)), header!)
  const coin = request.kind === "balance" ? 0n : yield* coinIn(chain, header!, holder!, logs)
  return [
    ...(coin > 0n ? [{ token: null, value: coin, symbol: null, decimals: null, verified: true }] : []),
    ...shown.map((one) => {
      const { symbol, decimals } = (tokens.get(one.token) ?? NO_TOKEN) as Token
      return { ...one, symbol, decimals }
    }),
  ]
})
