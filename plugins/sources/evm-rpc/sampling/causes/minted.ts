import { BigInt as BigInts, Effect } from "effect"
import type { Chain } from "../../reading/chain.ts"
import { readState } from "../../reading/state/reader.ts"
import { stateRequest } from "../../selectors/reads/request.ts"
import { hashOfText } from "../../wire/calls/arguments.ts"
import { transactionOf } from "../../wire/logs.ts"
import { addressTopic, TRANSFER_TOPIC, transferIn } from "../../wire/token-transfer.ts"
import { isWordHex, ZERO_ADDRESS } from "../../wire/values.ts"
import { NOTES } from "../notes.ts"
import type { Step } from "../step.ts"
import { logsIn, type Outflow, tokensSentBy, totalOf } from "./outflows.ts"
import { type ChangedSample, runSearches, withRetries } from "./searches.ts"

/* Finds the mints and burns that a token has logged. */

const TIMEOUT = "10 seconds"

const BALANCE_OF_ZERO = `0x70a08231${"0".repeat(64)}`

/**
 * Returns what the zero address gained in a step. Some tokens treat it as any holder, so a transfer to it burns
 * nothing.
 */
const gainOfZeroAddress = Effect.fnUntraced(function* ({ nodes }: Chain, step: Step) {
  const request = stateRequest("call", step.request.address, BALANCE_OF_ZERO)
  const balanceAt = (block: Parameters<typeof readState>[1]) =>
    Effect.map(readState(nodes, block, [request]), ({ answers }) => {
      const answer = answers.get(request.key)
      return answer != null && isWordHex(answer) ? BigInt(answer) : 0n
    })
  const after = yield* balanceAt({ ...step.after.block, orLater: true })
  return after === 0n ? 0n : BigInts.max(0n, after - (yield* balanceAt(step.before.block)))
})

const mintedIn = Effect.fnUntraced(function* (chain: Chain, step: Step) {
  const toZero = (yield* logsIn(chain, step, [[TRANSFER_TOPIC], null, [addressTopic(ZERO_ADDRESS)]])).flatMap((log) => {
    const transfer = transferIn(log)
    if (transfer === null || transfer.from === ZERO_ADDRESS || transfer.value === 0n) return []
    return [{ ...transfer, transaction: transactionOf(log)?.hash ?? null }]
  })
  if (toZero.length === 0 && !step.isChange) return null
  const fromZero = yield* tokensSentBy(chain, step, ZERO_ADDRESS)
  const issue = hashOfText("Issue(uint256)")
  const redeem = hashOfText("Redeem(uint256)")
  const others = yield* logsIn(chain, step, [[issue, redeem]])
  // USDT logs only these. A token that logs a transfer beside one has minted or burned once.
  const totalBeside = (transfers: ReadonlyArray<Pick<Outflow, "transaction">>, topic: string) => {
    const counted = new Set(transfers.map(({ transaction }) => transaction))
    const logs = others.filter(
      (log) =>
        log.topics[0]?.toLowerCase() === topic && isWordHex(log.data) && !counted.has(transactionOf(log)?.hash ?? null),
    )
    return BigInts.sumAll(logs.map(({ data }) => BigInt(data)))
  }
  const burned = toZero.length === 0 ? 0n : BigInts.max(0n, totalOf(toZero) - (yield* gainOfZeroAddress(chain, step)))
  return {
    transfers: totalOf(fromZero),
    issues: totalBeside(fromZero, issue),
    burns: burned + totalBeside(toZero, redeem),
  }
})

/** Notes and stores what the events of these samples need for `minted`. */
export const findMinted = (chain: Chain, due: ReadonlyArray<ChangedSample>): Effect.Effect<void> => {
  const searches = due
    .filter(({ route }) => route.watched.includesMinted)
    .flatMap(({ sample, unexplained }) =>
      unexplained.map(({ step }) => ({
        sample,
        step,
        what: NOTES.minted,
        find: withRetries(mintedIn(chain, step)),
      })),
    )
  return runSearches(chain, TIMEOUT, searches)
}

/** The field `minted` of a sample. */
export const mintedOf = (step: Step | undefined) => step?.finding(NOTES.minted) ?? null
