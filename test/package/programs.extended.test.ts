import { spawnSync } from "node:child_process"
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { assert, beforeEach, describe, it, vi } from "vitest"
import { parse } from "yaml"
import { installPrograms } from "../support/install-programs.ts"
import { choosePostgres, findProgram, INSTALL_FOLDER, npmPackage, programPath } from "../support/programs.ts"
import { requirePrograms } from "../support/require-programs.ts"
import { postgresTests } from "../support/suites/files.ts"
import { isSelected } from "../support/suites/selection.ts"

const PATH = process.env["PATH"]
const COMMAND = "blockwatcher-example"
const EXAMPLE = { example: { commands: [COMMAND], conda: "example" } }
const MISSING =
  "example is not installed: install example from conda-forge, or set BLOCKWATCHER_TEST_EXAMPLE to its path."

let folder: string
let printed: Array<string>

const script = (file: string, text = ""): string => {
  const path = join(folder, file)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, `#!/bin/sh\n${text}\n`, { mode: 0o755 })
  return path
}

/** Runs `test:setup` with a micromamba that does this, and returns its exit code. */
const provide = (installer: string) => {
  vi.stubEnv("BLOCKWATCHER_TEST_MICROMAMBA", script("micromamba", installer))
  return installPrograms(EXAMPLE)
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "blockwatcher-programs-"))
  printed = []
  const log = vi.spyOn(console, "log").mockImplementation((line) => printed.push(line))
  vi.stubEnv("PATH", folder).stubEnv("BLOCKWATCHER_TEST_EXAMPLE", "")
  return () => {
    log.mockRestore()
    vi.unstubAllEnvs()
    rmSync(folder, { recursive: true })
  }
})

describe("a program that tests need", () => {
  it("is taken from its setting, else from PATH, else from its usual folders", () => {
    const find = () => findProgram("example", { commands: [COMMAND], folders: [`${folder}/*/bin`] })
    assert.strictEqual(script(`15/bin/${COMMAND}`), find())
    assert.strictEqual(script(COMMAND), find())
    vi.stubEnv("BLOCKWATCHER_TEST_EXAMPLE", join(folder, "other"))
    assert.throws(find, /BLOCKWATCHER_TEST_EXAMPLE is .*other, which does not exist/)
    assert.strictEqual(script("other"), find())
  })

  it("is installed if it is missing", () => {
    assert.strictEqual(provide(`: > "${folder}/${COMMAND}"`), 0)
    const installer = `micromamba (example, into ${INSTALL_FOLDER}/example)`
    assert.deepStrictEqual(printed.slice(1), [
      `  example: will be installed with ${installer}`,
      `Installing example with ${installer}.`,
      "All programs are installed.",
    ])
  })

  it("is only listed if it is there", () => {
    const path = script(COMMAND)
    assert.strictEqual(provide("exit 1"), 0)
    assert.deepStrictEqual(printed.slice(1), [`  example: found at ${path}`, "All programs are installed."])
  })

  it("is named in one line if it cannot be installed", () => {
    assert.strictEqual(provide("exit 1"), 1)
    assert.strictEqual(printed.at(-1), MISSING)
  })

  it("fails a suite that needs it, which does not install it", () => {
    vi.stubEnv("BLOCKWATCHER_TEST_MICROMAMBA", script("micromamba", `: > "${folder}/${COMMAND}"`))
    for (const advice of ["npm run test:setup", MISSING]) assert.throws(() => requirePrograms(EXAMPLE), advice)
    const path = script(COMMAND)
    requirePrograms(EXAMPLE)
    assert.strictEqual(process.env["BLOCKWATCHER_TEST_EXAMPLE"], path)
  })

  it("is refused to npm test even if it is installed", () => {
    vi.stubEnv("BLOCKWATCHER_TEST_NO_PROGRAMS", "1").stubEnv("BLOCKWATCHER_TEST_KCAT", script("kcat"))
    assert.throws(() => programPath("kcat"), 'needs kcat, so it belongs in "npm run test:suite integration"')
  })
})

