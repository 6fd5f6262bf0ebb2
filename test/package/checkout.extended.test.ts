import { cpSync, readFileSync, symlinkSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import manifest from "../../package.json" with { type: "json" }
import { root } from "../installs/project.ts"
import { startNode } from "../released/chain.ts"
import { printed } from "../support/code-blocks.ts"
import { launchProgram, temporaryFolder, writeFiles } from "../support/process.ts"

/** A checkout with these further files, after the script that `npm ci` runs in it. */
const checkoutWith = Effect.fnUntraced(function* (files: Readonly<Record<string, string>>) {
  const cwd = yield* temporaryFolder
  for (const name of ["package.json", "tools/build.js", "tools/link-sources.js"])
    cpSync(join(root, name), join(cwd, name))
  for (const name of ["client", "core", "plugins", "server"]) symlinkSync(join(root, name), join(cwd, name))
  yield* writeFiles(cwd, files)
  const env = { npm_lifecycle_event: "prepare" }
  const prepare = yield* launchProgram([process.execPath, "tools/build.js"], { cwd, env })
  assert.strictEqual(yield* prepare.ended, 0, prepare.output.stderr)
  // Only now, so that the script does not write the types of the API into the real checkout.
  symlinkSync(join(root, "node_modules"), join(cwd, "node_modules"))
  return cwd
})

describe("in a checkout", () => {
  it.live("the README's first program runs with the printed command", () =>
    Effect.gen(function* () {
      assert.strictEqual(printed("README.md", "sh", "stream.ts"), "RPC_URL=http://127.0.0.1:8545 node stream.ts\n")
      const cwd = yield* checkoutWith({ "stream.ts": printed("README.md", "ts", "// stream.ts") })
      const labels = [0, 1]
      const node = yield* startNode(labels)
      const program = yield* launchProgram([process.execPath, "stream.ts"], { cwd, env: { RPC_URL: node.url } })
      // The program starts at the newest block, so the chain grows until it has seen one.
      yield* program.waitUntil("it prints a match", () => {
        labels.push(labels.length)
        node.setChain(labels)
        return /^match \w+ \d+n$/m.test(program.output.stdout)
      })
    }),
  )

  it.live("every entry point exports what its source does", () =>
    Effect.gen(function* () {
      const entryPoints = Object.entries(manifest.exports).flatMap(([name, target]) =>
        typeof target === "string"
          ? []
          : [{ name: `blockwatcher${name.slice(1)}`, source: target["blockwatcher-source"] }],
      )
      const code = `import assert from "node:assert"
        for (const { name, source } of ${JSON.stringify(entryPoints)})
          assert.deepStrictEqual({ ...(await import(name)) }, { ...(await import(source)) })`
      const cwd = yield* checkoutWith({ "compare.js": code })
      const program = yield* launchProgram([process.execPath, "compare.js"], { cwd, env: {} })
      assert.strictEqual(yield* program.ended, 0, program.output.stderr)
    }),
  )

  it.live("a build is kept, because npm pack runs that script after it", () =>
    Effect.gen(function* () {
      const cwd = yield* checkoutWith({ "dist/core/index.js": "compiled" })
      assert.strictEqual(readFileSync(join(cwd, "dist/core/index.js"), "utf8"), "compiled")
    }),
  )
})
