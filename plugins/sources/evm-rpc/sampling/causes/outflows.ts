import { Effect } from "effect"
import { chainChanged } from "../../reading/block-reads.ts"
import type { Chain, Reading } from "../../reading/chain.ts"
import { logsOfRange } from "../../reading/logs/log-reads.ts"
import { NEWEST_BLOCKS, wantedBy } from "../../reading/logs/near-head.ts"
import { refusesAny } from "../../reading/logs/refused.ts"
import { readState } from "../../reading/state/reader.ts"
import { type LogFilter, passes } from "../../routing/log-filter.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { stateRequest } from "../../selectors/reads/request.ts"
import { isComplete } from "../../reading/traces/parsing/block-trace.ts"
import { movesValue } from "../../reading/traces/parsing/frames.ts"
import type { Header } from "../../wire/header.ts"
import { transactionOf } from "../../wire/logs.ts"
import { addressTopic, TRANSFER_TOPIC, transferIn } from "../../wire/token-transfer.ts"
import type { Transaction } from "../../wire/transactions.ts"
import type { Fork } from "../fork.ts"
import type { Span, Step } from "../step.ts"
import { AT_ONCE, changedBlocks, succeeded, transactionsIn } from "./changed-blocks.ts"

/* Finds where a balance went between two samples. */

/** One payment out of a balance. */
export interface Outflow {
  readonly to: string
  readonly value: bigint
  readonly block: number
  /** The hash of its transaction, if that is known. */
  readonly transaction: string | null
}

export const totalOf = (payments: ReadonlyArray<{ readonly value: bigint | null }>): bigint =>
  payments.reduce((sum, { value }) => sum + (value ?? 0n), 0n)

/**
 * The most blocks whose logs are taken from receipts on a node that refuses `eth_getLogs`. Each takes a call, and an
 * alarm waits meanwhile.
 */
const MOST_RECEIPTS = 500

interface Blocks extends Pick<Span, "request"> {
  readonly before: { readonly block: Pick<Header, "number"> }
  readonly after: { readonly block: Pick<Header, "number" | "hash"> }
}

/** Returns the logs of some contracts in a step's blocks, by default of the contract that the step reads. */
export const logsIn = Effect.fnUntraced(function* (
  chain: Chain,
  step: Blocks,
  topics: LogFilter["topics"],
  address: ReadonlyArray<string> = [step.request.address.toLowerCase()],
) {
  const from = step.before.block.number + 1
  const { number: to, hash } = step.after.block
  const filter = { address, topics }
  // A node may not have the logs of the newest blocks yet, which only their headers reveal.
  const head = Math.max(to, ...chain.nodes.list.map((node) => node.head))
  const newestFrom = Math.max(from, head - NEWEST_BLOCKS + 1)
  const newest = newestFrom > to ? [] : yield* chain.headers(newestFrom, to)
  if ((newest.at(-1)?.hash ?? hash) !== hash) return yield* chainChanged(`the node has another block ${to}`)
  const newestLogs = (yield* chain.logsOf(newest, wantedBy(filter), null)).logs
  const last = to - newest.length
  if (last < from) return newestLogs
  const read = (node: RpcNode) =>
    to - from >= MOST_RECEIPTS && refusesAny(node, [filter])
      ? Effect.fail(
          node.client.failure("unsupported", `it refuses eth_getLogs, and ${to - from + 1} blocks have passed`),
        )
      : logsOfRange(node, from, last, [filter], null)
  const { logs, end } = yield* chain.nodes.use(read, { from })
  if (end.hash !== (newest[0]?.parentHash ?? hash)) return yield* chainChanged(`the node has another block ${last}`)
  return [...logs.filter((log) => passes(filter, log)), ...newestLogs]
})

/** What the token that a step reads has logged as sent by an address. */
export const tokensSentBy = (chain: Chain, step: Step, sender: string) =>
  Effect.map(logsIn(chain, step, [[TRANSFER_TOPIC], [addressTopic(sender)]]), (logs) =>
    logs.flatMap((log): ReadonlyArray<Outflow> => {
      const transfer = transferIn(log)
      if (transfer === null || transfer.to === sender || transfer.value === 0n) return []
      return [{ ...transfer, block: log.block, transaction: transactionOf(log)?.hash ?? null }]
    }),
  )

