/*
 * Decides what to report about the calls that wait in a queue, such as a timelock. Every sample lists them all again,
 * but people should hear of a call only when it is new, changes or ends.
 *
 * `entriesOf` pairs each call with its entry in the last listing, and chooses the calls to judge, which means to find
 * out whether they would do harm. It then marks each entry as new or changed, and says whether it pages. A call that
 * has paged keeps paging. One that may page but was found harmless is due to be judged again after 300 s.
 *
 * Judging takes requests, and strangers can make any number of proposals. So if a sample finds 2 new calls that can
 * page and 30 that never can, it judges those 2, and only 8 of the 30. The other 22 are listed without a judgement, and
 * later samples judge them.
 */
import { Effect } from "effect"
import type { Chain } from "../reading/chain.ts"
import { completeCalls } from "../reading/details/calls.ts"
import { NO_TOKEN } from "../reading/details/tokens.ts"
import { plainCall } from "../wire/calls/announced.ts"
import { unpackPresumed } from "../wire/calls/batches.ts"
import type { Transaction } from "../wire/transactions.ts"
import type { MadeCall, Token } from "../wording/event.ts"
import { type Guarded, judge, replaces } from "./judge.ts"
import type { Entry, Judgement } from "./listing.ts"
import { readTransactions } from "./logs.ts"
import { TimeLimits } from "./time-limits.ts"
import { withTotals } from "./totals.ts"
import type { QueueBlock, WaitingCall } from "./waiting-call.ts"

/** A call that is harmless today may not be so tomorrow, so one that could page is judged again after this time. */
const JUDGE_AGAIN_SECONDS = 300

/**
 * How many calls a sample judges besides the new or changed ones that can page. Strangers can make any number of
 * proposals, and those must not keep a page waiting.
 */
const MAX_OPTIONAL = 8

const AT_ONCE = { concurrency: 16 }

/** A text that is equal for equal calls. */
export const contentOf = ({ calls }: Pick<WaitingCall, "calls">): string =>
  calls?.map(({ via, to, value, input }) => `${via} ${to} ${value} ${input}`).join() ?? ""

/** Whether a call has changed in more than that its time has come. */
const differs = (call: WaitingCall, before: WaitingCall): boolean =>
  (call.stage !== before.stage && !(call.stage === "ready" && before.stage === "scheduled")) ||
  call.runsFrom !== before.runsFrom ||
  call.executor !== before.executor ||
  contentOf(call) !== contentOf(before)

/** The calls as a message shows them. Without a chain, their batches stay packed and their tokens unnamed. */
export const shownCalls = Effect.fnUntraced(function* (
  chain: Chain | null,
  block: QueueBlock,
  { calls, executor }: WaitingCall,
) {
  if (calls === null) return null
  const bare = calls.map((call) => ({ ...call, token: NO_TOKEN }))
  const shown =
    chain === null
      ? bare
      : yield* Effect.orElseSucceed(
          Effect.timeout(completeCalls(chain, executor, block, calls), (yield* TimeLimits).detailsMs),
          () => bare,
        )
  return shown.map((call): MadeCall => ({ ...call, value: `${call.value}`, token: call.token as Token }))
})

/**
 * Finds who has asked a queue for a call: the sender of the transaction, or the Safe whose transaction that has only relayed.
 * Behind any other contract, only the relayer is known.
 */
const sendersIn = ({ from, to, input }: Transaction, queue: string): Pick<WaitingCall, "sender" | "relayer"> => {
  const calls = from === null || to === null ? [] : unpackPresumed([plainCall(to, 0n, input.toLowerCase())], from)
  const asking = calls.find((call) => call.via === "call" && call.to === queue)
  // A contract may ignore its input, so the input proves nothing about the contracts behind the one that was called.
  const sender = asking === undefined || (asking.through ?? to) !== to ? null : (asking.through ?? from)
  return { sender, relayer: sender === from ? null : from }
}

/** A call, with its entry in the last listing if it was told or judged there, and had not ended. */
interface Pair {
  readonly call: WaitingCall
  readonly before: Entry | undefined
  readonly isDifferent: boolean
}

/** Chooses the calls that this sample judges. */
const dueForJudgement = (
  pairs: ReadonlyArray<Pair>,
  { timestamp }: QueueBlock,
  guarded: Guarded,
): ReadonlySet<Pair> => {
  const isOutdated = ({ judgement, pages, call }: Entry) =>
    judgement === null ||
    (!pages &&
      call.pages !== "never" &&
      (judgement.guarded !== guarded.checksum || (timestamp ?? 0) - (judgement.time ?? 0) >= JUDGE_AGAIN_SECONDS))
  const open = pairs.filter(({ call }) => call.ended === null)
  const { needed = [], optional = [] } = Object.groupBy(open, ({ call, before, isDifferent }) => {
    if (call.pages !== "never" && (isDifferent || call.pages !== before!.call.pages)) return "needed"
    return isDifferent || isOutdated(before!) ? "optional" : "current"
  })
  const rank = ({ call }: Pair) => Number(call.pages === "never")
  const timeOf = ({ before }: Pair) => before?.judgement?.time ?? 0
  return new Set([
    ...needed,
    ...optional.toSorted((a, b) => rank(a) - rank(b) || timeOf(a) - timeOf(b)).slice(0, MAX_OPTIONAL),
  ])
}

