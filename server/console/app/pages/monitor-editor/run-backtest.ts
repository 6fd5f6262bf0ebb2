import { useEffect, useRef, useState } from "react"
import { subscribe } from "../../api/follow.ts"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import type { ApiError } from "../../api/request.ts"
import { type Marked, MAX_MARKED } from "../../ui/value-plots/marks.ts"
import type { MonitorInput } from "./draft.ts"

const BACKTEST = graphql(`
  subscription BacktestDraft(
    $input: MonitorInput
    $last: String
    $from: BigInt
    $to: BigInt
    $since: DateTime
    $until: DateTime
  ) {
    backtest(input: $input, last: $last, from: $from, to: $to, since: $since, until: $until) {
      type: __typename
      scanned
      ... on BacktestMatch {
        payload
        emission
        match {
          time
          alert {
            id
            status
            since
          }
        }
      }
      ... on BacktestSkipped {
        from
        to
        count
        reason
      }
      ... on BacktestProgress {
        total
        from
        to
        fromTime
        toTime
        events
        hits
        matches
        failures
        problems
        waitingFor
        values {
          key
          label
          series {
            name
            decimals
            unit
            points {
              time
              value
            }
          }
        }
      }
    }
  }
`)

type Item = ResultOf<typeof BACKTEST>["backtest"]
type Progress = Extract<Item, { type: "BacktestProgress" }>

export type Range = Readonly<Partial<Record<"last" | "from" | "to" | "since" | "until", string>>>

export interface Backtest {
  readonly input: MonitorInput
  readonly state: "running" | "done" | "cancelled" | "failed"
  readonly error?: ApiError
  readonly progress?: Progress
  /** The number of matches over time; empty if the blocks have no time. */
  readonly counts: ReadonlyArray<{ readonly time: string; readonly count: number }>
  /** The first few ranges, and the number of blocks in all of them. */
  readonly skipped: ReadonlyArray<Extract<Item, { type: "BacktestSkipped" }>>
  readonly unread: number
  /** The newest matches, oldest first, for the marks of a plot. */
  readonly marked: ReadonlyArray<Marked>
  /** The payloads of the newest emissions, oldest first. */
  readonly samples: ReadonlyArray<ReadonlyArray<string>>
}

const PAINT_MS = 250
const MAX_BARS = 60
const MAX_SAMPLES = 20
const MAX_SKIPPED = 5
const STEPS_S = [1, 5, 15, 60, 300, 900, 1_800, 3_600, 10_800, 21_600, 43_200, 86_400]

const barsOf = ({ fromTime, toTime }: Progress) => {
  if (fromTime === null || toTime === null) return { start: 0, step: 1, counts: [] }
  const from = Date.parse(fromTime)
  const to = Date.parse(toTime)
  const least = (to - from) / 1000 / MAX_BARS
  const step = 1000 * (STEPS_S.find((one) => one >= least) ?? Math.ceil(least / 86_400) * 86_400)
  const start = from - (from % step)
  return { start, step, counts: Array.from({ length: Math.floor((to - start) / step) + 1 }, () => 0) }
}

/** Reports a few times a second, and keeps little, however many matches there are. Returns what cancels it. */
const run = (input: MonitorInput, range: Range, report: (backtest: Backtest) => void): (() => void) => {
  let progress: Progress | undefined
  let bars: { start: number; step: number; counts: Array<number> } = { start: 0, step: 1, counts: [] }
  let emission: string | null = null
  let unread = 0
  const skipped: Array<Backtest["skipped"][number]> = []
  const samples: Array<Array<string>> = []
  const marked: Array<Marked> = []

  const take = (item: Item) => {
    if (item.type === "BacktestProgress") {
      if (progress === undefined) bars = barsOf(item)
      progress = item
    } else if (item.type === "BacktestSkipped") {
      unread += item.count
      if (skipped.length < MAX_SKIPPED) skipped.push(item)
    } else {
      if (item.emission === null || item.emission !== emission) samples.push([])
      ;({ emission } = item)
      samples.at(-1)!.push(item.payload)
      if (samples.length > MAX_SAMPLES) samples.shift()
      marked.push({ ...item.match, event: JSON.parse(item.payload).event })
      if (marked.length > MAX_MARKED) marked.shift()
      const bar = Math.floor((Date.parse(item.match.time ?? "") - bars.start) / bars.step)
      if (bar in bars.counts) bars.counts[bar]!++
    }
  }
  const paint = (state: Backtest["state"], error?: ApiError) => {
    if (state !== "running") clearInterval(timer)
    const counts = bars.counts.map((count, i) => ({ time: new Date(bars.start + i * bars.step).toISOString(), count }))
    report({
      input,
      state,
      error,
      progress,
      counts,
      unread,
      skipped: [...skipped],
      samples: [...samples],
      marked: [...marked],
    })
  }
  const timer = setInterval(() => paint("running"), PAINT_MS)
  paint("running")
  const stop = subscribe(
    BACKTEST,
    { input, ...range },
    {
      onData: ({ backtest }) => take(backtest),
      onError: (error) => paint("failed", error),
      onComplete: () => paint("done"),
    },
  )
  return () => (stop(), paint("cancelled"))
}

/** Runs one backtest at a time. Leaving the page ends it. */
export const useBacktest = () => {
  const [backtest, setBacktest] = useState<Backtest>()
  const cancel = useRef<() => void>(undefined)
  useEffect(() => () => cancel.current?.(), [])
  return {
    backtest,
    cancel: () => cancel.current?.(),
    start: (input: MonitorInput, range: Range) => {
      cancel.current?.()
      cancel.current = run(input, range, setBacktest)
    },
  }
}
