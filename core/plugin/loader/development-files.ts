/*
 * Recognises the tests and tool configs that authors keep beside their plugins. Importing a test would run it.
 * A name alone never decides, because a plugin may be called `smoke.test.ts` too. The file's text must agree.
 */
import { readFileSync } from "node:fs"
import { basename } from "node:path"

/** A name that test runners claim, such as `relay.test.ts` or `relay.spec.js`. */
const TEST_NAME = /\.(test|spec|bench)(-d)?\.\w+$/

/** A name that suits a test and a plugin alike, such as `test-relay.ts` or `relay_test.js`. */
const POSSIBLE_TEST_NAME = /(^|[._-])(tests?|spec)[._-]/

/** The name of a tool's config, such as `vitest.config.ts` or `jest.setup.js`. */
const TOOL_CONFIG_NAME =
  /^(ava|babel|eslint|jest|oxlint|playwright|prettier|rollup|tsdown|tsup|vite|vitest)\.(.+\.)?(config|setup|workspace)\./

const DEFAULT_EXPORT = /\bexport\s+default\b|\bas\s+["']?default\b|\bexport\s*\{[^}]*\bdefault\b|\bmodule\.exports\b/

const importOf = (specifiers: string) => new RegExp(`\\b(from|import|require)[\\s(]*["'](${specifiers})["'/]`)

const TEST_RUNNER_IMPORT = importOf("node:test|bun:test|vitest|@effect/vitest|@jest/globals|@playwright/test|mocha|ava")
const BLOCKWATCHER_IMPORT = importOf("blockwatcher")

/** Whether a module is a test or a tool's config. Only a file with such a name is read. Throws if that fails. */
export const isDevelopmentFile = (file: string): boolean => {
  const name = basename(file)
  if (TOOL_CONFIG_NAME.test(name)) return !BLOCKWATCHER_IMPORT.test(readFileSync(file, "utf8"))
  const hasTestName = TEST_NAME.test(name)
  if (!hasTestName && !POSSIBLE_TEST_NAME.test(name)) return false
  const text = readFileSync(file, "utf8")
  const lacksDefault = !DEFAULT_EXPORT.test(text)
  const importsRunner = TEST_RUNNER_IMPORT.test(text)
  return hasTestName ? lacksDefault || importsRunner : lacksDefault && importsRunner
}

/** Whether test runners use a folder of this name. It can still hold a plugin. */
export const isDevelopmentFolderName = (name: string): boolean => /^(tests?|specs?|fixtures|coverage)$/.test(name)

/** Whether a module can have a default export, judged without running it. A CommonJS module always has one. */
export const mayExportDefault = (file: string): boolean =>
  /\.c[jt]s$/.test(file) || DEFAULT_EXPORT.test(readFileSync(file, "utf8"))
