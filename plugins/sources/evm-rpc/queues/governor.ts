import { Effect } from "effect"
import type { Hex } from "viem"
import { keccak256 } from "viem/utils"
import { headersOrNull } from "../reading/gaps.ts"
import { addedTo } from "../standards/index.ts"
import { inputOf, plainCall } from "../wire/calls/announced.ts"
import { hashOfText } from "../wire/calls/arguments.ts"
import type { Log } from "../wire/logs.ts"
import {
  addressIn,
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
} from "./logged-queue.ts"
import { TimeLimits } from "./time-limits.ts"
import type { Ending, QueueRequest, WaitingCall } from "./waiting-call.ts"

const CREATED = addedTo("governor")
const EXECUTED = "ProposalExecuted(uint256)"
const STATE = "state(uint256)"

/** The answers of `state`, which OpenZeppelin's and Compound's governors share. Any other is taken for an open vote. */
const SUCCEEDED = 4n
const QUEUED = 5n
const ENDINGS = new Map<bigint, Ending>([
  [2n, "cancelled"],
  [3n, "defeated"],
  [6n, "expired"],
  [7n, "run"],
  // The governors of Nouns answer this after a veto.
  [8n, "cancelled"],
])

/** How many bytes of a description are kept. A message shows only its start. */
const TITLE_BYTES = 300

const proposalIn = (address: string, log: Log): ReadonlyArray<LoggedWaitingCall> => {
  const call = readLog(log, (args): WaitingCall => {
    const values = args.list(3, (items, i) => items.integer(i))
    const [signatures, data] = [4, 5].map((at) => args.list(at, (items, i) => items.bytes(i)))
    const title = Buffer.from(args.bytes(8).slice(2, 2 + 2 * TITLE_BYTES), "hex").toString()
    return {
      ...announcedIn(log),
      id: `${args.integer(0)}`,
      executor: address,
      calls: args.list(2, (items, i) =>
        plainCall(items.address(i), values[i] ?? 0n, inputOf(signatures![i] ?? "0x", data![i] ?? "0x")),
      ),
      sender: args.address(1),
      proposal: { governor: address, descriptionHash: keccak256(args.bytes(8) as Hex) },
      stage: "proposed",
      pages: "never",
      details: { title: title.replaceAll("\0", ""), vote_end: `${args.integer(7)}` },
    }
  })
  return call === undefined ? [] : [{ call, block: log.block }]
}

/** Reads how long a vote and the delay of the timelock take together. A governor counts in blocks, unless its clock shows a time. */
const usualWait: LoggedQueue["usualWait"] = Effect.fnUntraced(function* ({ chain, address, block }, secondsPerBlock) {
  const own = ["votingDelay()", "votingPeriod()", "clock()", "timelock()"].map((name): Getter => [address, name])
  const answerTo = yield* readGetters(chain, block, own)
  const [votingDelay, votingPeriod, clock, ofTimelock = null] = own.map((getter) => answerTo(getter))
  if (votingDelay == null || votingPeriod == null) return null
  const timelock = addressIn(ofTimelock)
  const delays = timelock === null ? [] : ["getMinDelay()", "delay()"].map((name): Getter => [timelock, name])
  const delayBy = yield* readGetters(chain, block, delays)
  const delay = delays.map((getter) => delayBy(getter)).find((seconds) => seconds !== null) ?? 0n
  const unit = clock != null && Number(clock) === block.timestamp ? 1 : secondsPerBlock
  return unit === 0 ? null : timeIn(votingDelay + votingPeriod) * unit + timeIn(delay)
})

/** A proposal that was made this long before it is first seen, and has passed without being queued, is taken to be abandoned. */
const ABANDONED_SECONDS = 60 * 86_400

/**
 * Returns the ids of those passed proposals that are too old to page. A governor keeps them for ever, and gives no time at
 * which they passed, so the time of their block decides. One whose block cannot be read may be recent, and can page.
 */
