import { cpSync, rmSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { launchNode, temporaryFolder, writeFiles } from "../../support/process.ts"

const root = join(import.meta.dirname, "../../..")

/** Starts a runtime with a template from the sources in `from`, and returns what it says of its start. */
const startWithTemplate = Effect.fnUntraced(function* (from: string, ...flags: ReadonlyArray<string>) {
  const cwd = yield* temporaryFolder
  yield* writeFiles(cwd, {
    "main.mjs": `
      import { Blockwatcher, layerSqlite } from "${from}/core/index.ts"
      import webhook from "${from}/plugins/sinks/webhook/index.ts"
      const config = { url: "http://127.0.0.1/never-called", body_template: '{"type":"{{ type }}"}' }
      const resources = { sinks: [{ id: "hook", module: "webhook", config }] }
      const start = Blockwatcher.start({ storage: layerSqlite({ path: ":memory:" }), plugins: [webhook], resources })
      console.log("outcome:", await start.then(() => "started", ({ message }) => message))`,
  })
  const { output, waitUntil } = yield* launchNode([...flags, "main.mjs"], { cwd, env: {} })
  yield* waitUntil("the start has ended", () => /outcome: .*\n/.test(output.stdout))
  return /outcome: (.*)/.exec(output.stdout)![1]!
})

it.live("a template works under node --watch", () =>
  Effect.map(startWithTemplate(root, "--watch"), (outcome) => assert.strictEqual(outcome, "started")),
)

it.live("a start says that the process of templates died, and which file it lacks", () =>
  Effect.gen(function* () {
    const copy = yield* temporaryFolder
    for (const part of ["package.json", "client", "core", "plugins/shared", "plugins/sinks/webhook"])
      cpSync(join(root, part), join(copy, part), { recursive: true })
    symlinkSync(join(root, "node_modules"), join(copy, "node_modules"))
    rmSync(join(copy, "core/rules/template/process-main.ts"))
    assert.match(
      yield* startWithTemplate(copy),
      /process that runs templates .*Cannot find module .*process-main.*deploy/,
    )
  }),
)
