import { Effect } from "effect"
import { addedTo } from "../standards/index.ts"
import { plainCall } from "../wire/calls/announced.ts"
import type { Log } from "../wire/logs.ts"
import {
  announcedIn,
  endedAsRun,
  type LoggedWaitingCall,
  logsOfEvent,
  type Getter,
  joinCalls,
  type LoggedQueue,
  readGetters,
  readLog,
  stageAt,
  timeIn,
  topicAt,
  unanswered,
  waitBy,
} from "./logged-queue.ts"
import type { WaitingCall } from "./waiting-call.ts"

const SCHEDULED = addedTo("timelock")
const EXECUTED = "CallExecuted(bytes32,uint256,address,uint256,bytes)"
const TIMESTAMP = "getTimestamp(bytes32)"

/** What `getTimestamp` answers for an operation that was cancelled, and for one that was run. */
const UNSET = 0n
const DONE = 1n

/**
 * Builds a timelock's operations from the logs that schedule their calls. A batch logs each call with its index, and an
 * operation that is scheduled again starts with index 0 again.
 */
const operationsIn = (address: string, logs: ReadonlyArray<Log>): ReadonlyArray<LoggedWaitingCall> =>
  Array.from(
    Map.groupBy(logs, (log) => topicAt(log, 1)),
    ([id, all]) => {
      const own = all.slice(
        Math.max(
          0,
          all.findLastIndex((log) => /^0x0+$/.test(topicAt(log, 2) ?? "")),
        ),
      )
      const calls = own.map((log) => readLog(log, (args) => plainCall(args.address(0), args.integer(1), args.bytes(2))))
      const isDecoded = calls.every((call) => call !== undefined)
      const call = { ...announcedIn(own[0]!), id: id!, executor: address, calls: isDecoded ? calls : null }
      return { call, block: own[0]!.block }
    },
  )

/** The operations of OpenZeppelin's `TimelockController`. They never expire. */
export const timelock: LoggedQueue = {
  events: [SCHEDULED, EXECUTED],
  usualWait: waitBy("getMinDelay()"),
  list: Effect.fnUntraced(function* (request) {
    const { chain, address, block, logs, warn } = request
    const { calls, withoutPast } = joinCalls(request, operationsIn(address, logsOfEvent(logs, SCHEDULED, 3)))
    const executed = new Map(logsOfEvent(logs, EXECUTED, 3).map((log) => [topicAt(log, 1), log]))
    const timeOf = ({ id }: WaitingCall): Getter => [address, TIMESTAMP, id]
    const answerTo = yield* readGetters(chain, block, calls.map(timeOf))
    yield* warn(calls.some((call) => answerTo(timeOf(call)) === null) ? unanswered(address, TIMESTAMP) : null)
    return withoutPast(
      calls.map((call): WaitingCall => {
        const time = answerTo(timeOf(call))
        if (time === null) return call
        if (time === DONE) return endedAsRun(call, executed.get(call.id))
        if (time === UNSET) return { ...call, ended: "cancelled" }
        return { ...call, pages: "if_harmful", runsFrom: timeIn(time), stage: stageAt(block, timeIn(time)) }
      }),
    )
  }),
}
