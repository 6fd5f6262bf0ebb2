import type { Fields } from "../../../../core/plugin/index.ts"
import { carryPeaks, type Peak, type Point } from "../../../shared/extremes.ts"
import type { Member } from "../reading/state/read-check.ts"
import type { StateRequest } from "../selectors/reads/request.ts"
import { hasPeaks } from "../selectors/state-window.ts"
import type { WatchedState } from "../selectors/state.ts"
import type { SampleBlock } from "../stored.ts"
import { carriedLossesIn, totalHeld, internalTransfersIn } from "./internal-transfers/stored.ts"
import { hasNote, NOTES, readNote, writeNote } from "./notes.ts"
import type { MemberAnswers, Sample } from "./sample.ts"
import { checksumOf, NOBODY, readingsIn, Step, valueIn } from "./step.ts"

/*
 * Finds the peaks of `long_window`: the earlier balances that the present one has not regained. Each sample stores its
 * own peaks, so they belong to its fork and outlast a restart.
 */

export type Peaks = ReadonlyArray<Peak<Point & { readonly block: SampleBlock }>>

export const peakAt = (value: bigint, trusted: bigint, block: SampleBlock, time: number): Peaks[number] => ({
  point: { value, trusted: 0n, block },
  trusted,
  time,
})

const tupleOf = ({ point, trusted, time }: Peaks[number]) => [point.value, trusted, point.block, time] as const

/**
 * Returns the losses that a wallet shares with other wallets of its watch, as peaks. A wallet that holds 810 and has taken
 * over a loss of 190 has a peak of 1,000.
 */
const carriedPeaks = ({ longWindow }: WatchedState, reading: MemberAnswers, request: StateRequest, now: bigint) => {
  const carried = carriedLossesIn(reading, request)
  if (carried?.movedAt == null || carried.movedAt < (reading.block.timestamp ?? 0) - longWindow!) return []
  const sent = BigInt(carried.sent)
  return carried.losses.map(({ amount, block, time }) =>
    peakField(peakAt(now + sent + BigInt(amount), sent, block, time), now),
  )
}

/**
 * Returns the peaks of one read, and notes them in the newest reading. It continues from the newest reading that has
 * stored peaks. If none has, there were no peaks when the window began.
 */
const peaksOfRead = (watched: WatchedState, member: Member, index: number, window: ReadonlyArray<Sample>) => {
  const read = watched.reads[index]!
  const request = member.requests[index]!
  const readings = readingsIn(window, member.key, read, request)
  if (readings.at(-1)?.sample !== window.at(-1)) return { peaks: [], isNew: false }
  const valueAt = (i: number) => valueIn(readings[i]!.reading, read, request) as bigint
  const subject = { request: request.key, trusted: checksumOf(watched.trusted.get(read.name) ?? NOBODY) }
  const last = readings.length - 1
  const from = Math.max(
    0,
    readings.findLastIndex(({ reading }) => hasNote(reading, NOTES.peaks, subject)),
  )
  let peaks: Peaks = (readNote(readings[from]!.reading, NOTES.peaks, subject) ?? []).map((tuple) => peakAt(...tuple))
  for (let i = from + 1; i <= last; i++) {
    if (peaks.length === 0 && valueAt(i) >= valueAt(i - 1)) continue
    const step = new Step(watched, member, index, readings[i - 1]!.reading, readings[i]!.reading)
    const trusted = step.finding(NOTES.trusted) ?? 0n
    const next = { value: valueAt(i), trusted, time: readings[i]!.reading.block.timestamp ?? 0 }
    const before = peakAt(valueAt(i - 1), 0n, readings[i - 1]!.reading.block, next.time)
    peaks = carryPeaks([...peaks, before], next, watched.longWindow!)
  }
  const isNew = from < last && peaks.length > 0
  if (isNew) writeNote(readings[last]!.reading, NOTES.peaks, subject, peaks.map(tupleOf))
  // What was moved within a watch may yet leave, so it is not stored with the peaks.
  const transfers = internalTransfersIn(readings[last]!.reading, request, watched.trusted.get(read.name))
  const fields = peaks.flatMap((peak) => {
    const trusted = peak.trusted + totalHeld(transfers.filter(({ block }) => block.number >= peak.point.block.number))
    return peak.point.value - trusted > valueAt(last) ? [peakField({ ...peak, trusted }, valueAt(last))] : []
  })
  return { peaks: [...fields, ...carriedPeaks(watched, readings[last]!.reading, request, valueAt(last))], isNew }
}

export const peakField = ({ point: { value, block }, trusted }: Peaks[number], now: bigint): Fields => ({
  value,
  fall: value - trusted - now,
  trusted,
  block,
})

/**
 * The field `peaks` of a member's sample, and whether some were noted in the sample.
 *
 * @param window oldest first, and ending with that sample
 */
export const peaksOf = (watched: WatchedState, member: Member, window: ReadonlyArray<Sample>) => {
  if (watched.longWindow === null) return { field: null, isNew: false }
  const all = watched.reads.flatMap((read, i) =>
    hasPeaks(read) ? [{ name: read.name, ...peaksOfRead(watched, member, i, window) }] : [],
  )
  return {
    field: Object.fromEntries(all.map(({ name, peaks }) => [name, peaks])),
    isNew: all.some(({ isNew }) => isNew),
  }
}
