import { type Fields, harmless, type TestEvent } from "../../../../../core/plugin/index.ts"
import { evmAddress } from "../../../../shared/evm-address.ts"
import { carryPeaks } from "../../../../shared/extremes.ts"
import { fieldAt } from "../../../../shared/test-events.ts"
import { hasIntegers, hasPeaks } from "../../selectors/state-window.ts"
import { reachOf, type WatchedState } from "../../selectors/state.ts"
import { peakAt, peakField, type Peaks } from "../../sampling/peaks.ts"
import { chooseHighest, chooseLowest, perInteger } from "../../reading/state/extremes.ts"
import type { SampleBlock } from "../../stored.ts"

type Event = TestEvent<unknown, unknown>

const UNANNOUNCED = { complete: true, previous: { complete: true } }

export const sampleDefaults = (watched: WatchedState, { written, primary, time }: Event): Fields => {
  const { rows, every, ago, announcers, trusted } = watched
  const age = ago ?? (every.unit === "seconds" ? every.length : 0)
  return {
    ...(rows[0] && { key: rows[0].key }),
    previous:
      written["previous"] == null ? null : { block: { number: primary - 1, timestamp: Math.floor(time / 1000) - age } },
    announced: Object.fromEntries(announcers.keys().map((name) => [name, UNANNOUNCED])),
    trusted: Object.fromEntries(trusted.keys().map((name) => [name, 0n])),
  }
}

/** Returns the fields `previous`, `highest` and `lowest` of a test's sample, from the earlier samples of its member. */
export const comparisonsOf = (watched: WatchedState, fields: Fields, { earlier, time }: Event): Fields => {
  const own = earlier.filter((one) => one.fields["key"] === fields["key"])
  const oldEnough = own.findLastIndex((one) => one.time <= time - (reachOf(watched) ?? 0) * 1000)
  const last = (watched.ago === null ? own.at(-1) : own[oldEnough])?.fields
  if (watched.window === null) return { ...(last && { previous: last }) }
  const before = own.slice(Math.max(0, oldEnough)).map((one) => one.fields)
  const window = [...before, ...(fields["previous"] === null ? [] : [fields["previous"] as Fields]), fields]
  const reads = watched.reads.filter(({ name, type }) => hasIntegers(type) && fieldAt(fields, `reads.${name}`) !== null)
  const pointsOf = (name: string, samples = window) =>
    samples
      .map((sample) => ({
        value: fieldAt(sample, `reads.${name}`),
        trusted: (fieldAt(sample, `trusted.${name}`) ?? 0n) as bigint,
        block: sample["block"] as SampleBlock,
        unchecked: false,
      }))
      .filter(({ value }) => value !== null)
  const [highest, lowest] = [chooseHighest, chooseLowest].map((choose) =>
    Object.fromEntries(reads.map(({ name, type }) => [name, perInteger(type, pointsOf(name), choose)])),
  )
  const all = [...own.slice(0, Math.max(0, oldEnough)).map((one) => one.fields), ...window]
  const peaksOf = (name: string) => {
    const points = pointsOf(name, all).map((point) => ({ ...point, value: point.value as bigint }))
    let peaks: Peaks = []
    for (const [i, point] of points.slice(1).entries()) {
      const next = { ...point, time: point.block.timestamp ?? 0 }
      peaks = carryPeaks(
        [...peaks, peakAt(points[i]!.value, 0n, points[i]!.block, next.time)],
        next,
        watched.longWindow!,
      )
    }
    return peaks.map((peak) => peakField(peak, points.at(-1)!.value))
  }
  return {
    ...(last && { previous: last }),
    highest: highest!,
    lowest: lowest!,
    ...(watched.longWindow !== null && {
      peaks: Object.fromEntries(watched.reads.filter(hasPeaks).map(({ name }) => [name, peaksOf(name)])),
    }),
  }
}

/**
 * Says why a test's sample is of no member in the selector's `each`; null if it is. Only a table is checked, because
 * the members of a factory or a function are on the chain.
 */
export const sampleMiss = ({ rows }: WatchedState, { key = "" }: Fields): string | null =>
  rows.length === 0 || rows.some((row) => row.key === (evmAddress.parse(String(key)) ?? key))
    ? null
    : `its \`key\` is ${harmless(String(key), 130)}, which is not in the selector's \`each\``