const abandonedAmong = (
  { chain, block }: QueueRequest,
  passed: ReadonlyArray<LoggedWaitingCall>,
): Effect.Effect<ReadonlySet<string>> =>
  Effect.gen(function* () {
    const numbers = passed.map((one) => one.block)
    if (numbers.length === 0) return []
    const read = Effect.flatMap(chain.nodes.preferred, (node) => headersOrNull(node, numbers))
    const headers = yield* Effect.timeout(read, (yield* TimeLimits).detailsMs)
    return passed.filter((_, i) => (block.timestamp ?? 0) - (headers[i]?.timestamp ?? Infinity) > ABANDONED_SECONDS)
  }).pipe(
    Effect.orElseSucceed(() => []),
    Effect.map((old) => new Set(old.map(({ call }) => call.id))),
  )

/** The proposals of OpenZeppelin's and Compound's governors. Strangers can propose, so one pages only once it has passed. */
export const governor: LoggedQueue = {
  events: [CREATED, EXECUTED],
  usualWait,
  list: Effect.fnUntraced(function* (request) {
    const { chain, address, block, previous, logs, warn } = request
    const found = logs.flatMap((log) => (topicAt(log, 0) === hashOfText(CREATED) ? proposalIn(address, log) : []))
    const executed = new Map(
      logsOfEvent(logs, EXECUTED, 1).map((log) => [readLog(log, (args) => `${args.integer(0)}`), log]),
    )
    const { calls, withoutPast } = joinCalls(request, found)
    const stateOf = ({ id }: WaitingCall): Getter => [address, STATE, id]
    const ofTimelock: Getter = [address, "timelock()"]
    const answerTo = yield* readGetters(chain, block, calls.length === 0 ? [] : [ofTimelock, ...calls.map(stateOf)])
    yield* warn(calls.some((call) => answerTo(stateOf(call)) === null) ? unanswered(address, STATE) : null)
    const timelock = addressIn(answerTo(ofTimelock))

    // OpenZeppelin's governor has a getter for the time. Compound's has it as the third field of a proposal.
    const timesOf = ({ id }: WaitingCall): readonly [Getter, Getter] => [
      [address, "proposalEta(uint256)", id],
      [address, "proposals(uint256)", id],
    ]
    const queued = calls.filter((call) => answerTo(stateOf(call)) === QUEUED && call.runsFrom === null)
    const timeTo = yield* readGetters(chain, block, queued.flatMap(timesOf))

    const followed = new Set(previous?.calls.map(({ id }) => id))
    const passed = found.filter(({ call }) => !followed.has(call.id) && answerTo(stateOf(call)) === SUCCEEDED)
    const abandoned = yield* abandonedAmong(request, passed)
    const isAbandoned = ({ id, stage, pages }: WaitingCall) =>
      abandoned.has(id) || (stage !== "proposed" && pages === "never")

    return withoutPast(
      calls.map((known): WaitingCall => {
        const state = answerTo(stateOf(known))
        if (state === null) return known
        const call = { ...known, executor: timelock ?? address }
        const ended = ENDINGS.get(state)
        if (ended === "run") return endedAsRun(call, executed.get(call.id))
        if (ended !== undefined) return { ...call, ended }
        if (state === SUCCEEDED)
          return {
            ...call,
            pages: isAbandoned(known) ? "never" : "if_harmful",
            stage: timelock === null ? "ready" : "approved",
          }
        if (state !== QUEUED) return { ...call, pages: "never", stage: "proposed" }
        const eta = timeTo(timesOf(call)[0]) ?? timeTo(timesOf(call)[1], 2)
        const runsFrom = call.runsFrom ?? (eta === null ? null : timeIn(eta))
        return {
          ...call,
          pages: "if_harmful",
          runsFrom,
          stage: runsFrom === null ? "scheduled" : stageAt(block, runsFrom),
        }
      }),
    )
  }),
}
