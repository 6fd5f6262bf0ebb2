import { execFile, spawnSync } from "node:child_process"
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { promisify } from "node:util"
import { assert, describe, expect, it, onTestFinished } from "vitest"
import { parse } from "yaml"

const root = join(import.meta.dirname, "../..")

/** Asks Vitest which files a suite loads. */
const filesOf = async (suite: string): Promise<Array<string>> => {
  const command = ["node_modules/vitest/vitest.mjs", "list", "--filesOnly", "--mode", suite]
  const { stdout } = await promisify(execFile)(process.execPath, command, { cwd: root })
  return [...stdout.match(/test\/\S+\.test\.ts/g)!]
}

describe("the suites", () => {
  it("choose their files by name, and leave out none", async () => {
    const all = globSync("test/**/*.test.ts", { cwd: root })
    const slow = all.filter((file) => file.endsWith(".slow.test.ts"))
    const extended = all.filter((file) => file.endsWith(".extended.test.ts"))
    const quick = all.filter((file) => !slow.includes(file) && !extended.includes(file))
    assert.sameMembers(await filesOf("quick"), quick)
    assert.sameMembers(await filesOf("extended"), [...quick, ...extended])
    assert.sameMembers(await filesOf("slow"), slow)
  })

  it("are listed if a name is unknown", async () => {
    await expect(filesOf("fast")).rejects.toThrow('There is no suite "fast". Name one of these: quick, extended, slow.')
  })
})

/** Runs `.ci/run` with an npm that only logs its arguments, and that fails for the command lines which match `failing`. */
const runCi = (failing = "none", args: Array<string> = []) => {
  const folder = mkdtempSync(join(tmpdir(), "blockwatcher-ci-"))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const log = join(folder, "log")
  const npm = `#!/bin/sh
    echo $(env | grep ^BLOCKWATCHER_TEST_) "$@" >> "${log}"
    case "$*" in ${failing}) echo a.test.ts > "\${RERUN_LIST:-/dev/null}"; exit 1 ;; esac`
  writeFileSync(join(folder, "npm"), npm, { mode: 0o755 })
  const env = { PATH: `${folder}:${process.env["PATH"]}`, BLOCKWATCHER_TEST_POSTGRES: "other" }
  const { status, stdout } = spawnSync(join(root, ".ci/run"), args, { env, encoding: "utf8" })
  return { status, stdout, runs: [...readFileSync(log, "utf8").match(/^.*run test.*$/gm)!] }
}

describe(".ci/run", () => {
  const RUNS = ["run test", "run test:setup", "run test:suite extended"]
  const RERUN = "run test:suite extended a.test.ts"

  it("runs npm test as a newcomer does, then what every change must pass, and prints the time of each", () => {
    const { stdout, ...result } = runCi()
    assert.deepStrictEqual(result, { status: 0, runs: RUNS })
    assert.deepStrictEqual(
      [...stdout.match(/(?<=^ +\d+ s {2}).*/gm)!],
      ["npm ci", "lint", "types", "test", "test:setup", "extended", "in all"],
    )
  })

  it("gives npm test no second chance", () => {
    assert.deepInclude(runCi('"run test"'), { status: 1, runs: ["run test"] })
  })

  it("reports a file as flaky if it fails once and then passes twice", () => {
    const { stdout, ...result } = runCi("*extended")
    assert.deepStrictEqual(result, { status: 0, runs: [...RUNS, RERUN, RERUN] })
    assert.include(stdout, "FLAKY: a.test.ts")
  })

  it("fails if a file fails again by itself", () => {
    assert.deepInclude(runCi("*extended*"), { status: 1, runs: [...RUNS, RERUN] })
  })

  it("runs all three suites in the jobs of the hosted workflow", () => {
    const { jobs } = parse(readFileSync(join(root, ".github/workflows/ci.yml"), "utf8"))
    const checks: Array<string> = jobs.ci.strategy.matrix.checks.flatMap((job: string) => job.split(" "))
    assert.deepInclude(runCi("none", checks), { status: 0, runs: [...RUNS, "run test:setup", "run test:suite slow"] })
  })
})
