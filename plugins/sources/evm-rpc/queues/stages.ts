/*
 * Follows a Safe's proposal into a timelock. A thief can copy the bytes of a call, so an operation belongs to a proposal
 * only if the transaction that ran its `safeTxHash` has scheduled it, and has scheduled nothing else in that timelock.
 */
import { Effect } from "effect"
import type { Chain } from "../reading/chain.ts"
import type { WatchedQueue } from "../selectors/queue.ts"
import type { ContractCall } from "../wire/calls/announced.ts"
import { hashOfText } from "../wire/calls/arguments.ts"
import { runBy, scheduledBy, unpackPresumed } from "../wire/calls/batches.ts"
import type { Log } from "../wire/logs.ts"
import { accessManager } from "./access-manager.ts"
import { compoundTimelock } from "./compound-timelock.ts"
import { contentOf } from "./entries.ts"
import { logsSince } from "./logs.ts"
import { timelock } from "./timelock.ts"
import type { InTimelock, QueueBlock, WaitingCall } from "./waiting-call.ts"

const TIMELOCKS = { timelock, "compound-timelock": compoundTimelock, "access-manager": accessManager }

interface Timelock {
  readonly name: InTimelock["queue"]
  readonly address: string
}

/** Whether a queue is one of the timelocks in which a proposal can go on waiting. */
export const isTimelock = (queue: WatchedQueue): queue is WatchedQueue & Timelock => queue.name in TIMELOCKS

/** The blocks from one sample to the next. */
interface Step {
  readonly chain: Chain
  readonly since: QueueBlock
  readonly block: QueueBlock
}

/** Returns the calls that a proposal asks a timelock to schedule. */
export const scheduledIn = ({ calls, executor }: WaitingCall, address: string): ReadonlyArray<ContractCall> =>
  unpackPresumed(calls ?? [], executor)
    .filter(({ to }) => to === address)
    .flatMap(scheduledBy)

/** Returns the timelock or governor that a proposal asks to run calls, and the calls of each such request. Null if it does anything else. */
export const askedToRun = ({ calls, executor }: WaitingCall) => {
  const own = unpackPresumed(calls ?? [], executor).filter(({ through }) => through === null)
  const queue = own[0]?.to
  const isOnlyRun = own.every((call) => call.to === queue && call.value === 0n && runBy(call).length > 0)
  return queue !== undefined && isOnlyRun ? { queue, batches: own.map(runBy) } : null
}

const logsOf = ({ chain, since, block }: Step, address: string, events: ReadonlyArray<string>) =>
  logsSince(chain, { address: [address], topics: [events.map(hashOfText)] }, since.number, block)

/** Lists a timelock's operations from its logs, which are null if they could not be read. */
const listOperations = (
  { chain, since, block }: Step,
  { name, address }: Timelock,
  known: ReadonlyArray<WaitingCall>,
  logs: ReadonlyArray<Log> | null,
) =>
  TIMELOCKS[name].list({
    chain,
    address,
    block,
    previous: { block: since, calls: known, paging: new Set() },
    isLive: false,
    trusted: new Set(),
    warn: () => Effect.void,
    logs: logs ?? [],
    since: since.number,
    wasMissed: () => false,
    hasAllLogs: logs !== null,
  })

/** Returns a proposal as the operations that it has scheduled. It ends with the last of them. */
const asOperations = (
  proposal: WaitingCall,
  { name, address }: Timelock,
  operations: ReadonlyArray<WaitingCall>,
): WaitingCall => {
  const waiting = operations.filter(({ ended }) => ended === null)
  const told = waiting.length > 0 ? waiting : operations
  const first =
    told.findLast(({ ended }) => ended === "run") ?? told.toSorted((a, b) => (a.runsFrom ?? 0) - (b.runsFrom ?? 0))[0]!
  return {
    ...first,
    id: proposal.id,
    executor: address,
    calls: told.flatMap(({ calls }) => calls ?? []),
    sender: proposal.sender,
    details: {
      ...proposal.details,
      operations: told.map(({ id }) => id),
      caller: first.details.caller ?? null,
      may_have_run: first.details.may_have_run ?? null,
    },
    inTimelock: { queue: name, operations },
  }
}

/** Returns a proposal that has just run as the operations that it has scheduled, if that is certain, and otherwise as it is. */
export const linkToOperations = Effect.fnUntraced(function* (
  step: Step,
  proposal: WaitingCall,
  timelocks: ReadonlyArray<Timelock>,
) {
  const { runIn: transaction } = proposal
  const target = transaction && timelocks.find(({ address }) => scheduledIn(proposal, address).length > 0)
  if (!target) return proposal
  const logs = yield* logsOf(step, target.address, TIMELOCKS[target.name].events)
  const operations = (yield* listOperations(step, target, [], logs)).filter((call) => call.transaction === transaction)
  const scheduled = { calls: operations.flatMap(({ calls }) => calls ?? []) }
  const isCertain = contentOf(scheduled) === contentOf({ calls: scheduledIn(proposal, target.address) })
  return isCertain ? asOperations(proposal, target, operations) : proposal
})

/** Returns a proposal whose operations wait in a timelock, with their state at the next sample. */
export const refreshOperations = Effect.fnUntraced(function* (step: Step, proposal: WaitingCall) {
  const { queue: name, operations } = proposal.inTimelock!
  const target = { name, address: proposal.executor }
  const known = operations.filter(({ ended }) => ended === null)
  const listed = yield* listOperations(step, target, known, yield* logsOf(step, target.address, TIMELOCKS[name].events))
  // An operation that another transaction has scheduled again is somebody else's.
  const current = known.map(
    (before): WaitingCall =>
      listed.find(({ id, transaction }) => id === before.id && transaction === before.transaction) ?? {
        ...before,
        ended: "cancelled",
      },
  )
  return asOperations(proposal, target, [...operations.filter(({ ended }) => ended !== null), ...current])
})
