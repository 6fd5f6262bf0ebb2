import { defineConfig, type TestUserConfig } from "vitest/config"
import { BaseSequencer, type TestSpecification } from "vitest/node"

const ALL = "test/**/*.test.ts"

/** Left out of `npm test`. */
const SLOW = "test/**/*.slow.test.ts"

/** Small in `npm test`, and larger or with further cases in `test:slow`. */
const SCALED = "test/**/*.scaled.test.ts"

const INSTALLS = "test/installs/*.test.ts"
const MUTANTS = "test/simulation/mutants.test.ts"

/** The folders whose tests need no other program, and take little time. */
const QUICK = [
  "test/core/{base,definitions,delivery,feed,model,network/rollback,pipeline,predicate,sinks}/*.test.ts",
  "test/plugins/sources/evm-rpc/{forks,head,wire}/*.test.ts",
]

/** The kinds of files that take longest start first, so that a run does not end by waiting for one. */
const isLongRunning = ({ moduleId }: TestSpecification): boolean =>
  /\.scaled\.|\/test\/(installs|released|simulation|system)\//.test(moduleId)

class LongestFirst extends BaseSequencer {
  override async sort(files: Array<TestSpecification>): Promise<Array<TestSpecification>> {
    // oxlint-disable-next-line unicorn/no-array-sort
    const byDefault = await super.sort(files)
    return byDefault.toSorted((a, b) => Number(isLongRunning(b)) - Number(isLongRunning(a)))
  }
}

/** Time savers: bundled sources and packages, and temporary files in memory. */
const SHORTCUTS = {
  globalSetup: ["test/support/bundle/setup-sources.ts", "test/support/temporary-files.ts"],
  setupFiles: ["test/support/bundle/setup-worker.ts"],
}

const NO_SHORTCUTS: typeof SHORTCUTS = { globalSetup: [], setupFiles: [] }

const SKIP_MISSING = "test/support/skip-missing-programs.ts"

/** Tests leave no state in their process, so they share workers and load the sources once. */
const sharing = (name: string, test: TestUserConfig) => ({
  extends: true as const,
  test: { name, isolate: false, ...test },
})

const short = (...exclude: ReadonlyArray<string>) =>
  sharing("short", { include: [ALL], exclude: [INSTALLS, MUTANTS, ...exclude] })

const long = sharing("long", { include: [SLOW, SCALED], env: { BLOCKWATCHER_TEST_LONG: "1" } })

const apart = (...include: Array<string>) => ({ extends: true as const, test: { name: "apart", include } })

const suite = (
  projects: NonNullable<TestUserConfig["projects"]>,
  { globalSetup, setupFiles } = SHORTCUTS,
): TestUserConfig => ({
  globalSetup: [
    "test/support/install-programs.ts",
    "test/support/bundle/setup.ts",
    ...globalSetup,
    "test/support/shared-postgres.ts",
  ],
  setupFiles: [...setupFiles, SKIP_MISSING],
  // More workers than the two cores of CI, because many tests mostly wait.
  maxWorkers: 4,
  projects,
})

/** By `--mode`. */
const SUITES: Readonly<Record<string, TestUserConfig>> = {
  quick: { include: QUICK, exclude: [SLOW], isolate: false, maxWorkers: 3 },
  main: suite([short(SLOW)]),
  slow: suite([apart(MUTANTS), long]),
  // postgres-tests.ts names the files.
  postgres: suite([short()]),
  // They start dozens of programs at once, which would time out next to other tests.
  installs: { include: [INSTALLS], setupFiles: [SKIP_MISSING] },
  mutants: { include: [MUTANTS] },
  soak: { ...suite([apart(INSTALLS, MUTANTS), short()], NO_SHORTCUTS), env: { BLOCKWATCHER_TEST_SOAK: "1" } },
}

/** `npx vitest run FILE` runs any file, and a scaled one at its small size. */
const ANY_FILE = suite(
  [apart(INSTALLS, MUTANTS), short(SLOW), sharing("long", { ...long.test, include: [SLOW] })],
  NO_SHORTCUTS,
)

export default defineConfig(({ mode }) => ({
  test: {
    silent: "passed-only",
    ...(process.env["RERUN_LIST"] && { reporters: ["default", "./test/support/rerun-reporter.ts"] }),
    slowTestThreshold: 60_000,
    pool: "forks",
    // Node runs the sources itself, as in production. That takes about a seventh less CPU time.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // A large young generation saves about a tenth of the CPU time.
    execArgv: ["--conditions=blockwatcher-source", "--min-semi-space-size=32", "--max-semi-space-size=64"],
    sequence: { sequencer: LongestFirst },
    testTimeout: 120_000,
    hookTimeout: 120_000,
    ...(SUITES[mode] ?? ANY_FILE),
  },
}))
