import { cpSync, existsSync, mkdirSync, readdirSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { packageRoot } from "../../../server/package.ts"
import { BIN, launchNode, launchProgram, temporaryFolder, writeFiles } from "../../support/process.ts"

const EXIT_AT_FIRST_PACKAGE = `
import { registerHooks } from "node:module"
registerHooks({ load: (url, context, next) => (url.includes("/node_modules/") ? process.exit(7) : next(url, context)) })`

/** What the demo prints before it loads any package. */
const earlyOutput = Effect.fnUntraced(function* (flags: ReadonlyArray<string>, { dotEnv = "", env = {} } = {}) {
  const cwd = yield* temporaryFolder
  yield* writeFiles(cwd, { "exit.mjs": EXIT_AT_FIRST_PACKAGE, ".env": dotEnv })
  const demo = yield* launchProgram([process.execPath, "--import", "./exit.mjs", BIN, "devnet", ...flags], { cwd, env })
  assert.strictEqual(yield* demo.ended, 7, demo.output.stderr)
  return demo.output.stdout
})

describe("the demo's first line", () => {
  it.live("comes before any package is loaded", () =>
    Effect.gen(function* () {
      for (const flags of [[], ["--chain-port", "9545"], ["--faults=all", "--simulated", "--seed", "7"]])
        assert.match(yield* earlyOutput(flags), /^Starting the demo.*\n$/)
    }),
  )

  it.live("does not precede help or a mistake in the flags", () =>
    Effect.gen(function* () {
      for (const flags of [["--help"], ["--seed", "3"], ["--simulated", "--faults", "many"]])
        assert.strictEqual(yield* earlyOutput(flags), "")
    }),
  )

  it.live("is an entry of a JSON log, whether the environment or .env asks for one", () =>
    Effect.gen(function* () {
      for (const settings of [{ env: { BLOCKWATCHER_LOG_FORMAT: "json" } }, { dotEnv: "BLOCKWATCHER_LOG_FORMAT=JSON" }])
        assert.hasAllKeys(JSON.parse(yield* earlyOutput([], settings)), ["timestamp", "level", "fiber", "message"])
    }),
  )
})

/** A copy of this checkout, whose console has no build yet, and whose build never ends. */
const checkoutWithEndlessBuild = Effect.gen(function* () {
  const root = yield* temporaryFolder
  for (const name of ["bin", "client", "core", "plugins", "server", "package.json"])
    cpSync(join(packageRoot, name), join(root, name), { recursive: true })
  mkdirSync(join(root, "node_modules"))
  for (const name of readdirSync(join(packageRoot, "node_modules")))
    if (name !== ".cache") symlinkSync(join(packageRoot, "node_modules", name), join(root, "node_modules", name))
  yield* writeFiles(root, {
    "server/console/vite.config.ts": `
      import { writeFileSync } from "node:fs"
      writeFileSync("building", "")
      await new Promise(() => setInterval(() => {}, 1000))`,
  })
  return root
})

it.live("the demo builds its console unasked, does not wait for that, and ends the build on Ctrl-C", () =>
  Effect.gen(function* () {
    const cwd = yield* checkoutWithEndlessBuild
    const args = ["bin/blockwatcher.js", "devnet", "--simulated", "--faults", "none"]
    const demo = yield* launchNode(args, { cwd, env: { BLOCKWATCHER_PORT: "0" } })
    yield* demo.waitUntil("it builds", () => existsSync(join(cwd, "building")))
    yield* demo.waitUntil("it is up", () => demo.output.stdout.includes("to stop"))
    yield* demo.signal("SIGINT")
    assert.strictEqual(yield* demo.ended, 0)
    assert.notInclude(demo.output.stdout, "build failed")
    assert.isEmpty(readdirSync(join(cwd, "node_modules/.cache/blockwatcher-console")))
  }),
)
