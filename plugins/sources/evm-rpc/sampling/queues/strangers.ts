/*
 * Strangers can make any number of proposals to a governor, so only a few that have not passed are told at a time. The others
 * are followed silently, and are told when they pass or when there is capacity.
 */
import { counted } from "../../../../../core/plugin/index.ts"
import type { Entry } from "../../queues/listing.ts"
import type { WaitingCall } from "../../queues/waiting-call.ts"

const MAX_TOLD = 10

/** Returns the proposals of a governor for which there is no capacity. */
export const surplusProposals = (
  calls: ReadonlyArray<WaitingCall>,
  earlier: ReadonlyArray<Entry>,
): ReadonlyArray<WaitingCall> => {
  const wasSilent = new Map(earlier.map(({ call, isSilent }) => [call.id, isSilent]))
  const unpassed = calls.filter(({ stage, ended }) => stage === "proposed" && ended !== "run")
  const {
    told = [],
    over = [],
    untold = [],
  } = Object.groupBy(unpassed, ({ id, ended }) => {
    if (wasSilent.get(id) === false) return "told"
    return wasSilent.has(id) && ended !== null ? "over" : "untold"
  })
  const capacity = Math.max(0, MAX_TOLD - told.filter(({ ended }) => ended === null).length)
  return [...over, ...untold.slice(capacity)]
}

/** The warning of a monitor about the surplus proposals that are still open. There is none without them. */
export const surplusTexts = (surplus: ReadonlyArray<WaitingCall>): ReadonlyArray<string> => {
  const { length } = surplus.filter(({ ended }) => ended === null)
  const subject = `${counted(length, "proposal")} ${length === 1 ? "is" : "are"}`
  return length === 0 ? [] : [`${subject} not told yet, because too many are open; any that passes is told at once`]
}
