import { spawnSync } from "node:child_process"
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { assert, beforeEach, describe, it, vi } from "vitest"
import manifest from "../../package.json" with { type: "json" }
import { providePrograms } from "../support/install-programs.ts"
import { postgresTests } from "../support/postgres-tests.ts"
import { choosePostgres, findProgram, INSTALL_FOLDER } from "../support/programs.ts"

const PATH = process.env["PATH"]
const COMMAND = "blockwatcher-example"
const MISSING =
  "example is not installed: install example from conda-forge, or set BLOCKWATCHER_TEST_EXAMPLE to its path."

let folder: string
let warnings: Array<string>

const script = (file: string, text = ""): string => {
  const path = join(folder, file)
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, `#!/bin/sh\n${text}\n`, { mode: 0o755 })
  return path
}

/** Runs the set-up of the tests with a micromamba that does this. */
const provide = (installer: string) => {
  vi.stubEnv("BLOCKWATCHER_TEST_MICROMAMBA", script("micromamba", installer))
  providePrograms({ example: { commands: [COMMAND], conda: "example" } })
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "blockwatcher-programs-"))
  warnings = []
  const warn = vi.spyOn(console, "warn").mockImplementation((line) => warnings.push(line))
  vi.stubEnv("PATH", folder).stubEnv("BLOCKWATCHER_TEST_EXAMPLE", "").stubEnv("BLOCKWATCHER_TEST_REQUIRE_PROGRAMS", "")
  return () => {
    warn.mockRestore()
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
    provide(`: > "${folder}/${COMMAND}"`)
    assert.deepStrictEqual(warnings, ["The tests need example. Installing it with micromamba."])
    assert.strictEqual(process.env["BLOCKWATCHER_TEST_EXAMPLE"], join(folder, COMMAND))
  })

  it("is named in one line if it cannot be installed", () => {
    provide("exit 1")
    assert.strictEqual(warnings.at(-1), `Skipping some tests, because ${MISSING}`)
  })

  it("fails the run if it cannot be installed and programs are required", () => {
    vi.stubEnv("BLOCKWATCHER_TEST_REQUIRE_PROGRAMS", "1")
    assert.throws(() => provide("exit 1"), MISSING)
  })
})

describe("PostgreSQL", () => {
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
      ["test/a/indirect.test.ts", 'await import("./world.ts")'],
      ["test/a/other.test.ts", 'import "./postgres.ts"'],
      ["test/a/types.test.ts", 'import type { Postgres } from "../support/postgres.ts"'],
      ["test/a/world.ts", 'export * from "../support/postgres.ts"'],
    ])
    assert.deepStrictEqual(postgresTests(sources), ["test/a/direct.test.ts", "test/a/indirect.test.ts"])
  })

  it("is tested again on a version only if the other suites use another", () => {
    const runOn18 = (own: number) => {
      // This stands in for Vitest, which would install the version.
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
      const program = join(import.meta.dirname, "../support/postgres-tests.ts")
      const { status, stdout } = spawnSync(process.execPath, [program, "18", "a.test.ts"], { env, encoding: "utf8" })
      return [status, stdout.trim()]
    }
    assert.deepStrictEqual(runOn18(18), [0, "Nothing to do: the other suites run on PostgreSQL 18."])
    assert.deepStrictEqual(runOn18(17), [3, "18 run --mode postgres a.test.ts"])
  })
})

describe(".ci/run", () => {
  /** Returns the exit code and the runs of tests, each with its variables. The script `failing` fails. */
  const runCi = (failing = "none") => {
    const log = script("log")
    script(
      "npm",
      `echo $(env | grep ^BLOCKWATCHER_TEST_ | cut -c19- | sort) "$@" >> "${log}"
      [ "$2" != ${failing} ]`,
    )
    const env = {
      PATH: `${folder}:${PATH}`,
      BLOCKWATCHER_TEST_POSTGRES: "other",
      BLOCKWATCHER_TEST_POSTGRES_VERSION: "16",
    }
    const { status } = spawnSync(join(import.meta.dirname, "../../.ci/run"), { env })
    return { status, runs: [...(readFileSync(log, "utf8").match(/^.* run test.*$/gm) ?? [])] }
  }
  const PARTS = ["test", "test:installs", "test:slow", "test:postgres-15", "test:postgres-18"] as const

  it("runs npm test as a newcomer does, and then the rest of test:all", () => {
    assert.deepStrictEqual(runCi(), { status: 0, runs: PARTS.map((part) => `REQUIRE_PROGRAMS=1 run ${part}`) })
    assert.strictEqual(manifest.scripts["test:all"], PARTS.map((part) => manifest.scripts[part]).join(" && "))
  })

  it.each(["15", "18"])("fails if the tests fail only on PostgreSQL %s", (version) => {
    assert.strictEqual(runCi(`test:postgres-${version}`).status, 1)
  })
})
