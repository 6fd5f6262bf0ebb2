import { existsSync } from "node:fs"
import { basename, dirname } from "node:path"
import { Console, Effect } from "effect"
import { Document, isPair, visit } from "yaml"
import { counted } from "../../../../core/base/for-server.ts"
import type { SavedTest } from "../../../../core/history/backtest/for-server.ts"
import { isTestFile } from "../../../../core/history/tests/for-server.ts"
import type { MonitorTest } from "../../../../core/model/for-server.ts"
import { failed } from "../../client/command-failed.ts"
import { writeNewFiles } from "../../files/new-files.ts"

/**
 * Refuses a path for `--save-test` that is no test file, or exists. It runs before the backtest, which may take long.
 */
export const checkTestPath = (path: string) => {
  if (!isTestFile(path))
    return failed(
      `--save-test is ${JSON.stringify(path)}: expected a .yaml or .json file, such as seeds/tests/saved.yaml`,
    )
  return existsSync(path) ? failed(`${path} exists already; remove it, or choose another name`) : Effect.void
}

/**
 * Matches characters with which a chain's text could act on a terminal, or hide text in an editor. They occur only in
 * double quotes.
 */
const HIDDEN = /[\u007f-\u009f\u2028\u2029\ufffe\uffff\p{Cf}]/gu

const escaped = (text: string): string =>
  text.replaceAll(/[^]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`)

/** Tests as YAML, with one line for each field of an event. */
const yamlOf = (tests: ReadonlyArray<MonitorTest>): string => {
  const document = new Document(tests, { aliasDuplicateObjects: false })
  visit(document, {
    Collection: (_, node, parents) => {
      node.flow = parents.filter(isPair).length > 1
    },
    Scalar: (_, node) => {
      if (typeof node.value === "string" && !/^(?!0x)\w[\w -]*$/.test(node.value)) node.type = "QUOTE_DOUBLE"
    },
  })
  return document.toString({ lineWidth: 0, doubleQuotedAsJSON: true })
}

export const testFileText = (path: string, tests: ReadonlyArray<MonitorTest>): string =>
  (/\.ya?ml$/i.test(path) ? yamlOf(tests) : `${JSON.stringify(tests, null, 2)}\n`).replaceAll(HIDDEN, escaped)

/** Writes the tests of backtests to a file. It reports to standard error, because standard output may be JSON. */
export const saveTests = Effect.fnUntraced(function* (path: string, saved: ReadonlyMap<string, SavedTest>) {
  for (const [id, { test, problem }] of saved) {
    const state = test === null ? "is not saved" : "is incomplete"
    if (problem !== null) yield* Console.error(`blockwatcher: the test of monitor "${id}" ${state}: ${problem}`)
  }
  const tests = [...saved.values()].flatMap(({ test }) => test ?? [])
  if (tests.length === 0) return yield* failed(`${path} was not written`)
  yield* writeNewFiles(dirname(path), [{ path: basename(path), text: testFileText(path, tests) }])
  const entries = counted(tests.flatMap(({ events }) => events).length, "entry", "entries")
  yield* Console.error(`Saved ${counted(tests.length, "test")} with ${entries} in ${path}.`)
})
