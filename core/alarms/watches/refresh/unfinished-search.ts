/* Continues a search for controllers that an inspection could not finish. */
import { backoff } from "../../../base/backoff.ts"
import type { Inspection } from "../../../plugin/contract/preset.ts"
import type { UnfinishedSearch } from "../state.ts"

/** The first and the longest wait before the search is continued. */
const WAIT = { firstMs: 30_000, longestMs: 86_400_000 }

/** How many inspections in a row must leave the search unfinished before that is a fault. */
const FAULT_AFTER = 3

/**
 * For how many tries, which take about eight hours, the monitors of a controller that is found late begin where the first
 * try would have begun them. After that they look back only to the last try, and not over months of a broken node.
 */
const MAX_TRIES_FROM_START = 10

/**
 * Returns the state of the search after a new inspection; undefined if that has finished it.
 *
 * @param since the primary after which the monitors of this inspection judge
 */
export const searchAfter = (
  before: UnfinishedSearch | undefined,
  { unfinishedControl: reason }: Inspection,
  since: number | null,
): UnfinishedSearch | undefined => {
  const tries = (before?.tries ?? 0) + 1
  return reason === undefined
    ? undefined
    : { reason, tries, since: before && tries <= MAX_TRIES_FROM_START ? before.since : since }
}

/** Returns the wait in ms before a search is continued: 30 s after its first try, and 60 s after its second. */
export const waitToContinue = ({ tries }: UnfinishedSearch): number => backoff(WAIT.firstMs, WAIT.longestMs, tries)

/** Returns the text of a search's fault; undefined while it is none. */
export const faultOfSearch = ({ tries, reason }: UnfinishedSearch): string | undefined =>
  tries < FAULT_AFTER
    ? undefined
    : `a takeover can go unseen, because the search for its controllers does not finish: ${reason}`
