import { spawnSync } from "node:child_process"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { temporaryFolder } from "../support/process.ts"

const root = join(import.meta.dirname, "../..")

it.live("the server names the remedy if its libraries have another copy of graphql", () =>
  Effect.gen(function* () {
    const project = yield* temporaryFolder
    cpSync(join(root, "node_modules/graphql"), join(project, "node_modules/graphql"), { recursive: true })
    const program = `
      import { registerHooks } from "node:module"
      const parentURL = ${JSON.stringify(pathToFileURL(join(project, "main.js")))}
      registerHooks({
        resolve: (name, context, next) =>
          next(name, name === "graphql" && context.parentURL.includes("@pothos") ? { ...context, parentURL } : context),
      })
      await import(${JSON.stringify(pathToFileURL(join(root, "server/graphql/builder.ts")))})`
    const { status, stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", program], { encoding: "utf8" })
    assert.strictEqual(status, 1)
    assert.match(stderr, /two copies of the package graphql.*npm install graphql@17/)
  }),
)
