import { Effect } from "effect"
import type { Hex } from "viem"
import { encodeAbiParameters, parseAbiParameters } from "viem/utils"
import { addedTo } from "../standards/index.ts"
import { type ContractCall, plainCall } from "../wire/calls/announced.ts"
import { selectorOf } from "../wire/calls/arguments.ts"
import type { Log } from "../wire/logs.ts"
import {
  announcedIn,
  type Getter,
  hasExpired,
  joinCalls,
  type LoggedQueue,
  endedAsRun,
  type LoggedWaitingCall,
  logsOfEvent,
  readGetters,
  readLog,
  runOrCancelled,
  stageAt,
  timeIn,
  topicAt,
  unanswered,
} from "./logged-queue.ts"
import type { WaitingCall } from "./waiting-call.ts"

const SCHEDULED = addedTo("access-manager")
const EXECUTED = "OperationExecuted(bytes32,uint32)"
const CANCELED = "OperationCanceled(bytes32,uint32)"

/** The getter of an operation's time. It answers 0 once the operation was run or cancelled, or has expired. */
const SCHEDULE = "getSchedule(bytes32)"

const operationIn = (address: string, log: Log): LoggedWaitingCall => {
  const scheduled = readLog(log, (args) => ({
    runsFrom: timeIn(args.integer(0, 48)),
    sender: args.address(1),
    calls: [plainCall(args.address(2), 0n, args.bytes(3))],
    details: { caller: args.address(1) },
  }))
  const call = { ...announcedIn(log), id: topicAt(log, 1)!, executor: address, calls: null, ...scheduled }
  return { call, block: log.block }
}

/**
 * The operations of OpenZeppelin's `AccessManager`. An operation that is scheduled again keeps its id and gets the next
 * nonce, so only a log with the current nonce tells how it has ended.
 */
export const accessManager: LoggedQueue = {
  events: [SCHEDULED, EXECUTED, CANCELED],
  // Each holder of a role has a delay of its own.
  usualWait: () => Effect.succeed(null),
  list: Effect.fnUntraced(function* (request) {
    const { chain, address, block, logs, hasAllLogs, warn } = request
    const { calls, late, withoutPast } = joinCalls(
      request,
      logsOfEvent(logs, SCHEDULED, 3).map((log) => operationIn(address, log)),
    )
    const expiration: Getter = [address, "expiration()"]
    const timeOf = ({ id }: WaitingCall): Getter => [address, SCHEDULE, id]
    const nonceOf = ({ id }: WaitingCall): Getter => [address, "getNonce(bytes32)", id]
    const getters = calls.length === 0 ? [] : [expiration, ...calls.map(timeOf), ...calls.map(nonceOf)]
    const answerTo = yield* readGetters(chain, block, getters)
    yield* warn(calls.some((call) => answerTo(timeOf(call)) === null) ? unanswered(address, SCHEDULE) : null)
    const endedBy = (signature: string) =>
      new Map(logsOfEvent(logs, signature, 3).map((log) => [`${topicAt(log, 1)} ${BigInt(topicAt(log, 2)!)}`, log]))
    const executed = endedBy(EXECUTED)
    const cancelled = endedBy(CANCELED)

    const stateOf = (call: WaitingCall): WaitingCall => {
      const time = answerTo(timeOf(call))
      const lifetime = answerTo(expiration)
      if (time === null) return call
      const runsFrom = time === 0n ? (call.runsFrom ?? 0) : timeIn(time)
      const runsUntil = lifetime === null ? null : timeIn(BigInt(runsFrom) + lifetime - 1n)
      if (time !== 0n) return { ...call, pages: "if_harmful", runsFrom, runsUntil, stage: stageAt(block, runsFrom) }
      const operation = `${call.id} ${answerTo(nonceOf(call))}`
      if (executed.has(operation)) return endedAsRun(call, executed.get(operation))
      if (cancelled.has(operation)) return { ...call, ended: "cancelled" }
      const isExpired = hasAllLogs && !late.has(call.id) && hasExpired(block, runsUntil)
      return isExpired ? { ...call, ended: "expired" } : runOrCancelled(call)
    }
    return withoutPast(calls.map(stateOf))
  }),
}

/**
 * Returns the two ways in which operations of an AccessManager can run, or null for any other waiting call. Their caller
 * either has the manager execute them, or calls the target, which then asks the manager. A plain call of the manager would
 * be refused.
 */
export const waysToRun = ({ executor, calls, details: { caller } }: WaitingCall) => {
  if (caller == null) return null
  const executing = ({ to, input }: ContractCall) => {
    const args = encodeAbiParameters(parseAbiParameters("address, bytes"), [to as Hex, input as Hex])
    return plainCall(executor, 0n, selectorOf("execute(address,bytes)") + args.slice(2))
  }
  const byCaller = (call: ContractCall): ContractCall => ({ ...call, through: caller })
  return [calls!.map(executing).map(byCaller), calls!.map(byCaller)] as const
}

/** The time of an AccessManager's operation, which is refused before. Null if it has come, and for any other call. */
export const timeOfOperation = ({ stage, runsFrom, details: { caller } }: WaitingCall): number | null =>
  caller != null && stage === "scheduled" ? runsFrom : null
