import { availableParallelism, totalmem } from "node:os"
import { defineConfig, type TestUserConfig } from "vitest/config"
import { BaseSequencer, type TestSpecification } from "vitest/node"
import { postgresTests, programTests, sourcesIn } from "./test/support/suites/files.ts"
import type { SuiteName } from "./test/support/suites/names.ts"
import type { Selection } from "./test/support/suites/selection.ts"

// Tests connect only to this machine, and compare errors that would mention a proxy of the developer's.
process.env["no_proxy"] = `127.0.0.1,localhost,::1,${process.env["no_proxy"] ?? process.env["NO_PROXY"] ?? ""}`.replace(
  /,$/,
  "",
)

const ALL = "test/**/*.test.ts"

/** They need no other program, but would make `npm test` take more than a few minutes. */
const EXTENDED = "test/**/*.extended{,.scaled}.test.ts"

/** Only the suite `slow` runs all of them. */
const SLOW = "test/**/*.slow.test.ts"

/** Every test in them needs a program that `npm ci` does not install. */
const INTEGRATION = "test/**/*.integration.test.ts"

/** Small by default, and larger or with further cases in the suite `slow`. */
const SCALED = "test/**/*.scaled.test.ts"

const INSTALLS = "test/installs/*.test.ts"
const MUTANTS = "test/simulation/mutants.test.ts"
const RELEASED_DATABASES = "test/released/database.scaled.test.ts"

/** The slow and scaled tests that every change must pass: the simulation, kills, incidents and releases. */
const GUARANTEES = [
  "test/{simulation,incidents,released}/**/*.{slow,scaled}.test.ts",
  "test/**/{*kill*,failpoints}.slow.test.ts",
]

/**
 * The kinds of files that take longest start first, so that a run does not end by waiting for one. Vitest goes by a
 * file's size, but those that run a shared contract on one database are tiny.
 */
const isLongRunning = ({ moduleId }: TestSpecification): boolean =>
  /\.scaled\.|\/test\/(installs|released|simulation|system)\/|\/(contract|postgres|sqlite)\.[\w.]+$/.test(moduleId)

class LongestFirst extends BaseSequencer {
  override async sort(files: Array<TestSpecification>): Promise<Array<TestSpecification>> {
    // oxlint-disable-next-line unicorn/no-array-sort
    const byDefault = await super.sort(files)
    return byDefault.toSorted((a, b) => Number(isLongRunning(b)) - Number(isLongRunning(a)))
  }
}

/** Vitest ignores `--sequence.shuffle.files` if the configuration names a sequencer. */
const isShuffled = process.argv.some((argument) => argument.startsWith("--sequence.shuffle"))

/** Two for each core, because many tests mostly wait. A worker and its servers take up to about 1.5 GB. */
const WORKERS = Math.max(
  2,
  Math.min(
    2 * availableParallelism(),
    16,
    Math.floor(Math.min(totalmem(), process.constrainedMemory() || Infinity) / 1.5e9),
  ),
)

const BUNDLED_PACKAGES = "test/support/bundle/setup.ts"
const REQUIRE_PROGRAMS = "test/support/require-programs.ts"
const SHARED_POSTGRES = "test/support/shared-postgres.ts"

/** Time savers: bundled sources and packages, and temporary files in memory. */
const SHORTCUTS = {
  globalSetup: [BUNDLED_PACKAGES, "test/support/bundle/setup-sources.ts", "test/support/temporary-files.ts"],
  setupFiles: ["test/support/bundle/setup-worker.ts"],
}

const WITH_PROGRAMS = { ...SHORTCUTS, globalSetup: [REQUIRE_PROGRAMS, ...SHORTCUTS.globalSetup, SHARED_POSTGRES] }

const NO_PROGRAMS = { BLOCKWATCHER_TEST_NO_PROGRAMS: "1" }

/** Tests leave no state in their process, so they share workers and load the sources once. */
const short = (...exclude: ReadonlyArray<string>) => ({
  extends: true as const,
  test: { name: "short", isolate: false, include: [ALL], exclude: [INSTALLS, MUTANTS, ...exclude] },
})

/**
 * The files that take minutes. Each gets a process of its own, so that a heap that runs out points to one file. One seed of
 * a simulation can take five minutes on a busy machine.
 */
const long = (...include: Array<string>) => ({
  extends: true as const,
  test: { name: "long", include, env: { BLOCKWATCHER_TEST_LONG: "1" }, testTimeout: 900_000 },
})

/**
 * Runs the long files, and then the test of the released databases alone. That test expects each delivery exactly once,
 * so none of its requests may time out. Beside the many servers of the kill tests, its worker can stall for seconds,
 * because Linux may give each detached process as much CPU time as all workers together.
 */
