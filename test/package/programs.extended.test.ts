import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { dirname, join } from "node:path"
import { assert, beforeEach, describe, it, vi } from "vitest"
import { installPrograms } from "../support/install-programs.ts"
import { choosePostgres, findProgram, INSTALL_FOLDER, npmPackage, programPath } from "../support/programs.ts"
import { requirePrograms } from "../support/require-programs.ts"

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
    assert.throws(() => programPath("kcat"), /needs kcat.*Name its file \*\.extended\.test\.ts/)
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
      writeFileSync(installed + "/origin", process.argv.at(-1))
      process.exit(${exitCode})`,
    )
    vi.stubEnv("npm_execpath", npm)
    return installPrograms({ example: example("1.2.3") })
  }

  it("is installed, and found only in its exact version", () => {
    assert.strictEqual(provideWithNpm(0), 0)
    const origin = readFileSync(join(findProgram("example", example("1.2.3"))!, "origin"), "utf8")
    assert.strictEqual(origin, "@scope/example@1.2.3")
    assert.isUndefined(findProgram("example", example("1.2.4")))
  })

  it("leaves nothing behind if npm fails halfway, and is then named with advice", () => {
    assert.strictEqual(provideWithNpm(1), 1)
    assert.isEmpty(readdirSync(join(folder, "cache")))
    assert.match(printed.at(-1)!, /^example is not installed: run "npm install --prefix \S+ @scope\/example@1\.2\.3"/)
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
})
