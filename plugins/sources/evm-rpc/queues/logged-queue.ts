/* What the queues on the chain share: they find their calls in a contract's logs, and keep them by its state. */
import { Effect } from "effect"
import type { Chain, Reading } from "../reading/chain.ts"
import { readState } from "../reading/state/reader.ts"
import { RpcFailure } from "../rpc/errors.ts"
import { type StateRequest, stateRequest } from "../selectors/reads/request.ts"
import { type Arguments, hashOfText, readArguments, selectorOf } from "../wire/calls/arguments.ts"
import { type Log, transactionOf } from "../wire/logs.ts"
import { ZERO_ADDRESS } from "../wire/values.ts"
import type { QueueBlock, QueueRequest, WaitingCall } from "./waiting-call.ts"

/** What a queue on the chain is asked at a sampled block. */
export interface LoggedRequest extends QueueRequest {
  /** The logs of its `events` since the last sample, oldest first. Before them come some of the past, which it may know. */
  readonly logs: ReadonlyArray<Log>
  /** The block of the last sample, or before the first that of the monitor's start. */
  readonly since: number
  /** Whether an earlier sample has left a block unread. All other blocks up to `since` are of the past. */
  readonly wasMissed: (block: number) => boolean
  /** False if some blocks since the last sample are still unread. A later request may bring their logs. */
  readonly hasAllLogs: boolean
}

/** A queue whose calls are announced by events. A call of the past that waits no more is left out of its listing. */
export interface LoggedQueue {
  /** The signatures of the events that it needs. */
  readonly events: ReadonlyArray<string>
  readonly list: (request: LoggedRequest) => Reading<ReadonlyArray<WaitingCall>>
  /**
   * Reads how many seconds a new call usually waits until it can run. The result is null if the contract does not tell.
   *
   * @param secondsPerBlock is 0 if it is not known
   */
  readonly usualWait: (request: QueueRequest, secondsPerBlock: number) => Reading<number | null>
}

/** A waiting call that logs announced, with the block of the first of those logs. */
export interface LoggedWaitingCall {
  readonly call: WaitingCall
  readonly block: number
}

/** The parts of a call that a log gives, before its state is read. */
export const announcedIn = (log: Log) =>
  ({
    execution: { by: "itself" },
    sender: null,
    transaction: transactionOf(log)?.hash ?? null,
    stage: "scheduled",
    ended: null,
    runsFrom: null,
    runsUntil: null,
    pages: "if_harmful",
    details: {},
  }) as const satisfies Partial<WaitingCall>

/** Decodes the data of a log. The result is undefined if the data is too short. */
export const readLog = <A>({ data }: Log, read: (args: Arguments) => A): A | undefined =>
  readArguments(data.slice(2).toLowerCase(), read)

export const topicAt = ({ topics }: Log, i: number): string | undefined => topics[i]?.toLowerCase()

/** Joins the calls that waited before with those that were found, which replace them unless they are of the past. */
export const joinCalls = ({ previous, since, wasMissed }: LoggedRequest, found: ReadonlyArray<LoggedWaitingCall>) => {
  const known = new Map(previous?.calls.map((call) => [call.id, call]))
  const calls = new Map(known)
  const past = new Set<string>()
  const late = new Set<string>()
  for (const { call, block } of found) {
    if (block <= since && known.has(call.id)) continue
    calls.set(call.id, call)
    past.delete(call.id)
    late.delete(call.id)
    if (block <= since) (wasMissed(block) ? late : past).add(call.id)
  }
  return {
    calls: [...calls.values()],
    /** The ids of the calls that were found only after the sample that should have told them. */
    late,
    /** Leaves out the calls that were found in the past, and have ended. */
    withoutPast: (listed: ReadonlyArray<WaitingCall>) =>
      listed.filter(({ id, ended }) => ended === null || !past.has(id)),
  }
}

