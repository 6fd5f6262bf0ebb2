/* Finds the runs that show what a call leads to, where making its calls as the executor does not. */
import type { Hex } from "viem"
import { encodeFunctionData, parseAbi } from "viem/utils"
import { type ContractCall, plainCall } from "../../wire/calls/announced.ts"
import { schedulesInManager, scheduledBy, unpackPresumed } from "../../wire/calls/batches.ts"
import type { QueueBlock, WaitingCall } from "../waiting-call.ts"
import { senderOf } from "./decoded.ts"
import type { SimulatedCall } from "./simulation.ts"

/**
 * A call that has no time yet is run this much later. That covers a delay of two weeks, and Compound's timelock still accepts it.
 * With a longer delay, the simulation succeeds only once the call is queued.
 */
const LATER_SECONDS = 15 * 86_400

const ABI = parseAbi([
  "function schedule(address, bytes, uint48)",
  "function queue(address[], uint256[], bytes[], bytes32)",
  "function execute(address[], uint256[], bytes[], bytes32)",
])

const laterThan = ({ timestamp }: QueueBlock) => (timestamp ?? 0) + LATER_SECONDS

/** Returns the calls that a call schedules, as one call for each timelock or AccessManager. */
export const scheduledRuns = (call: WaitingCall, block: QueueBlock): ReadonlyArray<SimulatedCall> => {
  const scheduling = unpackPresumed(call.calls ?? [], call.executor).filter((made) => scheduledBy(made).length > 0)
  const callerOf = (made: ContractCall) => (schedulesInManager(made.input) ? senderOf(made, call.executor) : null)
  return Array.from(Map.groupBy(scheduling, (made) => `${made.to} ${callerOf(made)}`).values(), (all) => {
    const executor = all[0]!.to
    const caller = callerOf(all[0]!)
    const calls = all.flatMap(scheduledBy)
    const run: WaitingCall = { ...call, executor, execution: { by: "itself" }, calls, details: {} }
    if (caller === null) return run
    // A manager runs only what it has scheduled, and only for a week, so the run chooses the time.
    const time = laterThan(block)
    const queueing = calls.map(({ to, input }) => ({
      from: caller,
      to: executor,
      input: encodeFunctionData({ abi: ABI, functionName: "schedule", args: [to as Hex, input as Hex, time] }),
    }))
    return { ...run, details: { caller }, later: { time, queueing } }
  })
}

/**
 * Returns the call that asks a governor to run a passed proposal, if that calls the governor itself. OpenZeppelin's accepts
 * its own setters in no other way.
 */
export const runByGovernor = (call: WaitingCall, block: QueueBlock): SimulatedCall | null => {
  const { proposal, calls, executor, stage, runsFrom } = call
  if (proposal === undefined || stage === "proposed" || executor === proposal.governor) return null
  const { governor, descriptionHash } = proposal
  if (!calls?.some(({ to }) => to === governor)) return null
  const args = [
    calls.map(({ to }) => to as Hex),
    calls.map(({ value }) => value),
    calls.map(({ input }) => input as Hex),
    descriptionHash as Hex,
  ] as const
  const inputOf = (functionName: "queue" | "execute") => encodeFunctionData({ abi: ABI, functionName, args })
  const run = { ...call, calls: [plainCall(governor, 0n, inputOf("execute"))] }
  if (stage === "ready") return run
  const queueing = stage === "approved" ? [{ from: executor, to: governor, input: inputOf("queue") }] : []
  return { ...run, later: { time: runsFrom ?? laterThan(block), queueing } }
}
