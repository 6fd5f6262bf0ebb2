import { defineConfig, type TestUserConfig } from "vitest/config"
import { BaseSequencer, type TestSpecification } from "vitest/node"

/**
 * The longest files run first, so that the run does not end by waiting for one. Isolated files are kept together, because
 * each of them ends a worker that has already loaded the sources.
 */
const FIRST = [
  "installs/",
  "system/exchange/",
  "simulation/mutants",
  "simulation/",
  "package/programs",
  "system/failpoints",
  "system/monitoring/",
  "core/engine/races/races",
  "core/storage/postgres/contract",
  "system/stall",
  "core/storage/postgres/",
  "server/dead-letters",
  "system/owners",
  "system/",
  "server/cli",
  "server/long-reads",
  "server/graphiql",
  "released/",
  "core/actions/",
  "core/storage/sqlite/",
  "server/devnet/",
  "core/engine/policies/",
  "core/engine/owners/",
  "core/engine/outages/",
  "core/engine/faults/",
]

const placeOf = ({ moduleId }: TestSpecification): number => {
  const found = FIRST.findIndex((name) => moduleId.includes(`/test/${name}`))
  return found < 0 ? FIRST.length : found
}

class LongestFirst extends BaseSequencer {
  override async sort(files: Array<TestSpecification>): Promise<Array<TestSpecification>> {
    // oxlint-disable-next-line unicorn/no-array-sort
    const byDefault = await super.sort(files)
    return byDefault.toSorted((a, b) => placeOf(a) - placeOf(b))
  }
}

/** These leave no state in their process, so they share workers and load the sources once. */
const TOGETHER = [
  "test/{core,examples,plugins,released,server,support,system}/**/*.test.ts",
  "test/simulation/{scripted,simulation}.test.ts",
  "test/package/{backoff,code-blocks,deployment,import-rule,links,scripts,structure}.test.ts",
]

/** `npm run test:quick`: the unit tests and the main paths of the runtime, without servers, PostgreSQL or a browser. */
const QUICK = [
  "test/core/{model,predicate,delivery,pipeline,storage}/*.test.ts",
  "test/core/engine/{delivery,dead-letters,gates,resources,rollback/forks,rollback/rewinds}.test.ts",
  "test/plugins/sinks/{log,webhook}/*.test.ts",
  "test/plugins/sources/evm-rpc/{config,decode,errors,logs,poll-schedule,range-size,reorg,routing,selector*,source}.test.ts",
  "test/package/{import-rule,links,structure}.test.ts",
  "test/server/{environment,schema}.test.ts",
]

/** `npm run test:installs`: the package installs into empty folders, and the documented programs run there. */
const INSTALLS = "test/installs/*.test.ts"

/** `npm run test:mutants`: the simulation catches deliberate faults. */
const MUTANTS = "test/simulation/mutants.test.ts"

/** What `npm test` does to save time. */
const SHORTCUTS = {
  globalSetup: ["test/support/bundle/setup-sources.ts", "test/support/temporary-files.ts"],
  setupFiles: ["test/support/bundle/setup-worker.ts"],
}

const NO_SHORTCUTS: typeof SHORTCUTS = { globalSetup: [], setupFiles: [] }

const full = (exclude: ReadonlyArray<string>, { globalSetup, setupFiles } = NO_SHORTCUTS) => ({
  globalSetup: [
    "test/support/install-programs.ts",
    "test/support/bundle/setup.ts",
    ...globalSetup,
    "test/support/shared-postgres.ts",
  ],
  setupFiles: [...setupFiles, "test/support/skip-missing-programs.ts"],
  // More workers than the two cores of CI, because many tests mostly wait.
  maxWorkers: 4,
  projects: [
    {
      extends: true as const,
      test: { name: "apart", include: ["test/**/*.test.ts"], exclude: [...TOGETHER, ...exclude] },
    },
    { extends: true as const, test: { name: "together", include: TOGETHER, isolate: false } },
  ],
})

/** By `--mode`. Without one, every test runs. */
const SUITES: Readonly<Record<string, TestUserConfig>> = {
  quick: { include: QUICK, isolate: false, maxWorkers: 2 },
  main: full([INSTALLS, MUTANTS], SHORTCUTS),
  installs: { include: [INSTALLS] },
  mutants: { include: [MUTANTS] },
  soak: { ...full([]), env: { BLOCKWATCHER_TEST_SOAK: "1" } },
}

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
    ...(SUITES[mode] ?? full([])),
  },
}))
