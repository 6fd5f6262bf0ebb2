import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { HOUR } from "../../../../support/constants.ts"
import { type Amounts, replay, type Series } from "../../../../support/series.ts"

export const START = 1_700_000_000

/** Each step changes some amounts, this many seconds after the one before. */
export const seriesOf = (kind: Series["kind"], seconds: number, ...steps: ReadonlyArray<Amounts>): Series => {
  const points: Array<Series["points"][number]> = []
  for (const [i, step] of steps.entries()) points.push([START + i * seconds, { ...points.at(-1)?.[1], ...step }])
  return { kind, points }
}

/** What is left after each of some steps that take this share. */
export const drain = (from: number, percent: number, steps: number): ReadonlyArray<number> =>
  Array.from({ length: steps }, (_, i) => from * (1 - percent / 100) ** (i + 1))

/** Two hours apart, so that each step stands alone. */
export const APART = 2 * HOUR + 60

/** Each message as `page USDC 3`, with the number of its step. */
export const levelsOf = Effect.fnUntraced(function* (series: Series, preset = "funds-leaving", values: object = {}) {
  const told = yield* replay(series, [[preset, values]])
  const stepAt = (time: number) => series.points.findLastIndex((point) => point[0] <= time)
  return told.map(({ isPage, title, time }) => `${isPage ? "page" : "warning"} ${title.split(" ")[0]} ${stepAt(time)}`)
})

export const expectLevels = (series: Series, ...expected: ReadonlyArray<string>) =>
  Effect.map(levelsOf(series), (told) => assert.sameMembers(told, [...expected]))

/** The step of the first page, or -1. */
export const firstPage = (series: Series) =>
  Effect.map(levelsOf(series), (told) => Number(told.find((one) => one.startsWith("page"))?.split(" ")[2] ?? -1))
