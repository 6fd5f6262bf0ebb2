import { execFile } from "node:child_process"
import { join } from "node:path"
import { Effect } from "effect"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { programPath } from "../../support/programs.ts"

export const DEPLOY = join(import.meta.dirname, "../../../deploy")
export const RULES = join(DEPLOY, "alerts.yml")

/** Returns promtool's complaints, or null if it has none. */
export const promtool = (args: ReadonlyArray<string>, input?: string): Effect.Effect<string | null> =>
  Effect.callback((resume) => {
    const child = execFile(programPath("promtool"), args, (error, stdout) =>
      resume(Effect.succeed(error === null ? null : error.message + stdout)),
    )
    if (input !== undefined) child.stdin!.end(input)
  })

/** Two bodies of /metrics, in order. */
export type Scrapes = readonly [string, string]

export const samplesOf = (body: string): ReadonlyMap<string, number> =>
  new Map(body.matchAll(/^(\w.*) (\S+)$/gm).map(([, series, value]) => [series!, Number(value)]))

/** Longer than any rule waits. */
const MINUTES = 15

/** Lets the scraped state last: gauges stay, and each minute counters grow as they did between the scrapes. */
export const seriesOf = ([first, second]: Scrapes, instance = "test"): ReadonlyArray<Series> => {
  const before = samplesOf(first)
  return [...samplesOf(second), ["up", 1] as const].map(([series, value]) => {
    const [, name, labels = ""] = /^(\w+)(?:\{(.*)\})?$/.exec(series)!
    const step = /_(total|bucket|sum|count)$/.test(name!) ? value - (before.get(series) ?? 0) : 0
    return {
      series: `${name}{job="blockwatcher",instance="${instance}",${labels}}`,
      values: Array.from({ length: MINUTES + 1 }, (_, i) => value + i * step).join(" "),
    }
  })
}

/** A series with a value for each minute, in promtool's notation. */
export interface Series {
  readonly series: string
  readonly values: string
}

/** Checks that each query returns exactly the series with these labels, with the value 1, once `minutes` have passed. */
export const checkSeries = Effect.fnUntraced(function* (
  input: ReadonlyArray<Series>,
  queries: ReadonlyArray<readonly [query: string, labels: ReadonlyArray<string>]>,
  minutes = MINUTES,
) {
  const folder = yield* temporaryFolder
  const checks = queries.map(([expr, expected]) => ({
    expr,
    eval_time: `${minutes}m`,
    exp_samples: expected.map((labels) => ({ labels, value: 1 })),
  }))
  const tests = [{ interval: "1m", input_series: input, promql_expr_test: checks }]
  yield* writeFiles(folder, { "test.json": { rule_files: [RULES], tests } })
  return yield* promtool(["test", "rules", join(folder, "test.json")])
}, Effect.scoped)

/** Complains unless exactly these alerts fire. */
export const checkAlerts = (scrapes: Scrapes, alerts: ReadonlyArray<string>) =>
  checkSeries(seriesOf(scrapes), [
    [
      `group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[${MINUTES}m]))`,
      alerts.map((name) => `{alertname="Blockwatcher${name}"}`),
    ],
  ])

/** Complains about each query that returns nothing, or only NaN. */
export const checkQueries = (scrapes: Scrapes, queries: ReadonlyArray<string>) =>
  checkSeries(
    seriesOf(scrapes),
    queries.map((query) => [`group((${query}) > -Inf)`, ["{}"]]),
  )
