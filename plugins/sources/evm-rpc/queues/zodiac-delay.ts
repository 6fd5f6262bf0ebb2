import { Effect } from "effect"
import { addedTo } from "../standards/index.ts"
import { hashOfText } from "../wire/calls/arguments.ts"
import { type Log, transactionOf } from "../wire/logs.ts"
import {
  addressIn,
  announcedIn,
  type LoggedWaitingCall,
  endedAsRun,
  type Getter,
  hasExpired,
  joinCalls,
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
import { logsSince, readTransactions } from "./logs.ts"
import type { WaitingCall } from "./waiting-call.ts"

const NEXT = "txNonce()"

const transactionIn = (address: string, log: Log): ReadonlyArray<LoggedWaitingCall> => {
  if (log.topics.length !== 3) return []
  const made = readLog(log, (args) => ({
    via: args.integer(3, 8) === 0n ? ("call" as const) : ("delegatecall" as const),
    to: args.address(0),
    value: args.integer(1),
    input: args.bytes(2),
    through: null,
  }))
  const id = `${BigInt(topicAt(log, 1)!)}`
  return [{ call: { ...announcedIn(log), id, executor: address, calls: made ? [made] : null }, block: log.block }]
}

/**
 * Finds the Safe for which a Delay acts, and the module that asks it. A Delay passes its calls to its `target`, which is
 * the Safe, or else a further modifier that names the Safe as its `avatar`.
 */
const executorOf = Effect.fnUntraced(function* ({ chain, address, block }: LoggedRequest, target: string | null) {
  const ofAvatar: Getter = [target ?? address, "avatar()"]
  const avatar = addressIn((yield* readGetters(chain, block, [ofAvatar]))(ofAvatar))
  const [executor, module] = avatar === null ? [target ?? address, address] : [avatar, target ?? address]
  return { executor, execution: { by: "module", module } } as const
})

/**
 * Tells which of the calls that a Delay has left behind since the last sample were run. It logs nothing for a call that it
 * runs or skips, but its Safe logs each one that it makes for the Delay. The result is null if those logs cannot be read.
 * Each call comes with its log, if that is certain.
 */
const runAmong = Effect.fnUntraced(function* (
  { chain, address, block, since }: LoggedRequest,
  passed: ReadonlyArray<WaitingCall>,
) {
  const [first] = passed
  if (first?.execution.by !== "module" || since >= block.number) return new Map<WaitingCall, never>()
  const topics = [
    [hashOfText("ExecutionFromModuleSuccess(address)")],
    [`0x${first.execution.module.slice(2).padStart(64, "0")}`],
  ]
  const runs = yield* logsSince(chain, { address: [first.executor], topics }, since, block)
  if (runs === null) return null
  // A further modifier also makes the calls of others.
  const isOnlyCaller = first.execution.module === address
  const withLogs = (run: ReadonlyArray<WaitingCall>) => {
    const logs = isOnlyCaller && run.length === runs.length ? runs : []
    return new Map(run.toSorted((a, b) => Number(a.id) - Number(b.id)).map((call, i) => [call, logs[i]]))
  }
  if (runs.length === 0 || runs.length >= passed.length) return withLogs(passed.slice(0, runs.length))
  // Some were run and others skipped. Whoever runs a call must give its target and its data again.
  const sent = yield* readTransactions(
    chain,
    runs.flatMap((log) => transactionOf(log)?.hash ?? []),
  )
  const named = passed.filter(({ calls }) =>
    sent
      .values()
      .some(({ input }) =>
        calls?.every((call) => input.includes(call.to.slice(2)) && input.includes(call.input.slice(2))),
      ),
  )
  // In doubt, no call that may have run is called cancelled.
  return withLogs(named.length >= runs.length ? named : passed)
})

/** The transactions of Zodiac's Delay modifier, which is also the account recovery of Safe{Wallet}. They run in order. */
export const zodiacDelay: LoggedQueue = {
  events: [addedTo("zodiac-delay")],
  usualWait: waitBy("txCooldown()"),
  list: Effect.fnUntraced(function* (request) {
    const { chain, address, block, logs, warn } = request
    const { calls, late, withoutPast } = joinCalls(
      request,
      logs.flatMap((log) => transactionIn(address, log)),
    )
    if (calls.length === 0) return []
    const settings = [NEXT, "txCooldown()", "txExpiration()", "target()"].map((name): Getter => [address, name])
    const createdAt = ({ id }: WaitingCall): Getter => [address, "txCreatedAt(uint256)", id]
    const answerTo = yield* readGetters(chain, block, [...settings, ...calls.map(createdAt)])
    const [next = null, cooldown, expiration, target = null] = settings.map((getter) => answerTo(getter))
    yield* warn(next === null ? unanswered(address, NEXT) : null)
    if (next === null) return calls

    const acting = yield* executorOf(request, addressIn(target))
    const listed = withoutPast(
      calls.map((call): WaitingCall => {
        const from = (answerTo(createdAt(call)) ?? 0n) + (cooldown ?? 0n)
        const runsUntil = expiration ? timeIn(from + expiration) : null
        const ended = hasExpired(block, runsUntil) ? "expired" : BigInt(call.id) < next ? "cancelled" : null
        return { ...call, ...acting, runsFrom: timeIn(from), runsUntil, stage: stageAt(block, timeIn(from)), ended }
      }),
    )
    const passed = listed.filter(({ id }) => BigInt(id) < next)
    const run = yield* runAmong(
      request,
      passed.filter(({ id }) => !late.has(id)),
    )
    // Any of the logs may be that of a call which was found late.
    const isUnsure = passed.some(({ id }) => late.has(id))
    return listed.map((call): WaitingCall => {
      if (passed.includes(call) && (run === null || late.has(call.id))) return runOrCancelled(call)
      return run?.has(call) ? endedAsRun(call, isUnsure ? undefined : run.get(call)) : call
    })
  }),
}