/** What a contract paid inside the transactions of a block; null without a trace. */
const tracedPayments = Effect.fnUntraced(function* (
  chain: Chain,
  header: Header,
  all: ReadonlyArray<Transaction>,
  holder: string,
) {
  const request = { header, functions: new Set<string>(), routing: null, isEnough: isComplete }
  const trace = yield* Effect.orElseSucceed(chain.tracer.trace(request), () => null)
  if (trace === null || typeof trace === "string" || !isComplete(trace)) return null
  const payments = trace.transactions.flatMap(({ hash, frames }) =>
    frames
      .filter((frame) => frame.from === holder && movesValue(frame) && !frame.isDoubtful)
      .map(({ to, value }): Outflow => ({ to, value, block: header.number, transaction: hash })),
  )
  const paying = new Set(payments.map(({ transaction }) => transaction))
  const proven = yield* succeeded(
    chain,
    header,
    all.filter(({ hash }) => paying.has(hash)),
  )
  return payments.filter(({ transaction }) => proven.some(({ hash }) => hash === transaction))
})

/** Returns the requests for an address's coin balance after a block and before it. */
export const balancesOf = (address: string) =>
  [0, 1].map((blocksAgo) => stateRequest("balance", address, "", blocksAgo))

/**
 * Infers a contract's payments to trusted receivers in a block that has no trace. If the holder lost 10 ETH in the
 * block, and a trusted receiver gained 8 that no transaction paid directly, the holder paid those 8. Returns null if
 * the nodes lack the state.
 */
const inferredPayments = Effect.fnUntraced(function* (
  chain: Chain,
  header: Header,
  all: ReadonlyArray<Transaction>,
  step: Step,
) {
  const holder = step.holder!
  const { answers, unread } = yield* readState(chain.nodes, header, [holder, ...step.trusted].flatMap(balancesOf))
  if (unread.size > 0) return null
  const isConcerned = (address: string | null) => address === holder || step.trusted.has(address ?? "")
  const direct = yield* succeeded(
    chain,
    header,
    all.filter(({ from, to, value }) => Boolean(value) && (from === holder || isConcerned(to))),
  )
  const innerGainOf = (address: string) => {
    const [after, before] = balancesOf(address).map(({ key }) => BigInt(answers.get(key) ?? 0))
    return after! - before! - totalOf(direct.filter(({ to }) => to === address))
  }
  let lost = -innerGainOf(holder) - totalOf(direct.filter(({ from }) => from === holder))
  return [...step.trusted].flatMap((to): ReadonlyArray<Outflow> => {
    const value = innerGainOf(to)
    // A larger gain has another source, which could hide a theft.
    if (value <= 0n || value > lost) return []
    lost -= value
    return [{ to, value, block: header.number, transaction: null }]
  })
})

/**
 * Returns the payments of the chain's coin that a holder made in a step, or null if the nodes can no longer tell.
 *
 * @param untraced finds what a contract paid inside the transactions of a block for which there is no trace
 */
export const coinOutflows = Effect.fnUntraced(function* (
  chain: Chain,
  fork: Fork,
  step: Span,
  untraced: (header: Header, all: ReadonlyArray<Transaction>) => Reading<ReadonlyArray<Outflow> | null>,
) {
  const holder = step.holder!
  // A payment and a deposit can cancel out, which a known nonce reveals.
  const nonces = [stateRequest("nonce", holder, "")].filter(
    ({ key }) => key in step.before.answers && key in step.after.answers,
  )
  const headers = yield* changedBlocks(chain, fork, step, nonces)
  if (headers === null) return null
  if (headers.length === 0) return []
  const code = stateRequest("code", holder, "")
  const size = (yield* readState(chain.nodes, { ...step.after.block, orLater: true }, [code])).answers.get(code.key)
  const isPlainAccount = size != null && BigInt(size) === 0n
  const inBlock = Effect.fnUntraced(function* (header: Header) {
    const all = yield* transactionsIn(chain, header)
    const sent = all.filter(({ from, to, value }) => from === holder && to !== null && to !== holder && Boolean(value))
    const own = (yield* succeeded(chain, header, sent)).map(({ to, value, hash }): Outflow => ({
      to: to!,
      value: value!,
      block: header.number,
      transaction: hash,
    }))
    if (isPlainAccount) return own
    const inner = (yield* tracedPayments(chain, header, all, holder)) ?? (yield* untraced(header, all))
    return inner === null && own.length === 0 ? null : [...own, ...(inner ?? [])]
  })
  const blocks = yield* Effect.forEach(headers, inBlock, AT_ONCE)
  const outflows = blocks.flatMap((block) => block ?? [])
  return outflows.length === 0 && blocks.includes(null) ? null : outflows
})

/** What the holder of a balance sent during a step; null if the nodes can no longer tell. */
export const outflowsOf = (chain: Chain, fork: Fork, step: Step): Reading<ReadonlyArray<Outflow> | null> =>
  step.request.kind === "balance"
    ? coinOutflows(chain, fork, step, (header, all) => inferredPayments(chain, header, all, step))
    : tokensSentBy(chain, step, step.holder!)
