import { existsSync } from "node:fs"
import { basename, resolve } from "node:path"
import { Console, Effect, Result } from "effect"
import { counted, oneLine } from "../../../../core/base/for-server.ts"
import { mayHoldSeeds } from "../../../../core/definitions/for-server.ts"
import { isTestFile, loadTestRunner, type WrittenTest } from "../../../../core/history/tests/for-server.ts"
import { firstProblems } from "../../../../core/model/for-server.ts"
import { builtInSources } from "../../../../core/plugin/for-server.ts"
import { failed } from "../../client/command-failed.ts"
import { offlinePlugins } from "../../runtime/offline-plugins.ts"
import { openSeeds } from "../../runtime/offline.ts"
import { colour } from "../../terminal/colours.ts"
import { configuredSeeds } from "../../terminal/hints.ts"
import { defaultDirectory, filesAt, placesOf, readTests } from "./files.ts"
import { settingsIn } from "./settings.ts"

const { decodeTest, runTest, selectorWarning } = await loadTestRunner()

const withPlugins = Effect.provide(offlinePlugins([builtInSources]))

export const runTests = Effect.fnUntraced(function* (target: string | null) {
  const warned = new Set<string>()
  const warn = Effect.fnUntraced(function* (text: string) {
    if (!warned.has(text)) yield* Console.error(`blockwatcher: ${oneLine(text)}`)
    warned.add(text)
  })
  const { directory, tests } = placesOf(target ?? (yield* configuredSeeds) ?? defaultDirectory())
  const seeds = yield* openSeeds(directory, "the seeds directory")
  const found = existsSync(tests) ? yield* filesAt(tests) : []
  for (const path of found.filter((one) => !isTestFile(one) && mayHoldSeeds(basename(one))))
    yield* warn(`${path} is ignored: tests are .yaml, .yml, .json or .jsonc files`)
  const paths = found.filter((path) => isTestFile(path) && !seeds.abiFiles.includes(resolve(path)))
  if (paths.length === 0)
    return yield* failed(`there are no tests in ${tests}; write one there, or save one with backtest --save-test`)

  const settingOf = yield* settingsIn(seeds)
  const run = Effect.fnUntraced(function* ({ input }: WrittenTest) {
    const test = yield* Effect.fromResult(decodeTest(input))
    const setting = yield* settingOf(test.monitor)
    if (!setting.definition.enabled)
      yield* warn(`monitor "${test.monitor}" is disabled, and is tested as if it were not`)
    const warning = selectorWarning(setting)
    if (warning !== null) yield* warn(warning)
    yield* runTest(setting, test)
  })
  const counts = { passed: 0, failed: 0 }
  const report = (name: string, reasons: ReadonlyArray<string>) => {
    counts[reasons.length === 0 ? "passed" : "failed"]++
    const mark = reasons.length === 0 ? colour.good("ok  ") : colour.bad("FAIL")
    return Console.log([`${mark} ${oneLine(name)}`, ...reasons.map((reason) => `     ${oneLine(reason)}`)].join("\n"))
  }

  for (const path of paths) {
    const read = yield* Effect.result(readTests(path))
    if (Result.isFailure(read)) yield* report(path, read.failure)
    for (const [i, test] of Result.getOrElse(read, () => []).entries()) {
      const problems = yield* Effect.match(run(test), { onFailure: firstProblems, onSuccess: () => [] })
      const { name } = test.input
      yield* report(
        typeof name === "string" && name !== "" ? name : `test ${i + 1} of ${path}`,
        problems.map(test.locate),
      )
    }
  }
  if (counts.failed > 0) return yield* failed(`${counted(counts.failed, "test")} failed, ${counts.passed} passed`)
  yield* Console.log(`\n${counted(counts.passed, "test")} passed.`)
}, withPlugins)
