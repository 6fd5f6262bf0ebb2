/* Judges a call by running it ahead of time, and by showing its logs and the readings after it to the watches' monitors. */
import { Effect } from "effect"
import type { Chain } from "../../reading/chain.ts"
import { COIN, keyOf } from "../../routing/holdings.ts"
import type { StateRequest } from "../../selectors/reads/request.ts"
import { SYSTEM_ADDRESS, ZK_BASE_TOKEN } from "../../wire/coin-logs.ts"
import { tokenTransfers } from "../../wire/logged-transfers.ts"
import type { Log } from "../../wire/logs.ts"
import { TRANSFER_TOPIC, transferIn } from "../../wire/token-transfer.ts"
import { ZERO_ADDRESS } from "../../wire/values.ts"
import { wrappedCoinOf } from "../../chains/major-tokens.ts"
import { changesShownBy } from "./changes.ts"
import type { Guard, Guarded, GuardedRead } from "./guarded.ts"
import { byPayer, integerOf, judgeFall, makeSpared, type Payment, withReceiver } from "./losses.ts"
import { type ChooseReads, type Run, simulate, type SimulatedCall } from "./simulation.ts"
import type { CallVerdict } from "../../selectors/verdict.ts"
import type { QueueBlock, WaitingCall } from "../waiting-call.ts"

/** The most readings that are compared for one call. They need about a fifth of geth's 50 million gas. */
const MAX_READS = 1_000

/** The emitter of the logs with which `traceTransfers` shows payments of coin. */
const TRACED = `0x${"e".repeat(40)}`

const requestsOf = (guards: ReadonlyArray<Guard>) => [
  ...new Map(guards.flatMap(({ reads }) => reads.map(({ request }) => [request.key, request]))).values(),
]

/** Finds the addresses among words, which in a batch can begin at any byte. */
const addressesIn = (digits: string, among: ReadonlySet<string>): ReadonlyArray<string> => {
  const found: Array<string> = []
  for (let at = 0; at + 40 <= digits.length; at += 2) {
    const address = `0x${digits.slice(at, at + 40)}`
    if (among.has(address)) found.push(address)
  }
  return found
}

/**
 * Chooses the guarded values that are read around a call's run. Those are all, unless the watches are too large. Then
 * the addresses that the call names come first, and next those that emit its logs or are in their topics.
 */
const chooseReads =
  ({ executor, calls }: WaitingCall, guards: ReadonlyArray<Guard>): ChooseReads =>
  (logsOfCall) => {
    const all = requestsOf(guards)
    if (all.length <= MAX_READS) return Effect.succeed(all)
    return Effect.map(logsOfCall, (logs) => {
      const byAddress = Map.groupBy(guards, ({ address }) => address)
      const addresses = new Set(byAddress.keys())
      const ranked = new Set([
        executor,
        ...calls!.flatMap(({ to, input }) => [to, ...addressesIn(input.slice(2), addresses)]),
        ...logs.flatMap(({ address, topics }) => [address, ...topics.map((topic) => `0x${topic.slice(-40)}`)]),
        ...addresses,
      ])
      return requestsOf([...ranked].flatMap((address) => byAddress.get(address) ?? [])).slice(0, MAX_READS)
    })
  }

/**
 * Finds the payments that the logs tell. A node may log a payment of coin both for `traceTransfers` and as the chain does,
 * as under EIP-7708, so the logs of only one emitter count.
 */
const paymentsIn = (logs: ReadonlyArray<Log>, wrapped: string | undefined): ReadonlyArray<Payment> => {
  const emitter = [TRACED, SYSTEM_ADDRESS, ZK_BASE_TOKEN].find((one) => logs.some(({ address }) => address === one))
  const ofCoin = logs.filter(({ address, topics }) => address === emitter && topics[0] === TRANSFER_TOPIC)
  const { transfers } = tokenTransfers(logs.filter(({ address }) => address !== TRACED))
  // Some wrappers log a `Transfer` beside each `Deposit` or `Withdrawal`, and the two must count once.
  const hasOwnEvents = transfers.some(({ token, isWrapping }) => isWrapping && token === wrapped)
  const ofTokens = transfers.filter(({ token, to, isWrapping }) =>
    isWrapping ? token === wrapped : !(hasOwnEvents && token === wrapped && to === ZERO_ADDRESS),
  )
  return [
    ...ofCoin.flatMap((log) => transferIn(log) ?? []).map((one) => ({ ...one, asset: COIN })),
    ...ofTokens.map(({ token, from, to, value }) => ({ asset: token, from, to, value })),
  ]
}

/** Finds the balances that fell. The logs only tell where the funds went. */
const fallenBalances = (
  chain: Chain,
  { funds, arriving }: Guarded,
  run: Run,
  logs: ReadonlyArray<Log>,
  block: QueueBlock,
) => {
  const wrapped = wrappedCoinOf(chain.chainId)
  const sent = byPayer(paymentsIn(logs, wrapped))
  const before = (read: GuardedRead) => integerOf(read, run.before)
  const after = (read: GuardedRead) => integerOf(read, run.after)
  const sparedOf = makeSpared({ funds, arriving }, wrapped, ({ own }) => {
    const then = before(own)
    const now = after(own)
    return then === null || now === null ? 0n : now - then
  })
  // A vault's total assets fall with its cash, whose trusted receivers it shares.
  const sentBy = ({ address, reads }: Guard) => {
    const { request } = reads.find(({ read }) => read.holder === address) ?? {}
    const asset = request?.kind === "balance" ? COIN : request?.address.toLowerCase()
    return asset === undefined ? [] : (sent.get(keyOf({ asset, holder: address })) ?? [])
  }
  return funds.flatMap((guard) => {
    const { spared, lost, receivers } = sparedOf(guard, sentBy(guard))
    const loss = judgeFall(guard, { block, before, after, spared, lost }, "running")
    return loss === null ? [] : [withReceiver(loss, receivers)]
  })
}

/** What running a call ahead of time has shown. */
export interface Shown extends Omit<CallVerdict, "harmful" | "not_read">, Pick<Run, "before"> {
  /** The addresses for which a finding tells a change of control or code. */
  readonly takenOver: ReadonlyArray<string>
}

/** Runs a call ahead of time, and returns what that shows, with the readings from before it. It never fails. */
export const runAhead = Effect.fnUntraced(function* (
  chain: Chain,
  block: QueueBlock,
  call: SimulatedCall,
  guarded: Guarded,
  withinMs: number,
): Effect.fn.Return<Shown> {
  const guards = [...guarded.values, ...guarded.funds]
  const { runs, notRun } = yield* simulate(chain, block.number, call, chooseReads(call, guards), withinMs)
  const position = { block: block.number, blockHash: block.hash, timestamp: block.timestamp }
  const shown = runs.map((run) => {
    const logs = run.logs.map((log, index): Log => ({
      ...log,
      ...position,
      index,
      transactionHash: null,
      transactionIndex: null,
    }))
    const { findings, takenOver } = changesShownBy(guarded, run, logs, block)
    return { findings: [...findings, ...fallenBalances(chain, guarded, run, logs, block)], takenOver }
  })
  const isLeftOut = ({ key }: StateRequest) => runs.some(({ before, after }) => !before.has(key) || !after.has(key))
  return {
    findings: shown.flatMap(({ findings }) => findings),
    takenOver: shown.flatMap(({ takenOver }) => takenOver),
    before: runs[0]?.before ?? new Map(),
    not_run: notRun,
    not_compared: requestsOf(guards).filter(isLeftOut).length,
  }
})
