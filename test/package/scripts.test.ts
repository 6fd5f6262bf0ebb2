import { spawnSync } from "node:child_process"
import { cpSync, readFileSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import manifest from "../../package.json" with { type: "json" }
import { temporaryFolder } from "../support/process.ts"

const root = join(import.meta.dirname, "../..")

const locked = Object.values<{ bin?: Record<string, string>; resolved?: string }>(
  JSON.parse(readFileSync(join(root, "package-lock.json"), "utf8")).packages,
)

describe("npm ci", () => {
  it("works with any registry, because the lockfile names none", () => {
    assert.isEmpty(locked.filter(({ resolved }) => resolved?.includes("://")))
  })

  it.live("does not build the package", () =>
    Effect.gen(function* () {
      // A build would fail in this folder, which has no sources.
      const cwd = yield* temporaryFolder
      cpSync(join(root, "package.json"), join(cwd, "package.json"))
      const env = { npm_lifecycle_event: "prepare", npm_config_local_prefix: cwd }
      assert.strictEqual(spawnSync(process.execPath, [join(root, "tools/build.js")], { cwd, env }).status, 0)
    }),
  )

  it.live("writes the types of the API, which the sources import", () =>
    Effect.gen(function* () {
      const cwd = yield* temporaryFolder
      for (const file of ["package.json", "schema.graphql", "tsconfig.json", "server/console/app/tsconfig.json"])
        cpSync(join(root, file), join(cwd, file))
      symlinkSync(join(root, "node_modules"), join(cwd, "node_modules"))
      const env = { npm_lifecycle_event: "prepare", npm_config_local_prefix: cwd }
      assert.strictEqual(spawnSync(process.execPath, [join(root, "tools/build.js")], { cwd, env }).status, 0)
      assert.include(readFileSync(join(cwd, "server/schema.d.ts"), "utf8"), "putMonitor")
    }),
  )
})

describe("the npm scripts", () => {
  it("use only Node and programs that npm ci installs", () => {
    const programs = ["node", ...locked.flatMap(({ bin }) => Object.keys(bin ?? {}))]
    for (const command of Object.values(manifest.scripts).flatMap((script) => script.split(" && "))) {
      assert.include(programs, command.split(" ")[0])
    }
  })

  it("get an exec that passes on arguments and the exit code, for shells without one", () => {
    const command = ["node", "-e", "console.log(process.argv[1]); process.exitCode = 3", "two words"]
    const { status, stdout } = spawnSync(process.execPath, [join(root, "tools/exec/exec.js"), ...command])
    assert.deepStrictEqual([status, String(stdout)], [3, "two words\n"])
  })
})