/** A call of a getter with at most one argument, which is a whole word. */
export type Getter = readonly [address: string, signature: string, argument?: string | bigint]

const requestOf = ([address, signature, argument]: Getter) =>
  stateRequest(
    "view",
    address,
    selectorOf(signature) + (argument === undefined ? "" : BigInt(argument).toString(16).padStart(64, "0")),
  )

/** Why a listing failed although the nodes work: they have dropped the state of its block. */
export class StateGone extends RpcFailure {}

/** Reads requests at a block, and fails unless all are answered. */
export const readAll = Effect.fnUntraced(function* (
  { nodes }: Chain,
  block: QueueBlock,
  requests: ReadonlyArray<StateRequest>,
) {
  const { answers, unread } = yield* readState(nodes, block, requests)
  const [why] = unread.values()
  if (why !== undefined)
    return yield* new (why.isGone ? StateGone : RpcFailure)({ kind: "missing", reason: why.reason })
  return answers
})

/** Fails unless a node has the state of a block. */
export const requireState = (chain: Chain, block: QueueBlock) =>
  Effect.asVoid(readAll(chain, block, [stateRequest("balance", ZERO_ADDRESS, "")]))

/** Calls getters at a block. The returned function gives a word of an answer, or null if the call gave none. */
export const readGetters = Effect.fnUntraced(function* (
  chain: Chain,
  block: QueueBlock,
  getters: ReadonlyArray<Getter>,
) {
  const answers = yield* readAll(chain, block, getters.map(requestOf))
  return (getter: Getter, word = 0): bigint | null =>
    readArguments(answers.get(requestOf(getter).key)?.slice(2) ?? "", (args) => args.integer(word)) ?? null
})

/** The `usualWait` of a queue whose delay has one getter. */
export const waitBy =
  (signature: string): LoggedQueue["usualWait"] =>
  ({ chain, address, block }) =>
    Effect.map(readGetters(chain, block, [[address, signature]]), (answerTo) => {
      const seconds = answerTo([address, signature])
      return seconds === null ? null : timeIn(seconds)
    })

/** Ends a call that has been run. `log` is the one that tells of that, if it was read. */
export const endedAsRun = (call: WaitingCall, log: Log | undefined): WaitingCall => {
  const runIn = log && transactionOf(log)?.hash
  return { ...call, ended: "run", ...(runIn && { runIn }) }
}

/** Selects the logs of one event, which has this many topics. */
export const logsOfEvent = (logs: ReadonlyArray<Log>, signature: string, topics: number): ReadonlyArray<Log> =>
  logs.filter((log) => log.topics.length === topics && topicAt(log, 0) === hashOfText(signature))

/** Ends a call that has left its queue in blocks whose logs are unread. */
export const runOrCancelled = (call: WaitingCall): WaitingCall => ({
  ...call,
  ended: "cancelled",
  details: { ...call.details, may_have_run: true },
})

export const addressIn = (word: bigint | null): string | null =>
  word === null || word === 0n ? null : `0x${word.toString(16).padStart(40, "0").slice(-40)}`

/** The last second of the year 9999. A contract can name any later time, and that means never. */
const LAST_TIME = 253_402_300_799n

export const timeIn = (seconds: bigint): number => Number(seconds < LAST_TIME ? seconds : LAST_TIME)

/** The stage of a call that only waits for a time. */
export const stageAt = ({ timestamp }: QueueBlock, runsFrom: number) =>
  timestamp !== null && timestamp >= runsFrom ? "ready" : "scheduled"

export const hasExpired = ({ timestamp }: QueueBlock, runsUntil: number | null): boolean =>
  timestamp !== null && runsUntil !== null && timestamp > runsUntil

/** The warning for a contract that does not answer a getter. Its calls stay as they were, because none may end unseen. */
export const unanswered = (address: string, signature: string): string =>
  `${address} does not answer ${signature}, so it is not known whether its calls still wait; check each.queue and each.address`
