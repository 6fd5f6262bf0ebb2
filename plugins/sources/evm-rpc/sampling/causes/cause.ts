import { Effect } from "effect"
import type { Fields } from "../../../../../core/plugin/index.ts"
import type { Chain, Reading } from "../../reading/chain.ts"
import type { Header } from "../../wire/header.ts"
import { transactionOf } from "../../wire/logs.ts"
import type { Transaction } from "../../wire/transactions.ts"
import { ZERO_ADDRESS } from "../../wire/values.ts"
import type { Fork } from "../fork.ts"
import { totalHeld, internalTransfersIn } from "../internal-transfers/stored.ts"
import { type Cause, NOTES } from "../notes.ts"
import type { Step } from "../step.ts"
import { AT_ONCE, changedBlocks, succeeded, transactionsIn } from "./changed-blocks.ts"
import { findMinted, mintedOf } from "./minted.ts"
import { logsIn, type Outflow, outflowsOf, tokensSentBy, totalOf } from "./outflows.ts"
import { returnedIn } from "./returned.ts"
import { type ChangedSample, runSearches } from "./searches.ts"

/*
 * Finds the transaction that changed a read between two samples.
 *
 * The transfers of a token come from its logs. For anything else, a bisection finds the blocks that changed the value. The
 * network waits for the search, and after one timeout the rest of the batch is not searched. The result is stored with the
 * later sample.
 */

/** How long the search for a cause may take. An alarm without its transaction is better than a late one. */
const TIMEOUT = "5 seconds"

const RETURNED_TIMEOUT = "2 seconds"

const TOTAL_SUPPLY = "0x18160ddd"

const causeFrom = (
  { number: block }: Header,
  { hash, from, to }: Transaction,
  certain: boolean,
  outflow: Cause["outflow"] = null,
): Cause => ({
  transaction: { hash, from, to, certain },
  outflow,
  block,
})

/**
 * Returns the transfers out of a balance that fell in a step, or the mints of a supply that rose. Null for any other
 * step, or if the nodes cannot tell.
 */
const transfersOf = (chain: Chain, fork: Fork, step: Step): Reading<ReadonlyArray<Outflow> | null> => {
  if (step.holder !== null && step.fall > 0n) return outflowsOf(chain, fork, step)
  const isMint = step.request.data === TOTAL_SUPPLY && step.fall < 0n
  return isMint ? tokensSentBy(chain, step, ZERO_ADDRESS) : Effect.succeed(null)
}

/**
 * Finds the transaction that sent the most to one receiver. Trusted receivers do not count, nor do wallets of the watch
 * that still hold most of it.
 */
const byTransfers = Effect.fnUntraced(function* (chain: Chain, fork: Fork, step: Step, all: ReadonlyArray<Outflow>) {
  const stillHeld = internalTransfersIn(step.after, step.request, step.trusted).filter(
    (transfer) => transfer.block.hash === step.before.block.hash && totalHeld([transfer]) > transfer.left,
  )
  const receivers = new Set(stillHeld.map(({ receiver }) => receiver))
  const others = all.filter(
    ({ to, transaction }) => transaction !== null && !step.trusted.has(to) && !receivers.has(to),
  )
  const groups = Map.groupBy(others, ({ to, transaction }) => to + transaction).values()
  const [largest] = Array.from(groups, (group) => ({ ...group[0]!, value: totalOf(group) })).toSorted((a, b) =>
    Number(b.value - a.value),
  )
  if (largest === undefined) return null
  const [header] = yield* fork.headers([largest.block])
  const transaction = (yield* transactionsIn(chain, header!)).find(({ hash }) => hash === largest.transaction)
  return transaction ? causeFrom(header!, transaction, true, { to: largest.to, value: largest.value }) : null
})

/**
 * Finds the cause by elimination: the only transaction in the changed blocks that called the address or made it log, or
 * else the only transaction at all. Another could have reached the address without either, so the cause is certain only
 * if there is no other.
 */
const byElimination = Effect.fnUntraced(function* (chain: Chain, fork: Fork, step: Step) {
  const headers = yield* changedBlocks(chain, fork, step)
  if (headers === null || headers.length === 0) return null
  const address = step.request.address.toLowerCase()
  const logged = new Set((yield* logsIn(chain, step, [])).map((log) => transactionOf(log)?.hash))
  const isInvolved = ({ hash, from, to }: Transaction) => to === address || from === address || logged.has(hash)
  const inBlock = Effect.fnUntraced(function* (header: Header) {
    const all = yield* transactionsIn(chain, header)
    const isAlone = headers.length === 1 && all.length === 1
    const suspects = yield* succeeded(chain, header, isAlone ? all : all.filter(isInvolved))
    return suspects.map((one) => causeFrom(header, one, isAlone && isInvolved(one)))
  })
  const causes = (yield* Effect.forEach(headers, inBlock, AT_ONCE)).flat()
  return causes.length === 1 ? causes[0]! : null
})

const causeOf = Effect.fnUntraced(function* (chain: Chain, fork: Fork, step: Step) {
  const transfers = (yield* transfersOf(chain, fork, step)) ?? []
  // A small transfer beside a change that logged nothing is not its cause.
  const change = step.fall < 0n ? (mintedOf(step)?.burns ?? 0n) - step.fall : step.fall
  const isExplained = totalOf(transfers) * 2n > change
  return isExplained ? yield* byTransfers(chain, fork, step, transfers) : yield* byElimination(chain, fork, step)
})

/** Notes and stores the causes that the events of these samples need. */
export const findCauses = (chain: Chain, fork: Fork, due: ReadonlyArray<ChangedSample>): Effect.Effect<void> => {
  const searches = () =>
    due
      .filter(({ route }) => route.watched.includesTransaction)
      .flatMap(({ sample, unexplained }) =>
        unexplained
          .filter(({ step, isWanted }) => step.isChange && isWanted())
          .map(({ step }) => ({ sample, step, what: NOTES.cause, find: causeOf(chain, fork, step) })),
      )
  const returns = () =>
    searches().flatMap(({ sample, step }) => {
      const { block, transaction } = step.finding(NOTES.cause) ?? {}
      if (block === undefined || step.holder === null || step.fall <= 0n) return []
      return [{ sample, step, what: NOTES.returned, find: returnedIn(chain, fork, step, block, transaction!.hash) }]
    })
  return findMinted(chain, due).pipe(
    Effect.andThen(() => runSearches(chain, TIMEOUT, searches())),
    Effect.andThen(() => runSearches(chain, RETURNED_TIMEOUT, returns())),
  )
}

/**
 * The fields `transaction`, `outflow` and `returned` of a sample. If several reads have changed, `step` is the first
 * that changed unannounced, or else the first that changed.
 */
export const causeFields = (step: Step | undefined): Fields => {
  const cause = step?.finding(NOTES.cause)
  if (step === undefined || cause == null) return { transaction: null, outflow: null, returned: null }
  const { transaction, outflow } = cause
  return {
    transaction,
    outflow: outflow && { read: step.read.name, ...outflow },
    returned: step.finding(NOTES.returned) ?? null,
  }
}
