import type { Fields, FieldValue } from "../../../../core/plugin/index.ts"
import { type Choose, chooseHighest, chooseLowest, perInteger, type Sampled } from "../reading/state/extremes.ts"
import type { Member } from "../reading/state/read-check.ts"
import { hasIntegers } from "../selectors/state-window.ts"
import type { WatchedState } from "../selectors/state.ts"
import { internalTransfersIn, lossBesideFall, totalLost, withInternalTransfers } from "./internal-transfers/stored.ts"
import { NOTES } from "./notes.ts"
import type { MemberAnswers, Sample } from "./sample.ts"
import { readingsIn, Step, valueIn } from "./step.ts"

/**
 * The fields `highest`, `lowest`, `trusted` and `forwarded` of a member's sample.
 *
 * @param window oldest first, and ending with that sample
 */
export const extremesOf = (watched: WatchedState, member: Member, window: ReadonlyArray<Sample>): Fields => {
  const fields: Record<"highest" | "lowest" | "trusted", Record<string, FieldValue>> = {
    highest: {},
    lowest: {},
    trusted: {},
  }
  let forwarded: Fields | null = null
  for (const [index, read] of watched.reads.entries()) {
    const { name, type } = read
    if (!hasIntegers(type)) continue
    const request = member.requests[index]!
    const readings = readingsIn(window, member.key, read, request)
    const points = readings.map(({ reading }, i): Sampled<FieldValue> => {
      const before = watched.trusted.get(name)?.size ? readings[i - 1]?.reading : undefined
      const sent = before && new Step(watched, member, index, before, reading).finding(NOTES.trusted)
      const value = valueIn(reading, read, request)
      return { value, block: reading.block, trusted: sent ?? 0n, unchecked: sent === null }
    })
    const hasValue = readings.at(-1)?.sample === window.at(-1)
    const transfers = hasValue ? internalTransfersIn(readings.at(-1)!.reading, request, watched.trusted.get(name)) : []
    const highest: Choose = (all) => chooseHighest(withInternalTransfers(all, transfers))
    const lost = transfers.filter(({ leftAt }) => leftAt > (points[0]!.block.timestamp ?? 0))
    const [largest] = lost.toSorted((a, b) => Number(b.left - a.left))
    if (largest)
      forwarded = { to: largest.receiver, value: totalLost(lost.filter((one) => one.receiver === largest.receiver)) }
    fields.highest[name] = hasValue ? perInteger(type, points, highest) : null
    fields.lowest[name] = hasValue ? perInteger(type, points, chooseLowest) : null
    fields.trusted[name] = hasValue ? points.at(-1)!.trusted : 0n
  }
  return { ...fields, forwarded }
}

/**
 * Corrects the field `previous` for internal transfers, so that a balance differs from it by what the watch has lost since.
 * Otherwise an open alert would page again when the rest of the funds is moved to safety.
 */
export const previousForWatch = (
  previous: Fields,
  { reads, trusted }: WatchedState,
  { requests }: Member,
  [before, now]: readonly [MemberAnswers, MemberAnswers],
): Fields => {
  const values = { ...(previous["reads"] as Fields) }
  for (const [index, { name }] of reads.entries()) {
    const value = values[name]
    if (typeof value === "bigint")
      values[name] = value + lossBesideFall(before, now, requests[index]!, trusted.get(name))
  }
  return { ...previous, reads: values }
}
