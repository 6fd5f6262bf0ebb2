// npm run test:suite NAME [FILES]
// Runs a suite other than that of `npm test`. Without a name, it lists the suites.
import { spawnSync } from "node:child_process"
import { join } from "node:path"
import { isMissing, postgresVersion, settingOf } from "../programs.ts"
import { SUITES } from "./names.ts"

const VITEST = join(import.meta.dirname, "../../../node_modules/vitest/vitest.mjs")

const [name = "", ...files] = process.argv.slice(2)

const runVitest = (env = process.env): number =>
  spawnSync(process.execPath, [VITEST, "run", "--mode", name, ...files], { env, stdio: "inherit" }).status ?? 1

/** Runs the suite on a major version of PostgreSQL, unless that is the version which the other suites use. */
const runOnPostgres = (version: string): number => {
  if (!isMissing("postgres") && postgresVersion() === Number(version)) {
    console.log(`Nothing to do: the other suites run on PostgreSQL ${version}.`)
    return 0
  }
  return runVitest({
    ...process.env,
    BLOCKWATCHER_TEST_POSTGRES: process.env[settingOf(name)] ?? "",
    BLOCKWATCHER_TEST_POSTGRES_VERSION: version,
  })
}

const refuseName = (): number => {
  const suites = Object.entries(SUITES).map(([suite, contents]) => `  ${suite.padEnd(13)}${contents}`)
  console.error(["Name one of these suites, as in: npm run test:suite integration", ...suites].join("\n"))
  return 2
}

const version = /^postgres-(\d+)$/.exec(name)?.[1]
if (!Object.hasOwn(SUITES, name)) process.exitCode = refuseName()
else process.exitCode = version === undefined ? runVitest() : runOnPostgres(version)
