/*
 * Judges a call that waits by what it would do. It is harmful if running it would page.
 *
 * Invariants:
 * - The decoded call and a run ahead of time are judged independently, and either can make the call harmful.
 * - Nothing fails, and nothing takes longer than `judgeMs`. What cannot be read in that time counts against the call.
 */
import { Effect, Fiber, Schema } from "effect"
import { fetchLatestHeader } from "../reading/block-reads.ts"
import type { Chain } from "../reading/chain.ts"
import { readState } from "../reading/state/reader.ts"
import type { StateRequest } from "../selectors/reads/request.ts"
import type { Finding, CallVerdict } from "../selectors/verdict.ts"
import { wrappedCoinOf } from "../chains/major-tokens.ts"
import { changesIn, lossesIn, spendersIn, spendingOf } from "./judging/decoded.ts"
import type { Guarded } from "./judging/guarded.ts"
import { runByGovernor, scheduledRuns } from "./judging/later-runs.ts"
import type { Answers } from "./judging/losses.ts"
import { runAhead } from "./judging/run-ahead.ts"
import { unpackWithLibraries } from "./safe-libraries.ts"
import { TimeLimits } from "./time-limits.ts"
import type { QueueBlock, WaitingCall } from "./waiting-call.ts"

export { type Guarded, guardedBy } from "./judging/guarded.ts"

const MAX_FINDINGS = 10

/** The most timelocks in which one call's scheduled calls are run. */
const MAX_TIMELOCKS = 3

const Code = Schema.String.check(Schema.isPattern(/^0x[0-9a-fA-F]*$/))

/** Reads the code at the head, because that is what a delegate call would run. */
const codeOf = ({ nodes }: Chain, address: string) =>
  nodes.use(({ client }) => client.get(Code, { method: "eth_getCode", params: [address, "latest"] }))

/** Reads after a block, or at the head if the nodes have dropped the state of that block. */
export const balancesAt = Effect.fnUntraced(function* (
  { nodes }: Chain,
  block: QueueBlock,
  requests: ReadonlyArray<StateRequest>,
) {
  const { answers, unread } = yield* readState(nodes, block, requests)
  if (unread.size === 0) return answers
  const head = { ...(yield* nodes.use(fetchLatestHeader)), orLater: true }
  return new Map([...(yield* readState(nodes, head, requests)).answers, ...answers])
})

/** Unpacks a call, and reads the balances from which it spends. */
const decode = Effect.fnUntraced(function* (chain: Chain, block: QueueBlock, call: WaitingCall, guarded: Guarded) {
  // A timer is not moved by a change of the system's time, as a deadline on the clock would be.
  const timer = yield* Effect.forkScoped(Effect.sleep((yield* TimeLimits).judgeMs))
  const inTime = <A, E>(read: Effect.Effect<A, E>) =>
    Effect.raceFirst(
      Effect.orElseSucceed(read, () => null),
      Effect.as(Fiber.await(timer), null),
    )
  const { executor } = call
  let unreadCodes = 0
  const unpacked = yield* unpackWithLibraries(call.calls ?? [], executor, (to) =>
    Effect.map(inTime(codeOf(chain, to)), (code) => {
      if (code === null) unreadCodes++
      return code ?? "0x"
    }),
  )
  const spending = spendingOf(unpacked, executor)
  const requests = spendersIn(spending, guarded).flatMap(({ reads }) => reads.map(({ request }) => request))
  const answers: Answers = (yield* inTime(balancesAt(chain, block, requests))) ?? new Map()
  return { unpacked, spending, requests, answers, unreadCodes }
}, Effect.scoped)

