// node test/support/postgres-tests.ts VERSION [FILES]
// Runs the tests that use PostgreSQL on a major version, unless that is the one which the other suites use.
import { spawnSync } from "node:child_process"
import { join, posix } from "node:path"
import { importsIn, sourcesIn } from "../../tools/import-rule.ts"
import { isMissing, postgresVersion } from "./programs.ts"

const VITEST = join(import.meta.dirname, "../../node_modules/vitest/vitest.mjs")

/** Every PostgreSQL server of the tests is started by this file. */
const STARTER = "test/support/postgres.ts"

/** The test files that can use PostgreSQL, because they import its starter, directly or through other files. */
export const postgresTests = (sources: ReadonlyMap<string, string>): Array<string> => {
  const imports = [...sources].flatMap(([file, source]) =>
    importsIn(source.replaceAll(/^import type [^"]*"[^"]*"/gm, "")).map(({ imported }) => ({
      file,
      target: posix.join(posix.dirname(file), imported),
    })),
  )
  const users = new Set([STARTER])
  for (const user of users) for (const { file, target } of imports) if (target === user) users.add(file)
  return [...users].filter((file) => file.endsWith(".test.ts")).toSorted()
}

const runOn = (version: string, files: ReadonlyArray<string>): number => {
  if (!isMissing("postgres") && postgresVersion() === Number(version)) {
    console.log(`Nothing to do: the other suites run on PostgreSQL ${version}.`)
    return 0
  }
  const env = { ...process.env, BLOCKWATCHER_TEST_POSTGRES: "", BLOCKWATCHER_TEST_POSTGRES_VERSION: version }
  return (
    spawnSync(process.execPath, [VITEST, "run", "--mode", "postgres", ...files], { env, stdio: "inherit" }).status ?? 1
  )
}

if (import.meta.main) {
  const [version, ...files] = process.argv.slice(2)
  process.exitCode = runOn(version!, files.length > 0 ? files : postgresTests(sourcesIn("test")))
}