describe("a package of npm that tests need", () => {
  const example = (version: string) => npmPackage("@scope/example", version, join(folder, "cache"))

  /** Runs `test:setup` with an npm that writes the package's folder and then exits with this code. */
  const provideWithNpm = (exitCode: number) => {
    const npm = join(folder, "npm.mjs")
    writeFileSync(
      npm,
      `import { mkdirSync, writeFileSync } from "node:fs"
      const installed = process.argv[process.argv.indexOf("--prefix") + 1] + "/node_modules/@scope/example"
      mkdirSync(installed, { recursive: true })
      writeFileSync(installed + "/origin", process.version + " " + process.argv.at(-1))
      process.exit(${exitCode})`,
    )
    vi.stubEnv("npm_execpath", npm)
    return installPrograms({ example: example("1.2.3") })
  }

  it("is installed by our own Node, and found only in its exact version", () => {
    assert.strictEqual(provideWithNpm(0), 0)
    const origin = readFileSync(join(findProgram("example", example("1.2.3"))!, "origin"), "utf8")
    assert.strictEqual(origin, `${process.version} @scope/example@1.2.3`)
    assert.isUndefined(findProgram("example", example("1.2.4")))
  })

  it("leaves nothing behind if npm fails halfway, and is then named with advice", () => {
    assert.strictEqual(provideWithNpm(1), 1)
    assert.isEmpty(readdirSync(join(folder, "cache")))
    assert.match(printed.at(-1)!, /^example is not installed: run "npm install --prefix \S+ @scope\/example@1\.2\.3"/)
  })
})

describe("the suite of a test", () => {
  const programTests = ["both.test.ts", "both.slow.test.ts", "mail.test.ts"]

  it.each([
    ["both.test.ts", ["SQLite"], "main"],
    ["both.test.ts", ["PostgreSQL"], "integration"],
    ["mail.test.ts", ["integration"], "integration"],
    ["all.integration.test.ts", ["SQLite"], "integration"],
    ["plain.test.ts", ["integration"], "main"],
  ])("is exactly one for %s with the tags %j", (file, tags, expected) => {
    const suites = (["main", "integration"] as const).filter((suite) =>
      isSelected({ suite, programTests }, { file, tags }),
    )
    assert.deepStrictEqual<ReadonlyArray<string>>(suites, [expected])
  })

  it("is also that of each PostgreSQL version, unless it runs on SQLite alone", () => {
    const selected = (file: string) =>
      [["SQLite"], ["PostgreSQL"], []].filter((tags) => isSelected({ suite: "postgres", programTests }, { file, tags }))
    assert.deepStrictEqual(selected("both.test.ts"), [["PostgreSQL"]])
    assert.deepStrictEqual(selected("both.slow.test.ts"), [["PostgreSQL"], []])
  })
})

it("npm run test:suite refuses an unknown suite, and lists the known ones", () => {
  const program = join(import.meta.dirname, "../support/suites/run.ts")
  const { status, stderr } = spawnSync(process.execPath, [program, "quick"], { encoding: "utf8" })
  assert.strictEqual(status, 2)
  assert.match(stderr, /^ {2}integration +the tests that need PostgreSQL/m)
})

describe("PostgreSQL", { tags: ["PostgreSQL"] }, () => {
  const own = (major: number) => ({ path: `/usr/lib/postgresql/${major}/bin/postgres`, major })
  const cached = (major: number) => ({ path: `${INSTALL_FOLDER}/postgresql-${major}/bin/postgres`, major })

  it("is the machine's own, whatever an earlier run installed", () => {
    assert.strictEqual(choosePostgres([cached(18), own(18), own(15), own(14)], undefined), own(15).path)
    assert.strictEqual(choosePostgres([cached(15), own(17)], undefined), own(17).path)
    assert.strictEqual(choosePostgres([own(14), cached(18)], undefined), cached(18).path)
  })

  it("has the version that is asked for, or is missing", () => {
    assert.strictEqual(choosePostgres([own(15), cached(18)], "18"), cached(18).path)
    assert.isUndefined(choosePostgres([own(15), cached(18)], "17"))
  })

  it("is used by the test files that import its starter, also through other files", () => {
    const sources = new Map([
      ["test/a/direct.test.ts", 'import { postgres } from "../support/postgres.ts"'],
      ["test/a/indirect.test.ts", 'await import("./helper.ts")'],
      ["test/a/other.test.ts", 'import "./postgres.ts"'],
      ["test/a/types.test.ts", 'import type { Postgres } from "../support/postgres.ts"'],
      ["test/a/helper.ts", 'export * from "../support/postgres.ts"'],
    ])
    assert.deepStrictEqual(postgresTests(sources), ["test/a/direct.test.ts", "test/a/indirect.test.ts"])
  })

  it("is tested again on a version only if the other suites use another", () => {
    const runOn18 = (own: number) => {
      // This stands in for Vitest.
      const standIn = script("stand-in.mjs")
      writeFileSync(
        standIn,
        `if (process.argv[1].endsWith("vitest.mjs")) {
          const { BLOCKWATCHER_TEST_POSTGRES: path, BLOCKWATCHER_TEST_POSTGRES_VERSION: version } = process.env
          console.log(path + version, ...process.argv.slice(2))
          process.exit(3)
        }`,
      )
      const env = {
        NODE_OPTIONS: `--import="${standIn}"`,
        BLOCKWATCHER_TEST_POSTGRES: script("postgres", `echo ${own}.1`),
      }
      const program = join(import.meta.dirname, "../support/suites/run.ts")
      const { status, stdout } = spawnSync(process.execPath, [program, "postgres-18", "a.test.ts"], {
        env,
        encoding: "utf8",
      })
      return [status, stdout.trim()]
    }
    assert.deepStrictEqual(runOn18(18), [0, "Nothing to do: the other suites run on PostgreSQL 18."])
    assert.deepStrictEqual(runOn18(17), [3, "18 run --mode postgres-18 a.test.ts"])
  })
})