/** What `entriesOf` compares. */
interface Listed {
  /** The address of the queue. */
  readonly address: string
  readonly calls: ReadonlyArray<WaitingCall>
  /** The ids of the calls that are neither judged nor told. */
  readonly untold: ReadonlySet<string>
  /** The ids of the calls that another monitor tells. They are judged, so that they count towards totals, but get no events. */
  readonly toldElsewhere: ReadonlySet<string>
  /** The entries of the last listing. */
  readonly earlier: ReadonlyArray<Entry>
}

const SILENT = { shown: null, judgement: null, pages: false, isNew: false, isChanged: false, isSilent: true }

/**
 * Returns the entries of a new listing. A call that is new and has already ended is told once, and is listed again by the
 * next sample, whose event ends its alert.
 */
export const entriesOf = Effect.fnUntraced(function* (
  chain: Chain,
  block: QueueBlock,
  guardedNow: () => Guarded,
  { address, calls, untold, toldElsewhere, earlier }: Listed,
) {
  const listed = new Set(calls.map(({ id }) => id))
  const closing = earlier
    .filter(({ call, isNew }) => isNew && call.ended !== null && !listed.has(call.id))
    .map((entry): Entry => ({ ...entry, isNew: false, isChanged: false }))
  if (calls.length === 0) return closing

  const followed = new Map(
    earlier
      .filter(({ call, isSilent, judgement }) => call.ended === null && (!isSilent || judgement !== null))
      .map((entry) => [entry.call.id, entry]),
  )
  // The alert of such a call is still open, so its return must be an update.
  const reopened = new Set(earlier.filter(({ call, isNew }) => isNew && call.ended !== null).map(({ call }) => call.id))
  const pairs = calls
    .filter(({ id }) => !untold.has(id))
    .map((call): Pair => {
      const before = followed.get(call.id)
      return { call, before, isDifferent: before === undefined || differs(call, before.call) }
    })
  const guarded = guardedNow()
  const due = dueForJudgement(pairs, block, guarded)
  const unsent = pairs.flatMap(({ call, isDifferent }) =>
    isDifferent && call.sender === null ? (call.transaction ?? []) : [],
  )
  const transactions = yield* readTransactions(chain, unsent)

  const entryOf = Effect.fnUntraced(function* (pair: Pair): Effect.fn.Return<Entry> {
    const { before, isDifferent } = pair
    const sent = pair.call.sender === null ? transactions.get(pair.call.transaction ?? "") : undefined
    const call = { ...pair.call, ...(sent && sendersIn(sent, address)) }
    const same = before !== undefined && contentOf(call) === contentOf(before.call) ? before : undefined
    const isCheap = call.pages === "never" && call.ended === null && !due.has(pair)
    const [shown, verdict] = yield* Effect.all(
      [
        isDifferent ? shownCalls(isCheap ? null : chain, block, call) : Effect.succeed(before!.shown),
        due.has(pair) ? judge(chain, block, call, guarded) : Effect.succeed(null),
      ],
      AT_ONCE,
    )
    const old = same?.judgement ?? null
    const isKept = verdict === null || (old !== null && !replaces(verdict, old.verdict))
    const judgement: Judgement | null = isKept ? old : { verdict, time: block.timestamp, guarded: guarded.checksum }
    const isCritical = call.pages === "always" || (call.pages === "if_harmful" && judgement?.verdict.harmful === true)
    const pages = before?.pages === true || (call.ended === null && isCritical)
    const isChanged =
      before === undefined ? reopened.has(call.id) : call.ended === null && (isDifferent || pages !== before.pages)
    const isSilent = toldElsewhere.has(call.id)
    const isNew = before === undefined || (before.isSilent && !isSilent)
    return { call, shown, judgement, pages, isNew, isChanged, isSilent }
  })
  const silent = calls.filter(({ id }) => untold.has(id)).map((call): Entry => ({ call, ...SILENT }))
  const judged = yield* Effect.forEach(pairs, entryOf, AT_ONCE)
  const hasNews = due.size > 0 || calls.some(({ ended }) => ended !== null)
  return [...closing, ...(hasNews ? yield* withTotals(chain, block, guarded, judged) : judged), ...silent]
})
