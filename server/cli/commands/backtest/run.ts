import { Console, Effect, Option, Stream } from "effect"
import { type BacktestRange, checkRange, type SavedTest } from "../../../../core/history/backtest/for-server.ts"
import { CommandFailed } from "../../client/command-failed.ts"
import { isServerUp } from "../../client/is-up.ts"
import { configuredSeeds } from "../../terminal/hints.ts"
import type { Run } from "./items.ts"
import { readMonitorFile } from "./monitor-file.ts"
import { makeProgressLine } from "./progress.ts"
import { Summary } from "./summary.ts"
import { checkTestPath, saveTests } from "./test-file.ts"

/** Waits until the reader has taken the text. If it has left, as `head` does, the command stops. */
const write = (text: string) =>
  Effect.callback<void>((resume) => {
    process.stdout.write(text, (error) => resume(error == null ? Effect.void : Effect.interrupt))
  })

/** Follows a backtest and prints its result. Returns why matches may be missing, or null. */
const show = Effect.fnUntraced(function* ({ id, noun, items }: Run, summary: Summary, json: boolean) {
  const follow = Effect.gen(function* () {
    const line = yield* makeProgressLine
    yield* Stream.runForEachArray(
      items,
      Effect.fnUntraced(function* (chunk) {
        for (const item of chunk) summary.add(item)
        const lines = json ? chunk.flatMap((item) => (item._tag === "BacktestMatch" ? `${item.payload}\n` : [])) : []
        if (lines.length > 0)
          yield* Effect.andThen(process.stdout.isTTY ? line.hide : Effect.void, write(lines.join("")))
        if (summary.progress !== null) yield* line.show({ ...summary.progress, noun })
      }),
    )
  })
  const print = Effect.gen(function* () {
    const { warnings } = summary
    if (!json) yield* Console.log([...(yield* summary.result(id)), ...warnings].join("\n\n"))
    else if (warnings.length > 0) yield* Console.error(warnings.join("\n\n"))
  })
  const printPart = Effect.suspend(() => {
    if (summary.progress === null || json) return Effect.void
    const next = summary.progress.from + summary.progress.scanned
    return Effect.andThen(print, Console.log(`\nStopped before ${noun} ${next}: this is not the whole result.`))
  })
  yield* Effect.onInterrupt(Effect.scoped(follow), () => printPart)
  if (summary.progress === null || summary.progress.scanned < summary.progress.total) {
    return yield* new CommandFailed({ reason: "the server ended the backtest early; it may be shutting down" })
  }
  yield* print
  if (summary.hasUnread) return `some ${noun}s could not be read`
  return summary.progress.failures > 0 ? "the monitor failed on some events" : null
})

export const runCommand = Effect.fnUntraced(function* (options: {
  readonly monitor: string
  readonly range: BacktestRange
  readonly seeds: string | null
  readonly url: Option.Option<string>
  readonly json: boolean
  readonly testFile: string | null
}) {
  const { range, url, json, testFile } = options
  const saveTest = testFile !== null
  if (saveTest) yield* checkTestPath(testFile)
  yield* checkRange(range)
  const configured = Option.isNone(url) ? yield* configuredSeeds : null
  const monitors = (yield* readMonitorFile(options.monitor, options.seeds ?? configured)) ?? [options.monitor]
  // A server is preferred, because it keeps the backtest within the network's limit on requests.
  const seeds = options.seeds ?? (configured === null || (yield* isServerUp) ? null : configured)
  const runs: ReadonlyArray<Run> =
    seeds === null
      ? yield* (yield* Effect.promise(() => import("./on-server.ts"))).onServer(url, monitors, range, json, saveTest)
      : yield* (yield* Effect.promise(() => import("./with-seeds.ts"))).withSeeds(seeds, monitors, range, saveTest)
  const gaps = new Set<string>()
  const saved = new Map<string, SavedTest>()
  for (const run of runs) {
    if (run !== runs[0] && !json) yield* Console.log("")
    const summary = new Summary(run.noun)
    const gap = yield* show(run, summary, json)
    for (const test of summary.progress?.tests ?? []) saved.set(run.id, test)
    if (gap !== null) gaps.add(gap)
  }
  if (saveTest) yield* saveTests(testFile, saved)
  if (gaps.size > 0)
    return yield* new CommandFailed({ reason: `${[...gaps].join(" and ")}, so matches may be missing` })
}, Effect.scoped)
