import { Effect } from "effect"
import { addedTo } from "../standards/index.ts"
import { inputOf, plainCall } from "../wire/calls/announced.ts"
import {
  announcedIn,
  endedAsRun,
  type LoggedWaitingCall,
  logsOfEvent,
  type Getter,
  hasExpired,
  type LoggedQueue,
  type LoggedRequest,
  readGetters,
  readLog,
  runOrCancelled,
  stageAt,
  timeIn,
  topicAt,
  unanswered,
  waitBy,
} from "./logged-queue.ts"
import type { WaitingCall } from "./waiting-call.ts"

const QUEUED = addedTo("compound-timelock")
const EXECUTED = "ExecuteTransaction(bytes32,address,uint256,string,bytes,uint256)"
const IS_QUEUED = "queuedTransactions(bytes32)"

/** The hashes under which the timelock has the calls, in their order. */
const hashesOf = ({ details }: WaitingCall) => details.hashes!

/**
 * Returns the batches that waited before, and the new ones. The timelock knows only single calls, so a batch is what one
 * transaction has queued for the same time. Its id is the hash of its first call.
 */
const batchesOf = ({ address, previous, logs }: LoggedRequest): ReadonlyArray<LoggedWaitingCall> => {
  const batches = new Map(previous?.calls.map((call) => [call.id, { call, block: Infinity }]))
  const known = new Set(previous?.calls.flatMap(hashesOf))
  const newest = new Map(logsOfEvent(logs, QUEUED, 3).map((log) => [topicAt(log, 1)!, log]))
  const queued = [...newest].flatMap(([hash, log]) => {
    const to = `0x${topicAt(log, 2)!.slice(-40)}`
    const one = readLog(log, (args) => ({
      made: plainCall(to, args.integer(0), inputOf(args.bytes(1), args.bytes(2))),
      runsFrom: timeIn(args.integer(3)),
    }))
    return one === undefined || known.has(hash) ? [] : [{ ...one, hash, log }]
  })
  for (const group of Map.groupBy(queued, ({ log, runsFrom }) => `${log.transactionHash} ${runsFrom}`).values()) {
    const { hash: id, log, runsFrom } = group[0]!
    // The first call of a batch may have been cancelled, and is now queued again while the others still wait.
    const rest = batches.get(id)
    const calls = [...group.map(({ made }) => made), ...(rest?.call.calls ?? [])]
    const hashes = [...group.map(({ hash }) => hash), ...(rest === undefined ? [] : hashesOf(rest.call))]
    const call = { ...announcedIn(log), id, executor: address, calls, runsFrom, details: { hashes } }
    batches.set(id, { call, block: rest?.block ?? log.block })
  }
  return [...batches.values()]
}

/** The calls of Compound's `Timelock`, and of its many copies. They expire after its `GRACE_PERIOD`. */
export const compoundTimelock: LoggedQueue = {
  events: [QUEUED, EXECUTED],
  usualWait: waitBy("delay()"),
  list: Effect.fnUntraced(function* (request) {
    const { chain, address, block, logs, since, wasMissed, hasAllLogs, warn } = request
    const batches = batchesOf(request)
    const grace: Getter = [address, "GRACE_PERIOD()"]
    const isQueued = (hash: string): Getter => [address, IS_QUEUED, hash]
    const getters = batches.flatMap(({ call }) => hashesOf(call).map(isQueued))
    const answerTo = yield* readGetters(chain, block, getters.length === 0 ? [] : [grace, ...getters])
    yield* warn(getters.some((getter) => answerTo(getter) === null) ? unanswered(address, IS_QUEUED) : null)
    const executed = new Map(logsOfEvent(logs, EXECUTED, 3).map((log) => [topicAt(log, 1), log]))
    const period = answerTo(grace)

    const stateOf = ({ call, block: queuedIn }: LoggedWaitingCall): WaitingCall => {
      const hashes = hashesOf(call)
      const waits = (_: unknown, i: number) => answerTo(isQueued(hashes[i]!)) !== 0n
      if (!hashes.some(waits)) {
        const run = hashes.findLast((hash) => executed.has(hash))
        if (run !== undefined) return endedAsRun(call, executed.get(run))
        return hasAllLogs && queuedIn > since ? { ...call, ended: "cancelled" } : runOrCancelled(call)
      }
      const runsUntil = period === null ? null : timeIn(BigInt(call.runsFrom!) + period)
      return {
        ...call,
        calls: call.calls!.filter(waits),
        details: { hashes: hashes.filter(waits) },
        runsUntil,
        stage: stageAt(block, call.runsFrom!),
        ended: hasExpired(block, runsUntil) ? "expired" : null,
      }
    }
    return batches.flatMap((found) => {
      const call = stateOf(found)
      return call.ended !== null && found.block <= since && !wasMissed(found.block) ? [] : [call]
    })
  }),
}
