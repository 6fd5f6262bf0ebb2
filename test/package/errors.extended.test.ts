import { globSync } from "node:fs"
import { join } from "node:path"
import { assert, it } from "vitest"
import { Refused } from "../../core/index.ts"

const root = join(import.meta.dirname, "../..")

/** Every module that can be imported without starting a program, or changing how this worker resolves imports. */
const MODULES = globSync("{client,core,plugins,server,testing}/**/*.ts", {
  cwd: root,
  exclude: [
    "**/{main,*-main,test-imports,*.d}.ts",
    "server/console/{app/**,vite.config.ts}",
    "server/devnet/contract/**",
  ],
})

it("the message of every error class that a module exports can be assigned", { timeout: 180_000 }, async () => {
  const classes = new Set<ErrorConstructor>()
  for (const file of MODULES) {
    const exported = Object.values<ErrorConstructor | undefined>(await import(join(root, file)))
    for (const value of exported) if (value?.prototype instanceof Error) classes.add(value)
  }
  assert.isAbove(classes.size, 60)
  const readOnly = [...classes].filter(({ prototype }) => {
    const error: Error = Object.create(prototype)
    return !Reflect.set(error, "message", "another") || error.message !== "another"
  })
  assert.isEmpty(readOnly.map(({ name }) => name).join(", "), "add a setter that calls replaceMessage")
})

it("a prefix of a message changes neither the error's JSON nor another error", () => {
  const fields = { resource: "sink", problems: [{ path: "url", message: "is missing" }] }
  const [error, other] = [new Refused(fields), new Refused(fields)]
  error.message = `hook: ${error.message}`
  error.message = `server: ${error.message}`
  assert.strictEqual(error.message, "server: hook: sink was refused: url: is missing")
  assert.strictEqual(other.message, "sink was refused: url: is missing")
  assert.strictEqual(JSON.stringify(error), JSON.stringify(other))
})