/** Runs a call, and as their timelock also the calls that it schedules. It counts as run only if they all were. */
const runWithScheduled = Effect.fnUntraced(function* (
  chain: Chain,
  block: QueueBlock,
  call: WaitingCall,
  guarded: Guarded,
) {
  const scheduled = scheduledRuns(call, block)
  const byGovernor = runByGovernor(call, block)
  const own = byGovernor === null ? [call] : [call, byGovernor]
  const { judgeMs } = yield* TimeLimits
  const runs = yield* Effect.forEach(
    [...own, ...scheduled.slice(0, MAX_TIMELOCKS)],
    (simulated) => runAhead(chain, block, simulated, guarded, judgeMs),
    { concurrency: "unbounded" },
  )
  // One way to run the call is enough.
  const whole = runs.slice(0, own.length).find((run) => run.not_run === null) ?? runs[0]!
  const failed = [whole, ...runs.slice(own.length)].find((run) => run.not_run !== null)
  return {
    ...whole,
    before: runs[0]!.before,
    findings: runs.flatMap(({ findings }) => findings),
    takenOver: runs.flatMap(({ takenOver }) => takenOver),
    not_run: failed?.not_run ?? (scheduled.length > MAX_TIMELOCKS ? ("too_many" as const) : null),
  }
})

/** The kinds of findings, from the one that tells most. */
const KINDS: ReadonlyArray<Finding["kind"]> = ["value", "loss", "event", "upgrade", "control", "delegate", "approval"]

const rankOf = ({ kind, harmful }: Finding) => KINDS.indexOf(kind) + (harmful ? 0 : KINDS.length)

/** Returns a key that is equal for findings that say the same. */
const keyOf = ({ kind, address, name, token, to }: Finding) =>
  [kind, address, kind === "control" || kind === "upgrade" ? "" : name, token, kind === "loss" ? "" : to].join()

/**
 * Orders the findings, and leaves out those that repeat another. A changed owner, its event and the call of
 * `transferOwnership` are one thing, and so is a loss that was both decoded and run.
 *
 * @param takenOver the addresses whose change of control or code a run has shown
 */
const distinct = (findings: ReadonlyArray<Finding>, takenOver: ReadonlyArray<string>): ReadonlyArray<Finding> => {
  const sorted = findings.toSorted((a, b) => rankOf(a) - rankOf(b) || (b.percent ?? 0) - (a.percent ?? 0))
  const news = sorted.filter(
    ({ kind, address }) => !((kind === "control" || kind === "upgrade") && takenOver.includes(address)),
  )
  return Array.from(Map.groupBy(news, keyOf).values(), ([first]) => first!)
}

/**
 * Judges a call by the state after a block. It never fails, and takes a few seconds at most. It is called when a call is
 * first listed, and until the call is found harmful also when its stage or `guarded` changes, and every few minutes.
 *
 * @param call its `pages` is applied by the caller
 */
export const judge = Effect.fnUntraced(function* (
  chain: Chain,
  block: QueueBlock,
  call: WaitingCall,
  guarded: Guarded,
): Effect.fn.Return<CallVerdict> {
  const [{ unpacked, spending, requests, answers, unreadCodes }, { before, takenOver, ...run }] = yield* Effect.all(
    [decode(chain, block, call, guarded), runWithScheduled(chain, block, call, guarded)],
    { concurrency: 2 },
  )
  const balances = { block, answers: new Map([...before, ...answers]), wrapped: wrappedCoinOf(chain.chainId) }
  const findings = [
    ...run.findings,
    ...changesIn(unpacked, call.executor, guarded),
    ...lossesIn(spending, guarded, balances),
  ]
  return {
    ...run,
    harmful: findings.some(({ harmful }) => harmful),
    findings: distinct(findings, takenOver).slice(0, MAX_FINDINGS),
    not_read: unreadCodes + requests.filter(({ key }) => !balances.answers.has(key)).length,
  }
})

/** Whether a verdict shows harm that does not rest on a balance or a code that could not be read. */
const showsHarm = ({ findings, not_read: unread }: CallVerdict): boolean =>
  findings.some(({ harmful, kind, percent }) => {
    const mayBeAssumed = kind === "delegate" || (kind === "loss" && percent === null)
    return harmful && (unread === 0 || !mayBeAssumed)
  })

/**
 * Whether a new verdict on the same call replaces the old one. A read that fails now does not make a harmless call harmful,
 * and a run that fails now does not undo the harm that an earlier one has shown.
 */
export const replaces = (verdict: CallVerdict, old: CallVerdict): boolean =>
  showsHarm(verdict) || (verdict.not_read === 0 && (verdict.not_run === null || !showsHarm(old)))
