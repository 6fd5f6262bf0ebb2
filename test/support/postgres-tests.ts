// node test/support/postgres-tests.ts VERSION [FILES]
// Runs the tests that use PostgreSQL on a major version, unless that is the one which the other suites use.
import { spawnSync } from "node:child_process"
import { join } from "node:path"
import { isMissing, postgresVersion, settingOf } from "./programs.ts"

const VITEST = join(import.meta.dirname, "../../node_modules/vitest/vitest.mjs")

const runOn = (version: string, files: ReadonlyArray<string>): number => {
  if (!isMissing("postgres") && postgresVersion() === Number(version)) {
    console.log(`Nothing to do: the other suites run on PostgreSQL ${version}.`)
    return 0
  }
  const env = {
    ...process.env,
    BLOCKWATCHER_TEST_POSTGRES: process.env[settingOf(`postgres-${version}`)] ?? "",
    BLOCKWATCHER_TEST_POSTGRES_VERSION: version,
  }
  return (
    spawnSync(process.execPath, [VITEST, "run", "--mode", "postgres", ...files], { env, stdio: "inherit" }).status ?? 1
  )
}

const [version, ...files] = process.argv.slice(2)
process.exitCode = runOn(version!, files)