const longThenReleased = (...include: Array<string>) => [
  { extends: true as const, test: { ...long(...include).test, exclude: [RELEASED_DATABASES] } },
  { extends: true as const, test: { ...long(RELEASED_DATABASES).test, name: "alone", sequence: { groupOrder: 1 } } },
]

const apart = (...include: Array<string>) => ({ extends: true as const, test: { name: "apart", include } })

const sources = sourcesIn("test")
const PROGRAM_TESTS = programTests(sources)

/** Runs only those tests of its files that `isSelected` gives to the suite. */
const selecting = (suite: Selection["suite"], include: Array<string>, exclude: Array<string>): TestUserConfig => ({
  include,
  exclude: [INSTALLS, MUTANTS, ...exclude],
  isolate: false,
  runner: "test/support/suites/runner.ts",
  provide: { selection: { suite, programTests: PROGRAM_TESTS } },
})

const ON_POSTGRES = { ...WITH_PROGRAMS, ...selecting("postgres", postgresTests(sources), []) }

/** The suites by `--mode`. `npm test` runs `main`. */
const SUITES: Readonly<Record<string, TestUserConfig>> = {
  main: { ...SHORTCUTS, ...selecting("main", [ALL], [EXTENDED, SLOW, INTEGRATION]), env: NO_PROGRAMS },
  extended: { ...SHORTCUTS, ...selecting("main", [EXTENDED], []), env: NO_PROGRAMS },
  integration: { ...WITH_PROGRAMS, ...selecting("integration", [INTEGRATION, ...PROGRAM_TESTS], [SLOW]) },
  "postgres-15": ON_POSTGRES,
  "postgres-18": ON_POSTGRES,
  slow: { ...WITH_PROGRAMS, projects: [apart(MUTANTS), ...longThenReleased(SLOW, SCALED)] },
  guarantees: { ...WITH_PROGRAMS, projects: longThenReleased(...GUARANTEES) },
  "other-slow": {
    ...WITH_PROGRAMS,
    projects: [apart(MUTANTS), { extends: true, test: { ...long(SLOW, SCALED).test, exclude: GUARANTEES } }],
  },
  // They start dozens of programs at once, which would time out next to other tests.
  installs: { include: [INSTALLS], maxWorkers: "50%" },
  tarball: { include: ["test/installs/{installs,client}.test.ts"], env: { BLOCKWATCHER_TEST_TARBALL_ONLY: "1" } },
  mutants: { include: [MUTANTS] },
  soak: {
    globalSetup: [REQUIRE_PROGRAMS, BUNDLED_PACKAGES, SHARED_POSTGRES],
    projects: [apart(INSTALLS, MUTANTS), short()],
    env: { BLOCKWATCHER_TEST_SOAK: "1" },
  },
} satisfies Record<"main" | SuiteName, TestUserConfig>

/** `npx vitest run FILE` runs all tests of any file, and a scaled one at its small size. */
const ANY_FILE: TestUserConfig = {
  globalSetup: [BUNDLED_PACKAGES, SHARED_POSTGRES],
  projects: [apart(INSTALLS, MUTANTS), short(SLOW), long(SLOW)],
}

export default defineConfig(({ mode }) => ({
  test: {
    silent: "passed-only",
    reporters: [
      "default",
      "./test/support/failure-reporter.ts",
      ...(process.env["RERUN_LIST"] ? ["./test/support/rerun-reporter.ts"] : []),
    ],
    slowTestThreshold: 60_000,
    tags: [
      { name: "integration", description: "Needs a program that npm ci does not install." },
      { name: "PostgreSQL", description: "Runs in the suite integration, and on each version of PostgreSQL." },
      { name: "SQLite", description: "Runs on SQLite alone, so no version of PostgreSQL repeats it." },
    ],
    coverage: {
      include: ["{client,core,plugins,server}/**/*.ts"],
      exclude: ["server/console/app/**", "test/**"],
      reporter: ["text-summary", "html"],
    },
    pool: "forks",
    maxWorkers: WORKERS,
    // Node runs the sources itself, as in production. That takes about a seventh less CPU time.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    // A large young generation saves about a tenth of the CPU time.
    execArgv: ["--conditions=blockwatcher-source", "--min-semi-space-size=32", "--max-semi-space-size=64"],
    sequence: isShuffled ? {} : { sequencer: LongestFirst },
    // They only end a test that hangs. On a busy machine, a test can take ten times as long as usual.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    ...(SUITES[mode] ?? ANY_FILE),
  },
}))
