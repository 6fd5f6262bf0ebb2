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
const seriesOf = ([first, second]: Scrapes) => {
  const before = samplesOf(first)
  return [...samplesOf(second), ["up", 1] as const].map(([series, value]) => {
    const [, name, labels = ""] = /^(\w+)(?:\{(.*)\})?$/.exec(series)!
    const step = /_(total|bucket|sum|count)$/.test(name!) ? value - (before.get(series) ?? 0) : 0
    return {
      series: `${name}{job="blockwatcher",instance="test",${labels}}`,
      values: Array.from({ length: MINUTES + 1 }, (_, i) => value + i * step).join(" "),
    }
  })
}

/** Checks that each query returns exactly the series with these labels, with the value 1. */
const evaluate = Effect.fnUntraced(function* (
  scrapes: Scrapes,
  queries: ReadonlyArray<readonly [query: string, labels: ReadonlyArray<string>]>,
) {
  const folder = yield* temporaryFolder
  const checks = queries.map(([expr, expected]) => ({
    expr,
    eval_time: `${MINUTES}m`,
    exp_samples: expected.map((labels) => ({ labels, value: 1 })),
  }))
  const tests = [{ interval: "1m", input_series: seriesOf(scrapes), promql_expr_test: checks }]
  yield* writeFiles(folder, { "test.json": { rule_files: [RULES], tests } })
  return yield* promtool(["test", "rules", join(folder, "test.json")])
}, Effect.scoped)

/** Complains unless exactly these alerts fire. */
export const checkAlerts = (scrapes: Scrapes, alerts: ReadonlyArray<string>) =>
  evaluate(scrapes, [
    [
      `group by (alertname) (max_over_time(ALERTS{alertstate="firing"}[${MINUTES}m]))`,
      alerts.map((name) => `{alertname="Blockwatcher${name}"}`),
    ],
  ])

/** Complains about each query that returns nothing, or only NaN. */
export const checkQueries = (scrapes: Scrapes, queries: ReadonlyArray<string>) =>
  evaluate(
    scrapes,
    queries.map((query) => [`group((${query}) > -Inf)`, ["{}"]]),
  )