describe(".ci/run", () => {
  /** Returns the exit code and the runs of tests, each with its variables. The script or suite `failing` fails. */
  const runCi = (failing = "none", args: Array<string> = [], { commit = "000000a1", secondsBefore = 0 } = {}) => {
    const log = script("log")
    script("git", commit === "" ? "exit 128" : `echo ${commit}`)
    script(
      "npm",
      `echo $(env | grep ^BLOCKWATCHER_TEST_ | cut -c19- | sort) "$@" >> "${log}"
      [ "$3" != -- ] || shift
      [ "\${3:-$2}" != ${failing} ] || { echo a.test.ts > "\${RERUN_LIST:-/dev/null}"; exit 1; }`,
    )
    const env = {
      PATH: `${folder}:${PATH}`,
      BLOCKWATCHER_TEST_POSTGRES: "other",
      BLOCKWATCHER_TEST_POSTGRES_VERSION: "16",
      // Bash's clock starts at this value.
      SECONDS: `${secondsBefore}`,
    }
    const { status, stdout } = spawnSync(join(import.meta.dirname, "../../.ci/run"), args, { env, encoding: "utf8" })
    return { status, stdout, runs: [...(readFileSync(log, "utf8").match(/^.*run test.*$/gm) ?? [])] }
  }
  const runsOf = (...suites: Array<string>) => [
    "run test",
    "run test:suite extended",
    "run test:setup",
    ...suites.map((suite) => `run test:suite -- ${suite}`),
  ]

  it("runs npm test as a newcomer does, then what every change must pass, and prints the time of each", () => {
    const suites = ["integration", "tarball", "guarantees"]
    const { stdout, ...result } = runCi()
    assert.deepStrictEqual(result, { status: 0, runs: runsOf(...suites, "other-slow --shard=11/20") })
    assert.deepStrictEqual(
      [...stdout.match(/(?<=^ +\d+ s {2}).*/gm)!],
      ["npm ci", "lint", "types", "test", "extended", "test:setup", ...suites, "shard", "in all"],
    )
  })

  it.each([
    ["00000130", 20],
    ["00000140", 1],
    ["", 1],
  ])("lets the commit %j choose shard %i, and prints how to repeat it", (commit, shard) => {
    const { stdout, runs } = runCi("none", ["shard"], { commit })
    assert.deepStrictEqual(runs, ["run test:setup", `run test:suite -- other-slow --shard=${shard}/20`])
    assert.include(stdout, `npm ${runs[1]}\n`)
  })

  it("fails if a file of the shard fails again by itself", () => {
    const { status, runs } = runCi("other-slow")
    assert.deepStrictEqual([status, runs.at(-1)], [1, "run test:suite other-slow a.test.ts"])
  })

  it("runs the shard however long the other checks took", () => {
    assert.deepStrictEqual(runCi("none", [], { secondsBefore: 7200 }).runs, runCi().runs)
  })

  it("runs every suite with --all, and so do the jobs of the hosted workflow", () => {
    const suites = ["integration", "installs", "guarantees", "other-slow", "postgres-15", "postgres-18"]
    const { jobs } = parse(readFileSync(join(import.meta.dirname, "../../.github/workflows/ci.yml"), "utf8"))
    assert.deepStrictEqual(jobs.ci.strategy.matrix.checks, ["lint types", "test extended", ...suites])
    assert.deepInclude(runCi("none", ["--all"]), { status: 0, runs: runsOf(...suites) })
  })

  it("gives npm test and the extended suite no second chance", () => {
    assert.deepInclude(runCi("test"), { status: 1, runs: ["run test"] })
    assert.deepInclude(runCi("extended"), { status: 1, runs: ["run test", "run test:suite extended"] })
  })

  it.each(["15", "18"])("fails if the tests fail only on PostgreSQL %s", { tags: ["PostgreSQL"] }, (version) => {
    assert.strictEqual(runCi(`postgres-${version}`, ["--all"]).status, 1)
  })
})
