import { execFile } from "node:child_process"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { promisify } from "node:util"
import { assert, describe, it, onTestFinished } from "vitest"
import manifest from "../../package.json" with { type: "json" }
import { programPath, PROGRAMS } from "../support/programs.ts"
import { serveFake } from "./serve-fake.ts"

it("the server passes every audit of graphql-http", async () => {
  const server = await serveFake()
  onTestFinished(server.close)
  const { auditServer } = await import(join(programPath("graphql-http"), "lib/audits/server.mjs"))
  const audits: ReadonlyArray<{ name: string; status: string }> = await auditServer({ url: server.url })
  assert.lengthOf(audits, 61)
  assert.deepStrictEqual(
    audits.filter(({ status }) => status !== "ok").map(({ name }) => name),
    [],
  )
})

describe("the range of graphql", () => {
  it("begins with the oldest version that is tested", () =>
    assert.strictEqual(manifest.dependencies.graphql, `^${PROGRAMS["graphql-oldest"].npm?.version}`))

  it.each(["graphql-oldest", "graphql-newest"] as const)("has the internals that we use in %s", async (name) => {
    const program = `
      import { createRequire, registerHooks } from "node:module"
      import { pathToFileURL } from "node:url"
      const folder = ${JSON.stringify(programPath(name))}
      const fileOf = (name) => createRequire(folder).resolve(name.replace("graphql", folder))
      registerHooks({
        resolve: (name, context, next) =>
          name.split("/")[0] === "graphql" ? { url: pathToFileURL(fileOf(name)).href, shortCircuit: true } : next(name, context),
      })
      await import(${JSON.stringify(pathToFileURL(join(import.meta.dirname, "graphql-internals-main.ts")))})`
    // The environment of tests would load their bundle, which has its own graphql.
    const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], { env: {} })
    assert.deepStrictEqual(JSON.parse(stdout), {
      version: PROGRAMS[name].npm?.version,
      ordinary: { networks: [{ id: "devnet" }] },
      costly: "TOO_COMPLEX",
      hidden:
        'Variable "$first" got invalid value ***; Int cannot represent non-integer value: ***. Write a whole number without quotes.',
      projected: '{"data":{"item":{"name":"a"}}}',
    })
  })
})
