import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { assert, beforeEach, describe, it, vi } from "vitest"
import { providePrograms } from "../support/install-programs.ts"
import { findProgram } from "../support/programs.ts"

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
