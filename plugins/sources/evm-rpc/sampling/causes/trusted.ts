import { BigInt as BigInts, Effect } from "effect"
import type { Chain, Reading } from "../../reading/chain.ts"
import type { DueSample } from "../due-sample.ts"
import type { Fork } from "../fork.ts"
import type { History } from "../history.ts"
import { NOTES } from "../notes.ts"
import { readingsIn, Step } from "../step.ts"
import { type Outflow, outflowsOf, totalOf } from "./outflows.ts"
import { runSearches, withRetries } from "./searches.ts"

/** How long the network waits after a fall to learn where the funds went. After that, the whole fall counts. */
export const TIMEOUT = "20 seconds"

/** The new samples of one monitor, and its earlier ones. */
export interface Series {
  readonly history: History
  readonly due: ReadonlyArray<DueSample>
}

/**
 * Returns the falls whose transfers were not read yet. After an edit of `trusted`, that is every fall in the window.
 */
const uncheckedFalls = ({ history, due }: Series) => {
  const watched = due[0]?.route.watched
  if (watched === undefined || watched.trusted.size === 0) return []
  const samples = [...history.before(due[0]!.sample.block.number), ...due.map(({ sample }) => sample)]
  const members = new Map(due.flatMap(({ complete }) => complete.map((member) => [member.key, member] as const)))
  return [...members.values()].flatMap((member) =>
    watched.reads.flatMap((read, index) => {
      if (!watched.trusted.get(read.name)?.size) return []
      const readings = readingsIn(samples, member.key, read, member.requests[index]!)
      return readings
        .slice(1)
        .map(({ sample, reading }, i) => ({
          sample,
          step: new Step(watched, member, index, readings[i]!.reading, reading),
        }))
        .filter(({ step }) => step.fall > 0n && step.finding(NOTES.trusted) === undefined)
    }),
  )
}

/**
 * Returns the part of a fall that went to trusted receivers. Payments to others explain the fall first, so that a
 * deposit which is passed on cannot cover a theft. If 100 arrive, 100 go to a trusted receiver and 50 are stolen, none
 * of the fall of 50 is trusted.
 */
const trustedPartOf = ({ fall, trusted }: Step, outflows: ReadonlyArray<Outflow>): bigint => {
  const toTrusted = totalOf(outflows.filter(({ to }) => trusted.has(to)))
  return BigInts.clamp(fall - (totalOf(outflows) - toTrusted), { minimum: 0n, maximum: toTrusted })
}

/**
 * Notes and stores how much of each fall went to trusted receivers. A fall whose transfers cannot be read counts in full.
 * Fails in an outage or after a reorg, so that those cause no false alarm.
 */
export const findTrusted = (chain: Chain, fork: Fork, all: ReadonlyArray<Series>): Reading<void> => {
  const searches = all.flatMap(uncheckedFalls).map(({ sample, step }) => {
    const find = Effect.map(withRetries(outflowsOf(chain, fork, step)), (sent) => sent && trustedPartOf(step, sent))
    return { sample, step, what: NOTES.trusted, find }
  })
  return runSearches(chain, TIMEOUT, searches, fork.verify)
}
